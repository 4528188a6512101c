/** Tries the fault of every scenario twice: with an injection that does nothing, and with the real one. */
import { expect, test, type TestContext } from "vitest";
import {
  drillProgramsOrSkip,
  injectInIsolatedWorker,
  EXPECTED_OBSERVATIONS,
} from "../fixtures/helpers/live/isolated-fault.ts";
import { listScenariosIn, type CatalogueEntry } from "../harness/runner/load/catalogue.ts";
import { loadScenario } from "../harness/runner/load/load-scenario.ts";
import { drillName, type Drill } from "../harness/drill/phases/index.ts";
import { FAULT_TYPES } from "../harness/drill/fault/fault-type.ts";

/** Returns one drill for each fault of each platform. */
async function representativeDrills() {
  const scenarios = await Promise.all(
    listScenariosIn().map(async (entry) => {
      const cases = await loadScenario(entry);
      return cases.toReversed().map((drill) => ({ entry, drill }));
    }),
  );

  // A drill with packages needs the image, so it must not stand for those that run here.
  const candidates = scenarios.flat().filter(({ drill }) => drill.platform.site?.packages === undefined);

  // The last drill of a fault wins.
  const byFault = new Map(candidates.map((candidate) => [faultKeyOf(candidate.drill), candidate]));

  return [...byFault.values()].map(({ entry, drill }) => ({
    ...entry,
    id: drillName(drill),
    platform: drill.platform.name,
    faultName: drill.fault.name,
  }));
}

function faultKeyOf({ fault, platform }: Drill): string {
  return `${platform.name} ${fault.id}`;
}

const drills = await representativeDrills();

const host = { substrate: "process", engine: null, image: null } as const;

async function expectConfirmedOnlyIfInjected(context: TestContext, drill: CatalogueEntry): Promise<void> {
  const programs = await drillProgramsOrSkip(context, drill);
  expect(await injectInIsolatedWorker({ drill, programs, host })).toEqual(EXPECTED_OBSERVATIONS);
}

const TITLE = "confirms the fault of $id only if it is injected";

// dqlite's clients wait for its one write lock, and two such clusters side by side took seconds for a write.
test.for(drills.filter(({ platform }) => platform !== "etcd"))(TITLE, async (drill, context) =>
  expectConfirmedOnlyIfInjected(context, drill),
);
test.concurrent.for(drills.filter(({ platform }) => platform === "etcd"))(TITLE, async (drill, context) =>
  expectConfirmedOnlyIfInjected(context, drill),
);

const drillsWithoutDocker = drills.filter(({ platform }) =>
  ["etcd", "dqlite", "microk8s", "microk8s-dqlite"].includes(platform),
);

// MicroK8s's small disk is mounted at /var/snap, and /var cannot move behind a link. etcd and dqlite cover fillDisk.
const linkableDrills = drillsWithoutDocker.filter(({ id }) => id !== "microk8s-disk-full");

test.for(linkableDrills)(
  "the fault of $id hits data behind links, and leaves the host unchanged",
  async (drill, context) => {
    const programs = await drillProgramsOrSkip(context, drill);
    expect(await injectInIsolatedWorker({ drill, programs, host, hasLinks: true, idleDrills: [] })).toEqual([
      "confirmed",
    ]);
  },
);

test("tries every built-in fault behind links, unless it has no drill without Kubernetes", () => {
  const tried = new Set(drillsWithoutDocker.map(({ faultName }) => faultName));
  const untried = [...FAULT_TYPES.keys()].filter((name) => !tried.has(name));

  // Of these, only crashLoop, loseDisks, loseVolume and powerCut touch data, all through `Disk`. See crash-loop.test.ts.
  expect(untried.toSorted()).toEqual([
    "breakComponent",
    "crashLoop",
    "kill({ machine: true })",
    "loseCluster",
    "loseDisks",
    "loseVolume",
    "powerCut",
  ]);
});
