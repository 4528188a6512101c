/**
 * Every fault, by construction: as it is it is confirmed; with its injector stubbed to nothing it is a
 * mismatch, every time. A new scenario is in this table without anybody having to think of it.
 */
import { expect, test, type TestContext } from "vitest";
import { drillProgramsOrSkip, injectInIsolatedWorker, EXPECTED_OBSERVATIONS } from "../fixtures/live/isolated-fault.ts";
import { listScenariosIn, type CatalogueEntry } from "../harness/runner/catalogue.ts";
import { loadScenario } from "../harness/runner/load-scenario.ts";
import { drillName, type Drill } from "../harness/drill/index.ts";
import { FAULT_TYPES } from "../harness/fault/fault-type.ts";

const survivesCopy = ({ fault }: Drill): boolean => fault.effect.includes("a copy of another member's");

/** One drill for each fault of each system. */
const drills = [
  ...new Map(
    (
      await Promise.all(
        listScenariosIn().map(async (entry) =>
          (await loadScenario(entry)).toReversed().map((drill) => ({ entry, drill })),
        ),
      )
    )
      .flat()
      // The last drill of a fault wins. Avoid those whose damage must survive a copy: by chance, it sometimes cannot.
      .toSorted((a, b) => Number(survivesCopy(b.drill)) - Number(survivesCopy(a.drill)))
      .map(({ entry, drill }) => {
        const system = drill.platform.name;
        return [`${system} ${drill.fault.id}`, { ...entry, id: drillName(drill), system, faultName: drill.fault.name }];
      }),
  ).values(),
];

const host = { substrate: "process", engine: null, image: null } as const;

async function provesItself(context: TestContext, drill: CatalogueEntry): Promise<void> {
  const programs = await drillProgramsOrSkip(context, drill);
  expect(await injectInIsolatedWorker({ drill, programs, host })).toEqual(EXPECTED_OBSERVATIONS);
}

const TITLE = "the fault of $id is a mismatch each time that its injector does nothing, and confirmed when it acts";

// dqlite's clients wait for its one write lock, and two such clusters side by side took seconds for a write.
test.for(drills.filter(({ system }) => system !== "etcd"))(TITLE, async (drill, context) =>
  provesItself(context, drill),
);
test.concurrent.for(drills.filter(({ system }) => system === "etcd"))(TITLE, async (drill, context) =>
  provesItself(context, drill),
);

const drillsWithoutDocker = drills.filter(({ system }) =>
  ["etcd", "dqlite", "microk8s", "microk8s-dqlite"].includes(system),
);

test.for(drillsWithoutDocker)(
  "the fault of $id hits data behind links, and leaves the host unchanged",
  async (drill, context) => {
    const programs = await drillProgramsOrSkip(context, drill);
    expect(await injectInIsolatedWorker({ drill, programs, host, hasLinks: true, idleDrills: [] })).toEqual([
      "confirmed",
    ]);
  },
);

test("tries every built-in fault behind links, unless it needs Kubernetes", () => {
  const tried = new Set(drillsWithoutDocker.map(({ faultName }) => faultName));
  const untried = [...FAULT_TYPES.keys()].filter((name) => !tried.has(name));

  // Of these, only crashLoop touches files. See crash-loop.test.ts.
  expect(untried.toSorted()).toEqual(["crashLoop", "deleteNamespace", "kill({ machine: true })"]);
});
