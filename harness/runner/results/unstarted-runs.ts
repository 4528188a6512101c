/** Finds the runs that have no ledger, because they were skipped or refused, or their shard died. */
import { readFileSync } from "node:fs";
import { join } from "node:path";
import { parseSuite, RUN_RECORD, type RunRecord } from "../../analysis/judge/index.ts";
import { namesIn, tryOr } from "../../core/index.ts";
import { isRunId, RECORD_FILE, runIdOf, SUITE_FILE, suiteTimestamp } from "./run-folder.ts";
import { hasLedger } from "./stored-run.ts";

/** A run, with a name that is the same wherever the run is found. It has the form of a run id. */
interface NamedRun {
  readonly name: string;
  readonly record: RunRecord;
}

/** Leaves out experiments, and files that cannot be read. A run may be listed twice. */
export function listUnstartedRuns(outDir: string): readonly NamedRun[] {
  const names = namesIn(outDir);
  const textOf = (...path: readonly string[]): string => readFileSync(join(outDir, ...path), "utf8");

  // A skipped run has a folder. Only its suite knows of any other.
  const skippedRuns = names
    .filter((name) => isRunId(name) && !hasLedger(join(outDir, name)))
    .flatMap((name) => tryOr(() => [{ name, record: RUN_RECORD.parse(JSON.parse(textOf(name, RECORD_FILE))) }], []))
    .filter(({ record }) => record.outcome === "skipped");

  const otherRuns = names
    .filter((name) => suiteTimestamp(name) !== undefined)
    .flatMap((name) => tryOr(() => parseSuite(textOf(name, SUITE_FILE)).drills, []))
    .flatMap(({ runs }) => runs)
    .filter(({ outcome, runId }) => runId === null && outcome !== "skipped")
    .map((record) => ({ name: runIdOf(record.drillId, new Date(record.startedAt), "0000"), record }));

  // The drill's name becomes a part of a path, and must not lead out of the history.
  const hasPlainName = ({ drillId }: RunRecord): boolean => isRunId(runIdOf(drillId, new Date(), "0000"));
  return [...skippedRuns, ...otherRuns].filter(({ record }) => record.control === "none" && hasPlainName(record));
}
