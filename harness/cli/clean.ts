/** `clean`: removes leftovers of crashed runs, or old reports. */
import { rmSync } from "node:fs";
import { join } from "node:path";
import { badInput, didYouMean, DrillError, exitCodeOf, messageOf, PROGRAM } from "../core/index.ts";
import { cleanRun, leftovers, removeAbandonedCopies, type Leftover } from "../machine/index.ts";
import { listOldRunFolders } from "../runner/past-runs.ts";
import { printable, printableLines, type Terminal } from "./terminal.ts";
import { runIdTimestampAgo } from "../runner/run-folder.ts";

const MAX_DESCRIPTION_CHARS = 140;

/**
 * Cleans up the named runs, or else all crashed runs. A run that used `--keep` or may still be active is only cleaned
 * if named. A run that is known to be active is never cleaned.
 * @returns 0, or 3 if a run could not be removed. The remaining runs are still cleaned.
 * @throws DrillError `usage`, before removing anything, if a named run has no leftovers.
 */
export async function clean(runIds: readonly string[], terminal: Terminal): Promise<number> {
  const allLeftovers = await leftovers();
  const runsToClean =
    runIds.length === 0 ? allLeftovers.filter(({ state }) => state === "crashed") : selectByRunId(runIds, allLeftovers);
  const failures: string[] = [];
  for (const { runId } of runsToClean) {
    try {
      const removalLines = (await cleanRun(runId)).map((description) => `  removed ${truncateText(description)}\n`);
      terminal.stdout.write(`${printable(runId)}:\n${removalLines.join("")}`);
    } catch (error) {
      failures.push(`${runId}: ${messageOf(error)}`);
    }
  }

  const copies = await removeAbandonedCopies().catch((error: unknown) => {
    failures.push(`a copy of a backup: ${messageOf(error)}`);
    return [];
  });
  for (const path of copies) {
    terminal.stdout.write(`removed a copy of a backup: ${printable(path)}\n`);
  }

  if (runsToClean.length + copies.length + failures.length === 0) {
    terminal.stdout.write("No crashed run left anything behind.\n");
  }
  for (const leftover of allLeftovers)
    if (leftover.state !== "crashed" && !runsToClean.includes(leftover))
      terminal.stdout.write(`${printable(describeLeftover(leftover))}\n`);
  for (const failure of failures) terminal.stderr.write(`drillbook: not cleaned: ${printableLines(failure)}\n`);
  return failures.length === 0 ? 0 : exitCodeOf("broken");
}

/**
 * Removes old run folders (see `listOldRunFolders`), except those of runs that left processes or files behind.
 * @throws DrillError `environment` if a folder cannot be removed.
 */
export async function cleanReports(outDir: string, olderThanMs: number, terminal: Terminal): Promise<number> {
  const runIdsInUse = new Set((await leftovers()).map(({ runId }) => runId));
  const oldFolders = listOldRunFolders(outDir, runIdTimestampAgo(olderThanMs)).filter((name) => !runIdsInUse.has(name));
  for (const name of oldFolders) {
    try {
      rmSync(join(outDir, name), { recursive: true });
    } catch (error) {
      throw new DrillError("environment", "clean", `${join(outDir, name)} cannot be removed: ${messageOf(error)}`);
    }
    terminal.stdout.write(`removed ${printable(join(outDir, name))}\n`);
  }
  if (oldFolders.length === 0) terminal.stdout.write(`No report in ${printable(outDir)} is that old.\n`);
  return 0;
}

const LEFTOVER_STATE_LABELS = {
  crashed: "crashed",
  kept: "kept on request",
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

/** Truncates a process description, which includes the whole command line and could fill a screen. */
function truncateText(description: string): string {
  const text = printable(description);
  return text.length <= MAX_DESCRIPTION_CHARS ? text : `${text.slice(0, MAX_DESCRIPTION_CHARS)}...`;
}
