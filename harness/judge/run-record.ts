/** The one summary of a run. It is the run's record.json, an entry of a suite, and a file of the history. */
import { z } from "zod";
import { OUTCOMES_WORST_FIRST, worstOutcome, type Outcome } from "../core/index.ts";
import { CONTROLS, RUNBOOK_KINDS, type CheckId, type LedgerHeader } from "../ledger/index.ts";
import { INTERRUPTION, type DrillResult } from "./result.ts";

const text = z.string();
const ms = z.number();
const count = z.int().nonnegative();

/** New fields must be optional, because a history keeps the records of older releases. */
export const RUN_RECORD = z.object({
  /** Null if the run did not start. `messages` then has the reason. */
  runId: text.nullable(),
  drillId: text,
  startedAt: z.iso.datetime(),
  /** Null for a run of a shard that died. */
  seed: z.int().nullable(),
  /** Which of the extra runs of `--controls` this is, or `none` for a normal run. */
  control: z.enum(["none", ...CONTROLS]),
  /** The program version set by `--matrix`, such as `etcd 3.5.21`. Null for the default version. */
  version: text.nullable(),
  /** The programs under test with their versions, such as `etcd 3.6.14`. */
  programs: text,
  substrate: text,
  /** An expected failure counts as `passed`. `refused` means that the runbook is invalid. */
  outcome: z.enum([...OUTCOMES_WORST_FIRST, "skipped", "refused"]),
  expectsFailure: z.boolean(),
  /** Whether a check is inconclusive because the members waited too long for a CPU. */
  wasHostOverloaded: z.boolean().optional(),
  /** Why the run did not pass, or how it failed as expected. */
  messages: z.array(text),
  /** Failures that the run's ledger does not record, such as a full disk. */
  problems: z.array(text),
  proves: text.nullable(),
  /** Its texts are empty if the drill has no runbook. Null if the run did not start. */
  runbook: z.object({ kind: z.enum(RUNBOOK_KINDS), file: text, sha256: text, planSha256: text }).nullable(),
  /** Null if the measurement is unreliable. */
  recoveryTimeMs: z.object({ low: ms.nullable(), high: ms.nullable(), censored: z.boolean() }).nullable(),
  /** The recovery time objective. */
  rtoMs: ms.nullish(),
  lostWrites: z.object({ low: count, high: count }).nullable(),
  /** These four are as in result.json. */
  interruption: INTERRUPTION.optional(),
  dataBytes: count.optional(),
  backupAgeMs: ms.optional(),
  startBackup: z.object({ file: text, ageMs: ms, timeSource: text }).optional(),
  /** Two parts of the recovery time: from the fault to Drillbook's alert, and the runbook. */
  alertWaitMs: ms.nullish(),
  runbookMs: ms.nullish(),
  /** From the run's start to its last ledger entry. */
  durationMs: ms.nullable(),
});
export type RunRecord = z.infer<typeof RUN_RECORD>;

interface RunSetting extends Partial<Pick<RunRecord, "problems" | "version">> {
  readonly header?: LedgerHeader;
  /** For a run of a corrected runbook: the run of the original one. */
  readonly before?: DrillResult | null;
}

/** A run's recovery time is included in statistics only if these checks passed. */
const TIMING_PRECONDITIONS: readonly CheckId[] = [
  "steady-before-fault",
  "fault-confirmed",
  "no-interference",
  "timing-reliable",
];

export function runRecord(
  result: DrillResult,
  { before, header, problems = [], version = null }: RunSetting = {},
): RunRecord {
  const { control, expected, drillId, environment, findings, measurements, runbookKind, proves, runId, seed } = result;
  const hasPassed = (id: CheckId): boolean =>
    findings.some((finding) => finding.checkId === id && finding.outcome === "passed");
  const correctedRunPassed = runbookKind === "corrected" && control === "none" && result.outcome === "passed";
  const unfixedCheckIds = correctedRunPassed ? (before?.expected?.findings ?? []).filter((id) => !hasPassed(id)) : [];
  const isWrongVersion =
    version !== null && !environment.programs.some((program) => `${program.name} ${program.version}` === version);
  const isRunValid = result.notes.length + problems.length === 0;
  const reasons: readonly (readonly [Outcome, string])[] = [
    ...unfixedCheckIds.map((id) => ["inconclusive", `It does not show that ${id} is fixed.`] as const),
    ...(isWrongVersion ? [["broken", `It did not run with ${version}.`] as const] : []),
  ];
  return {
    drillId,
    version,
    seed,
    control,
    runId,
    startedAt: result.startedAt,
    programs: environment.programs
      .filter(({ name }) => name === result.storeProgram || name === "kube-apiserver")
      .map((program) => `${program.name} ${program.version}`)
      .join(", "),
    substrate: result.substrate,
    outcome: worstOutcome([
      expected?.countsAs ?? result.outcome,
      ...reasons.map(([reasonOutcome]) => reasonOutcome),
      ...problems.map(() => "broken" as const),
    ]),
    expectsFailure: expected !== null,
    wasHostOverloaded: findings.some(({ reason }) => reason === "host-overloaded"),
    messages: [...(expected?.details ?? whyNotPassed(result)), ...reasons.map(([, reason]) => reason)],
    problems,
    proves,
    runbook: {
      kind: runbookKind,
      file: result.runbook?.file ?? "",
      sha256: result.runbook?.sha256 ?? "",
      planSha256: header?.runbook?.plan?.sha256 ?? "",
    },
    recoveryTimeMs: isRunValid && TIMING_PRECONDITIONS.every(hasPassed) ? measurements.recoveryTimeMs : null,
    rtoMs: result.objectives.find(({ id }) => id === "rto")?.limit ?? null,
    lostWrites: measurements.writes.lost,
    ...(measurements.dataBytes !== undefined && { dataBytes: measurements.dataBytes }),
    ...(measurements.backupAgeMs !== undefined && { backupAgeMs: measurements.backupAgeMs }),
    ...(result.startBackup && { startBackup: result.startBackup }),
    ...(result.interruption && { interruption: result.interruption }),
    ...alertAndRunbookMs(result),
    durationMs: Math.round(Object.values(measurements.timeSpentMs).reduce((sum, part) => sum + part)),
  };
}

/** Each is null if the run had no such part, or did not recover. */
export function alertAndRunbookMs({
  measurements: { parts },
}: DrillResult): Record<"alertWaitMs" | "runbookMs", number | null> {
  const durationOf = (name: string): number | null => parts.find(({ part }) => part === name)?.durationMs ?? null;
  const detectionMs = durationOf("detection");
  return {
    alertWaitMs: detectionMs === null ? null : (durationOf("visible-after") ?? 0) + detectionMs,
    runbookMs: durationOf("runbook"),
  };
}

/** Lists why the run did not pass. Names only the checks with the worst outcome, so the cause stands out. */
function whyNotPassed({ findings, notes, outcome: runOutcome }: DrillResult): string[] {
  if (runOutcome === "passed") return [];
  const causes = findings.filter((finding) => finding.outcome === runOutcome);
  return causes.length === 0
    ? [...notes]
    : causes.map((cause) => `check ${cause.checkId} ${runOutcome}: ${cause.summary}`);
}

export function unstartedRun(
  run: Pick<RunRecord, "control" | "drillId" | "outcome" | "seed" | "startedAt" | "version">,
  reason: string,
): RunRecord {
  const emptyFields = {
    runId: null,
    proves: null,
    runbook: null,
    recoveryTimeMs: null,
    lostWrites: null,
    durationMs: null,
  };
  return {
    ...run,
    ...emptyFields,
    programs: "",
    substrate: "",
    expectsFailure: false,
    messages: [reason],
    problems: [],
  };
}

/** The bounds of the recovery time, or null if the cluster did not recover or the measurement is unreliable. */
export function recoveryMsOf({ recoveryTimeMs: time }: RunRecord): Record<"high" | "low", number> | null {
  return time === null || time.high === null || time.censored ? null : { low: time.low ?? 0, high: time.high };
}
