/** Tests the control runs on an in-memory cluster, with the real phases and judge. */
import { describe, expect, test } from "vitest";
import { baselineDrill } from "../../../fixtures/suites/defects/baseline.ts";
import { runInMemory, type MemoryRun } from "../../../fixtures/fakes/in-memory/drive.ts";
import { defineFault } from "../fault/index.ts";
import type { ControlSpec, ExpectedSideEffects } from "../../ledger/index.ts";
import { leaderAndReplacements } from "../../sandbox/store/index.ts";
import { controlSpec, type Drill } from "./index.ts";

const OBSERVED = { runId: "run-1", highMs: 5000 };

async function drive(
  kind: ControlSpec["kind"],
  change: (drill: Drill) => Drill = (drill) => drill,
): Promise<MemoryRun> {
  return runInMemory((world, run) => {
    const sound = baselineDrill("survivor", world, run);
    const controls = {
      selfHealing: null,
      recoveryOnly: { kind: "harmless", stopsAt: null, roles: leaderAndReplacements },
    } as const;
    const drill = change({ ...sound.drill, controls });
    return { ...sound, drill, control: controlSpec(drill, kind, OBSERVED) };
  });
}

const findings = ({ result }: MemoryRun): Readonly<Record<string, string>> =>
  Object.fromEntries(result.findings.map(({ checkId, outcome }) => [checkId, outcome]));

const declaring =
  (sideEffects: ExpectedSideEffects) =>
  (drill: Drill): Drill => ({
    ...drill,
    controls: { selfHealing: null, recoveryOnly: { ...sideEffects, roles: leaderAndReplacements } },
  });

describe("a passing control", () => {
  test("no-fault injects nothing and stays steady", async () => {
    const driven = await drive("no-fault");
    expect(driven.result).toMatchObject({ control: "no-fault", outcome: "passed", fault: { id: "none" } });
    expect(driven.ledger.entries.some((entry) => entry.kind === "runbook" || entry.kind === "detection")).toBe(false);
  });

  test("no-recovery confirms the fault and waits as long as the recovery took", async () => {
    const driven = await drive("no-recovery");
    expect(findings(driven)).toMatchObject({ "fault-confirmed": "passed", "did-not-converge": "passed" });
    expect(driven.result.outcome).toBe("passed");
    expect(driven.result.objectives).toEqual([]);
  });

  test("restart-only starts the stopped members as the actor `control`", async () => {
    const driven = await drive("restart-only");
    const starts = driven.ledger.entries.filter((entry) => entry.kind === "process" && entry.actor === "control");
    expect(starts.length).toBeGreaterThan(0);
    expect(findings(driven)["no-interference"]).toBe("passed");
    expect(driven.ledger.entries.some((entry) => entry.kind === "step")).toBe(false);
  });
});

describe("a failing control", () => {
  test("fails when a self-healing fault does not heal", async () => {
    const driven = await drive("no-recovery", (drill) => ({
      ...drill,
      controls: { ...drill.controls, selfHealing: "a supervisor restarts it" },
    }));
    expect(findings(driven)["did-not-converge"]).toBe("failed");
  });

  test("fails when a runbook that is declared harmless breaks a healthy cluster", async () => {
    const driven = await drive("recovery-only");
    expect(driven.ledger.entries.some((entry) => entry.kind === "step" && entry.status === "ran")).toBe(true);
    expect(driven.result.fault).toMatchObject({ id: "none" });
    expect(findings(driven)["harm-as-expected"]).toBe("failed");
  });

  test("fails when the expected side effect does not occur", async () => {
    const sideEffects: ExpectedSideEffects = {
      kind: "harmful",
      findings: ["transactions-atomic"],
      reason: "a test",
      stopsAt: null,
    };
    expect(findings(await drive("recovery-only", declaring(sideEffects)))["harm-as-expected"]).toBe("failed");
  });
});

test.each([
  [true, "passed"],
  [false, "failed"],
  [null, "inconclusive"],
])("judges a steady cluster without the runbook by its damage: %s is %s", async (remains, outcome) => {
  const seenByTime = { before: false, after: true, recovered: remains };
  const fault = defineFault({
    id: "silent",
    effect: "the cluster serves on",
    targets: "all",
    inject: async () => {},
    symptoms: {},
    damage: async (_targets, { when }) => ({ seen: seenByTime[when], detail: "" }),
  });

  const driven = await runInMemory((world, run) => {
    const sound = baselineDrill("survivor", world, run);
    const drill: Drill = { ...sound.drill, fault, detection: { kind: "none", reason: "a test" } };
    return { ...sound, drill, control: controlSpec(drill, "no-recovery", { ...OBSERVED, highMs: 15_000 }) };
  });

  expect(findings(driven)["did-not-converge"]).toBe(outcome);
});

describe("controlSpec", () => {
  test.each(["no-recovery", "restart-only"] as const)(
    "makes %s wait as long as the observed recovery",
    async (kind) => {
      const { ledger } = await drive(kind);
      expect(ledger.header.spec.control).toMatchObject({ kind, waitMs: 5000 });
    },
  );

  test("waits for the RTO when no recovery was observed", async () => {
    const { ledger } = await runInMemory((world, run) => {
      const sound = baselineDrill("survivor", world, run);
      return { ...sound, control: controlSpec(sound.drill, "no-recovery", null) };
    });
    expect(ledger.header.spec.control).toMatchObject({ waitMs: 60_000 });
  });

  test("rejects a control that does not apply, with the drill's reason", async () => {
    const driven = runInMemory((world, run) => {
      const sound = baselineDrill("survivor", world, run);
      return { ...sound, control: controlSpec(sound.drill, "recovery-only", null) };
    });

    await expect(driven).rejects.toThrow("not applicable");
    await expect(driven).rejects.toThrow("the drill does not say what its runbook does to a healthy cluster");
  });
});
