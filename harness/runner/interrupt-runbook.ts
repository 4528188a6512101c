/** `run --interrupt`: one drill as usual, which shows the runbook's steps, and then one that is stopped after each. */
import { badInput } from "../core/index.ts";
import { judgeSuite, runRecord, type RunRecord, type SuiteResult } from "../judge/index.ts";
import { entriesOf, isInShard, type StepEntry } from "../ledger/index.ts";
import type { CatalogueEntry } from "./catalogue.ts";
import { recordOfError, runAndPrintDrill, type RunSession } from "./each-drill.ts";
import { loadDrill } from "./load-scenario.ts";
import { mapConcurrently } from "./map-concurrently.ts";
import { newSuiteId } from "./run-folder.ts";

const MAX_INTERRUPTIONS = 20;

/** The units after which to interrupt: all that ran, or 20 at even distances that include the last. */
export function interruptionsOf(steps: readonly Pick<StepEntry, "part" | "startMs" | "unit">[]): {
  units: number[];
  of: number;
} {
  const ran = steps.filter(({ part, startMs }) => part === "recovery" && startMs !== null);
  const all = [...new Set(ran.map(({ unit = 0 }) => unit))].sort((a, b) => a - b);
  const slotOf = (count: number): number => Math.floor((count * MAX_INTERRUPTIONS) / all.length);
  return { units: all.filter((_, index) => slotOf(index + 1) > slotOf(index)), of: all.length };
}

/** Every shard runs the first drill. @throws DrillError `usage` unless there is one drill, with a runbook. */
export async function runInterrupted(drills: readonly CatalogueEntry[], session: RunSession): Promise<SuiteResult> {
  const [{ interrupts, options, seeds }, [drill, other]] = [session, drills];
  if (drill === undefined || other !== undefined)
    throw badInput(`--interrupt takes one drill. Name one of: ${drills.map(({ id }) => id).join(", ")}.`);
  if ((await loadDrill(drill)).runbook === null) throw badInput(`${drill.id} has no runbook to interrupt.`);
  const [startedAt, seed = 0, shard = null] = [new Date().toISOString(), seeds[0], options.shard];
  let interruptions = interruptionsOf([]);
  const runOnce = async (interruptAfter?: number): Promise<RunRecord> => {
    const own = {
      drill,
      seed,
      interruptAfter,
      control: "none",
      runbookKind: "that-must-pass",
      pastRecovery: null,
    } as const;
    const run = await runAndPrintDrill(
      session,
      { substrate: "process", ...options, ...own },
      interruptAfter === undefined,
    );
    if (!("result" in run))
      return recordOfError(session, { drillId: drill.id, seed, control: "none", version: null }, run);
    const record = runRecord(run.result, { header: run.ledger.header, problems: [...run.problems] });
    if (interruptAfter === undefined && record.outcome === "passed")
      interruptions = interruptionsOf(entriesOf(run.ledger, "step"));
    return record;
  };
  const first = await runOnce();
  const units = interruptions.units.filter((_, index) => shard === null || isInShard(index, shard));
  const runs = await mapConcurrently(units, options.jobs ?? 1, runOnce, () => !interrupts.graceful.aborted);
  const request = { drills: [drill.id], shard, versions: [], seeds: 1, controls: false, interruptions };
  return judgeSuite({ suiteId: newSuiteId(), startedAt, interrupted: interrupts.graceful.aborted, request }, [
    first,
    ...runs,
  ]);
}
