/** Expands drills into single runs: for each version, seed and member, plus those of corrected runbooks and `--controls`. */
import type { DrillResult, RunRecord, SuiteResult } from "../../analysis/judge/index.ts";
import { CONTROLS, isInShard } from "../../ledger/index.ts";
import { MultipleCasesError, type CatalogueEntry } from "../load/catalogue.ts";
import { longestRecovery } from "../results/past-runs.ts";
import type { RunRequest } from "../request.ts";
import type { RunOptions } from "../options.ts";
import { newSuiteId } from "../results/run-folder.ts";
import { runWithRetries } from "./run-with-retries.ts";
import type { Session } from "../session.ts";

/** One value of `--matrix`. */
interface MatrixValue {
  /** Such as `etcd 3.5.21`. Null without `--matrix`. */
  readonly label: string | null;
  readonly versions: Readonly<Record<string, string>>;
}

/** One job: a run of a drill, which the runs of its corrected runbook and its controls follow. */
interface Choice extends Pick<RunRequest, "drill" | "member" | "seed"> {
  readonly matrixValue: MatrixValue;
}

/** Runs the drills (or one shard of them), `--jobs` at a time, and combines their results into one verdict. */
export async function runEach(
  session: Session,
  drills: readonly CatalogueEntry[],
  seeds: readonly number[],
): Promise<SuiteResult> {
  const { allowSkips = false, controls, shard = null } = session.options;
  const startedAt = session.journal?.startedAt ?? new Date().toISOString();
  const drillsInShard = drills.filter((_, index) => shard === null || isInShard(index, shard));

  let records: RunRecord[][];
  try {
    records = await runChoices(session, await listChoices(session, drillsInShard, seeds));
  } catch (error) {
    const [scenario] = drills;
    if (!(error instanceof MultipleCasesError) || scenario === undefined) throw error;

    const cases = error.drillIds.map((id) => ({ id, file: scenario.file }));
    return runEach(session, cases, seeds);
  }

  const request = {
    drills: drills.map(({ id }) => id),
    shard,
    versions: matrixOf(session.options).flatMap(({ label }) => label ?? []),
    seeds: seeds.length,
    controls: controls === true,
    allowSkips,
  };
  const { judgeSuite } = await import("../../analysis/judge/index.ts");
  return judgeSuite({ suiteId: newSuiteId(), startedAt, interrupted: session.isInterrupted, request }, records.flat());
}

function matrixOf({ matrix, with: pins = {} }: RunOptions): readonly MatrixValue[] {
  if (matrix === undefined) return [{ label: null, versions: pins }];

  return matrix.versions.map((version) => ({
    label: `${matrix.program} ${version}`,
    versions: { ...pins, [matrix.program]: version },
  }));
}

/** In the order of the suite's record: by drill, version, seed and member. */
async function listChoices(
  session: Session,
  drills: readonly CatalogueEntry[],
  seeds: readonly number[],
): Promise<readonly Choice[]> {
  const choices: Choice[] = [];

  for (const drill of drills) {
    const members = await membersOf(session, drill);
    for (const matrixValue of matrixOf(session.options)) {
      for (const seed of seeds) choices.push(...members.map((member) => ({ drill, matrixValue, seed, member })));
    }
  }

  return choices;
}

async function runChoices(session: Session, choices: readonly Choice[]): Promise<RunRecord[][]> {
  const unstartedChoices: Choice[] = [];

  return session.runJobs(choices, async (choice) => {
    // A drill that cannot start with one seed will not start with the other seeds either.
    const cannotStart = unstartedChoices.some(
      ({ drill, matrixValue }) => drill === choice.drill && matrixValue === choice.matrixValue,
    );
    if (cannotStart) return [];

    const records = await runWithSeed(session, choice);
    if (records[0]?.runId === null) unstartedChoices.push(choice);
    return records;
  });
}

/** `undefined` stands for a run in which the fault chooses its own targets. */
async function membersOf(
  { events, options }: Session,
  drill: CatalogueEntry,
): Promise<readonly RunRequest["member"][]> {
  if (!options.eachMember) return [options.member];

  const { membersToTry } = await import("../load/members-to-try.ts");
  const members = membersToTry(drill, options);
  if (members.length > 0) return members;

  if (options.eachMember === true) {
    events.info(`--each-member does not apply to ${drill.id}, because its fault does not have targets: "one".`);
  }
  return [undefined];
}

/**
 * Runs the drill, then its corrected runbook (if the drill is expected to fail), then its control runs, which omit the
 * fault or the runbook. All use the same seed, so that they get the same fault and timing.
 */
async function runWithSeed(session: Session, { drill, matrixValue, member, seed }: Choice): Promise<RunRecord[]> {
  const { label: version, versions } = matrixValue;
  const { controls, debug, keep, out, practice, runbook } = session.options;
  const records: RunRecord[] = [];
  let previousResult: DrillResult | null = null;

  /** Adds all attempts to `records`, and returns the last. */
  async function run(control: RunRequest["control"], runbookKind: RunRequest["runbookKind"]): Promise<RunRecord> {
    const pastRecovery = control === "none" ? null : longestRecovery(out, drill.id);
    const spec = { drill, seed, member, control, runbookKind, pastRecovery, with: versions };

    const attempt = await runWithRetries(session, spec, { version, before: previousResult });
    records.push(...attempt.records);
    previousResult = attempt.run?.result ?? previousResult;
    return attempt.record;
  }

  if (typeof controls === "string") {
    await run(controls, "that-must-pass");
    return records;
  }

  const asWritten = await run("none", "as-written");
  if (keep || debug || practice) return records;

  const drillRuns = [asWritten];
  if (asWritten.expectsFailure && !session.isInterrupted) {
    drillRuns.push(await run("none", "that-must-pass"));
  }

  // Control runs show that a pass means something, so they only follow a pass.
  if (controls !== true || drillRuns.some(({ outcome }) => outcome !== "passed")) return records;

  const { unstartedRun } = await import("../../analysis/judge/index.ts");
  const { findControlSkipReason } = await import("../load/load-scenario.ts");
  for (const control of CONTROLS) {
    if (session.isInterrupted) break;

    const skipReason = await findControlSkipReason(drill, control, runbook !== undefined);
    if (skipReason === null) {
      await run(control, "that-must-pass");
    } else {
      const startedAt = new Date().toISOString();
      records.push(
        unstartedRun({ drillId: drill.id, version, seed, startedAt, control, outcome: "skipped" }, skipReason),
      );
    }
  }

  return records;
}
