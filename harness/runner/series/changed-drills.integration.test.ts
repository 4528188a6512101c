import { writeFileSync } from "node:fs";
import { join } from "node:path";
import { expect, test } from "vitest";
import {
  commitChange,
  createRepository,
  drillSource,
  PROJECT_WITH_SITE,
  UNIT_FILE,
} from "../../../fixtures/helpers/git-project.ts";
import type { RunOptions } from "../options.ts";
import { originOf } from "../results/shard.ts";
import { compareDrills, findOtherChangedFiles, readBaseDrills } from "./changed-drills.ts";
import { findCase } from "../affected/inputs.ts";
import { selectAffectedDrills } from "../affected/select.ts";

const DRILL_FILE = "drills/restart/drill.ts";

async function changedSubjects(
  files: Readonly<Record<string, string>>,
  change: string,
  prepare?: string,
): Promise<readonly string[]> {
  const root = createRepository({ "drillbook.config.json": "{}", ...files }, prepare);
  commitChange(root, change);

  const decisions = await selectAffectedDrills("HEAD~", root);
  const baseDrills = await readBaseDrills("HEAD~", decisions, root);
  const headDrills = decisions.map(({ loaded }) => loaded);

  const differences = decisions.flatMap(({ causes, drill, loaded }) =>
    compareDrills(findCase(baseDrills, drill.id), loaded, findOtherChangedFiles(causes, headDrills, root)),
  );
  return differences.map(({ subject }) => subject);
}

test("reports a file of the site, but no comment in YAML, script of the runbook or other tracked file", async () => {
  const edits = `sed -i '1i # A comment' site/site.yaml; echo true | tee -a runbooks/restart.sh lib/start.sh README.md`;
  const change = `${edits}; echo '{ "private": true }' >package.json; echo >>${UNIT_FILE}`;

  expect(await changedSubjects(PROJECT_WITH_SITE, change)).toEqual([`file ${UNIT_FILE}`]);
});

test("reports drill.ts with its new title, and each module except the one of the runbook's function", async () => {
  const imports = 'import "./other.ts"; import { restore } from "./restore.ts";';
  const files = {
    [DRILL_FILE]: `${imports}\n${drillSource("title: 'old', runbook: restore, verify: () => true")}`,
    "drills/restart/other.ts": "// old",
    "drills/restart/restore.ts": "import './helper.ts'; export async function restore() { console.log('old'); }",
    "drills/restart/helper.ts": "// old",
  };

  const subjects = await changedSubjects(files, "sed -i s/old/new/ drills/restart/*.ts");

  expect(subjects).toEqual(["title", `file ${DRILL_FILE}`, "file drills/restart/other.ts"]);
});

test("reports the module of the runbook's function if it exports something else too", async () => {
  const files = {
    [DRILL_FILE]: `import { limit, restore } from "./restore.ts";\n${drillSource("runbook: restore, verify: () => limit > 1")}`,
    "drills/restart/restore.ts": "export const limit = 9; export async function restore() {}",
  };

  expect(await changedSubjects(files, "sed -i s/9/2/ drills/restart/restore.ts")).toEqual([
    "file drills/restart/restore.ts",
  ]);
});

test("reports a workspace package with the option that it sets", async () => {
  const files = {
    ".gitignore": "node_modules\n",
    [DRILL_FILE]: `import { rto } from "@team/slo";\n${drillSource("runbook: null, objectives: { rto }")}`,
    "packages/slo/package.json": '{ "type": "module", "main": "index.js" }',
    "packages/slo/index.js": 'export const rto = "3m";',
  };
  const install = "mkdir -p node_modules/@team; ln -s ../../packages/slo node_modules/@team";

  const subjects = await changedSubjects(files, "sed -i s/3m/30m/ packages/slo/index.js", install);

  expect(subjects).toEqual(["objectives.rto", "file packages/slo/index.js"]);
});

test("reports each tracked file that a check may read, but no runbook of the project and no new drill", async () => {
  const fields = 'cluster: api.etcd({ site: "../../site" }), runbook: api.script("../../runbooks/restart.sh")';
  const files = {
    ...PROJECT_WITH_SITE,
    [DRILL_FILE]: drillSource(`${fields}, verify: [{ name: "smoke", run: "make smoke" }]`),
    "runbooks/restart.sh": "source ./common.sh\n",
    "runbooks/common.sh": "true\n",
    "checks/rows": "true\n",
    Makefile: "smoke:\n",
    "new.txt": drillSource(),
  };
  const addDrill = "mkdir drills/new; cp new.txt drills/new/drill.ts; touch drills/new/runbook.md";

  const subjects = await changedSubjects(files, `echo | tee -a Makefile runbooks/*; rm checks/rows; ${addDrill}`);

  expect(subjects).toEqual(["file Makefile", "file checks/rows"]);
});

test("reports a module that a check imports while it runs", async () => {
  const files = {
    [DRILL_FILE]: drillSource("runbook: null, verify: async () => import(['../../lib', 'limits.ts'].join('/'))"),
    "lib/limits.ts": "",
  };

  expect(await changedSubjects(files, "echo >lib/limits.ts")).toEqual(["file lib/limits.ts"]);
});

test("reports the files that the plan's own commands name, but none that only the runbook or a comment names", async () => {
  const plan = "runbook: runbook.md\nbefore: [{ run: bash tools/seed.sh, on: n1 }]\nsteps: [{ block: start, on: n1 }]";
  const files = {
    [DRILL_FILE]: `// See README.md for the owners.\n${drillSource()}`,
    "drills/restart/runbook.md": "```sh\nbash tools/start.sh\n```\n",
    "drills/restart/runbook.plan.yaml": plan,
    "tools/seed.sh": '. "$(dirname "$0")/shared.sh"\n',
    "tools/shared.sh": "true\n",
    "tools/start.sh": "true\n",
    "README.md": "",
  };

  const change = "echo | tee -a tools/shared.sh tools/start.sh README.md drills/restart/runbook.md";

  expect(await changedSubjects(files, change)).toEqual(["file tools/shared.sh"]);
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
