import { expect, test } from "vitest";
import { listScenariosIn } from "../../harness/runner/catalogue.ts";
import { selectDrills } from "../../harness/runner/select-drills.ts";
import { readScenarios } from "../../harness/runner/read-scenarios.ts";
import { isInShard } from "../../harness/ledger/index.ts";
import { singleCasesOf, slicesOf, type Job } from "./slices.ts";
import { formatTable, parseTable, stalestFirst, type Table } from "./table.ts";

const drills = await readScenarios(listScenariosIn());
const cases = drills.map(({ id, needs = [], system = "" }) => ({ drillId: id, needs, system }));
const slices = slicesOf(cases, (project) => [`one.${project}.test.ts`]);

/** The cases that `drillbook run` picks for a job. */
async function casesRunBy(job: Job): Promise<readonly string[]> {
  if (job.kind === "tests") return [job.file];

  const selectors = job.args.slice(
    0,
    job.args.findIndex((arg) => arg.startsWith("--")),
  );

  const [index = 0, of = 0] = job.args[job.args.indexOf("--shard") + 1]?.split("/").map(Number) ?? [];
  const selected = await selectDrills(selectors, {
    known: listScenariosIn(),
    cwd: ".",
    expandCases: true,
    loadDrills: async ([scenario]) => drills.filter(({ file }) => file === scenario?.file),
  });

  return selected
    .filter((_, position) => isInShard(position, { index, of }))
    .map(({ id }) => id + (job.rowSuffix ?? ""));
}

test("puts each case into exactly one slice", () => {
  const rows = slices.flatMap((slice) => slice.rows).filter((row) => !/@|\.test\.ts$/.test(row));
  expect(rows.toSorted()).toEqual(cases.map(({ drillId }) => drillId).toSorted());
});

test("puts every case that needs no Docker into a numbered slice", () => {
  const rows = new Set(slices.filter(({ name }) => /^([1-9]|10)$/.test(name)).flatMap((slice) => slice.rows));
  const others = cases
    .filter(({ drillId }) => !rows.has(drillId))
    .map(({ drillId }) => /^etcd-bad-network|^\w+/.exec(drillId)?.[0]);
  expect([...new Set(others)]).toEqual(["deckhouse", "druid", "etcd-bad-network", "hypershift", "kubeadm", "rke"]);
});

test("runs the cases that a slice's rows name", async () => {
  for (const { jobs, rows } of [...slices, ...singleCasesOf(slices)]) {
    expect((await Promise.all(jobs.map(casesRunBy))).flat()).toEqual(rows);
  }
});

test("offers a slice for each single row", () => {
  const alone = [...slices, ...singleCasesOf(slices)].filter(({ name, rows }) => name === rows.join());
  expect(alone.map(({ name }) => name).toSorted()).toEqual(slices.flatMap(({ rows }) => rows).toSorted());
});

const TABLE: Table = new Map([
  ["a", { outcome: "passed", commit: "0a1b2c3d", time: "2026-12-03T10:00Z", note: "seed 7" }],
  ["b", { outcome: "passed", commit: "0a1b2c3d", time: "2026-12-01T10:00Z", note: "" }],
  ["c", { outcome: "passed", commit: "4e5f6a7b", time: "2026-12-02T10:00Z", note: "1 of 5 skipped" }],
]);

test("lists a new case as never run, and drops a deleted case", () => {
  const text = formatTable(["new", "c", "b"], TABLE);
  expect(text).toContain("| `new` | never ran |");
  expect([...parseTable(text)]).toEqual([...TABLE].slice(1));
});

test("orders slices by their oldest row, after those that never ran", () => {
  const order = stalestFirst(
    [["c"], ["a", "b"], ["a", "new"]].map((rows) => ({ rows })),
    TABLE,
  );

  expect(order.map(({ rows }) => rows.join())).toEqual(["a,new", "a,b", "c"]);
});

test("keeps a failure in the table, and runs its slice first", () => {
  const failure = { outcome: "failed", commit: "8c9d0e1f", time: "2026-12-04T10:00Z", note: "a | b\nin /home/me/x" };
  const table = parseTable(formatTable(["a", "b"], new Map([...TABLE, ["a", failure]])));

  expect(table.get("a")).toEqual({ ...failure, note: "a b in PATH" });
  expect(stalestFirst([{ rows: ["b"] }, { rows: ["a"] }], table)).toEqual([{ rows: ["a"] }, { rows: ["b"] }]);
});
