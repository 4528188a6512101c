/** Combines many runs (of different drills, seeds, versions or shards) into one verdict. The worst result wins. */
import { z } from "zod";
import { OUTCOMES_WORST_FIRST, worstOutcome, type Outcome } from "../core/index.ts";
import { CONTROLS, isInShard } from "../ledger/index.ts";
import type { RecoveryTime } from "./result.ts";
import { RUN_RECORD, type RunRecord } from "./run-record.ts";

const SUITE_SCHEMA_VERSION = 6;

const text = z.string();
const ms = z.number();
const count = z.int().nonnegative();
const { lostWrites: lossRange, recoveryTimeMs: timeRange } = RUN_RECORD.shape;
/** A `skipped` drill does not affect the suite's outcome. */
const outcome = z.enum([...OUTCOMES_WORST_FIRST, "skipped"]);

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
    medianMs: timeRange,
    /** With 95 % confidence, at least `share` of all recoveries take at most `atMostMs`. Null if any time is missing. */
    bound: z.strictObject({ atMostMs: ms, share: z.number() }).nullable(),
  }),
  /** The most writes lost in any run, except those of `--controls` and expected failures. Null if unknown. */
  lostWrites: lossRange,
  runs: z.array(RUN_RECORD),
});

const SUITE_REQUEST = z.strictObject({
  /** The ids of all requested drills, including those of other shards. */
  drills: z.array(text),
  shard: z.strictObject({ index: count, of: count }).nullable(),
  versions: z.array(text),
  /** How many different seeds each drill is run with. */
  seeds: count,
  controls: z.boolean(),
  /** With `--interrupt`: the units after which the runbook is stopped, of how many. The shards then share these. */
  interruptions: z.strictObject({ units: z.array(count), of: count }).optional(),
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

export type SuiteDrill = z.infer<typeof SUITE_DRILL>;
/** The content of `suite.json`: the combined result of several runs. */
export type SuiteResult = z.infer<typeof SUITE_SCHEMA>;

type Reason = readonly [Outcome, string];

/** Combines all runs into one verdict. A requested run that is missing counts as inconclusive. */
export function judgeSuite(
  { request, interrupted, startedAt, suiteId }: Pick<SuiteResult, "request" | "interrupted" | "startedAt" | "suiteId">,
  runs: readonly RunRecord[],
): SuiteResult {
  const { shard } = request;
  const versions = request.versions.length === 0 ? [null] : request.versions;
  const drills = request.drills
    .filter((_, index) => shard === null || request.interruptions !== undefined || isInShard(index, shard))
    .flatMap((drillId) => versions.map((version) => ({ drillId, version })))
    .map((drill) => {
      const drillRuns = runs.filter((run) => run.drillId === drill.drillId && run.version === drill.version);
      return judgeDrill(drill, drillRuns, request, runs);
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
  runs: RunRecord[],
  request: SuiteResult["request"],
  allRuns: readonly RunRecord[],
): SuiteDrill {
  const reasons = [
    ...findMissingRuns(runs, request),
    ...findMissingInterruptions(runs, request),
    ...runs.filter(isFailedControl).map(failedControlReason),
    ...findRunbookChange(runs, allRuns),
  ];
  const runOutcomes = runs.flatMap((run) => (run.outcome === "skipped" ? [] : [run.outcome]));
  const runsMeantToRecover = runs.filter(
    (run) => run.control === "none" && !run.expectsFailure && !run.interruption && run.runId !== null,
  );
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

function findMissingRuns(runs: readonly RunRecord[], { controls, seeds }: SuiteResult["request"]): readonly Reason[] {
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

function findMissingInterruptions(
  runs: readonly RunRecord[],
  { interruptions, shard }: SuiteResult["request"],
): readonly Reason[] {
  const { units = [], of = 0 } = interruptions ?? {};
  const missing = units
    .filter((_, index) => shard === null || isInShard(index, shard))
    .filter((unit) => runs.every(({ interruption }) => interruption?.unit !== unit));
  return [
    ...(missing.length === 0
      ? []
      : [["inconclusive", `It was not interrupted after step ${missing.join(", ")}.`] as const]),
    ...(units.length < of ? [["passed", `It is interrupted at ${units.length} of ${of} places.`] as const] : []),
  ];
}

function isFailedControl({ control, outcome: runOutcome }: RunRecord): boolean {
  return control !== "none" && runOutcome === "failed";
}

function failedControlReason({ control }: RunRecord): Reason {
  return [
    "failed",
    `Void: the control ${control} did not give its expected result, so a pass of this drill proves nothing.`,
  ];
}

/** Another drill, in another shard perhaps, may have followed another version of the same file. */
function findRunbookChange(runs: readonly RunRecord[], allRuns: readonly RunRecord[]): readonly Reason[] {
  const wasEdited = runs.some(({ drillId, runbook }) =>
    allRuns.some(
      ({ drillId: otherId, runbook: other }) =>
        runbook &&
        other &&
        other.sha256 !== runbook.sha256 &&
        (otherId === drillId ? other.kind === runbook.kind : other.file === runbook.file),
    ),
  );
  return wasEdited
    ? [["broken", "The runbook was changed between the runs, so their results cannot be combined."]]
    : [];
}

/**
 * Computes the median recovery time and an upper bound (a distribution-free tolerance bound: Wilks, Ann. Math. Stat. 12
 * (1941) 91). It assumes independent runs whose number was fixed in advance.
 */
function recoveryStatistics(runs: readonly RunRecord[], seeds: number): SuiteDrill["recovery"] {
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
