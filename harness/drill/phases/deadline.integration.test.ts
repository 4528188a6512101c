import { expect, test, vi } from "vitest";
import { baselineDrill } from "../../../fixtures/suites/defects/baseline.ts";
import {
  afterFirstEntry,
  combineMutators,
  isStartOfPhase,
  withClient,
  withDrill,
} from "../../../fixtures/suites/defects/plant.ts";
import { FAST_SETTINGS, runInMemory } from "../../../fixtures/fakes/in-memory/drive.ts";
import type { Duration } from "../../core/index.ts";
import { remarksOf } from "../../analysis/report/remarks.ts";
import type { Phase } from "../../ledger/index.ts";
import type { Attempt } from "../../sandbox/store/index.ts";
import { ObserverGroup } from "../observe/observer-group.ts";
import type { DrillSettings } from "./drill.ts";

const REFUSED: Attempt = { outcome: "refused", revision: null, value: null, reason: "no-leader" };

const { convergeWithinMs: _converge, restartWithinMs: _restart, ...WITHOUT_LIMITS } = FAST_SETTINGS;

interface Options {
  readonly rto?: Duration;
  readonly settings?: Partial<DrillSettings>;
  /** The phase from whose start `serves` decides. */
  readonly phase?: Phase;
}

/** Runs a drill on a fake clock. After the runbook's end, n3 takes puts only when `serves` says so. */
async function drill(
  serves: (sinceMs: number) => boolean,
  { phase = "convergence", rto = "1m", settings }: Options = {},
) {
  let startMs = Infinity;

  const plant = combineMutators(
    withDrill({ objectives: { rto, rpo: "0s" } }),
    afterFirstEntry(isStartOfPhase(phase), ({ run }) => (startMs = run.clock.nowMs())),
    withClient((client, node, { run }) => ({
      ...client,
      put: async (key, value) => {
        const sinceMs = run.clock.nowMs() - startMs;
        return node !== "n3" || sinceMs < 0 || serves(sinceMs) ? client.put(key, value) : REFUSED;
      },
    })),
  );

  const baseSettings = { ...WITHOUT_LIMITS, writesPerSecond: 10, readsPerSecond: 2, ...settings };
  const { ledger, result } = await runInMemory((world, run) => ({
    ...plant(baselineDrill("survivor", world, run)),
    baseSettings,
  }));
  return { outcome: result.outcome, remark: remarksOf(ledger, result).join(" ") };
}

test("passes a member that needs longer than the least wait, but meets the RTO", async () => {
  expect(await drill((sinceMs) => sinceMs > 40_000)).toEqual({ outcome: "passed", remark: "" });
});

test("passes a member that needs as long after Drillbook's reboot", async () => {
  expect((await drill((sinceMs) => sinceMs > 30_000, { phase: "rolling-restart" })).outcome).toBe("passed");
});

test("fails once the RTO has expired, and says so", async () => {
  const { outcome, remark } = await drill(() => false, { rto: "40s" });

  expect(outcome).toBe("failed");
  expect(remark).toContain("It gave up because the RTO of 40s had expired.");
});

test("fails at the drill's own limit, and names it", async () => {
  const { outcome, remark } = await drill((sinceMs) => sinceMs > 20_000, { settings: { convergeWithinMs: 10_000 } });

  expect(outcome).toBe("failed");
  expect(remark).toContain("the drill limits this wait to 10s (settings.convergeWithinMs)");
});

test("passes if the hold begins just before the drill's own limit", async () => {
  expect((await drill((sinceMs) => sinceMs > 9500, { settings: { convergeWithinMs: 10_000 } })).outcome).toBe("passed");
});

test("gives the cluster as long as a service that works at once would have had", async () => {
  using service = vi.spyOn(ObserverGroup.prototype, "service", "get");
  service.mockReturnValue({
    limit: { minMs: 150_000, setting: "kubernetesWithinMs" },
    awaitWorking: async () => ({ holds: true, problems: [] }),
  });

  const { outcome } = await drill((sinceMs) => sinceMs > 20_000, { settings: { convergeWithinMs: 10_000 } });

  expect(outcome).toBe("passed");
});
