import { existsSync, readdirSync, readlinkSync, renameSync, rmSync, symlinkSync, utimesSync } from "node:fs";
import { join } from "node:path";
import { execaSync } from "execa";
import { expect, test } from "vitest";
import { scratchRun } from "../../../fixtures/helpers/machine/scratch-run.ts";
import { writeRepository } from "../../../fixtures/helpers/sites/run-project.ts";
import { writeFiles } from "../../../fixtures/helpers/sites/write-files.ts";
import { folderDisk, type MachineDriver } from "../../sandbox/machine/index.ts";
import { loadSite } from "../../sandbox/site/index.ts";
import { loadCode } from "./code.ts";
import { DEFAULT_REPOSITORY_PATH } from "../run-env.ts";
import { forgetCopiesChangedSince } from "../execute/code/copied-files.ts";
import { prepareWorkstation } from "../execute/code/site-setup.ts";
import { copyFolder } from "../execute/code/terminal.ts";
import { scriptsCalledBy, trackedFilesOf } from "./tracked-files.ts";

const SITE = "hosts: { n1: {} }\n";
const FILES = { "docs/restore.md": "", "keys/production": "canary", "restore.sh": "", "tools/a.sh": "" };

function listed(project: string, allowOutside = false) {
  return trackedFilesOf(loadSite("site", project), join(project, "docs/restore.md"), allowOutside);
}

/** Copying needs only a machine's disk. */
function machineIn(folder: string): MachineDriver {
  return { disk: folderDisk(folder) } as MachineDriver;
}

test("lists what git tracks and still exists", async () => {
  const project = await writeRepository({ ...FILES, "site/site.yaml": SITE }, { ".env": "canary" });
  rmSync(join(project, "restore.sh"));

  expect(listed(project).paths).toEqual(["docs/restore.md", "keys/production", "site/site.yaml", "tools/a.sh"]);
});

test("lists only the runbook's folder outside git", () => {
  const project = writeFiles({ ...FILES, "site/site.yaml": SITE });

  expect(listed(project)).toMatchObject({ root: join(project, "docs"), paths: ["restore.md"] });
});

test("copies the tracked files without a site", async () => {
  const project = await writeRepository(FILES, { ".env": "canary" });
  const files = trackedFilesOf(undefined, join(project, "docs/restore.md"));
  const disk = writeFiles({});
  await using scratch = scratchRun();

  await prepareWorkstation(machineIn(disk), files, undefined, scratch.run);

  expect(readdirSync(join(disk, DEFAULT_REPOSITORY_PATH))).toEqual(["docs", "keys", "restore.sh", "tools"]);
});

test("lists only the folder of a built-in runbook", () => {
  const folder = join(import.meta.dirname, "../../../scenarios/kubeadm/postgres");

  expect(trackedFilesOf(undefined, join(folder, "runbook.md")).root).toBe(folder);
});

test("lists only the folder of a built-in runbook that has a built-in site", () => {
  const folder = join(import.meta.dirname, "../../../scenarios/kubeadm/postgres");
  const site = { ...loadSite("site", writeFiles({ "site/site.yaml": SITE })), folder: join(folder, "site") };

  expect(trackedFilesOf(site, join(folder, "runbook.md")).root).toBe(folder);
});

test("lists nothing with allowOutside unless the site names it", async () => {
  expect(listed(await writeRepository({ ...FILES, "site/site.yaml": SITE }), true).paths).toEqual([]);
});

test("refuses a listed path without tracked files, with its line", async () => {
  const project = await writeRepository({ ...FILES, "site/site.yaml": `${SITE}trackedFiles:\n  - tools/\n  - tool\n` });

  expect(() => listed(project)).toThrow("site.yaml:4: trackedFiles: no tracked file is at tool.");
});

test("copies no unlisted file beside a script with allowOutside", async () => {
  const project = await writeRepository({ ...FILES, "site/site.yaml": `${SITE}trackedFiles: [tools]\n` });
  const code = { ...loadCode(join(project, "restore.sh"), "restore.sh"), trackedFiles: listed(project, true) };
  const disk = writeFiles({});
  await using scratch = scratchRun();

  await copyFolder(code, machineIn(disk), "/copy", scratch.run);

  expect(readdirSync(join(disk, "copy"), { recursive: true, encoding: "utf8" }).toSorted()).toEqual([
    "restore.sh",
    "tools",
    "tools/a.sh",
  ]);
});

test("copies links as links, also one that has replaced a tracked folder", async () => {
  const project = await writeRepository({ ...FILES, "site/site.yaml": SITE });
  const outside = writeFiles({ secret: "canary" });
  symlinkSync(join(outside, "secret"), join(project, "link"));
  execaSync("git", ["add", "link"], { cwd: project });
  renameSync(join(project, "keys"), join(outside, "keys"));
  symlinkSync(join(outside, "keys"), join(project, "keys"));
  const disk = writeFiles({});
  await using scratch = scratchRun();

  await prepareWorkstation(machineIn(disk), listed(project), loadSite("site", project), scratch.run);

  expect(readlinkSync(join(disk, DEFAULT_REPOSITORY_PATH, "link"))).toBe(join(outside, "secret"));
  expect(readlinkSync(join(disk, DEFAULT_REPOSITORY_PATH, "keys"))).toBe(join(outside, "keys"));
  expect(existsSync(join(disk, DEFAULT_REPOSITORY_PATH, ".git"))).toBe(false);
});

test("finds an executable playbook only if the runbook calls a script of the repository", async () => {
  const playbook = "#!/usr/bin/env ansible-playbook\n";
  const scripts = { "tools/replace": "#!/bin/sh\n./member.yml\n", "member.yml": playbook };
  const project = await writeRepository({ ...FILES, ...scripts, "site/site.yaml": SITE });
  const trackedFiles = listed(project) ?? expect.unreachable();

  expect(scriptsCalledBy(["tools/replace n1"], trackedFiles)).toContain(playbook);
  expect(scriptsCalledBy(["systemctl start etcd"], trackedFiles)).toEqual([]);
});

test.for(["/usr/share/installer", "/root", "ops", "/etc/../usr"])("refuses the repositoryPath %s", (path) => {
  const project = writeFiles({ "site/site.yaml": `${SITE}repositoryPath: ${path}\n` });

  expect(() => listed(project)).toThrow("site.yaml:2: repositoryPath: ");
});

test("copies a file again only if the workstation changed it after the given time", async () => {
  const files = listed(
    await writeRepository({ early: "original", late: "original", ...FILES, "site/site.yaml": SITE }),
  );
  const disk = writeFiles({});
  const workstation = machineIn(disk);
  await using scratch = scratchRun();
  await prepareWorkstation(workstation, files, undefined, scratch.run);

  const early = join(DEFAULT_REPOSITORY_PATH, "early");
  const late = join(DEFAULT_REPOSITORY_PATH, "late");
  for (const path of [early, late]) await workstation.disk.write(path, "changed");
  utimesSync(join(disk, early), 0, 0);

  forgetCopiesChangedSince(workstation, 1000);
  await prepareWorkstation(workstation, files, undefined, scratch.run);

  expect(workstation.disk.readText(early)).toBe("changed");
  expect(workstation.disk.readText(late)).toBe("original");
});
