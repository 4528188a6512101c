/** The launcher, in the two layouts it lives in, under a Node that is new enough and under one that says it is old. */
import { execFile, spawn } from "node:child_process";
import { copyFileSync, mkdirSync, mkdtempSync, realpathSync, rmSync, symlinkSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { dirname, join } from "node:path";
import { fileURLToPath } from "node:url";
import { afterEach, beforeEach, expect, test } from "vitest";

const LAUNCHER = fileURLToPath(new URL("drillbook.js", import.meta.url));
/** Makes Node report version 20. A relaunched Node reports its real one, since options are not inherited. */
const PRETEND_OLD =
  "data:text/javascript,Object.defineProperty(process,'versions',{value:{...process.versions,node:'20.20.2'}})";

let root: string;
beforeEach(() => {
  root = realpathSync(mkdtempSync(join(tmpdir(), "drillbook-launcher-")));
});
afterEach(() => rmSync(root, { recursive: true, force: true }));

function write(file: string, text: string): string {
  const path = join(root, file);
  mkdirSync(dirname(path), { recursive: true });
  writeFileSync(path, text);
  return path;
}

/** Puts the launcher at `file`, and returns its path. */
function launcherAt(file: string): string {
  const path = write(file, "");
  copyFileSync(LAUNCHER, path);
  write(join(dirname(dirname(dirname(file))), "package.json"), `{ "type": "module" }`);
  return path;
}

/** Stands in for the npm package that brings a Node: the one that runs this test. */
function addOwnNode(): void {
  const folder = `node_modules/node-${process.platform}-${process.arch}`;
  write(`${folder}/package.json`, "{}");
  mkdirSync(join(root, folder, "bin"));
  symlinkSync(process.execPath, join(root, folder, "bin/node"));
}

interface Ended {
  readonly code: number | null;
  readonly stdout: string;
  readonly stderr: string;
}

function run(args: readonly string[]): Promise<Ended> {
  return new Promise((resolve) => {
    const child = execFile(process.execPath, args, (_error, stdout, stderr) =>
      resolve({ code: child.exitCode, stdout, stderr }),
    );
  });
}

// Types in the source show that it is the TypeScript that runs.
const MAIN_TS = `const args: readonly string[] = process.argv.slice(2);\nconsole.log("clone", ...args);\nprocess.exitCode = 4;\n`;

test("runs main.ts in a clone, passing on arguments and exit code", async () => {
  const launcher = launcherAt("harness/cli/drillbook.js");
  write("harness/cli/main.ts", MAIN_TS);
  expect(await run([launcher, "run", "--seed", "3"])).toMatchObject({ code: 4, stdout: "clone run --seed 3\n" });
});

test("runs main.js below node_modules", async () => {
  const launcher = launcherAt("node_modules/drillbook/harness/cli/drillbook.js");
  write("node_modules/drillbook/harness/cli/main.js", `console.log("packed", ...process.argv.slice(2));`);
  expect(await run([launcher, "list"])).toMatchObject({ code: 0, stdout: "packed list\n" });
});

test("relaunches with the bundled Node if Node is too old", async () => {
  addOwnNode();
  const launcher = launcherAt("harness/cli/drillbook.js");
  write("harness/cli/main.ts", MAIN_TS);
  expect(await run(["--import", PRETEND_OLD, launcher, "run"])).toMatchObject({ code: 4, stdout: "clone run\n" });
});

test("prints the remedy if Node is too old and none is bundled", async () => {
  const launcher = launcherAt("harness/cli/drillbook.js");
  write("harness/cli/main.ts", MAIN_TS);
  const { code, stdout, stderr } = await run(["--import", PRETEND_OLD, launcher, "run"]);
  expect({ code, stdout }).toEqual({ code: 3, stdout: "" });
  expect(stderr).toContain("needs Node 24 or later; this is 20.20.2");
  expect(stderr).toContain("npm ci");
});

test("delivers a signal exactly once, and returns the program's exit code", async () => {
  addOwnNode();
  const launcher = launcherAt("harness/cli/drillbook.js");
  write(
    "harness/cli/main.ts",
    `let seen = 0;
     process.on("SIGINT", () => { seen++; setTimeout(() => { console.log("interrupted", seen); process.exit(130); }, 200); });
     setInterval(() => {}, 1000);
     console.log("ready");`,
  );
  const child = spawn(process.execPath, ["--import", PRETEND_OLD, launcher], { detached: true });
  const ended = new Promise<number | null>((resolve) => child.once("exit", resolve));
  let output = "";
  child.stdout.setEncoding("utf8").on("data", (text: string) => {
    // A terminal signals the whole process group, so a relaunched program must be outside it.
    if (!output.includes("ready") && (output + text).includes("ready")) process.kill(-(child.pid ?? 0), "SIGINT");
    output += text;
  });
  expect(await ended).toBe(130);
  expect(output).toBe("ready\ninterrupted 1\n");
});
