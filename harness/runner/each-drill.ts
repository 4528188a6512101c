/** Expands `run` into single runs: per drill, version and seed, plus corrected-runbook and `--controls` runs. */
import { stripVTControlCharacters } from "node:util";
import { DrillError, messageOf, PROGRAM, type DrillErrorCode } from "../core/index.ts";
import type { DrillResult, SuiteResult, RunRecord } from "../judge/index.ts";
import { CONTROLS, isInShard } from "../ledger/index.ts";
import type { HostSupport, SubstrateKind } from "../machine/index.ts";
import { historyDir, MultipleCasesError, type CatalogueEntry } from "./catalogue.ts";
import type { FinishedRun } from "./supervisor.ts";
import type { Interrupts } from "../cli/interrupts.ts";
import { mapConcurrently } from "./map-concurrently.ts";
import { longestRecovery, usualDurationMs } from "./past-runs.ts";
import { openProgress, type Progress, type ProgressMode } from "../cli/progress.ts";
import type { RunOptions, RunRequest } from "./request.ts";
import { newSuiteId } from "./run-folder.ts";
import { NeedsContainersError, writeSkippedRun } from "./skipped-run.ts";
import { canRedrawLines, printableLines, type Terminal } from "../cli/terminal.ts";

/** State shared by all runs of one command. */
export interface RunSession {
  readonly options: RunOptions;
  readonly terminal: Terminal;
  /** Stream for human-readable output: stderr with `--json`. */
  readonly output: Terminal["stdout"];
  /** The random seeds. Each drill runs once per seed. */
  readonly seeds: readonly number[];
  readonly hostSupport: (kind: SubstrateKind) => Promise<HostSupport>;
  readonly interrupts: Interrupts;
  /** In the order in which they ended. The ledgers are left out, since they are large. */
  readonly finishedRuns: (Pick<FinishedRun, "result" | "runDir"> & { readonly verdict: string })[];
}

/** Runs the drills (or one shard of them), `--jobs` at a time, and combines their results into one verdict. */
export async function runDrills(drills: readonly CatalogueEntry[], session: RunSession): Promise<SuiteResult> {
  const { options, interrupts, seeds } = session;
  const startedAt = new Date().toISOString();
  const drillsInShard = drills.filter((_, index) => options.shard === undefined || isInShard(index, options.shard));
  const runJob = (drill: CatalogueEntry, index: number): Promise<readonly RunRecord[]> =>
    runDrill(session, drill, index === 0);
  let runs: readonly (readonly RunRecord[])[];
  try {
    runs = await mapConcurrently(drillsInShard, options.jobs ?? 1, runJob, () => !interrupts.graceful.aborted);
  } catch (error) {
    const [scenario] = drills;
    if (!(error instanceof MultipleCasesError) || scenario === undefined) throw error;
    const cases = error.drillIds.map((id) => ({ id, file: scenario.file }));
    return runDrills(cases, session);
  }
  const suiteRequest = {
    drills: drills.map(({ id }) => id),
    shard: options.shard ?? null,
    versions: matrixVersionsOf(session).flatMap((version) => version?.label ?? []),
    seeds: seeds.length,
    controls: options.controls === true,
  };
  const { judgeSuite } = await import("../judge/index.ts");
  const suite = { suiteId: newSuiteId(), startedAt, interrupted: interrupts.graceful.aborted, request: suiteRequest };
  return judgeSuite(suite, runs.flat());
}

/** The program versions for one value of `--matrix`, labelled e.g. `etcd 3.5.21`, or null if that option is not set. */
type MatrixVersion = { readonly label: string; readonly versions: Readonly<Record<string, string>> } | null;

function matrixVersionsOf({ options: { matrix, with: pins } }: RunSession): readonly MatrixVersion[] {
  if (matrix === undefined) return [null];
  const { program, versions } = matrix;
  return versions.map((version) => ({ label: `${program} ${version}`, versions: { ...pins, [program]: version } }));
}

async function runDrill(session: RunSession, drill: CatalogueEntry, isFirst: boolean): Promise<readonly RunRecord[]> {
  const runs: RunRecord[] = [];
  for (const version of matrixVersionsOf(session)) {
    for (const seed of session.seeds) {
      if (session.interrupts.graceful.aborted) return runs;
      const runsOfSeed = await runWithSeed(session, { drill, seed, version, isFirst: isFirst && runs.length === 0 });
      runs.push(...runsOfSeed);
      // A drill that cannot start with one seed will not start with the other seeds either.
      if (runsOfSeed[0]?.runId === null) break;
    }
  }
  return runs;
}

/**
 * Runs the drill, then its corrected runbook (if the drill is expected to fail), then its control runs, which omit the
 * fault or the runbook. All use the same seed, so that they get the same fault and timing.
 */
async function runWithSeed(
  session: RunSession,
  seededRun: Pick<RunRequest, "drill" | "seed"> & { readonly version: MatrixVersion; readonly isFirst: boolean },
): Promise<readonly RunRecord[]> {
  const { options, interrupts } = session;
  const { substrate = "process" } = options;
  const { drill, seed, isFirst } = seededRun;
  const version = seededRun.version?.label ?? null;
  const runs: RunRecord[] = [];
  const unstarted = () => ({ drillId: drill.id, version, seed, startedAt: new Date().toISOString() });
  let previousResult: DrillResult | null = null;
  const runOnce = async (control: RunRequest["control"], runbookKind: RunRequest["runbookKind"]): Promise<void> => {
    const pastRecovery = control === "none" ? null : longestRecovery(options.out, drill.id);
    const versions = seededRun.version?.versions ?? options.with ?? {};
    const request = { ...options, drill, seed, substrate, control, runbookKind, pastRecovery, with: versions };
    const runOrError = await runAndPrintDrill(session, request, isFirst && runs.length === 0);
    // Imported late to keep startup fast.
    const { runRecord } = await import("../judge/index.ts");
    if ("result" in runOrError) {
      runs.push(
        runRecord(runOrError.result, {
          header: runOrError.ledger.header,
          before: previousResult,
          problems: [...runOrError.problems],
          version,
        }),
      );
      previousResult = runOrError.result;
    } else runs.push(await recordOfError(session, { ...unstarted(), control }, runOrError));
  };
  if (typeof options.controls === "string") {
    await runOnce(options.controls, "that-must-pass");
    return runs;
  }
  await runOnce("none", "as-written");
  if (options.keep) return runs;
  if (runs[0]?.expectsFailure === true && !interrupts.graceful.aborted) await runOnce("none", "that-must-pass");
  // Control runs (without the fault or the runbook) show that a pass means something, so they only follow a pass.
  if (options.controls !== true || runs.some(({ outcome }) => outcome !== "passed")) return runs;
  const { unstartedRun } = await import("../judge/index.ts");
  const { findControlSkipReason } = await import("./load-scenario.ts");
  for (const control of CONTROLS) {
    if (interrupts.graceful.aborted) break;
    const reason = await findControlSkipReason(drill, control, options.runbook !== undefined);
    if (reason === null) await runOnce(control, "that-must-pass");
    else runs.push(unstartedRun({ ...unstarted(), control, outcome: "skipped" }, reason));
  }
  return runs;
}

/** The record of a run that could not start. */
export async function recordOfError(
  { interrupts }: RunSession,
  run: Pick<RunRecord, "control" | "drillId" | "seed" | "version">,
  { code, message }: DrillError,
): Promise<RunRecord> {
  const outcome = interrupts.graceful.aborted ? "interrupted" : OUTCOME_BY_ERROR_CODE[code];
  return (await import("../judge/index.ts")).unstartedRun(
    { ...run, startedAt: new Date().toISOString(), outcome },
    message,
  );
}

const OUTCOME_BY_ERROR_CODE: Readonly<Record<DrillErrorCode, RunRecord["outcome"]>> = {
  usage: "refused",
  environment: "broken",
  harness: "broken",
  interrupted: "interrupted",
  skipped: "skipped",
};

/** Runs one drill and prints its verdict. Retries in Docker if it needs containers and `--substrate` is unset. */
export async function runAndPrintDrill(
  session: RunSession,
  request: RunRequest,
  isFirst = false,
): Promise<FinishedRun | DrillError> {
  const { options, interrupts, output, terminal } = session;
  const { drill, seed, control, substrate } = request;
  const typicalMs = usualDurationMs(drill.id, options.out, historyDir(terminal.cwd));
  await using progress = openProgress(output, { mode: progressMode(session), drillId: drill.id, typicalMs });
  await removeCopiesOfKilledRuns(progress);
  if (isFirst) void warnAboutLeftovers(progress);
  // This module is slow to load, so import it only after the arguments are validated.
  const { runInWorker } = await import("./supervisor.ts");
  try {
    const run = await runInWorker(request, { hostSupport: session.hostSupport(substrate), progress, interrupts });
    await progress[Symbol.asyncDispose]();
    output.write("\n");
    const { showVerdict } = await import("./stored-run.ts");
    const verdict = stripVTControlCharacters(await showVerdict(run, run.runDir, output, terminal));
    session.finishedRuns.push({ result: run.result, runDir: run.runDir, verdict });
    for (const line of run.connectionInfo ?? []) output.write(`${printableLines(line)}\n`);
    for (const problem of run.problems) terminal.stderr.write(`drillbook: broken: ${printableLines(problem)}\n`);
    return run;
  } catch (error) {
    await progress[Symbol.asyncDispose]();
    if (!(error instanceof DrillError)) throw error;
    if (error instanceof NeedsContainersError && options.substrate === undefined)
      return runAndPrintDrill(session, { ...request, substrate: "docker" });
    if (error.code === "skipped") {
      output.write(`SKIPPED  ${drill.id}: ${printableLines(error.message)}\n`);
      await writeSkippedRun(options.out, { drillId: drill.id, control, seed, reason: error.message });
    } else terminal.stderr.write(`drillbook: ${drill.id}: ${printableLines(error.message)}\n`);
    return error;
  }
}

function progressMode({ options, output, terminal }: RunSession): ProgressMode {
  if ((options.jobs ?? 1) > 1) return "notes";
  return canRedrawLines(output, terminal.environment) ? "live" : "lines";
}

async function removeCopiesOfKilledRuns(progress: Progress): Promise<void> {
  const { removeAbandonedCopies } = await import("../machine/index.ts");

  try {
    for (const path of await removeAbandonedCopies()) {
      progress.note(`Removed a copy of a backup that a killed run left: ${path}`);
    }
  } catch (error) {
    progress.note(`Could not clean up copies of backups after killed runs: ${messageOf(error)}`);
  }
}

async function warnAboutLeftovers(progress: Progress): Promise<void> {
  try {
    const { leftovers } = await import("../machine/index.ts");
    const crashedRuns = (await leftovers()).filter(({ state }) => state === "crashed");
    if (crashedRuns.length === 0) return;
    const runs = crashedRuns.length === 1 ? "1 crashed run" : `${crashedRuns.length} crashed runs`;
    progress.note(`${runs} left things behind; ${PROGRAM} clean removes them.`);
  } catch (error) {
    progress.note(`Leftovers of earlier runs could not be listed: ${messageOf(error)}`);
  }
}
