/**
 * Every fault, by construction: as it is it is confirmed; with its injector stubbed to nothing it is a
 * mismatch, every time. A new scenario is in this table without anybody having to think of it.
 */
import { expect, test, type TestContext } from "vitest";
import { drillProgramsOrSkip, injectInIsolatedWorker, EXPECTED_OBSERVATIONS } from "../fixtures/live/isolated-fault.ts";
import { listScenariosIn, type CatalogueEntry } from "../harness/cli/catalogue.ts";
import { loadScenario } from "../harness/cli/load-scenario.ts";
import { drillName, type Drill } from "../harness/drill/index.ts";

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
        const system = drill.system.id;
        return [`${system} ${drill.fault.id}`, { ...entry, id: drillName(drill), system }];
      }),
  ).values(),
];

async function provesItself(context: TestContext, drill: CatalogueEntry): Promise<void> {
  const programs = await drillProgramsOrSkip(context, drill);
  const host = { substrate: "process", engine: null, image: null } as const;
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
