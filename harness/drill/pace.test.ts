import { describe, expect, test } from "vitest";
import { withClient, withSettings } from "../../fixtures/defects/plant.ts";
import { baselineDrill } from "../../fixtures/defects/baseline.ts";
import { runInMemory, type MemoryRun } from "../../fixtures/in-memory/drive.ts";
import { runRecord } from "../judge/index.ts";
import { entriesOf } from "../ledger/index.ts";
import { describeData, runReport } from "../report/index.ts";
import type { Attempt } from "../store/index.ts";
import { WORKLOAD_PREFIX } from "../workload/index.ts";
import { runPhases } from "./run-phases.ts";

const LOCKED: Attempt = { outcome: "unknown", revision: null, value: null, reason: "database-locked" };

describe("the warm-up", () => {
  /** Runs a drill at 200 writes/s, on a store that drops the clients' puts beyond `capacity` in each second. */
  async function runWithCapacity(capacity: number, mayLowerRate = true): Promise<MemoryRun> {
    let recentMs: number[] = [];
    const limitPuts = withClient((client, _node, { run }) => ({
      ...client,
      put: async (key, value) => {
        if (!key.startsWith(WORKLOAD_PREFIX)) return client.put(key, value);

        const nowMs = run.clock.nowMs();
        recentMs = recentMs.filter((atMs) => atMs > nowMs - 250);
        if (recentMs.length >= capacity / 4) return LOCKED;

        recentMs.push(nowMs);
        return client.put(key, value);
      },
    }));
    const atFullRate = withSettings({ writesPerSecond: 200, serviceProbePeriodMs: 50, steadyWithinMs: 5000 });

    return runInMemory((world, run) => ({
      ...limitPuts(atFullRate(baselineDrill("survivor", world, run))),
      body: async (drill, options) => runPhases(drill, { ...options, mayLowerRate }),
    }));
  }

  test("keeps the rate while the cluster keeps up", async () => {
    const { result } = await runWithCapacity(Infinity);
    expect(result).toMatchObject({ outcome: "passed", measurements: { writesPerSecond: 200 } });
  });

  test("lowers the rates of clients and probes, and names the new one", async () => {
    const { ledger, result } = await runWithCapacity(100);
    expect(result.outcome).toBe("passed");

    const rate = result.measurements.writesPerSecond;
    expect(rate).toBeLessThan(100);
    expect(runReport(ledger, result).remarks.join()).toContain(`${rate} writes/s`);
    expect(describeData(runRecord(result))).toContain(`${rate} writes/s`);

    const [previous, last] = entriesOf(ledger, "service-probe")
      .filter(({ node }) => node === "n1")
      .slice(-2);
    expect(Number(last?.sentAtMs) - Number(previous?.sentAtMs)).toBeCloseTo(100);
  });

  test("stops at 30 writes/s, and does not pass", async () => {
    const { result } = await runWithCapacity(4);
    expect(result).toMatchObject({ outcome: "inconclusive", measurements: { writesPerSecond: 30 } });
  });

  test("keeps a rate that the user has set", async () => {
    const { result } = await runWithCapacity(50, false);
    expect(result).toMatchObject({ outcome: "inconclusive", measurements: { writesPerSecond: 200 } });
  });
});
