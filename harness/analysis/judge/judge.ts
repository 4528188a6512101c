/**
 * The judge: a pure function from a ledger to the result. No clock, no files, no network; the same ledger gives the same
 * result, byte for byte.
 */
import {
  separateOtherServices,
  type CheckId,
  type CheckSpec,
  type Ledger,
  type StepEntry,
} from "../../ledger/index.ts";
import { backupStartOf, loadStatsPerPhase, loopLag, measureDowntime, timeSpent } from "../measure/index.ts";
import { applicationFiguresOf } from "./writes/application-audit.ts";
import { asExpected } from "./failure/as-expected.ts";
import { blockedDestinationsOf, refusedCommandsOf } from "./excuses/refused-attempts.ts";
import { explainFailure } from "./failure/causes.ts";
import { changeLogResult, changesByStep } from "./change-log/index.ts";
import { applyCheck } from "./checks/index.ts";
import { criteriaOf } from "./result/criteria.ts";
import { findDefect, withUnmetRto } from "./result/defect.ts";
import { evidenceOf, findStoppingStep, type Evidence } from "./evidence.ts";
import { faultProof } from "./fault-proof.ts";
import type { EvidenceGap } from "./failure/gaps.ts";
import { describeTimingNoise, possibleDelayMs } from "./excuses/noise.ts";
import { omittedWaitsOf } from "./result/omitted-waits.ts";
import { decideOutcome } from "./outcome.ts";
import { manualInterventionOf, wasPaused } from "./manual-intervention.ts";
import {
  RESULT_SCHEMA_VERSION,
  type DrillResult,
  type Finding,
  type RunbookResult,
  type StepResult,
} from "./result/result.ts";
import { stopResultOf, toleratedFailuresOf } from "./failure/failed-steps.ts";

/**
 * Computes a run's result from its ledger, using the checks and objectives in the ledger's header.
 * @param ledgerSha256 the file's digest, or null for an in-memory ledger.
 */
export function judge(recorded: Ledger, ledgerSha256: string | null = null): DrillResult {
  const ledger = separateOtherServices(recorded);
  const { header } = ledger;
  const evidence = evidenceOf(ledger);
  const { audit, recovery, timeline } = evidence;

  const gapsByCheck = new Map<CheckId, readonly EvidenceGap[]>();
  const checked = header.spec.checks.map((spec): Finding => {
    const { gaps: checkGaps = [], ...checkResult } = applyCheck(spec, evidence);
    gapsByCheck.set(spec.id, checkGaps);
    return { checkId: spec.id, ...checkResult };
  });

  const criteria = criteriaOf(header.spec);
  const { findings, times } = judgeRecovery(evidence, { criteria, findings: checked });

  const outcomes = findings.flatMap(({ outcome }) => (outcome === "skipped" ? [] : [outcome]));
  const decision = decideOutcome(evidence, outcomes);
  const { reasons } = decision;

  const gapsOf = ({ checkId }: Finding): readonly EvidenceGap[] => gapsByCheck.get(checkId) ?? [];
  const stop = findStoppingStep(evidence);
  const blockedDestinations = blockedDestinationsOf(evidence);
  const refusedCommands = refusedCommandsOf(evidence);

  const load = loadStatsPerPhase(ledger.entries, timeline);
  const downtime = measureDowntime(ledger);
  const explanation = explainFailure(evidence, findings);
  const expected = asExpected(header.spec.expected, { findings, gapsOf, reasons, stop });

  return {
    schemaVersion: RESULT_SCHEMA_VERSION,
    runId: header.runId,
    ledgerSha256,
    drillId: header.drillId,
    title: header.title,
    proves: header.proves,
    system: header.system,
    storeProgram: header.storeProgram,
    ...serverVersionsOf(evidence),
    store: header.spec.store,
    substrate: header.substrate,
    seed: header.seed,
    ...(header.member && { member: header.member }),
    control: header.spec.control.kind,
    runbookKind: header.spec.runbookKind,
    variant: header.spec.variant,
    ...(header.spec.allowOutside && { allowOutside: true }),
    outcome: decision.outcome,
    ...(blockedDestinations.length > 0 && { blockedDestinations }),
    ...(refusedCommands.length > 0 && { refusedCommands }),
    ...explanation,
    ...manualInterventionOf(outcomes, reasons),
    ...stopResultOf(evidence, explanation),
    ...toleratedFailuresOf(evidence),
    ...(header.isRecording && { isRecording: true }),
    expected,
    startedAt: header.startedAt,
    fault: { ...header.fault, injectedAtMs: timeline.injectedAtMs, proof: faultProof(evidence) },
    timeline,
    measurements: {
      ...times,
      ...timingNoiseOf(evidence),
      possibleDelayMs: possibleDelayMs(evidence),
      writes: audit.totals,
      writesPerSecond: evidence.spec.workload.writesPerSecond,
      ...dataBytesOf(evidence),
      ...backupAgeOf(evidence),
      ...(downtime && { downtime }),
      ...applicationFiguresOf(evidence),
      ...newClusterTimeOf(evidence),
      laterOutages: recovery.laterOutages,
      maxLoopLagMs: longestLagMs(evidence),
      timeSpentMs: timeSpent(ledger.entries, header.spec, timeline),
    },
    ...(header.backup && { startBackup: header.backup }),
    ...(load === null ? {} : { load }),
    runbook: runbookResult(evidence),
    ...changeLogResult(ledger),
    roles: evidence.all("role").map(({ role, node, reason }) => ({ role, node, reason })),
    findings,
    notes: reasons.map(({ text }) => text),
    objectives: objectivesOf(evidence, findings, times),
    criteria,
    assumedReactionMs: header.spec.assumedReactionMs,
    ...omittedWaitsOf(evidence),
    environment: header.environment,
  };
}

type RecoveryTimes = Pick<DrillResult["measurements"], "healthyAfterMs" | "parts" | "recoveryTimeMs">;

/** The time until the cluster was healthy is a recovery time only if no check speaks against the recovery. */
function judgeRecovery(
  { recovery: { parts, recoveryTimeMs }, spec }: Evidence,
  run: Pick<DrillResult, "criteria" | "findings">,
): { readonly findings: readonly Finding[]; readonly times: RecoveryTimes } {
  const { high, low } = recoveryTimeMs;
  const defect = findDefect(run);
  if (high === null || defect === undefined) return { findings: run.findings, times: { recoveryTimeMs, parts } };

  const timeMs = { low: low ?? 0, high };
  return {
    findings: withUnmetRto(run, { defect, timeMs }, spec.application),
    times: { recoveryTimeMs: { low, high: null, censored: true }, healthyAfterMs: timeMs, parts: [] },
  };
}

/** Reports no noise after a pause, which distorts the time far more. */
function timingNoiseOf(evidence: Evidence): { timeDisturbance?: string } {
  const isTimed = !wasPaused(evidence) && evidence.spec.checks.some(({ id }) => id === "timing-reliable");
  const timeDisturbance = isTimed ? describeTimingNoise(evidence) : undefined;
  return timeDisturbance === undefined ? {} : { timeDisturbance };
}

function dataBytesOf({ all, timeline }: Evidence): { dataBytes?: number } {
  const sizes = all("cluster-probe")
    .filter(({ atMs }) => atMs <= (timeline.injectedAtMs ?? Infinity))
    .map(({ statuses }) => statuses.flatMap(({ dataBytes }) => dataBytes ?? []))
    .findLast(({ length }) => length > 0);
  return sizes === undefined ? {} : { dataBytes: Math.max(...sizes) };
}

function newClusterTimeOf({ spec, timeline: { injectedAtMs, tookEffectAtMs } }: Evidence): { newClusterMs?: number } {
  if (!spec.replacesCluster || injectedAtMs === null || tookEffectAtMs === undefined) return {};
  return { newClusterMs: Math.round(tookEffectAtMs - injectedAtMs) };
}

function backupAgeOf({ ledger, spec, timeline }: Evidence): { backupAgeMs?: number } {
  if (spec.recoveryPoint.kind !== "backup" || timeline.injectedAtMs === null) return {};

  const startMs = backupStartOf(ledger);
  return startMs === null ? {} : { backupAgeMs: Math.round(timeline.injectedAtMs - startMs) };
}

/** The RTO and RPO with their measurements. The extra runs of `--controls` have no objectives. */
function objectivesOf(
  evidence: Evidence,
  findings: readonly Finding[],
  { recoveryTimeMs }: RecoveryTimes,
): DrillResult["objectives"] {
  const { control, objectives, replacesCluster } = evidence.spec;
  if (control.kind !== "none") return [];

  const isRtoMet = isMet(findings.filter(({ checkId }) => checkId === "recovery-time-within-objective"));

  const applicationChecks = evidence.spec.checks.filter(({ id }) => id === "application-data-kept");
  const storeChecks: CheckSpec[] = replacesCluster ? [] : [{ id: "loss-within-objective" }];
  const isRpoMet = isMet([...storeChecks, ...applicationChecks].map((check) => applyCheck(check, evidence)));

  return [
    { id: "rto", limit: objectives.rtoMs, measured: recoveryTimeMs.high, met: isRtoMet },
    { id: "rpo", limit: objectives.rpoMs, measured: longestLossMs(evidence), met: isRpoMet },
  ];
}

/** Null if the checks leave it open. */
function isMet(results: readonly Pick<Finding, "outcome">[]): boolean | null {
  const outcomes = results.map(({ outcome }) => outcome);
  if (outcomes.includes("failed")) return false;

  return outcomes.length > 0 && outcomes.every((outcome) => outcome === "passed") ? true : null;
}

/** The store's or the application's, whichever is longer. Null unless both are known. */
function longestLossMs(evidence: Evidence): number | null {
  const storeMs = evidence.audit.totals.lostTimeMs;
  const { application } = applicationFiguresOf(evidence);
  if (application === undefined) return storeMs;

  const applicationMs = application.lost?.timeMs ?? null;
  if (evidence.spec.replacesCluster) return applicationMs;

  return storeMs === null || applicationMs === null ? null : Math.max(storeMs, applicationMs);
}

/** The longest event-loop lag of the harness's two threads during the recovery, or null if it was not measured. */
function longestLagMs({ all, timeline }: Evidence): number | null {
  const span = { fromMs: timeline.injectedAtMs ?? Infinity, untilMs: timeline.steadyAgainSinceMs ?? Infinity };
  const lags = (["drill", "probes"] as const).flatMap((loop) => loopLag(all("loop-lag"), loop, span).maxMs ?? []);
  return lags.length === 0 ? null : Math.max(...lags);
}

function runbookResult({ all, ledger }: Evidence): RunbookResult | null {
  const { runbook } = ledger.header;
  if (runbook === null) return null;

  const steps = all("step").map((step) => {
    const changes = changesByStep(ledger).get(step);
    return changes === undefined ? stepResult(step) : { ...stepResult(step), changes };
  });
  return { file: runbook.file, sha256: runbook.sha256, steps };
}

function stepResult(step: StepEntry): StepResult {
  const { id, part, file, line, isOwn, role, node, status, exitCode, expect, startMs, endMs } = step;

  return {
    id,
    part,
    ...(file && { file }),
    line,
    ...(isOwn && { isOwn }),
    role,
    node,
    status,
    exitCode,
    ...(expect && { expect }),
    startMs,
    endMs,
  };
}

function serverVersionsOf({ all }: Evidence): Pick<DrillResult, "serverVersions"> {
  const byLabel = new Map(all("server-version").map(({ name, version }) => [`${name} ${version}`, { name, version }]));
  return byLabel.size === 0 ? {} : { serverVersions: [...byLabel.values()] };
}
