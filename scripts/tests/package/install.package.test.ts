/** Installs Drillbook with one line, under the computer's own Node. */
import { mkdirSync, rmSync, writeFileSync } from "node:fs";
import { delimiter, dirname, join } from "node:path";
import { execa } from "execa";
import { afterAll, beforeAll, expect, test } from "vitest";
import { isUndecided, project, ROOT, writeQuickDrills } from "../../../fixtures/helpers/live/user-project.ts";
import { ownFolder } from "../../../harness/core/index.ts";

const AS_MAC = `Object.defineProperties(process, { platform: { value: "darwin" }, arch: { value: "arm64" } });`;
const PATH = process.env["PATH"]
  ?.split(delimiter)
  .filter((folder) => !folder.includes("node_modules"))
  .join(delimiter);

/** The oldest version that harness/cli/drillbook.js accepts, and the release before it. */
const OLDEST_NODE = "24.4.0";
const TOO_OLD_NODE = "24.3.0";

beforeAll(async () => execa(process.execPath, [join(ROOT, "scripts/build.mjs"), join(project, "dist")]), 600_000);
afterAll(() => rmSync(project, { recursive: true, force: true }));

function shellInNewProject(name: string) {
  const cwd = join(project, name);
  mkdirSync(cwd);
  writeFileSync(join(cwd, "package.json"), "{}");
  writeFileSync(join(cwd, "as-mac.cjs"), AS_MAC);

  const env = { PATH, XDG_CACHE_HOME: join(project, "cache") };
  return async (script: string): Promise<string> => (await execa("bash", ["-ec", script], { cwd, env, all: true })).all;
}

test("installs the tarball with one lock file for Linux and a Mac, and leaves the project its Node", async () => {
  const shell = shellInNewProject("tarball");
  await shell("npm install --save-dev ./$(npm pack --silent ../dist)");

  expect(await shell("npx drillbook list")).toContain("etcd-quorum-loss");
  expect(await shell("ls node_modules/.bin")).toBe("drillbook\ndrillbook-ci");
  expect(await shell('export NODE_OPTIONS="-r $PWD/as-mac.cjs"; npm ci; npx drillbook list')).toContain(
    "etcd-quorum-loss",
  );
});

/** Installs the tarball, and a release of Node that `npx` then uses. */
async function shellWithNode(version: string) {
  const shell = shellInNewProject(`node-${version}`);
  await shell(`npm install --save-dev ./$(npm pack --silent ../dist) node-linux-${process.arch}@${version}`);
  // Drillbook would take that package for the Node that it brings itself.
  await shell("mv node_modules/node-linux-*/bin/node node_modules/.bin/node.new; rm -r node_modules/node-linux-*");
  await shell("mv node_modules/.bin/node.new node_modules/.bin/node");
  return shell;
}

test("fetches its own Node, and refuses an import, on the release before the oldest usable one", async ({ skip }) => {
  skip(process.platform !== "linux", "the test downloads Node for Linux");
  const shell = await shellWithNode(TOO_OLD_NODE);

  const doctorOutput = await shell("XDG_CACHE_HOME=$PWD/cache npx drillbook doctor || true");
  const importOutput = await shell(`npx node --input-type=module --eval 'import "drillbook"' || true`);

  expect(doctorOutput).toContain("downloading Node");
  expect(doctorOutput).not.toMatch(/internal error/i);
  expect(importOutput).toContain(`needs Node ${OLDEST_NODE} or later, and this is ${TOO_OLD_NODE}`);
});

test("runs a drill on the oldest usable Node", async ({ skip }) => {
  skip(process.platform !== "linux", "the test downloads Node for Linux");
  const shell = await shellWithNode(OLDEST_NODE);
  writeQuickDrills(["first"]);
  await shell(`cp -r ../drills .; npx node --input-type=module --eval 'import "drillbook"'`);

  const output = await shell(`XDG_CACHE_HOME=${dirname(ownFolder("cache"))} npx drillbook run drills/first || true`);

  expect(output).not.toContain("downloading Node");
  skip(isUndecided(output), output);
  expect(output).toMatch(/^PASSED/m);
});

test("points to the tarball after an install from git with ignore-scripts", async () => {
  const shell = shellInNewProject("git-without-scripts");
  await shell("printf 'allow-git=root\\nignore-scripts=true\\n' >.npmrc");
  await shell(`npm install --save-dev "git+file://${ROOT}#$(git -C ${ROOT} rev-parse HEAD)"`);

  expect(await shell("npx drillbook list || true")).toContain("npm pack ./dist");
});

test("installs the last commit from its git address", async () => {
  const shell = shellInNewProject("git");
  await shell("echo allow-git=root >.npmrc");
  await shell(`npm install --save-dev "git+file://${ROOT}#$(git -C ${ROOT} rev-parse HEAD)"`);

  expect(await shell("npx drillbook list")).toContain("etcd-quorum-loss");
});
