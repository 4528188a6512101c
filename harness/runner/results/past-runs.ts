/** Reads earlier runs from their folders. Ignores unreadable runs; `drillbook report` says what is wrong. */
import { existsSync, readFileSync } from "node:fs";
import { join } from "node:path";
import { namesIn, tryOr } from "../../core/index.ts";
import type { ObservedRecovery } from "../../drill/phases/index.ts";
import type { RunRecord } from "../../analysis/judge/index.ts";
import { isRunId, RECORD_FILE, SUITE_FILE, suiteTimestamp } from "./run-folder.ts";

type PastRun = RunRecord & { readonly runId: string };

/** Lists the runs in `outDir` that have a result or were skipped, oldest first. */
export function pastRuns(outDir: string): readonly PastRun[] {
  return namesIn(outDir)
    .filter(isRunId)
    .sort()
    .flatMap((runId) => readRecord(outDir, runId, RECORD_FILE));
}

/** The median duration of a drill's last five passing runs, from `outDir` and the history. */
export function usualDurationMs(drillId: string, outDir: string, historyDir: string): number | undefined {
  const latestRunsIn = (dir: string): string[] =>
    tryOr(() => namesIn(dir), [])
      .filter((name) => name.includes(drillId))
      .sort()
      .slice(-5);
  const runs = [
    ...latestRunsIn(outDir).flatMap((runId) => readRecord(outDir, runId, RECORD_FILE)),
    ...latestRunsIn(join(historyDir, drillId)).flatMap((file) => readRecord(historyDir, drillId, file)),
  ];

  const passes = runs.filter((run) => run.drillId === drillId && run.outcome === "passed");
  const durationsMs = passes.flatMap((run) => run.durationMs ?? []).sort((a, b) => a - b);
  return durationsMs[Math.floor(durationsMs.length / 2)];
}

/** The longest recovery time among a drill's passing runs in `outDir`, or null. */
export function longestRecovery(outDir: string, drillId: string): ObservedRecovery | null {
  let longest: ObservedRecovery | null = null;

  for (const run of pastRuns(outDir)) {
    const hasRecovered = run.control === "none" && run.outcome === "passed" && !run.expectsFailure;
    const highMs = run.recoveryTimeMs?.high;
    if (run.drillId !== drillId || !hasRecovered || typeof highMs !== "number") continue;

    if (longest === null || highMs > longest.highMs) longest = { runId: run.runId, highMs };
  }

  return longest;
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

function readRecord(...path: readonly string[]): PastRun[] {
  const record = readJsonOrNull<PastRun>(join(...path));
  return typeof record?.runId === "string" && typeof record.drillId === "string" ? [record as PastRun] : [];
}

/** Returns null if the file is unreadable or not JSON. */
export function readJsonOrNull<T>(file: string): Partial<T> | null {
  return tryOr(() => JSON.parse(readFileSync(file, "utf8")) as Partial<T> | null, null);
}
