/** Reduces each run to a small record, and computes each drill's trend from these records. */
import { z } from "zod";
import { OUTCOMES_WORST_FIRST } from "../core/index.ts";
import { suiteRun, type DrillResult } from "../judge/index.ts";
import type { LedgerHeader } from "../ledger/index.ts";
import { medianWithCi, mannWhitneyPValue, type MedianWithCi } from "./statistics.ts";

/** The schema of a stored run. New fields must be optional, so that records from older releases still parse. */
export const HISTORY_RECORD = z.object({
  runId: z.string(),
  startedAt: z.iso.datetime(),
  drillId: z.string(),
  /** Versions of the programs under test, such as `etcd 3.6.14`. */
  version: z.string(),
  substrate: z.string(),
  /** The runbook's path, or an empty string if the drill has no runbook. */
  runbook: z.string(),
  runbookSha256: z.string(),
  bindingSha256: z.string().default(""),
  /** The run's outcome. A run that failed as expected counts as `passed`. */
  outcome: z.enum(OUTCOMES_WORST_FIRST),
  expectsFailure: z.boolean(),
  /** The first message that explains why the run did not pass. Empty for a plain pass. */
  reason: z.string(),
  /** Bounds of the recovery time. Null if the cluster did not recover or the measurement is unreliable. */
  recoveryMs: z.object({ low: z.number(), high: z.number() }).nullable(),
  lostWrites: z.number().nullable(),
  durationMs: z.number(),
});
/** The summary of one run that `drillbook history` computes trends from. */
export type HistoryRecord = z.infer<typeof HISTORY_RECORD>;

const PROGRAMS_UNDER_TEST = new Set(["etcd", "libdqlite0", "kube-apiserver"]);

/** Extracts the fields of a run's result that the history stores. */
export function historyRecordOf(result: DrillResult, header?: LedgerHeader): HistoryRecord {
  const { drillId, environment, expected, measurements, runbook, runId, startedAt, substrate } = result;
  const { recoveryTimeMs: time, messages } = suiteRun(result, { before: null, problems: [], version: null });
  const programs = environment.programs.filter(({ name }) => PROGRAMS_UNDER_TEST.has(name));
  return {
    runId,
    startedAt,
    drillId,
    version: programs.map(({ name, version }) => `${name} ${version}`).join(", "),
    substrate,
    runbook: runbook?.file ?? "",
    runbookSha256: runbook?.sha256 ?? "",
    bindingSha256: header?.runbook?.binding?.sha256 ?? "",
    outcome: expected?.countsAs ?? result.outcome,
    expectsFailure: expected !== null,
    reason: messages[0] ?? "",
    recoveryMs: time === null || time.high === null || time.censored ? null : { low: time.low ?? 0, high: time.high },
    lostWrites: measurements.writes.lost?.low ?? null,
    durationMs: Math.round(Object.values(measurements.timeSpentMs).reduce((sum, ms) => sum + ms)),
  };
}

/** Whether the run passed or failed. Other outcomes give no information about the runbook. */
export function hasVerdict({ outcome }: Pick<HistoryRecord, "outcome">): boolean {
  return outcome === "passed" || outcome === "failed";
}

/** Returns the UTC date on which the run started. */
export function dayOf({ startedAt }: HistoryRecord): string {
  return startedAt.slice(0, 10);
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
  for (let night = 0, baselineStart = 0; night < mediansMs.length; night++) {
    const nightsMs = mediansMs.slice(baselineStart, night + 1).slice(-ALARM.recentNights - ALARM.baselineNights);
    const [baseline, recentNightsMs] = [nightsMs.slice(0, -ALARM.recentNights), nightsMs.slice(-ALARM.recentNights)];
    if (mannWhitneyPValue(baseline, recentNightsMs) > ALARM.falseAlarmRate) continue;
    const [oldMs, newMs] = [medianWithCi(baseline).median, medianWithCi(recentNightsMs).median];
    if (Math.abs(newMs - oldMs) < ALARM.minShift * oldMs) continue;
    changes.push({ night, oldMs, newMs });
    baselineStart = night + 1;
  }
  return changes;
}

/** The history of one drill in one configuration: the same version, runbook and kind of machines. */
export interface Trend {
  /** The drill's runs, oldest first. */
  readonly runs: readonly HistoryRecord[];
  readonly last: HistoryRecord;
  readonly lastValid: HistoryRecord | undefined;
  /** The first failure after the last pass. */
  readonly failingSince: HistoryRecord | undefined;
  /** How often the verdict changed between runs of an unchanged runbook: `flips` times in `of` reruns. */
  readonly flaky: { readonly flips: number; readonly of: number };
  /** The median recovery time over the last four weeks, or since the last detected change. */
  readonly recoveryMs: MedianWithCi;
  readonly change: (RecoveryTimeShift & { readonly day: string }) | undefined;
}

/** Computes one trend per drill and configuration. Failing drills come first. */
export function trendsOf(records: readonly HistoryRecord[]): readonly Trend[] {
  const runsByConfiguration = Map.groupBy(
    records.toSorted((a, b) => a.startedAt.localeCompare(b.startedAt)),
    (run) => [run.drillId, run.version, run.substrate, run.runbook, run.expectsFailure].join("\n"),
  );
  const severityRank = ({ failingSince, last }: Trend): number =>
    OUTCOMES_WORST_FIRST.indexOf((failingSince ?? last).outcome);
  return [...runsByConfiguration.values()]
    .map(trendOf)
    .sort((a, b) => severityRank(a) - severityRank(b) || a.last.drillId.localeCompare(b.last.drillId));
}

function trendOf(runs: readonly HistoryRecord[]): Trend {
  const validRuns = runs.filter(hasVerdict);
  const rerunChangedVerdict = validRuns
    .slice(1)
    .flatMap((run, index) =>
      run.runbookSha256 === validRuns[index]?.runbookSha256 && run.bindingSha256 === validRuns[index].bindingSha256
        ? [run.outcome !== validRuns[index].outcome]
        : [],
    );
  // Use one median per night, because runs of the same night share a host and are not independent.
  const timedRuns = validRuns.filter(({ recoveryMs }) => recoveryMs !== null);
  const nights = [...Map.groupBy(timedRuns, dayOf)];
  const mediansMs = nights.map(([, night]) => medianWithCi(night.flatMap((run) => run.recoveryMs?.high ?? [])).median);
  const change = findRecoveryTimeShifts(mediansMs).at(-1);
  const firstNightSinceChange = change === undefined ? 0 : change.night + 1 - ALARM.recentNights;
  return {
    runs,
    last: runs.reduce((_, run) => run),
    lastValid: validRuns.at(-1),
    failingSince: validRuns[validRuns.findLastIndex(({ outcome }) => outcome === "passed") + 1],
    flaky: { flips: rerunChangedVerdict.filter(Boolean).length, of: rerunChangedVerdict.length },
    recoveryMs: medianWithCi(mediansMs.slice(firstNightSinceChange).slice(-ALARM.baselineNights)),
    change: change && { ...change, day: nights[change.night]?.[0] ?? "" },
  };
}
