/** Tests the launcher in both of its directory layouts, with a supported Node and one that reports an old version. */
import { execFile, spawn } from "node:child_process";
import { once } from "node:events";
import { copyFileSync, mkdirSync, mkdtempSync, realpathSync, rmSync, symlinkSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { dirname, join } from "node:path";
import { text as readText } from "node:stream/consumers";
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

test("points to the tarball if the sources were installed without a build", async () => {
  const launcher = launcherAt("node_modules/drillbook/harness/cli/drillbook.js");
  write("node_modules/drillbook/harness/cli/main.ts", MAIN_TS);

  const { code, stderr } = await run([launcher, "list"]);

  expect(code).toBe(3);
  expect(stderr).toMatch(/ignore-scripts.*npm pack/s);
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
  expect(stderr).toContain("needs Node 24.4.0 or later; this is 20.20.2");
  expect(stderr).toContain("npm ci");
});

/** Starts `main` under an old Node, in a new process group and session. Returns once it has run to its end. */
async function relaunch(main: string) {
  addOwnNode();
  const launcher = launcherAt("harness/cli/drillbook.js");
  write("harness/cli/main.ts", `${main}\nconsole.error("ready");`);

  const child = spawn(process.execPath, ["--import", PRETEND_OLD, launcher], { detached: true });
  const exit = once(child, "exit");
  const output = readText(child.stdout);
  await once(child.stderr, "data");
  return { pid: Number(child.pid), exit, output };
}

const KEEP_RUNNING = `setTimeout(() => console.log("still running"), 10_000);`;

test("passes a signal on to the relaunched program, and returns its exit code", async () => {
  const { exit, pid } = await relaunch(`process.on("SIGINT", () => process.exit(130)); ${KEEP_RUNNING}`);

  process.kill(pid, "SIGINT");

  expect(await exit).toEqual([130, null]);
});

test.for([
  { target: "the launcher", sign: 1 },
  { target: "the process group", sign: -1 },
])("ends the relaunched program when $target is killed", async ({ sign }) => {
  const { output, pid } = await relaunch(KEEP_RUNNING);

  process.kill(sign * pid, "SIGKILL");

  expect(await output).toBe("");
});

test("keeps the relaunched program in the process group that has the terminal", async () => {
  const { output, pid } = await relaunch(`import { execSync } from "node:child_process";
    execSync("ps -o pgid= -p $$", { stdio: "inherit" });`);

  expect(Number(await output)).toBe(pid);
});
