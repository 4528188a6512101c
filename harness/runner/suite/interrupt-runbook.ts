/** `run --interrupt`: one drill as usual, which shows the runbook's steps, and then one that is stopped after each. */
import { badInput, unique } from "../../core/index.ts";
import { changesByStep, judgeSuite, type SuiteResult } from "../../judge/index.ts";
import { entriesOf, isInShard, type StepEntry } from "../../ledger/index.ts";
import type { CatalogueEntry } from "../load/catalogue.ts";
import { loadDrill } from "../load/load-scenario.ts";
import { newSuiteId } from "../results/run-folder.ts";
import type { JudgedRun } from "../results/stored-run.ts";
import type { RunSpec } from "../supervisor/run-once.ts";
import { runWithRetries } from "./run-with-retries.ts";
import type { Session } from "../session.ts";

const MAX_INTERRUPTIONS = 20;

interface Interruptions {
  readonly units: number[];
  /** How many units ran. */
  readonly of: number;
}

/** A step of the first drill, and whether the change log shows or may have missed a change by it. */
type ObservedStep = Pick<StepEntry, "part" | "startMs" | "unit"> & { readonly mayHaveChanged: boolean };

/**
 * The units after which to interrupt: all that changed something, or 20 at even distances that include the last. After
 * any other unit, a second start finds what it would have found before it.
 */
export function interruptionsOf(steps: readonly ObservedStep[]): Interruptions {
  const startedSteps = steps.filter(({ part, startMs }) => part === "recovery" && startMs !== null);
  const changingUnits = unitsOf(startedSteps.filter(({ mayHaveChanged }) => mayHaveChanged));

  const slotOf = (count: number): number => Math.floor((count * MAX_INTERRUPTIONS) / changingUnits.length);
  const units = changingUnits.filter((_, index) => slotOf(index + 1) > slotOf(index));
  return { units, of: unitsOf(startedSteps).length };
}

function unitsOf(steps: readonly ObservedStep[]): number[] {
  return unique(steps.map(({ unit = 0 }) => unit)).sort((a, b) => a - b);
}

export function observedStepsOf({ ledger, result }: Pick<JudgedRun, "ledger" | "result">): readonly ObservedStep[] {
  const isLogComplete = result.changeLog?.gaps.length === 0;

  return entriesOf(ledger, "step").map((step) => {
    const changes = changesByStep(ledger).get(step) ?? [];
    return { ...step, mayHaveChanged: !isLogComplete || changes.some(({ effect }) => effect !== "none") };
  });
}

/** Every shard runs the first drill. @throws DrillError `usage` unless there is one drill, with a runbook. */
export async function runInterrupted(
  session: Session,
  drills: readonly CatalogueEntry[],
  seed: number,
): Promise<SuiteResult> {
  const drill = await onlyDrillWithRunbook(drills);
  const { allowSkips = false, shard = null } = session.options;
  const startedAt = new Date().toISOString();
  const spec: RunSpec = { drill, seed, runbookKind: "that-must-pass" };

  const { record, records, run } = await runWithRetries(session, spec);
  const hasPassed = run !== undefined && record.outcome === "passed";
  const interruptions = interruptionsOf(hasPassed ? observedStepsOf(run) : []);

  const units = interruptions.units.filter((_, index) => shard === null || isInShard(index, shard));
  const interruptedRecords = await session.runJobs(units, async (interruptAfter) => {
    const attempt = await runWithRetries(session, { ...spec, interruptAfter });
    return attempt.records;
  });

  const request = { drills: [drill.id], shard, versions: [], seeds: 1, controls: false, allowSkips, interruptions };
  const suite = { suiteId: newSuiteId(), startedAt, interrupted: session.isInterrupted, request };
  return judgeSuite(suite, [...records, ...interruptedRecords.flat()]);
}

async function onlyDrillWithRunbook(drills: readonly CatalogueEntry[]): Promise<CatalogueEntry> {
  const [drill] = drills;
  if (drill === undefined || drills.length > 1) {
    throw badInput(`--interrupt takes one drill. Name one of: ${drills.map(({ id }) => id).join(", ")}.`);
  }

  const { runbook } = await loadDrill(drill);
  if (runbook === null) throw badInput(`${drill.id} has no runbook to interrupt.`);
  return drill;
}
