import { expect, test } from "vitest";
import { STARTER_DRILLS } from "../../harness/runner/load/catalogue.ts";
import { listScenariosIn } from "../../harness/runner/load/catalogue.ts";
import { selectDrills } from "../../harness/runner/load/select-drills.ts";
import { readScenarios } from "../../harness/runner/load/read-scenarios.ts";
import { isInShard } from "../../harness/ledger/index.ts";
import { imageNamesOf, slicesFor, slicesOf, type Job } from "./slices.ts";

const drills = await readScenarios(listScenariosIn());
const cases = drills.map(({ id, needs = [], packages = [], system = "" }) => ({
  drillId: id,
  needs,
  packages,
  system,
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
    .filter(({ drillId, packages }) => !rows.has(drillId) && packages.length === 0)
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

test("finds all of CI's drills, and needs no Docker for them", () => {
  const drillIds = Object.values(STARTER_DRILLS);

  expect(slicesFor(drillIds, slices, cases)).toMatchObject([
    { needs: "nothing", rows: expect.arrayContaining(drillIds) },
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
