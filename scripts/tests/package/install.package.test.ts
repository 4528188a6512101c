/** Installs Drillbook with one line, under the computer's own Node. */
import { mkdirSync, rmSync, writeFileSync } from "node:fs";
import { delimiter, join } from "node:path";
import { execa } from "execa";
import { afterAll, expect, test } from "vitest";
import { project, ROOT } from "../../../fixtures/live/user-project.ts";

const AS_MAC = `Object.defineProperties(process, { platform: { value: "darwin" }, arch: { value: "arm64" } });`;
const PATH = process.env["PATH"]
  ?.split(delimiter)
  .filter((folder) => !folder.includes("node_modules"))
  .join(delimiter);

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
  await execa(process.execPath, [join(ROOT, "scripts/build.mjs"), join(project, "dist")]);
  await shell("npm install --save-dev ./$(npm pack --silent ../dist)");

  expect(await shell("npx drillbook list")).toContain("etcd-quorum-loss");
  expect(await shell("ls node_modules/.bin")).toBe("drillbook\ndrillbook-ci");
  expect(await shell('export NODE_OPTIONS="-r $PWD/as-mac.cjs"; npm ci; npx drillbook list')).toContain(
    "etcd-quorum-loss",
  );
});

test("installs the last commit from its git address", async () => {
  const shell = shellInNewProject("git");
  await shell("echo allow-git=root >.npmrc");
  await shell(`npm install --save-dev "git+file://${ROOT}#$(git -C ${ROOT} rev-parse HEAD)"`);

  expect(await shell("npx drillbook list")).toContain("etcd-quorum-loss");
});
