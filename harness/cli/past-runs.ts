/** Reads earlier runs from their folders. Ignores unreadable runs; `drillbook judge` reports what is wrong. */
import { existsSync, readFileSync } from "node:fs";
import { join } from "node:path";
import { OUTCOMES_WORST_FIRST, tryOr, type Outcome } from "../core/index.ts";
import type { ObservedRecovery } from "../drill/index.ts";
import type { DrillResult } from "../judge/index.ts";
import type { RunbookKind } from "../ledger/index.ts";
import { isRunId, namesIn, RESULT_FILE, SUITE_FILE, suiteTimestamp } from "./run-folder.ts";

/** A summary of a finished or skipped run, read from its folder in the reports folder. */
export interface PastRun {
  readonly runId: string;
  readonly drillId: string;
  readonly outcome: Outcome | "skipped";
  /** Which control experiment this was (e.g. `no-fault`: the drill without its fault), or `none` for a normal run. */
  readonly control: string;
  readonly runbookKind: RunbookKind;
  /** Whether the run failed in the expected way. Null if that is undecided, or if the drill should pass. */
  readonly asExpected: boolean | null;
  /** Upper bound of the recovery time. Null if unknown or not recovered. */
  readonly recoveryHighMs: number | null;
  /** The time from the run's start to its last ledger entry, or null if unknown. */
  readonly durationMs: number | null;
}

/** The file that a skipped drill writes instead of result.json. */
export const SKIPPED_FILE = "skipped.json";

/** Lists the runs in `outDir` that have a result or were skipped, oldest first. */
export function pastRuns(outDir: string): readonly PastRun[] {
  return namesIn(outDir)
    .filter(isRunId)
    .sort()
    .flatMap((runId) => readPastRun(outDir, runId) ?? []);
}

/** The median duration of a drill's last five passing runs, from `outDir` and the history. */
export function usualDurationMs(drillId: string, outDir: string, historyDir: string): number | undefined {
  const latestRunsIn = (dir: string): string[] =>
    tryOr(() => namesIn(dir), [])
      .filter((name) => name.includes(drillId))
      .sort()
      .slice(-5);
  const runs = [
    ...latestRunsIn(outDir).map((runId) => readPastRun(outDir, runId)),
    ...latestRunsIn(join(historyDir, drillId)).map((file) => readJsonOrNull<PastRun>(join(historyDir, drillId, file))),
  ];
  const durations = runs.flatMap((run) =>
    run?.drillId === drillId && run.outcome === "passed" ? (run.durationMs ?? []) : [],
  );
  return durations.sort((a, b) => a - b)[Math.floor(durations.length / 2)];
}

/** The longest recovery time among a drill's passing runs in `outDir`, or null. */
export function longestRecovery(outDir: string, drillId: string): ObservedRecovery | null {
  const recoveries = pastRuns(outDir)
    .filter((run) => run.drillId === drillId && run.control === "none" && run.outcome === "passed")
    .flatMap(({ runId, recoveryHighMs }) => (recoveryHighMs === null ? [] : [{ runId, highMs: recoveryHighMs }]));
  return recoveries.toSorted((a, b) => b.highMs - a.highMs)[0] ?? null;
}

/**
 * Lists the folders of finished runs and of suites (combined verdicts of several runs) that started before `cutoffTime`.
 * Leaves out each drill's latest run and latest passing run.
 */
export function listOldRunFolders(outDir: string, cutoffTime: string): readonly string[] {
  const runs = pastRuns(outDir);
  const latestRunIdPerDrill = (candidateRuns: readonly PastRun[]): Iterable<string> =>
    new Map(candidateRuns.map(({ drillId, runId }) => [drillId, runId])).values();
  const nonControlRuns = runs.filter(({ control, outcome }) => control === "none" && outcome !== "skipped");
  const runIdsToKeep = new Set([
    ...latestRunIdPerDrill(nonControlRuns),
    ...latestRunIdPerDrill(nonControlRuns.filter(({ outcome }) => outcome === "passed")),
  ]);
  const oldRunIds = runs.map(({ runId }) => runId).filter((runId) => runId < cutoffTime && !runIdsToKeep.has(runId));
  const oldSuiteIds = namesIn(outDir).filter((name) => (suiteTimestamp(name) ?? cutoffTime) < cutoffTime);
  return [...oldRunIds, ...oldSuiteIds.filter((name) => existsSync(join(outDir, name, SUITE_FILE)))];
}

function readPastRun(outDir: string, runId: string): PastRun | null {
  const result = readJsonOrNull<DrillResult>(join(outDir, runId, RESULT_FILE));
  const { control, drillId, expected, measurements } =
    result ?? readJsonOrNull<DrillResult>(join(outDir, runId, SKIPPED_FILE)) ?? {};
  const outcome = result === null ? "skipped" : OUTCOMES_WORST_FIRST.find((candidate) => candidate === result.outcome);
  const runbookKind = result === null ? "as-written" : result.runbookKind;
  if (typeof drillId !== "string" || typeof control !== "string" || !outcome || !runbookKind) return null;
  const timeSpentMs = measurements?.timeSpentMs;
  return {
    runId,
    drillId,
    outcome,
    control,
    runbookKind,
    asExpected: expected?.asExpected ?? null,
    recoveryHighMs: measurements?.recoveryTimeMs?.high ?? null,
    durationMs: timeSpentMs === undefined ? null : Object.values(timeSpentMs).reduce((sum, ms) => sum + ms, 0),
  };
}

/** Returns null if the file is unreadable or not JSON. */
export function readJsonOrNull<T>(file: string): Partial<T> | null {
  return tryOr(() => JSON.parse(readFileSync(file, "utf8")) as Partial<T> | null, null);
}
