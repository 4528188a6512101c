/** Finds what has changed between the runs of a drill. */
import { formatBytes } from "../../core/index.ts";
import type { DrillDigests } from "../../ledger/index.ts";
import { hasVerdict, type RunRecord } from "../judge/index.ts";

/** A run that followed a change. */
export interface Change {
  readonly run: RunRecord;
  /** What has changed, as clauses such as "the runbook was edited". */
  readonly clauses: readonly string[];
}

/** A nightly backup grows slowly. One that is this much larger or smaller is other data. */
const BACKUP_SIZE_FACTOR = 2;

/** Lists the changes that the records prove. @param runs those of one trend, oldest first. */
export function listChanges(runs: readonly RunRecord[]): readonly Change[] {
  const changes: Change[] = [];
  // A run without a verdict may have ended before it knew its versions and its data.
  let lastValid: RunRecord | undefined;
  let backupBytes: number | undefined;

  for (const [index, run] of runs.entries()) {
    const clauses = describeEdits(runs[index - 1] ?? run, run);

    if (hasVerdict(run)) {
      clauses.push(...describeOtherConditions(lastValid ?? run, run));
      lastValid = run;
    }

    const bytes = run.startBackup && run.dataBytes;
    if (bytes && backupBytes && Math.max(bytes / backupBytes, backupBytes / bytes) > BACKUP_SIZE_FACTOR) {
      clauses.push(`the backup changed from ${formatBytes(backupBytes)} to ${formatBytes(bytes)}`);
    }
    if (bytes && (backupBytes === undefined || clauses.length > 0)) backupBytes = bytes;

    if (clauses.length > 0) changes.push({ run, clauses });
  }

  return changes;
}

/** Names the parts that differ. None if either side has no digests. */
export function changedPartsOf(
  before: DrillDigests | undefined,
  after: DrillDigests | undefined,
): readonly (keyof DrillDigests)[] {
  if (before === undefined || after === undefined) return [];
  return (["drill", "runbook", "site"] as const).filter((part) => before[part] !== after[part]);
}

function describeEdits(before: RunRecord, run: RunRecord): string[] {
  const parts = new Set<string>(changedPartsOf(before.digests, run.digests));

  // The runbook's digest also covers its plan.
  if (before.runbook?.planSha256 !== run.runbook?.planSha256) parts.add("plan").delete("runbook");
  if (before.runbook?.sha256 !== run.runbook?.sha256) parts.add("runbook");

  return [...parts].map((part) => `the ${part} was edited`);
}

function describeOtherConditions(before: RunRecord, run: RunRecord): readonly string[] {
  const clauses: string[] = [];
  if (before.programs !== run.programs) clauses.push(`changed from ${before.programs} to ${run.programs}`);
  if (before.writesPerSecond && run.writesPerSecond && before.writesPerSecond !== run.writesPerSecond) {
    clauses.push(`the load changed from ${before.writesPerSecond} to ${run.writesPerSecond} writes/s`);
  }
  return clauses;
}
