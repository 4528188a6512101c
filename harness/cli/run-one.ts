/** Runs one drill and prints its progress, verdict and errors. */
import { DrillError, messageOf, PROGRAM, type DrillErrorCode } from "../core/index.ts";
import type { HostSupport, SubstrateKind } from "../substrate/index.ts";
import type { FinishedRun } from "./conclude-run.ts";
import type { Interrupts } from "./interrupts.ts";
import { isLive, printableLines, type Terminal } from "./terminal.ts";
import { openProgress, type Progress, type ShownProgress } from "./progress.ts";
import type { RunOptions, RunRequest } from "./request.ts";
import { NeedsContainers, type SkippedRun } from "./skipped-run.ts";

/** What the runs of one command share. */
export interface RunSession {
  readonly options: RunOptions;
  readonly terminal: Terminal;
  /** Stream for human-readable output: stderr with `--json`. */
  readonly shown: Terminal["stdout"];
  /** Each drill runs once per seed. */
  readonly seeds: readonly number[];
  readonly hostSupport: (kind: SubstrateKind) => Promise<HostSupport>;
  readonly interrupts: Interrupts;
  /** The result.json of each run, in the order in which they ended. */
  readonly documents: string[];
}

/** A run without a ledger or result. `skipped` means that the host cannot run it. */
export interface NotStarted {
  readonly drillId: string;
  readonly code: DrillErrorCode;
  readonly message: string;
}

/** Runs and prints one drill, falling back to Docker unless `--substrate` is set. `firstOfAll` also warns about leftovers. */
export async function runOne(
  session: RunSession,
  request: RunRequest,
  firstOfAll: boolean,
): Promise<FinishedRun | NotStarted> {
  const { options, interrupts, shown, terminal } = session;
  const { drill, seed, control, substrate } = request;
  await using progress = openProgress(shown, { show: showing(session) });
  if (firstOfAll) void mentionLeftovers(progress);
  // A heavy import, deferred until the arguments are validated.
  const { runInWorker } = await import("./supervisor.ts");
  try {
    const judged = await runInWorker(request, { hostSupport: session.hostSupport(substrate), progress, interrupts });
    await progress[Symbol.asyncDispose]();
    session.documents.push(judged.resultText);
    await showRun(judged, session);
    return judged;
  } catch (error) {
    await progress[Symbol.asyncDispose]();
    if (!(error instanceof DrillError)) throw error;
    if (error instanceof NeedsContainers && options.substrate === undefined)
      return runOne(session, { ...request, substrate: "docker" }, false);
    if (error.code === "skipped")
      await keepSkipped(session, { drillId: drill.id, control, seed, because: error.message });
    else terminal.stderr.write(`drillbook: ${drill.id}: ${printableLines(error.message)}\n`);
    return { drillId: drill.id, code: error.code, message: error.message };
  }
}

/** Progress lines of parallel drills would interleave. */
function showing({ options, shown, terminal }: RunSession): ShownProgress {
  if ((options.jobs ?? 1) > 1) return "notes";
  return isLive(shown, terminal.environment) ? "live" : "lines";
}

/** Reports the skip, so that it is not mistaken for a completed run. */
async function keepSkipped({ options, shown }: RunSession, skipped: SkippedRun): Promise<void> {
  shown.write(`SKIPPED  ${skipped.drillId}: ${printableLines(skipped.because)}\n`);
  const { writeSkipped } = await import("./skipped-run.ts");
  await writeSkipped(options.out, skipped);
}

async function mentionLeftovers(progress: Progress): Promise<void> {
  try {
    const { leftovers } = await import("../substrate/index.ts");
    const crashed = (await leftovers()).filter(({ state }) => state === "crashed");
    if (crashed.length === 0) return;
    const runs = crashed.length === 1 ? "1 crashed run" : `${crashed.length} crashed runs`;
    progress.note(`${runs} left things behind; ${PROGRAM} clean removes them.`);
  } catch (error) {
    progress.note(`Leftovers of earlier runs could not be looked for: ${messageOf(error)}`);
  }
}

async function showRun(finished: FinishedRun, { shown, terminal }: RunSession): Promise<void> {
  const { showVerdict } = await import("./stored-run.ts");
  await showVerdict(finished, finished.runDir, shown, terminal);
  for (const line of finished.reach ?? []) shown.write(`${printableLines(line)}\n`);
  for (const problem of finished.problems) terminal.stderr.write(`drillbook: broken: ${printableLines(problem)}\n`);
}
