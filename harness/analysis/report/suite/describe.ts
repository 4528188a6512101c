/** The phrases and the order that all reports on several runs share. */
import { isDeepStrictEqual } from "node:util";
import { formatProbed, listOf, OUTCOMES_WORST_FIRST } from "../../../core/index.ts";
import {
  attemptNumberOf,
  forbiddenSkipsOf,
  isMeantToRecover,
  isReplaced,
  UNCHECKED_COMMIT,
  type RunRecord,
  type SuiteDrill,
  type SuiteResult,
} from "../../judge/index.ts";
import { summarizeConcessions } from "../concessions.ts";
import { describeData, UNKNOWN_TEXT } from "../format.ts";
import { describeRecordedRecovery } from "../records.ts";

/** Sorts drills by outcome: failures first, skipped drills last. */
export function sortWorstFirst(drills: readonly SuiteDrill[]): readonly SuiteDrill[] {
  return [...OUTCOMES_WORST_FIRST, "skipped"].flatMap((outcome) => drills.filter((drill) => drill.outcome === outcome));
}

/** Whether the drill neither passed nor was skipped. */
export function needsAttention({ outcome }: SuiteDrill): boolean {
  return outcome !== "passed" && outcome !== "skipped";
}

/** Returns the headline of a report on several runs, e.g. "3 drills: 1 failed, 2 passed, shard 1/2". */
export function suiteHeadline({ request: { shard }, drills }: SuiteResult): string {
  const drillsByOutcome = Map.groupBy(sortWorstFirst(drills), ({ outcome }) => outcome);
  const tally = [...drillsByOutcome].map(([outcome, group]) => `${group.length} ${outcome}`).join(", ");
  const retriedCount = drills.filter(({ runs }) => runs.some(({ earlierAttempts }) => earlierAttempts)).length;
  const retrySuffix = retriedCount === 0 ? "" : `; ${retriedCount} retried`;
  const shardSuffix = shard === null ? "" : `, shard ${shard.index}/${shard.of}`;
  return `${drills.length} ${drills.length === 1 ? "drill" : "drills"}: ${tally}${retrySuffix}${shardSuffix}`;
}

/** The lines below the headline: the skips that keep the suite from passing, and what failed before a retry. */
export function suiteWarnings(suite: SuiteResult): readonly string[] {
  const warnings = suite.drills.flatMap(failuresBeforeRetries);

  const { origin, shard } = suite.request;
  if (shard === null && origin?.git === null) warnings.push(UNCHECKED_COMMIT);

  const skipped = forbiddenSkipsOf(suite).map(drillLabel);
  if (skipped.length === 0 || suite.outcome !== "inconclusive") return warnings;

  return [`${listOf(skipped)} did not run. A skipped drill prevents a pass unless you add --allow-skips.`, ...warnings];
}

function failuresBeforeRetries(drill: SuiteDrill): readonly string[] {
  const { runs } = drill;

  return runs
    .filter((run) => isReplaced(run, runs))
    .flatMap((run) => {
      const attempt = `Attempt ${attemptNumberOf(run, runs)} of ${drillLabel(drill)}`;
      return run.excusedFailures?.map((failure) => `${attempt} failed ${failure}`) ?? [];
    });
}

/** Returns the drill's name, followed by the program version if `--matrix` set one. */
export function drillLabel({ drillId, version }: Pick<SuiteDrill, "drillId" | "version">): string {
  return version === null ? drillId : `${drillId}, ${version}`;
}

/** Describes one of a drill's runs in one line, e.g. "seed 7, control no-fault: passed". */
export function describeRun(run: RunRecord, runs: readonly RunRecord[]): string {
  const { control, expectsFailure, member, outcome, runbook, seed } = run;
  const attempt = attemptNumberOf(run, runs);

  const labels = [seed === null ? "no result" : `seed ${seed}`];
  if (member !== undefined) labels.push(`member ${member}`);
  if (control !== "none") labels.push(`control ${control}`);
  if (runbook !== null && runbook.kind !== "as-written") labels.push(`${runbook.kind} runbook`);
  if (attempt !== undefined) labels.push(`attempt ${attempt}`);

  const failedAsExpected = expectsFailure && outcome === "passed";
  const verdict = failedAsExpected ? "failed as expected" : outcome;
  return `${labels.join(", ")}: ${verdict}`;
}

/** Lists the reasons for a drill's outcome: its own, those of each run, and what its passes allowed, tolerated or skipped. */
export function outcomeReasons({ reasons, runs }: SuiteDrill): readonly string[] {
  const runReasons = runs.flatMap((run) =>
    [...run.messages, ...run.problems].map((reason) =>
      runs.length === 1 ? reason : `${describeRun(run, runs)}: ${reason}`,
    ),
  );

  const passes = runs.filter((run) => run.outcome === "passed" && run.control === "none" && !run.expectsFailure);
  return [...reasons, ...runReasons, ...summarizeConcessions(passes.map(({ concessions = [] }) => concessions))];
}

/** Formats a drill's recovery time. For several runs, gives the median and an upper bound. Names the data. */
export function describeRecoveryTime({ recovery: { bound, medianMs, runs }, runs: records }: SuiteDrill): string {
  const lastAttempts = records.filter((run) => !isReplaced(run, records));
  const sized = lastAttempts.find(({ control, dataBytes }) => control === "none" && dataBytes !== undefined);
  const data = sized === undefined ? "" : `; data ${describeData(sized)}`;

  const median = describeMedian(medianMs, lastAttempts);
  if (runs <= 1) return median + data;

  const boundText =
    bound === null
      ? "no upper bound"
      : `at least ${Math.floor(bound.share * 100)} of 100 recoveries take at most ${formatProbed(bound.atMostMs, "up")} (95 % confidence)`;
  return `median ${median} of ${runs} runs; ${boundText}${data}`;
}

/** The median is the figure of one of the runs, so that run says why there is no time. */
function describeMedian(medianMs: SuiteDrill["recovery"]["medianMs"], runs: readonly RunRecord[]): string {
  const median = runs.filter(isMeantToRecover).find((run) => isDeepStrictEqual(run.recoveryTimeMs, medianMs));
  return median === undefined ? UNKNOWN_TEXT : describeRecordedRecovery(median);
}
