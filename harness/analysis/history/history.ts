/** Computes each drill's trend from the records of its runs. */
import { OUTCOMES_WORST_FIRST } from "../../core/index.ts";
import { hasVerdict, mayDiscard, recoveryMsOf, type RunRecord } from "../judge/index.ts";
import { medianWithCi, mannWhitneyPValue, type MedianWithCi } from "../statistics/index.ts";
import { listChanges } from "./changes.ts";

export const DAY_MS = 86_400_000;
const SUPERSEDED_AFTER_MS = 7 * DAY_MS;

/** Returns the UTC date on which the run started. */
export function dayOf({ startedAt }: RunRecord): string {
  return startedAt.slice(0, 10);
}

/** When the run started, in milliseconds since 1970. */
export function startMsOf({ startedAt }: RunRecord): number {
  return Date.parse(startedAt);
}

/** How shifts in recovery time are detected. `falseAlarmRate` is per drill and night; `minShift` is a fraction. */
export const ALARM = { recentNights: 7, baselineNights: 28, falseAlarmRate: 0.001, minShift: 0.1 } as const;

/** A shift of the median recovery time. */
interface RecoveryTimeShift {
  /** The index of the night on which the change was detected. */
  readonly night: number;
  readonly oldMs: number;
  readonly newMs: number;
}

/** Finds shifts in the nightly recovery times. The baseline restarts after each, so it is reported only once. */
export function findRecoveryTimeShifts(mediansMs: readonly number[]): readonly RecoveryTimeShift[] {
  const changes: RecoveryTimeShift[] = [];
  let baselineStart = 0;

  for (let night = 0; night < mediansMs.length; night++) {
    const nightsMs = mediansMs.slice(baselineStart, night + 1).slice(-ALARM.recentNights - ALARM.baselineNights);
    const baseline = nightsMs.slice(0, -ALARM.recentNights);
    const recentNightsMs = nightsMs.slice(-ALARM.recentNights);
    if (mannWhitneyPValue(baseline, recentNightsMs) > ALARM.falseAlarmRate) continue;

    const oldMs = medianWithCi(baseline).median;
    const newMs = medianWithCi(recentNightsMs).median;
    if (Math.abs(newMs - oldMs) < ALARM.minShift * oldMs) continue;
    changes.push({ night, oldMs, newMs });
    baselineStart = night + 1;
  }

  return changes;
}

/** The history of one drill with one runbook, kind of machines, source of data and set of options, and with one version at a time. */
export interface Trend {
  /** The drill's runs, oldest first. */
  readonly runs: readonly RunRecord[];
  readonly last: RunRecord;
  readonly lastValid: RunRecord | undefined;
  /** The first failure after the last pass. */
  readonly failingSince: RunRecord | undefined;
  /** How often the verdict changed between runs without a change: `flips` times in `of` reruns. */
  readonly flaky: { readonly flips: number; readonly of: number };
  /** The median recovery time over the last four weeks, or since the last detected change. */
  readonly recoveryMs: MedianWithCi;
  readonly change: (RecoveryTimeShift & { readonly day: string }) | undefined;
}

/** Computes one trend per drill and configuration. Failing drills come first. */
export function trendsOf(records: readonly RunRecord[]): readonly Trend[] {
  const runsByConfiguration = Map.groupBy(
    records.toSorted((a, b) => a.startedAt.localeCompare(b.startedAt)),
    configurationOf,
  );
  const severityRank = ({ failingSince, last }: Trend): number =>
    OUTCOMES_WORST_FIRST.findIndex((outcome) => outcome === (failingSince ?? last).outcome);

  return [...runsByConfiguration.values()]
    .flatMap(splitConcurrentVersions)
    .map(trendOf)
    .sort((a, b) => severityRank(a) - severityRank(b) || a.last.drillId.localeCompare(b.last.drillId));
}

function configurationOf(run: RunRecord): string {
  const { drillId, expectsFailure, generatedBytes, member, options, runbook, substrate } = run;
  const data = [generatedBytes, backupSeriesOf(run)];
  return [drillId, member, substrate, runbook?.file, expectsFailure, options, ...data].join("\n");
}

/** The name of the run's backup without its numbers, so that etcd-0107.db and etcd-0108.db are one series. */
export function backupSeriesOf({ startBackup }: RunRecord): string | undefined {
  return startBackup?.file.replaceAll(/\d+/g, "*");
}

/** Whether the drill has gone on for over a week without this run's configuration. */
export function isSuperseded(run: RunRecord, trends: readonly Trend[]): boolean {
  const expiresAtMs = startMsOf(run) + SUPERSEDED_AFTER_MS;
  return trends.some(({ last }) => last.drillId === run.drillId && startMsOf(last) > expiresAtMs);
}

/** An upgrade continues a drill's history. Versions that run side by side, as with `--matrix`, each have their own. */
function splitConcurrentVersions(runs: readonly RunRecord[]): readonly (readonly RunRecord[])[] {
  // A cluster that never became healthy has not reported its versions, so an attempt goes with its last retry.
  const lastRetryByRunId = new Map(runs.flatMap((run) => run.earlierAttempts?.map((id) => [id, run] as const) ?? []));
  const lastAttemptOf = (run: RunRecord): RunRecord =>
    (mayDiscard(run) ? lastRetryByRunId.get(run.runId ?? "") : undefined) ?? run;
  const versions = [...Map.groupBy(runs, (run) => lastAttemptOf(run).programs).values()];
  const days = versions.map((versionRuns) => versionRuns.map(dayOf));
  const isSequence = days.every(([first = ""], index) => first > (days[index - 1]?.at(-1) ?? ""));
  return isSequence ? [runs] : versions;
}

function trendOf(runs: readonly RunRecord[]): Trend {
  const validRuns = runs.filter(hasVerdict);
  const lastPassIndex = validRuns.findLastIndex(({ outcome }) => outcome === "passed");

  // Use one median per night, because runs of the same night share a host and are not independent.
  const timedRuns = validRuns.filter((run) => recoveryMsOf(run) !== null);
  const nights = [...Map.groupBy(timedRuns, dayOf)];
  const mediansMs = nights.map(
    ([, night]) => medianWithCi(night.flatMap((run) => recoveryMsOf(run)?.high ?? [])).median,
  );
  const change = findRecoveryTimeShifts(mediansMs).at(-1);
  const firstNightSinceChange = change === undefined ? 0 : change.night + 1 - ALARM.recentNights;

  return {
    runs,
    last: runs.reduce((_, run) => run),
    lastValid: validRuns.at(-1),
    failingSince: validRuns[lastPassIndex + 1],
    flaky: countFlips(validRuns),
    recoveryMs: medianWithCi(mediansMs.slice(firstNightSinceChange).slice(-ALARM.baselineNights)),
    change: change && { ...change, day: nights[change.night]?.[0] ?? "" },
  };
}

function countFlips(validRuns: readonly RunRecord[]): Trend["flaky"] {
  let reruns = 0;
  let flips = 0;

  for (const [index, run] of validRuns.entries()) {
    const previous = validRuns[index - 1];
    if (previous === undefined || listChanges([previous, run]).length > 0) continue;

    reruns++;
    if (run.outcome !== previous.outcome) flips++;
  }

  return { flips, of: reruns };
}
