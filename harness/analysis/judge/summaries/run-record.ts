/** The one summary of a run. It is the run's record.json, an entry of a suite, and a file of the history. */
import { z } from "zod";
import { matchesVersion, OUTCOMES_WORST_FIRST, worstOutcome } from "../../../core/index.ts";
import { CONTROLS, DRILL_DIGESTS, RUNBOOK_KINDS, type CheckId, type LedgerHeader } from "../../../ledger/index.ts";
import { followsFromDefect } from "../result/defect.ts";
import { figuresOf, timeAfterFaultMs, type Figures, type Recovery } from "../result/figures.ts";
import type { Reason } from "../outcome.ts";
import type { DrillResult } from "../result/result.ts";
import { hasPassed, isAboutLostData } from "../failure/severity.ts";

const text = z.string();
const ms = z.number();
const count = z.int().nonnegative();

const CONCESSION = z.object({
  kind: z.enum(["allowed", "tolerated", "skipped", "reordered"]),
  /** The check, line or section. Unlike the text, it is the same in all runs of a drill. */
  subject: text,
  text,
});
/** Something that a run has allowed, tolerated, skipped or reordered. Every summary shows those of its passes. */
export type Concession = z.infer<typeof CONCESSION>;

/** New fields must be optional, because a history keeps the records of older releases. */
export const RUN_RECORD = z.object({
  /** Null if the run did not start. `messages` then has the reason. */
  runId: text.nullable(),
  drillId: text,
  startedAt: z.iso.datetime(),
  /** Null for a run of a shard that died. */
  seed: z.int().nullable(),
  /** The member that `--member` or `--each-member` chose for the fault. */
  member: text.optional(),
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
  /** The failed checks that do not count, such as that of a step which timed out on a busy host. */
  excusedFailures: z.array(text).optional(),
  /** For a retry: the ids of the runs that it replaces. */
  earlierAttempts: z.array(text).optional(),
  /** Why the run did not pass, or how it failed as expected. */
  messages: z.array(text),
  /** Only for a run that passed. */
  concessions: z.array(CONCESSION).optional(),
  /** Failures that the run's ledger does not record, such as a full disk. */
  problems: z.array(text),
  proves: text.nullable(),
  /** Its texts are empty if the drill has no runbook. Null if the run did not start. */
  runbook: z.object({ kind: z.enum(RUNBOOK_KINDS), file: text, sha256: text, planSha256: text }).nullable(),
  /** Whether the cluster has recovered. Omitted if the run did not start, and by releases before 0.8.0. */
  recovery: z.enum(["recovered", "not recovered", "not confirmed", "not measured"]).optional(),
  /** For trends. Null if the measurement is unreliable. `high` is null unless the cluster has recovered. */
  recoveryTimeMs: z.object({ low: ms.nullable(), high: ms.nullable(), censored: z.boolean() }).nullable(),
  /** Set if a busy host or a stall may have made the recovery look longer. `recoveryTimeMs` is then null. */
  isTimeDisturbed: z.boolean().optional(),
  /** The recovery time objective. */
  rtoMs: ms.nullish(),
  /**
   * The application's if the drill has one, and otherwise the store's. `high` adds the missing writes that got no answer.
   * `isLowerBound`: some members could not be read, so more may be lost.
   */
  lostWrites: z.object({ low: count, high: count, isLowerBound: z.literal(true).optional() }).nullable(),
  /** These five are as in result.json. */
  application: z.object({ name: text, recoveredRows: count.nullable() }).optional(),
  writesPerSecond: z.number().optional(),
  dataBytes: count.optional(),
  backupAgeMs: ms.optional(),
  startBackup: z.object({ file: text, ageMs: ms, timeSource: text }).optional(),
  /** How much generated data the run asked for, if any. Unlike `dataBytes`, it is the same in every such run. */
  generatedBytes: count.optional(),
  /** Two parts of the recovery time: from the fault to Drillbook's alert, and the runbook. */
  alertWaitMs: ms.nullish(),
  runbookMs: ms.nullish(),
  /** From the fault to the runbook's end, which closing checks may put after the recovery's. */
  runbookEndMs: ms.nullish(),
  /** From the run's start to its last ledger entry. */
  durationMs: ms.nullable(),
  /** Releases up to 0.8.0 omit this and all fields below it. */
  title: text.optional(),
  /** These two are as in the ledger's header. */
  digests: DRILL_DIGESTS.optional(),
  options: text.optional(),
  /** How the run counts towards its own RTO, as in `rto`. A `slow` run has no reliable result, but counts as a miss. */
  rtoClass: z.enum(["met", "missed", "slow", "invalid"]).optional(),
  /** The time that counts against the RTO, although the run did not spend it. */
  assumedMs: ms.optional(),
  /** The recovery point objective. */
  rpoMs: ms.nullish(),
  /** How much of the latest data is lost, if that is all of the loss. */
  lostSpanMs: ms.optional(),
  /** Set if a check has failed because of lost data, which `lostWrites` may not cover. */
  hasLostData: z.literal(true).optional(),
  /** Set if a person took part in the run. */
  wasHelped: z.literal(true).optional(),
});
export type RunRecord = z.infer<typeof RUN_RECORD>;

export interface RunSetting extends Partial<Pick<RunRecord, "problems" | "version">> {
  readonly header?: LedgerHeader;
  /** For a failed run: the headline and the line of its verdict. */
  readonly brief?: string | undefined;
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
  { before, brief, header, problems = [], version = null }: RunSetting = {},
): RunRecord {
  const { control, expected, drillId, proves, runId, seed } = result;
  const figures = figuresOf(result);
  const { conditions, recovery } = figures;
  const reasons = [...findUnprovenFixes(result, before), ...findWrongVersion(result, version)];

  const outcomes = [expected?.countsAs ?? result.outcome, ...reasons.map(({ outcome }) => outcome)];
  if (problems.length > 0) outcomes.push("broken");

  const isRunValid = result.notes.length === 0 && problems.length === 0 && result.person === undefined;
  const isTimeDisturbed = result.measurements.timeDisturbance !== undefined;
  const isTimeReliable = isRunValid && !isTimeDisturbed && TIMING_PRECONDITIONS.every((id) => hasPassed(result, id));

  return {
    drillId,
    version,
    seed,
    ...(result.member && { member: result.member }),
    control,
    runId,
    startedAt: result.startedAt,
    programs: programsUnderTest(result),
    substrate: result.substrate,
    outcome: worstOutcome(outcomes),
    expectsFailure: expected !== null,
    ...retryFactsOf(result, header),
    messages: [...messagesOf(result, brief), ...reasons.map((reason) => reason.text)],
    problems,
    proves,
    runbook: runbookOf(result, header),
    recovery: recovery.state,
    recoveryTimeMs: isTimeReliable ? recoveryTimeOf(recovery) : null,
    ...(isTimeDisturbed && { isTimeDisturbed }),
    rtoMs: figures.objectives.rto?.limit ?? null,
    lostWrites: lostWritesOf(figures),
    ...dataFactsOf(result),
    ...alertAndRunbookMs(result),
    durationMs: Math.round(Object.values(conditions.timeSpentMs).reduce((sum, part) => sum + part)),
    ...identityOf(result, header),
    ...lossFactsOf(result),
  };
}

/** Which version of the drill ran, and under which conditions. */
function identityOf({ person, title }: DrillResult, header: LedgerHeader | undefined): Partial<RunRecord> {
  return {
    title,
    ...(header?.digests && { digests: header.digests }),
    ...(header?.options !== undefined && { options: header.options }),
    ...(person && { wasHelped: true }),
  };
}

function lossFactsOf(result: DrillResult): Pick<RunRecord, "hasLostData" | "lostSpanMs" | "rpoMs"> {
  const { mainLoss, objectives } = figuresOf(result);
  const hasLostData = result.findings.some((finding) => finding.outcome === "failed" && isAboutLostData(finding));

  return {
    rpoMs: objectives.rpo?.limit ?? null,
    ...(mainLoss.spanMs !== undefined && { lostSpanMs: mainLoss.spanMs }),
    ...(hasLostData && { hasLostData }),
  };
}

/** How much data the run had, and how fast it changed. */
function dataFactsOf(result: DrillResult): Partial<RunRecord> {
  const { application, conditions } = figuresOf(result);
  const { backupAgeMs, dataBytes, writesPerSecond } = conditions;
  const {
    criteria: { generatedBytes },
    startBackup,
  } = result;

  return {
    ...(application && { application: { name: application.name, recoveredRows: application.back?.rows ?? null } }),
    writesPerSecond,
    ...(dataBytes !== undefined && { dataBytes }),
    ...(backupAgeMs !== undefined && { backupAgeMs }),
    ...(startBackup && { startBackup }),
    ...(generatedBytes !== undefined && { generatedBytes }),
  };
}

function lostWritesOf({ application, mainLoss, storeLoss }: Figures): RunRecord["lostWrites"] {
  const { isLowerBound, lost } = mainLoss;
  if (lost === undefined) return null;

  const unansweredCount = application === undefined ? (storeLoss?.unansweredLost ?? 0) : 0;
  return { low: lost, high: lost + unansweredCount, ...(isLowerBound && { isLowerBound }) };
}

function recoveryTimeOf(recovery: Recovery): RunRecord["recoveryTimeMs"] {
  if (recovery.state === "recovered") return { ...recovery.timeMs, censored: false };

  const low = recovery.healthy?.timeMs.low ?? recovery.observedMs;
  return { low, high: null, censored: true };
}

function messagesOf(result: DrillResult, brief: string | undefined): readonly string[] {
  const { expected } = result;
  if (brief === undefined || expected?.asExpected === true) return expected?.details ?? whyNotPassed(result);
  return [brief, ...(expected?.details ?? [])];
}

function retryFactsOf(
  { findings }: DrillResult,
  header: LedgerHeader | undefined,
): Pick<RunRecord, "earlierAttempts" | "excusedFailures"> {
  const excusedFailures = findings
    .filter(({ isExcused }) => isExcused)
    .map(({ checkId, summary }) => `${checkId}: ${summary}`);

  return {
    ...(excusedFailures.length > 0 && { excusedFailures }),
    ...(header?.earlierAttempts && { earlierAttempts: [...header.earlierAttempts] }),
  };
}

/** A corrected runbook must pass, and not just skip, each check that the original one is expected to fail. */
function findUnprovenFixes(result: DrillResult, before: RunSetting["before"]): readonly Reason[] {
  if (result.runbookKind !== "corrected" || result.control !== "none" || result.outcome !== "passed") return [];

  const unprovenIds = before?.expected?.findings.filter((id) => !hasPassed(result, id)) ?? [];
  return unprovenIds.map((id) => ({
    outcome: "inconclusive",
    text: `This run does not show that the corrected runbook passes the check ${id}.`,
  }));
}

function findWrongVersion(result: DrillResult, wanted: string | null): readonly Reason[] {
  if (wanted === null) return [];

  const [program = "", wantedVersion = ""] = wanted.split(" ");
  const versions = versionsOf(result, program);
  if (versions.length > 0 && versions.every((version) => matchesVersion(version, wantedVersion))) return [];

  // If the run ended before its servers reported a version, its own outcome explains more than a version mismatch
  // would.
  if (versions.length === 0 && result.outcome !== "passed") return [];
  return [{ outcome: "broken", text: `The drill did not run with ${wanted}.` }];
}

/** What a program's servers reported or, failing that, the version that was installed. */
function versionsOf({ environment, serverVersions = [] }: DrillResult, program: string): readonly string[] {
  const records = serverVersions.some(({ name }) => name === program) ? serverVersions : environment.programs;
  return records.filter(({ name }) => name === program).map(({ version }) => version);
}

function programsUnderTest(result: DrillResult): string {
  const labelsOf = (program: string) => versionsOf(result, program).map((version) => `${program} ${version}`);
  return [result.storeProgram, "kubernetes"].flatMap(labelsOf).join(", ");
}

function runbookOf({ runbook, runbookKind }: DrillResult, header: LedgerHeader | undefined): RunRecord["runbook"] {
  return {
    kind: runbookKind,
    file: runbook?.file ?? "",
    sha256: runbook?.sha256 ?? "",
    planSha256: header?.runbook?.plan?.sha256 ?? "",
  };
}

/** Each is null if the run had no such part. The two parts of the recovery time also need a recovery. */
export function alertAndRunbookMs(
  result: DrillResult,
): Record<"alertWaitMs" | "runbookEndMs" | "runbookMs", number | null> {
  const { recovery } = figuresOf(result);
  const parts = recovery.state === "recovered" ? recovery.parts : [];
  const durationOf = (name: string): number | null => parts.find(({ part }) => part === name)?.durationMs ?? null;

  const detectionMs = durationOf("detection");
  const runbookEndMs = timeAfterFaultMs(result.timeline.runbookEndedAtMs, result.timeline);
  return {
    alertWaitMs: detectionMs === null ? null : (durationOf("visible-after") ?? 0) + detectionMs,
    runbookMs: durationOf("runbook"),
    runbookEndMs: runbookEndMs === undefined ? null : Math.round(runbookEndMs),
  };
}

/** Lists why the run did not pass. Names only the checks with the worst outcome, so the cause stands out. */
function whyNotPassed({ findings, notes, outcome: runOutcome }: DrillResult): string[] {
  if (runOutcome === "passed") return [];
  const causes = findings.filter((finding) => finding.outcome === runOutcome && !followsFromDefect(finding));
  return causes.length === 0
    ? [...notes]
    : causes.map((cause) => `check ${cause.checkId} ${runOutcome}: ${cause.summary}`);
}

export function unstartedRun(
  run: Pick<RunRecord, "control" | "drillId" | "outcome" | "seed" | "startedAt" | "version">,
  reason: string,
): RunRecord {
  return {
    ...run,
    runId: null,
    proves: null,
    runbook: null,
    recoveryTimeMs: null,
    lostWrites: null,
    durationMs: null,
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
