/** A drill that the host cannot run is skipped. It gets a run folder, but never passes. */
import { join } from "node:path";
import type { ControlSpec } from "../../ledger/index.ts";
import { makeRunFolder, newRunId, RECORD_FILE, writeAtomically } from "../results/run-folder.ts";

/** A drill that was not run, and why. */
export interface SkippedRun {
  readonly drillId: string;
  /** Which control experiment this was (e.g. `no-fault`: the drill without its fault), or `none` for a normal run. */
  readonly control: ControlSpec["kind"];
  readonly seed: number;
  readonly reason: string;
}

/**
 * Writes the record and the reports of a skipped run to a new run folder in `outDir`.
 * @throws DrillError `environment` if writing fails.
 */
export async function writeSkippedRun(
  outDir: string,
  skippedRun: SkippedRun,
  runId: string = newRunId(skippedRun.drillId),
): Promise<void> {
  const { runDir } = makeRunFolder(outDir, runId);

  const { reason, ...run } = skippedRun;
  const { unstartedRun } = await import("../../analysis/judge/index.ts");
  const record = unstartedRun(
    { ...run, version: null, outcome: "skipped", startedAt: new Date().toISOString() },
    reason,
  );
  writeAtomically(join(runDir, RECORD_FILE), `${JSON.stringify({ ...record, runId }, null, 2)}\n`);

  const { writeSkippedReports } = await import("../../analysis/report/index.ts");
  await writeSkippedReports(runDir, { runId, ...skippedRun });
}
