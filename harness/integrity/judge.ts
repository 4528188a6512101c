/**
 * The judge: a pure function from a ledger to the result. No clock, no files, no network; the same ledger gives the same
 * result, byte for byte (law 1).
 */
import type { Outcome } from "../core/index.ts";
import type { Ledger, StepEntry } from "../ledger/index.ts";
import { loadPhases, loopLag, timeSpent } from "../measure/index.ts";
import { asExpected } from "./as-expected.ts";
import { applyCheck } from "./checks/index.ts";
import { faultProof } from "./blame.ts";
import { evidenceOf, whereStopped, type Evidence } from "./evidence.ts";
import type { Gap } from "./gaps.ts";
import {
  RESULT_SCHEMA_VERSION,
  type ExpectedResult,
  type DrillResult,
  type Finding,
  type ObjectiveResult,
  type RunbookResult,
  type StepResult,
} from "./result.ts";
import { verdict } from "./verdict.ts";

/**
 * Judges a ledger by the plan in its header.
 * @param ledgerSha256 of the file that it was read from; null: it was in none.
 */
export function judge(ledger: Ledger, ledgerSha256: string | null = null): DrillResult {
  const { header } = ledger;
  const evidence = evidenceOf(ledger);
  const { account, recovery, timeline } = evidence;
  const proof = faultProof(evidence);
  const gaps = new Map<Finding, readonly Gap[]>();
  const findings = header.plan.checks.map((plan): Finding => {
    const { gaps: own = [], ...said } = applyCheck(plan, evidence);
    const finding = { checkId: plan.id, ...said };
    gaps.set(finding, own);
    return finding;
  });
  const judgedRun = verdict(evidence, findings, proof);
  const gapsOf = (finding: Finding): readonly Gap[] => gaps.get(finding) ?? [];
  const stop = whereStopped(evidence);
  const load = loadPhases(ledger.entries, timeline);
  const expected = asExpected(header.plan.expected, { findings, gapsOf, reasons: judgedRun.reasons, stop });
  return {
    schemaVersion: RESULT_SCHEMA_VERSION,
    runId: header.runId,
    ledgerSha256,
    drillId: header.drillId,
    title: header.title,
    proves: header.proves,
    system: header.system,
    store: header.plan.store,
    substrate: header.substrate,
    seed: header.seed,
    control: header.plan.control.kind,
    runbookKind: header.plan.runbookKind,
    reading: header.plan.reading,
    outcome: outcomeOf(judgedRun.outcome, expected),
    expected,
    startedAt: header.startedAt,
    fault: { ...header.fault, injectedAtMs: timeline.injectedAtMs, proof },
    timeline,
    measurements: {
      recoveryTimeMs: recovery.recoveryTimeMs,
      parts: recovery.parts,
      writes: account.totals,
      relapses: recovery.relapses,
      maxLoopLagMs:
        timeline.injectedAtMs === null
          ? null
          : longestLagMs(evidence, timeline.injectedAtMs, timeline.steadyAgainSinceMs ?? Infinity),
      timeSpentMs: timeSpent(ledger.entries, header.plan, timeline),
    },
    ...(load === null ? {} : { load }),
    runbook: runbookResult(evidence),
    roles: evidence.all("role").map(({ role, node, because }) => ({ role, node, because })),
    findings,
    notes: judgedRun.reasons.map(({ text }) => text),
    objectives: objectivesOf(evidence),
    assumedReactionMs: header.plan.assumedReactionMs,
    environment: header.environment,
  };
}

/** Both objectives with their measurements. They are promises about the drill itself: a control has none. */
function objectivesOf(evidence: Evidence): readonly ObjectiveResult[] {
  const { control, objectives } = evidence.plan;
  if (control.kind !== "none") return [];
  const met = (id: "recovery-time-within-objective" | "loss-within-objective"): boolean | null => {
    const { outcome } = applyCheck({ id }, evidence);
    return outcome === "passed" ? true : outcome === "failed" ? false : null;
  };
  const { recoveryTimeMs } = evidence.recovery;
  const { lostTimeMs } = evidence.account.totals;
  return [
    { id: "rto", limit: objectives.rtoMs, measured: recoveryTimeMs.high, met: met("recovery-time-within-objective") },
    { id: "rpo", limit: objectives.rpoMs, measured: lostTimeMs, met: met("loss-within-objective") },
  ];
}

/** The true outcome. A runbook that is expected to fail and passes fails the drill: it does not do what the scenario expects. */
function outcomeOf(outcome: Outcome, expected: ExpectedResult | null): Outcome {
  return outcome === "passed" && expected !== null ? "failed" : outcome;
}

/** Of both loops; null when neither was watched. */
function longestLagMs({ all }: Evidence, fromMs: number, untilMs: number): number | null {
  const lags = (["drill", "probes"] as const).map((loop) => loopLag(all("loop-lag"), loop, { fromMs, untilMs }).maxMs);
  const known = lags.filter((lag) => lag !== null);
  return known.length === 0 ? null : Math.max(...known);
}

function runbookResult({ all, ledger }: Evidence): RunbookResult | null {
  const { runbook } = ledger.header;
  if (runbook === null) return null;
  const followed = all("runbook").at(-1);
  return {
    file: runbook.file,
    sha256: runbook.sha256,
    blocks:
      followed === undefined
        ? null
        : {
            total: followed.blocks,
            preparation: followed.preparationSteps,
            steps: followed.steps,
            prose: followed.proseBlocks,
          },
    steps: all("step").map(stepResult),
  };
}

function stepResult({ id, part, line, role, node, status, exitCode, startMs, endMs }: StepEntry): StepResult {
  return { id, part, line, role, node, status, exitCode, startMs, endMs };
}
