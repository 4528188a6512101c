/** `clean`: removes leftovers of crashed runs, or old reports. */
import { rmSync } from "node:fs";
import { join } from "node:path";
import { badInput, didYouMean, DrillError, messageOf, PROGRAM } from "../core/index.ts";
import { cleanRun, leftovers, removeAbandonedCopies, type Leftover } from "../sandbox/machine/index.ts";
import { clearGeneratedSnapshots } from "../sandbox/store/index.ts";
import { listOldRunFolders } from "./results/past-runs.ts";
import { runIdTimestampAgo } from "./results/run-folder.ts";

/** What `cleanLeftovers` did. */
export interface Cleanup {
  readonly cleanedRuns: { readonly runId: string; readonly removed: readonly string[] }[];
  /** The paths of the removed copies of backups. */
  readonly removedCopies: string[];
  /** The paths of the removed snapshots of generated data. */
  readonly removedData: string[];
  /** A line for each run that is only cleaned if it is named. */
  readonly sparedRuns: readonly string[];
  readonly failures: string[];
}

/**
 * Cleans up the named runs, or else all crashed runs. A run that used `--keep` or may still be active is only cleaned
 * if named. A run that is known to be active is never cleaned. After a failure, the remaining runs are still cleaned.
 * @throws DrillError `usage`, before removing anything, if a named run has no leftovers.
 */
export async function cleanLeftovers(runIds: readonly string[]): Promise<Cleanup> {
  const allRuns = await leftovers();
  const crashedRuns = allRuns.filter(({ state }) => state === "crashed");
  const runsToClean = runIds.length === 0 ? crashedRuns : selectByRunId(runIds, allRuns);
  const sparedRuns = allRuns.filter((run) => run.state !== "crashed" && !runsToClean.includes(run));
  const cleanup: Cleanup = {
    cleanedRuns: [],
    removedCopies: [],
    removedData: [],
    sparedRuns: sparedRuns.map(describeLeftover),
    failures: [],
  };

  for (const { runId } of runsToClean) {
    try {
      cleanup.cleanedRuns.push({ runId, removed: await cleanRun(runId) });
    } catch (error) {
      cleanup.failures.push(`${runId}: ${messageOf(error)}`);
    }
  }

  try {
    cleanup.removedCopies.push(...(await removeAbandonedCopies()));
  } catch (error) {
    cleanup.failures.push(`a copy of a backup or of test machines: ${messageOf(error)}`);
  }

  try {
    if (runIds.length === 0) cleanup.removedData.push(...clearGeneratedSnapshots());
  } catch (error) {
    cleanup.failures.push(`generated data: ${messageOf(error)}`);
  }

  return cleanup;
}

/**
 * Removes old run folders (see `listOldRunFolders`), except those of runs that left processes or files behind.
 * @returns their number.
 * @throws DrillError `environment` if a folder cannot be removed.
 */
export async function removeOldReports(
  outDir: string,
  olderThanMs: number,
  onRemoved: (folder: string) => void,
): Promise<number> {
  const runIdsInUse = new Set((await leftovers()).map(({ runId }) => runId));
  const oldNames = listOldRunFolders(outDir, runIdTimestampAgo(olderThanMs));
  const folders = oldNames.filter((name) => !runIdsInUse.has(name)).map((name) => join(outDir, name));

  for (const folder of folders) {
    try {
      rmSync(folder, { recursive: true });
    } catch (error) {
      throw new DrillError("environment", "clean", `${folder} cannot be removed: ${messageOf(error)}`);
    }
    onRemoved(folder);
  }

  return folders.length;
}

const LEFTOVER_STATE_LABELS = {
  crashed: "crashed",
  kept: "left running by --keep",
  damaged: "its record is damaged, and it may still be running",
  elsewhere: "started on another machine or in another container, and it may still be running",
} as const;

/** One line that lists a run's leftovers and the command to remove them. */
export function describeLeftover({ bytes, processes, runId, state }: Leftover): string {
  const command = `${PROGRAM} clean${state === "crashed" ? "" : ` ${runId}`}`;
  const description = `${processes.length} processes, ${(bytes / 1e6).toFixed(1)} MB`;
  return `${runId}: ${LEFTOVER_STATE_LABELS[state]} (${description}). To remove it: ${command}`;
}

function selectByRunId(runIds: readonly string[], allLeftovers: readonly Leftover[]): readonly Leftover[] {
  return runIds.map((runId) => {
    const leftover = allLeftovers.find((candidate) => candidate.runId === runId);
    if (leftover !== undefined) return leftover;
    const knownRunIds = allLeftovers.map((candidate) => candidate.runId);
    throw badInput(`Nothing was left behind by a run ${JSON.stringify(runId)}.${didYouMean(runId, knownRunIds)}`);
  });
}
