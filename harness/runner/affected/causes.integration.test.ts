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
import { changedFiles, untrackedPaths } from "../git/changes.ts";
import { findCauses } from "./causes.ts";
import { inputsOf, loadCases, type DrillInputs } from "./inputs.ts";

const DRILL_FILE = "drills/restart/drill.ts";

async function findInputs(root: string): Promise<DrillInputs> {
  const [loaded] = await loadCases({ entry: { id: "restart", file: join(root, DRILL_FILE) }, cwd: root });
  return inputsOf(loaded);
}

/** Returns how each file of the last commit affects the drill. A file that does not is left out. */
async function causesIn(root: string): Promise<Record<string, string>> {
  const file = join(root, DRILL_FILE);
  const inputs = await findInputs(root);
  const state = { root, changed: changedFiles({ base: "HEAD~" }, root), untracked: untrackedPaths(root) };

  return Object.fromEntries(findCauses(file, inputs, state).map(({ kind, path }) => [path, kind]));
}

test("counts every tracked file for a drill with a site", async () => {
  const root = createRepository({ ...PROJECT_WITH_SITE, "tools/old.sh": "true" });
  commitChange(
    root,
    `echo | tee -a lib/start.sh ${UNIT_FILE} runbooks/restart.sh; mv tools/old.sh 'tools/nëw name.sh'`,
  );

  expect(await causesIn(root)).toEqual({
    [UNIT_FILE]: "input",
    "runbooks/restart.sh": "input",
    "lib/start.sh": "tracked-file",
    "tools/old.sh": "tracked-file",
    "tools/nëw name.sh": "tracked-file",
  });
});

test("counts only the listed files, the site and its setup if the site has trackedFiles", async () => {
  const files = {
    ...PROJECT_WITH_SITE,
    "site/site.yaml": `${PROJECT_WITH_SITE["site/site.yaml"]}trackedFiles: [lib]\nsetup: ../setup/main.sh\n`,
    "setup/main.sh": "true",
    "lib/deleted.sh": "true",
    "shared/kept.conf": "",
    "shared/deleted.conf": "",
  };
  const root = createRepository(files, "ln -s ../../../../shared site/hosts/kv/etc/shared");
  commitChange(root, "rm lib/deleted.sh shared/deleted.conf; chmod +x lib/start.sh; touch setup/part.sh library.md");

  expect(await causesIn(root)).toEqual({
    "setup/part.sh": "input",
    "shared/deleted.conf": "input",
    "lib/deleted.sh": "tracked-file",
    "lib/start.sh": "tracked-file",
  });
});

test("counts the imports, runbook, plan, backup, manifests and charts of a drill without a site", async () => {
  const chart = '{ path: "../../app/chart", release: "web", values: ["../../app/values.yaml"] }';
  const fields = `cluster: api.kind({ manifests: ["../../app/namespace.yaml"], charts: [${chart}] }),
    objectives: { rpo: "1h" },
    runbook: "../../plans/restart.plan.yaml", backup: api.script("../../backup/bin/save.sh", { cwd: ".." })`;
  const inputs = {
    "shared/direct.ts": 'import "./linked.ts";',
    "shared/indirect.ts": 'import "node:path";',
    "app/namespace.yaml": "{ apiVersion: v1, kind: Namespace, metadata: { name: orders } }",
    "app/chart/Chart.yaml": "",
    "app/chart/templates/pod.yaml": "",
    "app/linked.tpl": "",
    "app/values.yaml": "",
    "plans/restart.plan.yaml": "runbook: ../docs/restart.md\nbefore: [{ run: ./kept.sh }, { run: ./deleted.sh }]",
    "plans/kept.sh": "true",
    "plans/deleted.sh": "true",
    "docs/restart.md": "# Restart",
    "backup/bin/save.sh": "true",
    "backup/settings.env": "",
  };
  const files = { ...inputs, [DRILL_FILE]: `import "../../shared/direct.ts";\n${drillSource(fields)}` };
  const root = createRepository(
    files,
    "ln -s indirect.ts shared/linked.ts; ln -s ../../linked.tpl app/chart/templates",
  );

  const paths = Object.keys(inputs);
  const unrelated = "README.md docs/other.md shared/other.ts app/other.yaml";
  commitChange(root, `echo | tee -a ${paths.join(" ")} ${unrelated}; rm plans/deleted.sh`);

  expect(await causesIn(root)).toEqual(Object.fromEntries(paths.map((path) => [path, "input"])));
});

test("counts lock files, symlinks and generated inputs", async () => {
  const files = {
    ".gitignore": "generated\n",
    [DRILL_FILE]: `import "../../generated/hosts.ts";\n${drillSource('runbook: "../../current/restart.md"')}`,
    "generated/hosts.ts": "",
    "v1/restart.md": "# Old",
    "v2/restart.md": "# New",
  };
  const root = createRepository(files, "ln -s v1 current");
  commitChange(root, "ln -sfn v2 current; touch package-lock.json yarn.lock drillbook-1.0.0.tgz");
  writeFileSync(join(root, "comment.md"), "untracked, and not an input");

  expect(await causesIn(root)).toEqual({
    "package-lock.json": "tooling",
    "yarn.lock": "tooling",
    "drillbook-1.0.0.tgz": "tooling",
    current: "symlink",
    "generated/": "untracked-input",
  });
});

test.for([
  ["it imports node:fs", `import "node:fs";\n${drillSource()}`],
  ["drill.ts may call import()", drillSource('verify: async () => import("../../check.ts")')],
  ["it runs a k6 script", drillSource('load: api.k6("module.ts")')],
  ["it runs the module module.ts", drillSource('runbook: "module.ts"')],
  ["its files could not all be loaded", `import "../../deleted.ts";\n${drillSource()}`],
] as const)("counts any file if %s", async ([whyIncomplete, source]) => {
  const root = createRepository({
    [DRILL_FILE]: source,
    "drills/restart/runbook.md": "",
    "drills/restart/module.ts": "",
  });
  const file = join(root, DRILL_FILE);
  const changed = [{ path: "README.md", isDeleted: false, isSymlink: false }];

  const inputs = await findInputs(root);

  expect(inputs.whyIncomplete).toBe(whyIncomplete);
  expect(findCauses(file, inputs, { root, changed, untracked: [] })).toEqual([
    { kind: "unknown-input", path: "README.md" },
  ]);
});

test("counts a submodule that contains an input", () => {
  const inputs = { paths: ["/project/vendor/ops/restart.md"], trackedPaths: [] };
  const changed = [{ path: "vendor/ops", isDeleted: false, isSymlink: false }];

  const causes = findCauses(`/project/${DRILL_FILE}`, inputs, { root: "/project", changed, untracked: [] });

  expect(causes).toEqual([{ kind: "input", path: "vendor/ops" }]);
});
