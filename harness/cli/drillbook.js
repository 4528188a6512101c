#!/usr/bin/env node
/**
 * The command `drillbook`: finds a Node that is new enough and runs main.ts. Plain JavaScript without dependencies,
 * since it must print a clear error under a Node that is too old.
 */
import { existsSync, statSync } from "node:fs";
// Uses a default import, because a missing named export would crash an old Node before the version check.
import module from "node:module";
import os from "node:os";
import { dirname, join, sep } from "node:path";
import process from "node:process";
import { fileURLToPath } from "node:url";

/** The oldest usable Node version. It is the first with `fs.mkdtempDisposable`. */
const OLDEST_NODE = "24.4.0";
/** The kernel's word for the processor, in npm's terms. */
const CPU = os.machine?.().replace("x86_64", "x64").replace("aarch64", "arm64");
/** The npm package with the Node binary, available for Linux and macOS on x64 and arm64. */
const NODE_PACKAGE = `node-${os.type().toLowerCase()}-${CPU}`.replace("-darwin-arm64", "-bin-darwin-arm64");
/** Set when the command restarts itself with the bundled Node. Prevents a loop if that Node is too old. */
const RELAUNCH_VARIABLE = "DRILLBOOK_LAUNCHED";

/** An install from a git address builds the package in the script `prepare` (scripts/prepare.mjs). */
const NOT_BUILT_MESSAGE = `Drillbook was installed from git, but never built. This happens if install scripts are turned off, as with npm's ignore-scripts.
Install its tarball instead, which needs no script. In a clone of Drillbook, run:

  npm run build
  npm pack ./dist --pack-destination YOUR_PROJECT

Then, in your project, run:

  npm install --save-dev ./drillbook-*.tgz
`;

const scriptDir = dirname(fileURLToPath(import.meta.url));

const hasSources = existsSync(join(scriptDir, "main.ts"));
const isNodeRecent = process.versions.node.localeCompare(OLDEST_NODE, "en", { numeric: true }) >= 0;

if (hasSources && scriptDir.split(sep).includes("node_modules")) {
  process.stderr.write(NOT_BUILT_MESSAGE);
  process.exitCode = 3;
} else if (isNodeRecent) {
  if (process.env[RELAUNCH_VARIABLE] !== undefined && process.send !== undefined) endWithLauncher();
  delete process.env[RELAUNCH_VARIABLE];

  // Keep the compile cache next to the code, and use it only if the current user owns the code. In the shared temporary
  // folder, another user could inject code. The child process that runs a drill inherits the variable.
  if (statSync(scriptDir).uid === process.getuid?.()) {
    process.env["NODE_COMPILE_CACHE"] ||= join(scriptDir, "../../node_modules/.cache/drillbook");
    module.enableCompileCache();
  }
  // A clone runs TypeScript directly. The package ships JavaScript, because Node strips no types in node_modules.
  if (hasSources) {
    await import("./main.ts");
  } else {
    await import("./main.js");
  }
} else {
  await runWithBundledNode();
}

async function runWithBundledNode() {
  const node = bundledNode() ?? (await fetchedNode());
  if (node === undefined || process.env[RELAUNCH_VARIABLE] !== undefined) {
    process.stderr.write(
      `drillbook needs Node ${OLDEST_NODE} or later; this is ${process.versions.node}, and the npm package ${NODE_PACKAGE}, ` +
        `which brings one, is not installed beside it. In a clone: run \`npm ci\`. Elsewhere: \`npm install ${NODE_PACKAGE}\`.\n`,
    );
    process.exitCode = 3;
    return;
  }

  // Not execa, which does not load under an old Node.
  const { spawn } = await import("node:child_process");
  const child = spawn(node, process.argv.slice(1), {
    stdio: ["inherit", "inherit", "inherit", "ipc"],
    env: { ...process.env, [RELAUNCH_VARIABLE]: "1" },
  });

  // The child shares the terminal, so it gets Ctrl-C twice. interrupts.ts counts that as once.
  for (const signal of ["SIGINT", "SIGTERM", "SIGHUP"]) process.on(signal, () => child.kill(signal));
  child.on("error", (error) => {
    process.stderr.write(`drillbook could not start ${node}: ${error.message}\n`);
    process.exitCode = 3;
  });
  child.on("exit", (code, signal) => {
    if (signal === null) {
      process.exitCode = code ?? 3;
      return;
    }
    process.removeAllListeners(signal);
    process.kill(process.pid, signal);
  });
}

/** The launcher cannot pass SIGKILL on, but its channel to this process closes when it dies. */
function endWithLauncher() {
  const end = () => process.kill(process.pid, "SIGKILL");
  if (!process.connected) end();

  process.once("disconnect", end);
  process.channel?.unref();
}

/** Finds the Node 24 binary of a clone, or of a project that has installed it. */
function bundledNode() {
  try {
    const program = join(
      dirname(module.createRequire(import.meta.url).resolve(`${NODE_PACKAGE}/package.json`)),
      "bin",
      "node",
    );
    return existsSync(program) ? program : undefined;
  } catch {
    return undefined;
  }
}

/** Only the package's manifest pins the binaries. */
async function fetchedNode() {
  try {
    const { nodeBinaries = {} } = module.createRequire(import.meta.url)("../../package.json");
    if (!(NODE_PACKAGE in nodeBinaries)) return undefined;

    const { fetchNode } = await import("./fetch-node.js");
    return fetchNode(NODE_PACKAGE, nodeBinaries[NODE_PACKAGE]);
  } catch (error) {
    process.stderr.write(`drillbook could not fetch Node: ${error.message}\n`);
    return undefined;
  }
}
