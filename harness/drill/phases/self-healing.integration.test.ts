/** Tests drills without a runbook on an in-memory cluster, with the real phases and judge. */
import { describe, expect, test } from "vitest";
import { baselineDrill } from "../../../fixtures/suites/defects/baseline.ts";
import { runInMemory, type MemoryRun } from "../../../fixtures/fakes/in-memory/drive.ts";
import { killMajorityTemporarily } from "../../../fixtures/fakes/in-memory/faults.ts";
import type { ControlSpec } from "../../ledger/index.ts";
import { controlSpec, type Drill } from "./index.ts";

const LASTS_MS = 3000;

async function drive(change: Partial<Drill> = {}, kind: ControlSpec["kind"] = "none"): Promise<MemoryRun> {
  return runInMemory((world, run) => {
    const sound = baselineDrill("survivor", world, run);
    const drill: Drill = {
      ...sound.drill,
      fault: killMajorityTemporarily(world, LASTS_MS),
      runbook: null,
      recoveryPoint: { kind: "everything", description: "a quorum of the data was never gone for good" },
      controls: { ...sound.drill.controls, selfHealing: "the machines start their members again" },
      ...change,
    };
    return { ...sound, drill, control: controlSpec(drill, kind, null) };
  });
}

const findings = ({ result }: MemoryRun): Readonly<Record<string, string>> =>
  Object.fromEntries(result.findings.map(({ checkId, outcome }) => [checkId, outcome]));

describe("a fault that ends by itself", () => {
  test("recovers without a runbook, and reports when the fault ended", async () => {
    const driven = await drive();
    expect(driven.result.outcome).toBe("passed");
    expect(driven.result.runbook).toBeNull();
    const { timeline, measurements } = driven.result;
    expect((timeline.faultEndedAtMs ?? 0) - (timeline.injectedAtMs ?? 0)).toBe(LASTS_MS);
    expect(measurements.parts.map(({ part }) => part)).toEqual(["visible-after", "until-fault-ends", "settling"]);
    expect(measurements.parts.reduce((sum, { durationMs }) => sum + durationMs, 0)).toBeCloseTo(
      measurements.recoveryTimeMs.high ?? NaN,
      3,
    );
    expect(measurements.recoveryTimeMs.low).toBeGreaterThanOrEqual(LASTS_MS);
  });

  test("skips the runbook's phases and checks", async () => {
    const driven = await drive();
    const phases = driven.ledger.entries.flatMap((entry) => (entry.kind === "phase" ? [entry.phase] : []));
    expect(phases).not.toContain("runbook");
    expect(phases).not.toContain("detection");
    expect(findings(driven)).not.toHaveProperty("every-step-ran");
    expect(findings(driven)).toMatchObject({ converged: "passed", "loss-within-objective": "passed" });
  });

  test("lasts its full time during a runbook, and counts steady state from its end", async () => {
    const { ledger, result } = await drive({ runbook: "runbook.md", detection: { kind: "none", reason: "a test" } });
    const runbook = ledger.entries.find((entry) => entry.kind === "runbook" && entry.event === "started");
    expect(runbook?.atMs).toBeLessThan(result.timeline.faultEndedAtMs ?? 0);
    expect(result.timeline.detectedAtMs).toBeNull();
    expect(result.timeline.steadyAgainSinceMs ?? Infinity).toBeGreaterThan(result.timeline.faultEndedAtMs ?? Infinity);
  });
});

test("passes no-fault and skips the other controls for a self-healing fault", async () => {
  expect(findings(await drive({}, "no-fault"))["stayed-steady"]).toBe("passed");
  await expect(drive({}, "no-recovery")).rejects.toThrow(
    /the drill has no runbook, so this control would be the same as a normal run/,
  );
  await expect(drive({}, "restart-only")).rejects.toThrow(/heals by itself/);
});
