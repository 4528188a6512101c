/**
 * The border rule as oxlint really applies it: for every ordered pair of folders a file with that one import is written,
 * and oxlint must refuse exactly the forbidden ones. A lint plugin that is not loaded would refuse none.
 */
import { execFile } from "node:child_process";
import { existsSync, mkdirSync, mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { basename, dirname, join, relative } from "node:path";
import { fileURLToPath } from "node:url";
import { afterAll, beforeAll, expect, test } from "vitest";
import { STORES } from "../../harness/sandbox/store/index.ts";
import { ALLOWED_IMPORTS, LAYERS } from "./allowed-imports.ts";
import { STORE_NAMES } from "./store-names.ts";

const root = fileURLToPath(new URL("../..", import.meta.url));

// The layers are written out here, not taken from the table that the rule reads: both must say the same.
const LIVE = [
  ["core"],
  ["ledger"],
  ["programs"],
  ["machine"],
  ["store"],
  ["cluster"],
  ["workload", "fault", "runbook"],
  ["observe"],
  ["phases"],
];
const PURE = [["core"], ["ledger"], ["changes"], ["measure"], ["explain"], ["judge"], ["report"]];
const SUMMARIES = ["history", "compare", "rto"];
const BELOW_READ_AND_INIT = ["core", "cluster", "runbook", "phases", "runner", "terminal"];
const FOLDERS = [
  ...["core", "ledger", "platforms", "runbook"],
  ...["cli", "cli/init", "cli/read"],
  ...["runner", "runner/in-container", "runner/terminal"],
  ...["phases", "fault", "workload", "observe", "debug"].map((name) => `drill/${name}`),
  ...["machine", "cluster", "store", "site", "programs", "data-files", "downloads"].map((name) => `sandbox/${name}`),
  ...["changes", "measure", "explain", "judge", "report", "statistics", ...SUMMARIES].map((name) => `analysis/${name}`),
];

/** The folders that are in neither chain, and import only these. */
const ONLY_IMPORTS: Readonly<Record<string, readonly string[]>> = {
  "data-files": ["core", "programs", "machine"],
  downloads: ["core", "programs", "machine", "store"],
  debug: ["core", "ledger", "machine", "cluster", "runbook", "phases"],
  "in-container": ["core", "ledger", "programs", "machine", "data-files", "debug", "runner"],
  ...Object.fromEntries(SUMMARIES.map((name) => [name, ["core", "ledger", "judge", "report", "statistics"]])),
  history: ["core", "ledger", "judge", "report", "statistics", "rto"],
  statistics: [],
  site: ["core", "ledger"],
  terminal: ["core", "ledger", "runner"],
};

function isAllowed(from: string, to: string): boolean {
  if (from === "cli") return true;

  const listed = ONLY_IMPORTS[from];
  if (listed !== undefined) return listed.includes(to);

  if (to === "downloads") return from === "runner";
  if (to === "site") return ["cluster", "runbook", "observe", "phases", "runner", "read", "init"].includes(from);
  if (from === "read") return [...BELOW_READ_AND_INIT, "ledger", "programs", "store", "measure"].includes(to);
  if (from === "init") return [...BELOW_READ_AND_INIT, "fault", "read"].includes(to);
  if (["read", "init"].includes(to)) return false;
  if (to === "observe") return from === "phases";
  if (from === "observe") return isAllowed("phases", to) && !["programs", "fault", "judge", "data-files"].includes(to);
  if (to === "explain") return ["runbook", "judge", "report"].includes(from);
  if (from === "runner") {
    return !["cli", "in-container", "terminal", "platforms", "fault", "changes", "measure", "statistics"].includes(to);
  }
  if (from === "phases" && ["changes", "measure", "judge", "data-files"].includes(to)) return true;
  if (["store", "fault"].includes(from) && to === "data-files") return true;
  return [LIVE, PURE].some((chain) => {
    const place = (folder: string): number => chain.findIndex((level) => level.includes(folder));
    return place(to) !== -1 && place(to) < place(from);
  });
}

interface Planted {
  readonly file: string;
  readonly source: string;
  readonly refused: boolean;
}

const pairs: readonly Planted[] = FOLDERS.flatMap((from) =>
  FOLDERS.filter((to) => to !== from).map((to) => ({
    file: `harness/${from}/plants-${basename(to)}.ts`,
    source: `import * as other from "./${relative(from, to)}/index.ts";\nexport const seen = other;\n`,
    refused: !isAllowed(basename(from), basename(to)),
  })),
);

const forms: readonly Planted[] = [
  {
    file: "harness/runbook/type.ts",
    source: `import type { Fault } from "../drill/fault/index.ts";\nexport type F = Fault;\n`,
  },
  { file: "harness/runbook/inline.ts", source: `export type F = import("../drill/fault/index.ts").Fault;\n` },
  { file: "harness/runbook/dynamic.ts", source: `export const late = () => import("../drill/fault/index.ts");\n` },
  { file: "harness/runbook/template.ts", source: "export const late = () => import(`../drill/fault/index.ts`);\n" },
  { file: "harness/runbook/computed.ts", source: `export const late = (name: string) => import(name);\n` },
  { file: "harness/runbook/star.ts", source: `export * from "../drill/fault/index.ts";\n` },
  { file: "harness/runbook/named.ts", source: `export { loseMajority } from "../drill/fault/index.ts";\n` },
  { file: "harness/runbook/detour.ts", source: `export * from "../../harness/drill/fault/index.ts";\n` },
  { file: "harness/sandbox/store/etcd/deep.ts", source: `export * from "../../../drill/fault/index.ts";\n` },
  { file: "harness/drill/phases/inside.ts", source: `export * from "../fault/catalogue/network/partition.ts";\n` },
  { file: "harness/drill/phases/below.ts", source: `export * from "../../sandbox/cluster/etcd/index.ts";\n` },
  { file: "harness/drill/phases/scenario.ts", source: `export * from "../../../scenarios/one/drill.ts";\n` },
  { file: "harness/sandbox/programs/script.ts", source: `export * from "../../../scripts/setup.ts";\n` },
  { file: "scenarios/one/inside.ts", source: `export * from "../../harness/drill/phases/inject.ts";\n` },
  { file: "scenarios/one/folder.ts", source: `export * from "../../harness/drill/phases/index.ts";\n` },
  { file: "harness/drill/phases/api.ts", source: `export * from "../../platform-api.ts";\n` },
  { file: "harness/index.ts", source: `export * from "./cli/command.ts";\n` },
  { file: "harness/vitest.ts", source: `export * from "./cli/commands/run.ts";\n` },
  { file: "scripts/generate-docs/help.ts", source: `export * from "../../harness/cli/command-line.ts";\n` },
  { file: "harness/runbook/plan/upward.ts", source: `export * from "../execute/runbook.ts";\n` },
  { file: "harness/runner/worker/upward.ts", source: `export * from "../supervisor/supervisor.ts";\n` },
  { file: "harness/runner/function/sideways.ts", source: `export * from "../affected/select.ts";\n` },
  { file: "harness/runner/suite/unlisted.ts", source: `export * from "../new-folder/file.ts";\n` },
  { file: "harness/runner/tty.ts", source: `export * from "node:tty";\n` },
  { file: "harness/analysis/measure/disk.ts", source: `export * from "node:fs";\n` },
  { file: "harness/analysis/judge/network.ts", source: `export * from "node:net";\n` },
].map((planted) => ({ ...planted, refused: true }));

const fine: readonly Planted[] = [
  { file: "harness/drill/phases/whole.ts", source: `export * from "../fault/index.ts";\n` },
  { file: "harness/runner/computed.ts", source: `export const late = (name: string) => import(name);\n` },
  { file: "harness/runner/supervisor/downward.ts", source: `export * from "../worker/messages.ts";\n` },
  { file: "harness/runbook/execute/code/own.ts", source: `export * from "../runbook.ts";\n` },
  { file: "harness/sandbox/store/etcd/own.ts", source: `export * from "../cluster.ts";\n` },
  { file: "harness/analysis/judge/digest.ts", source: `export * from "node:crypto";\n` },
  {
    file: "harness/runbook/anything.test.ts",
    source: `export * from "../drill/fault/catalogue/network/partition.ts";\n`,
  },
  { file: "fixtures/command.ts", source: `export * from "../harness/cli/command-line.ts";\n` },
  { file: "scripts/bench.ts", source: `export * from "../harness/drill/fault/catalogue/network/partition.ts";\n` },
  { file: "scenarios/one/drill.ts", source: `export * from "drillbook";\n` },
  { file: "harness/platforms/one/one.ts", source: `export * from "../../platform-api.ts";\n` },
].map((planted) => ({ ...planted, refused: false }));

const storeNameUses: readonly Planted[] = [
  { file: "harness/sandbox/cluster/equals.ts", source: `export const is = store === "dqlite";`, refused: true },
  { file: "harness/sandbox/cluster/identity.ts", source: `export const is = store === STORES.etcd;`, refused: true },
  { file: "harness/drill/phases/switch.ts", source: `switch (store) { case "etcd": }`, refused: true },
  { file: "harness/analysis/measure/set.ts", source: `export const names = new Set(["etcd"]);`, refused: true },
  { file: "harness/analysis/judge/checks/constant.ts", source: "export const name = `etcd`;", refused: true },
  { file: "harness/analysis/judge/sentence.ts", source: `export const text = "etcd is down";`, refused: false },
  { file: "harness/analysis/judge/name.test.ts", source: `export const name = "etcd";`, refused: false },
  { file: "harness/sandbox/cluster/pod.ts", source: `export type Pod = "etcd";`, refused: false },
  { file: "harness/sandbox/store/name.ts", source: `export const name = "etcd";`, refused: false },
];

/** `forms` plants two of these files, too, so they import the same. */
const starExports: readonly Planted[] = [
  { file: "harness/index.ts", source: `export * from "./cli/command.ts";`, refused: true },
  { file: "harness/platform-api.ts", source: `export * as core from "./core/index.ts";`, refused: true },
  { file: "harness/vitest.ts", source: `export type * from "./cli/commands/run.ts";`, refused: true },
];

const processUses: readonly Planted[] = [
  { file: "harness/runner/prints.ts", source: `process.stdout.write("a");`, refused: true },
  { file: "harness/runner/listens.ts", source: `process.on("SIGINT", () => {});`, refused: true },
  { file: "harness/runner/worker/worker.ts", source: `process.on("SIGINT", () => {});`, refused: false },
];

const planted = [...pairs, ...forms, ...fine];

const styleBreaches = [
  { rule: "boundaries(no-packed-assignment)", file: "scripts/packed.ts", source: "const [a, b] = [1, 2] as const;" },
  { rule: "boundaries(raw-measurements)", file: "harness/analysis/report/raw.ts", source: "result.measurements;" },
  {
    rule: "boundaries(raw-measurements)",
    file: "harness/analysis/rto/raw.ts",
    source: "const { measurements } = result;",
  },
  { rule: "boundaries(no-lazy-cycle)", file: "scripts/lazy.ts", source: 'await import("./first.ts");' },
  { rule: "import(no-cycle)", file: "scripts/first.ts", source: 'import type { B } from "./second.ts";' },
  { rule: "import(no-cycle)", file: "scripts/second.ts", source: 'import "./first.ts";\nimport "./lazy.ts";' },
];

let complaints: (rule: string) => ReadonlySet<string>;
let project: string;
let refused: ReadonlySet<string>;
let namingStores: ReadonlySet<string>;
let exportingAll: ReadonlySet<string>;
let usingProcess: ReadonlySet<string>;
let wallClock: ReadonlySet<string>;

/** Files that look at the wall clock; the last one is a name of a run, for people. */
const CLOCKS = [
  "harness/analysis/measure/clock.ts",
  "harness/drill/phases/clock.ts",
  "scenarios/one/clock.ts",
  "harness/runner/results/run-folder.ts",
];

beforeAll(async () => {
  project = mkdtempSync(join(tmpdir(), "drillbook-boundaries-"));
  for (const { file, source } of [...planted, ...storeNameUses, ...starExports, ...processUses, ...styleBreaches]) {
    mkdirSync(dirname(join(project, file)), { recursive: true });
    writeFileSync(join(project, file), source);
  }
  for (const file of CLOCKS) {
    mkdirSync(dirname(join(project, file)), { recursive: true });
    writeFileSync(join(project, file), "export const atMs: number = Date.now();\n");
  }
  complaints = await complaintsOfOxlint(project);
  refused = complaints("boundaries(imports)");
  namingStores = complaints("boundaries(store-names)");
  exportingAll = complaints("boundaries(named-exports)");
  usingProcess = complaints("eslint(no-restricted-properties)");
  wallClock = complaints("eslint(no-restricted-globals)");
});
afterAll(() => rmSync(project, { recursive: true, force: true }));

/** Which files break a rule. */
async function complaintsOfOxlint(cwd: string): Promise<(rule: string) => ReadonlySet<string>> {
  const oxlint = join(root, "node_modules/oxlint/bin/oxlint");
  const args = [oxlint, "-c", join(root, ".oxlintrc.json"), "--format", "json", "--threads=1"];
  const output = await new Promise<string>((resolve) => {
    // Its exit code is 1 when it refuses anything; what it printed is what counts.
    const env = { PATH: process.env["PATH"], HOME: process.env["HOME"] };
    execFile(process.execPath, args, { cwd, env, maxBuffer: 64 << 20 }, (_error, stdout, stderr) =>
      resolve(stdout || stderr),
    );
  });
  if (!output.trimStart().startsWith("{")) throw new Error(`oxlint did not lint: ${output}`);
  const report = JSON.parse(output) as { readonly diagnostics: readonly { code: string; filename: string }[] };
  return (rule) => new Set(report.diagnostics.filter(({ code }) => code === rule).map(({ filename }) => filename));
}

test("lists every folder in the table of imports", () => {
  expect(Object.keys(ALLOWED_IMPORTS).toSorted()).toEqual(FOLDERS.toSorted());
});

test("lists only existing files and folders in the layers", () => {
  const paths = Object.entries(LAYERS).flatMap(([folder, layers]) => layers.flat().map((part) => join(folder, part)));
  expect(paths.filter((path) => !existsSync(join(root, "harness", path)))).toEqual([]);
});

test("lets the top-level folders import in one direction only", () => {
  const lowestFirst = ["core", "ledger", "analysis", "sandbox", "runbook", "platforms", "drill", "runner", "cli"];
  const levelOf = (folder: string): number => lowestFirst.findIndex((top) => folder.startsWith(top));

  for (const [from, allowed] of Object.entries(ALLOWED_IMPORTS)) {
    const imported = allowed === "everything" ? FOLDERS : allowed;
    expect(
      imported.filter((to) => levelOf(to) > levelOf(from)),
      from,
    ).toEqual([]);
  }
});

test("plants both forbidden and allowed imports", () => {
  expect(planted.filter((file) => file.refused).length).toBeGreaterThan(80);
  expect(planted.filter((file) => !file.refused).length).toBeGreaterThan(50);
});

test("refuses exactly the forbidden imports", () => {
  const expected = planted.filter((file) => file.refused).map(({ file }) => file);
  expect([...refused].toSorted()).toEqual(expected.toSorted());
});

test("refuses the wall clock wherever a time could be measured with it", () => {
  expect([...wallClock].toSorted()).toEqual(CLOCKS.slice(0, 3).toSorted());
});

test("refuses a store's name in the folders that must ask the store", () => {
  const expected = storeNameUses.filter((use) => use.refused).map(({ file }) => file);
  expect([...namingStores].toSorted()).toEqual(expected.toSorted());
});

test("refuses the process's streams and signals in the runner, except in a worker", () => {
  const expected = processUses.filter((use) => use.refused).map(({ file }) => file);
  expect([...usingProcess].toSorted()).toEqual(expected.toSorted());
});

test("knows the name of every store", () => {
  expect(STORE_NAMES).toEqual(Object.keys(STORES));
});

test("refuses `export *` in the public API, and only there", () => {
  expect(exportingAll).toEqual(new Set(starExports.map(({ file }) => file)));
});

test.for(styleBreaches)("refuses $file by $rule", ({ file, rule }) => {
  expect(complaints(rule)).toContain(file);
});
