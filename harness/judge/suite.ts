/** Combines many runs (of different drills, seeds, versions or shards) into one verdict. The worst result wins. */
import { z } from "zod";
import { OUTCOMES_WORST_FIRST, worstOutcome, type Outcome } from "../core/index.ts";
import { CONTROLS, isInShard, RUNBOOK_KINDS, type CheckId } from "../ledger/index.ts";
import type { DrillResult, RecoveryTime } from "./result.ts";

const SUITE_SCHEMA_VERSION = 5;

const text = z.string();
const ms = z.number();
const count = z.int().nonnegative();
const timeRange = z.strictObject({ low: ms.nullable(), high: ms.nullable(), censored: z.boolean() });
const lossRange = z.strictObject({ low: count, high: count });
/** A `skipped` run does not affect the suite's outcome. */
const outcome = z.enum([...OUTCOMES_WORST_FIRST, "skipped"]);

const SUITE_RUN_SCHEMA = z.strictObject({
  drillId: text,
  /** The program version set by `--matrix`, such as `etcd 3.5.21`. Null for the default version. */
  version: text.nullable(),
  seed: z.int(),
  /** Which of the extra runs of `--controls` this is, or `none` for a normal run. */
  control: z.enum(["none", ...CONTROLS]),
  /** The run's id. Null if the run did not start; the field `messages` then has the reason. */
  runId: text.nullable(),
  /** The run's outcome. An expected failure counts as `passed`, and `refused` means that the runbook is invalid. */
  outcome: z.enum([...outcome.options, "refused"]),
  expectsFailure: z.boolean(),
  messages: z.array(text),
  /** Failures that the run's ledger does not record, such as a full disk. */
  problems: z.array(text),
  proves: text.nullable(),
  runbook: z.strictObject({ kind: z.enum(RUNBOOK_KINDS), sha256: text.nullable() }).nullable(),
  recoveryTimeMs: timeRange.nullable(),
  lostWrites: lossRange.nullable(),
});

const SUITE_DRILL = z.strictObject({
  drillId: text,
  version: text.nullable(),
  outcome,
  /** The reasons for the outcome that concern the drill as a whole, such as a missing run. */
  reasons: z.array(text),
  /** Recovery time statistics, without the extra runs of `--controls` and runs that are expected to fail. */
  recovery: z.strictObject({
    runs: count,
    /** The median recovery time. A run without a recovery time counts as the slowest. */
    medianMs: timeRange.nullable(),
    /** With 95 % confidence, at least `share` of all recoveries take at most `atMostMs`. Null if any time is missing. */
    bound: z.strictObject({ atMostMs: ms, share: z.number() }).nullable(),
  }),
  /** The most writes lost in any run, except those of `--controls` and expected failures. Null if unknown. */
  lostWrites: lossRange.nullable(),
  runs: z.array(SUITE_RUN_SCHEMA),
});

const SUITE_REQUEST = z.strictObject({
  /** The ids of all requested drills, including those of other shards. */
  drills: z.array(text),
  shard: z.strictObject({ index: count, of: count }).nullable(),
  versions: z.array(text),
  /** How many different seeds each drill is run with. */
  seeds: count,
  controls: z.boolean(),
});

const SUITE_SCHEMA = z.strictObject({
  schemaVersion: z.literal(SUITE_SCHEMA_VERSION),
  suiteId: text,
  startedAt: z.iso.datetime(),
  outcome: z.enum(OUTCOMES_WORST_FIRST),
  interrupted: z.boolean(),
  request: SUITE_REQUEST,
  drills: z.array(SUITE_DRILL),
});

export type SuiteRun = z.infer<typeof SUITE_RUN_SCHEMA>;
export type SuiteDrill = z.infer<typeof SUITE_DRILL>;
/** The content of `suite.json`: the combined result of several runs. */
export type SuiteResult = z.infer<typeof SUITE_SCHEMA>;

type Reason = readonly [Outcome, string];

/** A run's recovery time is included in the suite's statistics only if these checks passed. */
const TIMING_PRECONDITIONS: readonly CheckId[] = [
  "steady-before-fault",
  "fault-confirmed",
  "only-the-runbook-acted",
  "time-trustworthy",
];

/** Summarizes a run for suite.json. For a run of a corrected runbook, `before` is the run of the original runbook. */
export function suiteRun(
  result: DrillResult,
  { before, problems, version }: Pick<SuiteRun, "problems" | "version"> & { readonly before: DrillResult | null },
): SuiteRun {
  const { control, expected, drillId, environment, findings, measurements, runbookKind, proves, runId, seed } = result;
  const hasPassed = (id: CheckId): boolean =>
    findings.some((finding) => finding.checkId === id && finding.outcome === "passed");
  const correctedRunPassed = runbookKind === "corrected" && control === "none" && result.outcome === "passed";
  const unfixedCheckIds = correctedRunPassed ? (before?.expected?.findings ?? []).filter((id) => !hasPassed(id)) : [];
  const isWrongVersion =
    version !== null && !environment.programs.some((program) => `${program.name} ${program.version}` === version);
  const isRunValid = result.notes.length + problems.length === 0;
  const reasons: readonly Reason[] = [
    ...unfixedCheckIds.map((id) => ["inconclusive", `It does not show that ${id} is fixed.`] as const),
    ...(isWrongVersion ? [["broken", `It did not run with ${version}.`] as const] : []),
  ];
  return {
    drillId,
    version,
    seed,
    control,
    runId,
    outcome: worstOutcome([
      expected?.countsAs ?? result.outcome,
      ...reasons.map(([reasonOutcome]) => reasonOutcome),
      ...problems.map(() => "broken" as const),
    ]),
    expectsFailure: expected !== null,
    messages: [...(expected?.details ?? whyNotPassed(result)), ...reasons.map(([, reason]) => reason)],
    problems,
    proves,
    runbook: { kind: runbookKind, sha256: result.runbook?.sha256 ?? null },
    recoveryTimeMs: isRunValid && TIMING_PRECONDITIONS.every(hasPassed) ? measurements.recoveryTimeMs : null,
    lostWrites: measurements.writes.lost,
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
  run: Pick<SuiteRun, "control" | "drillId" | "outcome" | "seed" | "version">,
  reason: string,
): SuiteRun {
  const emptyFields = { runId: null, proves: null, runbook: null, recoveryTimeMs: null, lostWrites: null };
  return { ...run, ...emptyFields, expectsFailure: false, messages: [reason], problems: [] };
}

/** Combines all runs into one verdict. A requested run that is missing counts as inconclusive. */
export function judgeSuite(
  { request, interrupted, startedAt, suiteId }: Pick<SuiteResult, "request" | "interrupted" | "startedAt" | "suiteId">,
  runs: readonly SuiteRun[],
): SuiteResult {
  const { shard } = request;
  const versions = request.versions.length === 0 ? [null] : request.versions;
  const drills = request.drills
    .filter((_, index) => shard === null || isInShard(index, shard))
    .flatMap((drillId) => versions.map((version) => ({ drillId, version })))
    .map((drill) => {
      const drillRuns = runs.filter((run) => run.drillId === drill.drillId && run.version === drill.version);
      return judgeDrill(drill, drillRuns, request);
    });
  const outcomes = drills.flatMap((drill) => (drill.outcome === "skipped" ? [] : [drill.outcome]));
  return {
    schemaVersion: SUITE_SCHEMA_VERSION,
    suiteId,
    startedAt,
    outcome: worstOutcome(interrupted ? [...outcomes, "interrupted"] : outcomes),
    interrupted,
    request,
    drills,
  };
}

function judgeDrill(
  drill: Pick<SuiteDrill, "drillId" | "version">,
  runs: SuiteRun[],
  request: SuiteResult["request"],
): SuiteDrill {
  const reasons = [
    ...findMissingRuns(runs, request),
    ...runs.filter(isFailedControl).map(failedControlReason),
    ...findRunbookChange(runs),
  ];
  const runOutcomes = runs.flatMap((run) => (run.outcome === "skipped" ? [] : [run.outcome]));
  const runsMeantToRecover = runs.filter((run) => run.control === "none" && !run.expectsFailure && run.runId !== null);
  const lossRanges = runsMeantToRecover.flatMap(({ lostWrites }) => lostWrites ?? []);
  return {
    ...drill,
    outcome:
      runs.length > 0 && runOutcomes.length === 0
        ? "skipped"
        : worstOutcome([
            ...runOutcomes.map((runOutcome) => (runOutcome === "refused" ? "broken" : runOutcome)),
            ...reasons.map(([reasonOutcome]) => reasonOutcome),
          ]),
    reasons: reasons.map(([, reason]) => reason),
    recovery: recoveryStatistics(runsMeantToRecover, request.seeds),
    lostWrites:
      lossRanges.length === 0 || lossRanges.length < runsMeantToRecover.length
        ? null
        : { low: Math.max(...lossRanges.map(({ low }) => low)), high: Math.max(...lossRanges.map(({ high }) => high)) },
    runs,
  };
}

function findMissingRuns(runs: readonly SuiteRun[], { controls, seeds }: SuiteResult["request"]): readonly Reason[] {
  const [firstRun] = runs;
  if (firstRun === undefined) return [["inconclusive", "It was not run."]];
  const runsBySeed = [...Map.groupBy(runs, ({ seed }) => seed).values()];
  // A drill that cannot start is reported once, not per seed.
  const couldNotStart = runs.some(({ control, runId }) => runId === null && control === firstRun.control);
  return [
    ...(runsBySeed.length < seeds && !couldNotStart
      ? [["inconclusive", `It was run with ${runsBySeed.length} of ${seeds} seeds.`] as const]
      : []),
    ...runsBySeed.flatMap((seedRuns): readonly Reason[] => {
      const drillRuns = seedRuns.filter(({ control }) => control === "none");
      if (drillRuns.length > 0 && drillRuns.every(({ expectsFailure }) => expectsFailure))
        return [["inconclusive", "The corrected runbook was not followed."]];
      // The extra runs of `--controls` are required only if the drill itself passed.
      if (!controls || drillRuns.length === 0 || drillRuns.some((run) => run.outcome !== "passed")) return [];
      return CONTROLS.filter((kind) => !seedRuns.some(({ control }) => control === kind)).map((kind) => [
        "inconclusive",
        `The control ${kind} was not run.`,
      ]);
    }),
  ];
}

function isFailedControl({ control, outcome: runOutcome }: SuiteRun): boolean {
  return control !== "none" && runOutcome === "failed";
}

function failedControlReason({ control }: SuiteRun): Reason {
  return [
    "failed",
    `Void: the control ${control} did not give its expected result, so a pass of this drill proves nothing.`,
  ];
}

function findRunbookChange(runs: readonly SuiteRun[]): readonly Reason[] {
  const runbooksByKind = Map.groupBy(
    runs.flatMap(({ runbook }) => runbook ?? []),
    ({ kind }) => kind,
  );
  const wasEdited = [...runbooksByKind.values()].some((group) => new Set(group.map(({ sha256 }) => sha256)).size > 1);
  return wasEdited
    ? [["broken", "The runbook was changed between the runs, so their results cannot be combined."]]
    : [];
}

/**
 * Computes the median recovery time and an upper bound (a distribution-free tolerance bound: Wilks, Ann. Math. Stat. 12
 * (1941) 91). It assumes independent runs whose number was fixed in advance.
 */
function recoveryStatistics(runs: readonly SuiteRun[], seeds: number): SuiteDrill["recovery"] {
  const upperBoundMs = (range: RecoveryTime | null): number =>
    range === null || range.censored ? Infinity : (range.high ?? Infinity);
  const sortedTimes = runs.map((run) => run.recoveryTimeMs).toSorted((a, b) => upperBoundMs(a) - upperBoundMs(b));
  const atMostMs = upperBoundMs(sortedTimes.at(-1) ?? null);
  return {
    runs: runs.length,
    medianMs: sortedTimes[Math.floor(sortedTimes.length / 2)] ?? null,
    bound: runs.length < seeds || atMostMs === Infinity ? null : { atMostMs, share: 0.05 ** (1 / runs.length) },
  };
}

export function serializeSuite(result: SuiteResult): string {
  return `${JSON.stringify(SUITE_SCHEMA.parse(result), undefined, 2)}\n`;
}

export function parseSuite(json: string): SuiteResult {
  return SUITE_SCHEMA.parse(JSON.parse(json));
}

/** The JSON Schema of suite.json, as published in docs/. */
export function suiteJsonSchema(): object {
  return z.toJSONSchema(SUITE_SCHEMA);
}
