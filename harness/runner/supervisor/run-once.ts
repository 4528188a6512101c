/** Runs one drill once, and tells the reporters how it ended. */
import { DrillError, messageOf, redact, type DrillErrorCode, type Outcome } from "../../core/index.ts";
import type { DrillResult, RunRecord } from "../../analysis/judge/index.ts";
import type { Events } from "../events.ts";
import type { RunEnd, RunError } from "../reporter.ts";
import type { RunRequest } from "../request.ts";
import { rerunCommandOf } from "../results/rerun-command.ts";
import { newRunId } from "../results/run-folder.ts";
import type { Session } from "../session.ts";
import type { FinishedRun } from "./finish-run.ts";
import { writeSkippedRun } from "./skipped-run.ts";
import { NeedsContainersError } from "../load/needs-containers-error.ts";

/** What sets a run apart from the session's options. By default it is the drill itself, with its runbook as written. */
export type RunSpec = Pick<RunRequest, "drill" | "seed"> & Partial<RunRequest>;

/** A run's place in its suite. */
export interface SuitePlace {
  /** The value of `--matrix`, such as `etcd 3.5.21`. */
  readonly version?: string | null;
  /** The result of the previous run, whose findings a corrected runbook must fix. */
  readonly before?: DrillResult | null;
}

/** Has either `run` or `errorCode`. */
export interface RunAttempt {
  readonly record: RunRecord;
  readonly run?: FinishedRun;
  readonly errorCode?: DrillErrorCode;
}

const OUTCOME_BY_ERROR_CODE: Readonly<Record<DrillErrorCode, RunError["outcome"]>> = {
  usage: "refused",
  environment: "broken",
  harness: "broken",
  interrupted: "interrupted",
  skipped: "skipped",
};

/**
 * Runs the drill, in Docker if it needs containers and `--substrate` is unset.
 * @throws MultipleCasesError, before anything starts, if the drill's folder defines several drills.
 */
export async function runOnce(session: Session, spec: RunSpec, place: SuitePlace = {}): Promise<RunAttempt> {
  const request: RunRequest = {
    runId: newRunId(spec.drill.id),
    substrate: "process",
    control: "none",
    runbookKind: "as-written",
    pastRecovery: null,
    ...session.options,
    ...spec,
  };

  await removeCopiesOfKilledRuns(session.events);
  // The supervisor and the judge are slow to load, so they are imported only when they are needed.
  const { runInWorker } = await import("./supervisor.ts");

  try {
    const run = await runInWorker(request, session);
    return await reportEnd(session, request, run, place);
  } catch (thrown) {
    const error = normalizeAbort(thrown, session.interrupts.graceful);
    if (!(error instanceof DrillError)) throw error;

    if (error instanceof NeedsContainersError && session.options.substrate === undefined) {
      return await runOnce(session, { ...spec, substrate: "docker" }, place);
    }
    return await reportError(session, request, error, place);
  } finally {
    await session.waitForReporters();
  }
}

/** A caller's signal can have any reason, such as a TimeoutError. */
function normalizeAbort(error: unknown, signal: AbortSignal): unknown {
  if (error instanceof DrillError || !signal.aborted || error !== signal.reason) return error;
  return new DrillError("interrupted", "run", "the run was interrupted");
}

async function reportEnd(
  session: Session,
  request: RunRequest,
  run: FinishedRun,
  place: SuitePlace,
): Promise<RunAttempt> {
  const { recordOf } = await import("../results/record.ts");
  const { verdictsOf } = await import("../results/stored-run.ts");

  const { connectionHelp, ledger, problems, result, runDir } = run;
  const record = recordOf({ ledger, result }, { ...place, problems: [...problems] });
  const runEnd: RunEnd = {
    runId: result.runId,
    drillId: result.drillId,
    // A run that has a result was neither skipped nor refused.
    outcome: record.outcome as Outcome,
    result,
    ...verdictsOf(run, runDir, session.cwd, rerunCommandOf(request, session.cwd)),
    reportDir: runDir,
    problems,
    connectionHelp,
  };

  session.endedRuns.push(runEnd);
  session.events.emit("onRunEnd", runEnd);
  return { record, run };
}

async function reportError(
  session: Session,
  request: RunRequest,
  error: DrillError,
  { version = null }: SuitePlace,
): Promise<RunAttempt> {
  const { control, out, runId, seed } = request;
  const drillId = request.drill.id;
  const advice = ["skipped", "environment"].includes(error.code) ? session.skipAdvice : undefined;
  const message = redact(advice === undefined ? error.message : `${error.message}\n${advice}`);
  const outcome = session.isInterrupted ? "interrupted" : OUTCOME_BY_ERROR_CODE[error.code];

  session.events.emit("onRunError", { runId, drillId, outcome, message });
  if (error.code === "skipped") {
    await writeSkippedRun(out, { drillId, control, seed, reason: message }, runId);
  }

  const { unstartedRun } = await import("../../analysis/judge/index.ts");
  const startedAt = new Date().toISOString();
  const record = unstartedRun({ drillId, version, seed, startedAt, control, outcome }, message);
  return { record, errorCode: error.code };
}

async function removeCopiesOfKilledRuns(events: Events): Promise<void> {
  const { removeAbandonedCopies } = await import("../../sandbox/machine/index.ts");

  try {
    for (const path of await removeAbandonedCopies()) {
      events.info(`Removed a copy of a backup or of test machines that a killed run left: ${path}`);
    }
  } catch (error) {
    events.info(`Could not clean up copies of backups after killed runs: ${messageOf(error)}`);
  }
}
