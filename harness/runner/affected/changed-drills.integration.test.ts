import { writeFileSync } from "node:fs";
import { join } from "node:path";
import { expect, test } from "vitest";
import {
  commitChange,
  createRepository,
  drillSource,
  PROJECT_WITH_SITE,
  UNIT_FILE,
} from "../../../fixtures/git-project.ts";
import type { RunOptions } from "../request.ts";
import { originOf } from "../results/shard.ts";
import { compareDrills, readBaseDrills } from "./changed-drills.ts";
import { findCase } from "./inputs.ts";
import { selectAffectedDrills } from "./select.ts";

const DRILL_FILE = "drills/restart/drill.ts";

async function changedSubjects(files: Readonly<Record<string, string>>, change: string): Promise<readonly string[]> {
  const root = createRepository(files);
  commitChange(root, change);

  const decisions = await selectAffectedDrills("HEAD~", root);
  const baseDrills = await readBaseDrills("HEAD~", decisions, root);
  const differences = decisions.flatMap(({ drill, loaded }) => compareDrills(findCase(baseDrills, drill.id), loaded));
  return differences.map(({ subject }) => subject);
}

test("reports a file of the site, but no comment in YAML, script of the runbook or other tracked file", async () => {
  const edits = `sed -i '1i # A comment' site/site.yaml; echo true | tee -a runbooks/restart.sh lib/start.sh README.md`;
  const change = `${edits}; echo '{ "private": true }' >package.json; echo >>${UNIT_FILE}`;

  expect(await changedSubjects(PROJECT_WITH_SITE, change)).toEqual([`file ${UNIT_FILE}`]);
});

test("reports a module and a constant that a check uses, but no title or function that is the runbook", async () => {
  const fields = "title: 'old', runbook: restore, verify: async () => assert(limit > other)";
  const imports = 'import assert from "node:assert"; import { other } from "./other.ts";';
  const files = {
    "drillbook.config.json": "{}",
    [DRILL_FILE]: `${imports} import { restore } from "./restore.ts"; const limit = 1;\n${drillSource(fields)}`,
    "drills/restart/other.ts": "export const other: number = 0; // old",
    "drills/restart/restore.ts": "export async function restore(): Promise<void> { console.log('old'); }",
  };

  const subjects = await changedSubjects(files, "sed -i 's/old/new/; s/limit = 1/limit = 2/' drills/restart/*.ts");

  expect(subjects).toEqual(["verify[0].run.limit", "file drills/restart/other.ts"]);
});

test("reports the files that only a check's code or command names, but no runbook or file that only it names", async () => {
  const lateImport = "async () => void (await import('../../lib/limits.ts'))";
  const fields = `runbook: "restart.md", verify: [{ name: "a", run: ${lateImport} }, { name: "b", on: "workstation", run: "/root/runbook/checks/rows.sh" }]`;
  const files = {
    "drillbook.config.json": "{}",
    [DRILL_FILE]: drillSource(fields),
    "drills/restart/restart.md": "```sh\nbash lib/start.sh\n```\n",
    "drills/restart/restart.plan.yaml": "runbook: restart.md\nsteps: [{ block: start.sh, on: n1 }]\n",
    "checks/rows.sh": '. "$(dirname "$0")/shared.sh"\n',
    "checks/shared.sh": "true\n",
    "lib/limits.ts": "export const limit = 1;\n",
    "lib/start.sh": "true\n",
  };

  const subjects = await changedSubjects(files, "echo | tee -a checks/shared.sh lib/* drills/restart/restart.md");

  expect(subjects).toEqual(["file checks/shared.sh", "file lib/limits.ts"]);
});

test("gives a shard another origin after an untracked file is added to the site", async () => {
  const root = createRepository(PROJECT_WITH_SITE);
  const origin = async () => originOf([{ id: "restart", file: join(root, DRILL_FILE) }], {} as RunOptions, root);
  const first = await origin();

  writeFileSync(join(root, "shard.log"), "unrelated");
  expect(await origin()).toEqual(first);

  writeFileSync(join(root, "site/hosts/kv/etc/motd"), "new");
  expect(await origin()).not.toEqual(first);
});
