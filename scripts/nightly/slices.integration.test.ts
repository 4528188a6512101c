import { expect, test } from "vitest";
import { listScenariosIn, scenarioOf, STARTER_DRILLS } from "../../harness/runner/load/catalogue.ts";
import { selectDrills } from "../../harness/runner/load/select-drills.ts";
import { readScenarios } from "../../harness/runner/load/read-scenarios.ts";
import { isInShard } from "../../harness/ledger/index.ts";
import { imageNamesOf, rowsOfNight, slicesFor, slicesOf, type Job } from "./slices.ts";

const drills = await readScenarios(listScenariosIn());
const cases = drills.map(({ baseImage = null, id, needs = [], packages = [], system = "" }) => ({
  drillId: id,
  needs,
  packages,
  system,
  baseImage,
}));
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
    loadDrills: async (scenarios) =>
      scenarios.flatMap((scenario) => drills.filter(({ file }) => file === scenario.file)),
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
    .filter(({ baseImage, drillId, packages }) => !rows.has(drillId) && baseImage === null && packages.length === 0)
    .map(({ drillId }) => /^etcd-bad-network|^\w+/.exec(drillId)?.[0]);
  expect([...new Set(others)]).toEqual(["deckhouse", "druid", "etcd-bad-network", "hypershift", "kubeadm", "rke"]);
});

test("gives a case with packages a slice of its own, in the image", () => {
  const withPackages = { drillId: "with-packages", system: "etcd", needs: [], packages: ["git"] };

  const itsSlices = slicesOf([...cases, withPackages], () => []).filter(({ rows }) => rows.includes("with-packages"));

  expect(itsSlices).toMatchObject([
    { needs: "docker", jobs: [{ args: ["with-packages", "--image", "--shard", "1/1"] }] },
  ]);
});

test("gives a case with a base image a Docker engine, but runs it directly", () => {
  const itsSlices = slices.filter(({ rows }) => rows.includes("etcd-own-installer"));

  expect(itsSlices).toMatchObject([{ needs: "docker", jobs: [{ args: ["etcd-own-installer", "--shard", "1/1"] }] }]);
});

test("runs the cases that a slice's rows name", async () => {
  for (const { jobs, rows } of slices) {
    expect((await Promise.all(jobs.map(casesRunBy))).flat()).toEqual(rows);
  }
});

test("runs exactly the rows that are asked for, also from parts of slices", async () => {
  const rows = slices.flatMap((slice) => (slice.name === "3" ? slice.rows : slice.rows.slice(0, 1)));
  const selected = slicesFor(rows, slices, cases);
  const run = await Promise.all(selected.flatMap(({ jobs }) => jobs).map(casesRunBy));

  expect(run.flat().toSorted()).toEqual(rows.toSorted());
  expect(selected.map(({ name }) => name)).toContain("3");
});

const drillIds = cases.map(({ drillId }) => drillId);

/** The rows of the night of this day in January 2027. */
const rowsOfDay = (day: number): readonly string[] => rowsOfNight(slices, cases, new Date(Date.UTC(2027, 0, day)));

test("runs one case of each scenario and every test file in a night", () => {
  const rows = rowsOfDay(5);

  const scenarios = rows.filter((row) => drillIds.includes(row)).map(scenarioOf);
  expect(scenarios.toSorted()).toEqual([...new Set(drillIds.map(scenarioOf))].toSorted());
  expect(rows).toEqual(expect.arrayContaining(["one.slow.test.ts", "etcd-quorum-loss@docker"]));
});

test("runs every case within as many nights as the largest scenario has cases", () => {
  const caseCounts = [...Map.groupBy(drillIds, scenarioOf).values()].map((ids) => ids.length);

  const nights = Array.from({ length: Math.max(...caseCounts) }, (_, index) => rowsOfDay(index + 1));

  expect(nights.flat()).toEqual(expect.arrayContaining(drillIds));
});

test("divides a night into slices that are no larger than the numbered ones", async () => {
  const rows = rowsOfDay(5);
  const largestSize = Math.max(...slices.map((slice) => slice.rows.length));

  const selected = slicesFor(rows, slices, cases);
  const run = await Promise.all(selected.flatMap(({ jobs }) => jobs).map(casesRunBy));

  expect(run.flat().toSorted()).toEqual(rows.toSorted());
  expect(selected.filter((slice) => slice.rows.length > largestSize)).toEqual([]);
});

test("finds all of CI's drills, and needs no Docker for them", () => {
  const starters = Object.values(STARTER_DRILLS);

  expect(slicesFor(starters, slices, cases)).toMatchObject([
    { needs: "nothing", rows: expect.arrayContaining(starters) },
  ]);
});

test.for([
  { name: "etcd-quorum-loss@docker", source: "", expected: ["etcd-quorum-loss"] },
  { name: "one.docker.test.ts", source: "", expected: ["images"] },
  { name: "one.kubernetes.test.ts", source: "", expected: ["kind-images"] },
  { name: "one.kubernetes.test.ts", source: "// @images images registry:2\n", expected: ["images", "registry:2"] },
])("asks for the images $expected before $name", ({ expected, name, source }) => {
  const slice = slices.find((candidate) => candidate.name === name) ?? expect.unreachable();

  expect(imageNamesOf(slice, () => source)).toEqual(expected);
});
