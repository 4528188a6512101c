import { expect, test, vi } from "vitest";
import { didYouMean, DrillError } from "../../core/index.ts";
import type { CatalogueEntry } from "./catalogue.ts";
import { selectDrills } from "./select-drills.ts";

const known = ["dqlite-quorum-loss", "etcd-bad-snapshot", "etcd-quorum-loss"].map((id) => ({
  id,
  file: `/scenarios/${id}/drill.ts`,
}));
const CASES: Readonly<Record<string, readonly string[]>> = {
  "etcd-bad-snapshot": ["etcd-bad-snapshot.empty", "etcd-bad-snapshot.torn"],
};
const loaded: string[] = [];
const loadDrills = async (scenarios: readonly CatalogueEntry[]): Promise<readonly CatalogueEntry[]> => {
  loaded.push(...scenarios.map(({ id }) => id));
  return Promise.resolve(scenarios.flatMap(({ id, file }) => (CASES[id] ?? [id]).map((name) => ({ id: name, file }))));
};
const selecting = async (wanted: readonly string[], expandCases: boolean): Promise<readonly string[]> =>
  (await selectDrills(wanted, { known, cwd: "/nowhere", loadDrills, expandCases })).map((entry) => entry.id);
const select = async (...wanted: string[]): Promise<readonly string[]> => selecting(wanted, true);

async function usageOf(act: () => Promise<unknown>): Promise<string> {
  try {
    await act();
  } catch (error) {
    expect(error).toBeInstanceOf(DrillError);
    expect((error as DrillError).code).toBe("usage");
    return (error as DrillError).message;
  }
  throw new Error("expected a usage error");
}

test("selects names in the given order, without duplicates", async () => {
  expect(await select("etcd-quorum-loss", "dqlite-quorum-loss", "etcd-quorum-loss")).toEqual([
    "etcd-quorum-loss",
    "dqlite-quorum-loss",
  ]);
});

test("selects all drills that match a pattern", async () => {
  expect(await select("etcd-*")).toEqual(["etcd-bad-snapshot.empty", "etcd-bad-snapshot.torn", "etcd-quorum-loss"]);
  expect(await select("*-{quorum-loss,other}")).toEqual(["dqlite-quorum-loss", "etcd-quorum-loss"]);
});

test("selects cases by scenario name, full name or pattern", async () => {
  expect(await select("etcd-bad-snapshot")).toEqual(["etcd-bad-snapshot.empty", "etcd-bad-snapshot.torn"]);
  expect(await select("etcd-bad-snapshot.torn", "etcd-bad-snapshot")).toEqual([
    "etcd-bad-snapshot.torn",
    "etcd-bad-snapshot.empty",
  ]);
  expect(await select("*.torn")).toEqual(["etcd-bad-snapshot.torn"]);
  expect(await usageOf(async () => select("etcd-bad-snapshot.tron"))).toContain("Did you mean etcd-bad-snapshot.torn?");
  expect(await usageOf(async () => select("etcd-quorum-loss.leader"))).toContain("Drills: etcd-quorum-loss.");
});

test("reports the load error for a case whose scenario does not load", async () => {
  const failToLoad = async (scenarios: readonly CatalogueEntry[]): Promise<readonly CatalogueEntry[]> =>
    Promise.resolve(scenarios.map((scenario) => ({ ...scenario, isBadInput: true, loadError: "site.yaml:3: wrong" })));
  const selection = { known, cwd: "/nowhere", loadDrills: failToLoad, expandCases: false };

  expect(await usageOf(async () => selectDrills(["etcd-bad-snapshot.torn"], selection))).toBe("site.yaml:3: wrong");
});

test("does not load a single scenario without expandCases", async () => {
  loaded.length = 0;
  expect(await selecting(["etcd-bad-snapshot"], false)).toEqual(["etcd-bad-snapshot"]);
  expect(loaded).toEqual([]);
  expect(await selecting(["etcd-bad-snapshot", "etcd-quorum-loss"], false)).toHaveLength(3);
});

test("loads all selected scenarios in one call, and each only once", async () => {
  const load = vi.fn<typeof loadDrills>(loadDrills);
  const selectors = ["etcd-bad-snapshot.torn", "etcd-quorum-loss", "etcd-bad-snapshot.empty"];
  const drills = await selectDrills(selectors, { known, cwd: "/nowhere", loadDrills: load, expandCases: true });

  expect(drills.map(({ id }) => id)).toEqual(selectors);
  expect(load.mock.calls).toEqual([[[known[1], known[2]]]]);
});

test("rejects an unknown name, suggesting the nearest", async () => {
  const message = await usageOf(async () => select("etcd-qourum-loss"));
  expect(message).toContain("Did you mean etcd-quorum-loss?");
  expect(message).toContain("drillbook list");
});

test("rejects the whole selection if one name is unknown", async () => {
  expect(await usageOf(async () => select("etcd-quorum-loss", "nothing"))).toContain('"nothing"');
});

test("rejects an unmatched pattern, an empty selection and a missing path", async () => {
  expect(await usageOf(async () => select("rke-*"))).toContain("rke-*");
  expect(await usageOf(async () => select())).toContain("Which drill?");
  expect(await usageOf(async () => select("./nothing/drill.ts"))).toContain("./nothing/drill.ts");
});

test("suggests nothing if no name is similar", () => {
  expect(
    didYouMean(
      "zzzzzzzzzzz",
      known.map((entry) => entry.id),
    ),
  ).toBe("");
  expect(
    didYouMean(
      "quorum",
      known.map((entry) => entry.id),
    ),
  ).toMatch(/quorum-loss\?$/);
});
