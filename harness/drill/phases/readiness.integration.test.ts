import { expect, test } from "vitest";
import { baselineDrill } from "../../../fixtures/suites/defects/baseline.ts";
import { isWorkloadKey, withArmedFault, withClient, type Mutator } from "../../../fixtures/suites/defects/plant.ts";
import { runInMemory, type MemoryRun } from "../../../fixtures/fakes/in-memory/drive.ts";
import type { Attempt } from "../../sandbox/store/index.ts";

const LOCKED: Attempt = { outcome: "unknown", revision: null, value: null, reason: "database-locked" };

function lockWrites(isLockedAt: (key: string, nowMs: number) => boolean): Mutator {
  return withClient((client, _node, { run }) => {
    const isLocked = (key: string): boolean => isLockedAt(key, run.clock.nowMs());

    return {
      ...client,
      put: async (key, value) => (isLocked(key) ? LOCKED : client.put(key, value)),
      delete: async (key) => (isLocked(key) ? LOCKED : client.delete(key)),
      transact: async (transaction) =>
        transaction.writes.some(({ key }) => isLocked(key))
          ? { attempt: LOCKED, found: null }
          : client.transact(transaction),
    };
  });
}

/** Runs a drill whose store refuses the workload's writes for a while after their first. The probes notice nothing. */
async function lockedFrom(fromMs: number, untilMs: number): Promise<MemoryRun> {
  let firstAtMs: number | undefined;
  const plant = lockWrites((key, nowMs) => {
    if (!isWorkloadKey(key)) return false;

    firstAtMs ??= nowMs;
    return nowMs >= firstAtMs + fromMs && nowMs < firstAtMs + untilMs;
  });

  return runInMemory((world, run) => plant(baselineDrill("survivor", world, run)));
}

const sinceWorkloadMs = ({ ledger, result }: MemoryRun): number => {
  const workload = ledger.entries.find((entry) => entry.kind === "phase" && entry.phase === "workload");
  return (result.timeline.injectedAtMs ?? Number.NaN) - (workload?.atMs ?? Number.NaN);
};

test("delays the fault until enough writes are acknowledged", async () => {
  const undisturbed = await lockedFrom(0, 0);
  const heldUp = await lockedFrom(500, 5200);
  expect(undisturbed.result.outcome).toBe("passed");
  expect(heldUp.result.outcome).toBe("passed");
  expect(sinceWorkloadMs(heldUp)).toBeGreaterThan(sinceWorkloadMs(undisturbed) + 1000);
});

test("is inconclusive when too few writes are acknowledged within steadyWithinMs", async () => {
  const driven = await lockedFrom(2000, 60_000);
  const adequate = driven.result.findings.find(({ checkId }) => checkId === "workload-adequate");
  expect(adequate?.outcome).toBe("inconclusive");
  expect(driven.result.outcome).toBe("inconclusive");
  expect(sinceWorkloadMs(driven)).toBeLessThan(40_000);
});

test.for([
  { what: "many writes", isHit: isWorkloadKey, stallMs: 1000 },
  { what: "the last writes", isHit: isWorkloadKey, stallMs: 300 },
  { what: "the health probes", isHit: (key: string) => !isWorkloadKey(key), stallMs: 300 },
])("delays the fault if its own probes have stalled $what", async ({ isHit, stallMs }) => {
  let isStalled = false;
  const lock = lockWrites((key) => isStalled && isHit(key));
  const stall = withArmedFault((armed, { run }) => ({
    ...armed,
    observe: async (when) => {
      await armed.observe(when);
      if (when !== "before") return;

      isStalled = true;
      await run.clock.sleep(stallMs, run.signal);
      isStalled = false;
    },
  }));

  const { result } = await runInMemory((world, run) => lock(stall(baselineDrill("survivor", world, run))));

  expect(result.outcome).toBe("passed");
});
