/** Supervises the child process that runs one drill (the worker): provides its programs, shows progress, stops it. */
import { addAbortListener } from "node:events";
import { existsSync } from "node:fs";
import { join } from "node:path";
import { DrillError, fileHash, formatMs, messageOf, runSecrets, type Clock } from "../core/index.ts";
import { appendToLedger, compressLedger, RunFilter, type LedgerEntry, type RunErrorEntry } from "../ledger/index.ts";
import {
  removeOnClose,
  findResidue,
  redactLogs,
  cleanRun,
  commandToEnterRun,
  markKept,
  privateEvidenceDirOf,
  registerRun,
  unregisterRun,
  workDirOf,
  type HostSupport,
} from "../machine/index.ts";
import { resolvePrograms } from "../tools/index.ts";
import { MultipleCasesError } from "./catalogue.ts";
import { requireUsableDisks } from "./disks.ts";
import { rejectOnAbort, type Interrupts } from "../cli/interrupts.ts";
import { connectionHelpLines, type MessageFromWorker, type StartPayload } from "./messages.ts";
import type { Progress } from "../cli/progress.ts";
import { withLoadTimeout } from "./read-scenarios.ts";
import type { RunRequest, WorkerRequest } from "./request.ts";
import {
  EVIDENCE_FOLDER,
  LEDGER_FILE,
  makeRunFolder,
  newRunId,
  WORKER_LOG_FILE,
  writeAtomically,
} from "./run-folder.ts";
import { NeedsContainersError } from "./skipped-run.ts";
import type { JudgedRun } from "./stored-run.ts";
import { WorkerProcess } from "./worker-process.ts";

/** What the CLI process needs, besides the request, to start and watch the child process that runs a drill. */
export interface SupervisorDependencies {
  readonly hostSupport: Promise<HostSupport>;
  readonly progress: Progress;
  readonly interrupts: Interrupts;
  /** The clock for the timeout on importing the drill's module. Only tests set this. */
  readonly clock?: Clock;
}

/** How long the drill's child process may take to stop after an interrupt before it is killed. Normally about 1 s. */
const SHUTDOWN_TIMEOUT_MS = 60_000;

/**
 * Runs one drill in a new child process (the worker) and judges it.
 * @throws MultipleCasesError, before starting, if the requested folder defines several drills.
 * @throws DrillError if the run cannot start (its folder is removed) or its ledger cannot be judged.
 */
export async function runInWorker(request: RunRequest, dependencies: SupervisorDependencies): Promise<FinishedRun> {
  const { drill } = request;
  const { clock, progress, interrupts } = dependencies;
  if (drill.loadError !== undefined)
    throw new DrillError(drill.isBadInput === true ? "usage" : "harness", "load scenario", drill.loadError);
  const runId = newRunId(drill.id);
  const folder = makeRunFolder(request.out, runId);
  const { runDir } = folder;
  let hasRunStarted = false;
  try {
    requireUsableDisks(request.out, "atStart");
    const { engine, isolation } = await dependencies.hostSupport;
    const workerRequest = { ...request, runId, runDir, engine };
    using worker = new WorkerProcess(workerRequest, isolation, progress.entry);
    await withLoadTimeout(drill.file, Promise.race([worker.loaded, rejectOnAbort(interrupts.graceful)]), clock);
    const { cases, ready, refused } = worker.received;
    if (refused?.download !== undefined) {
      progress.note(`downloading ${refused.download.url}`);
      await (await import("../runbook/index.ts")).download(refused.download).catch((error: unknown) => {
        // A failed download skips the drill, unless the runbook was given with `--runbook`. Then it is an error.
        const shouldSkip = request.runbook === undefined && error instanceof DrillError && error.code === "environment";
        throw shouldSkip ? new DrillError("skipped", "prepare", error.message) : error;
      });
      folder.undo();
      return runInWorker(request, dependencies);
    }
    if (refused !== undefined)
      throw new (refused.needsContainers ? NeedsContainersError : DrillError)(refused.code, "prepare", refused.message);
    if (ready === undefined) throw new MultipleCasesError(cases?.drillIds ?? []);
    using copies = new DisposableStack();
    const startPayload = await prepareStartPayload(workerRequest, ready, dependencies, copies);
    const hasBackup = startPayload.data?.backup !== undefined;
    // If this process and the worker are both killed, the machines' disks must not wait for `clean`.
    if (hasBackup && !request.keep)
      copies.adopt(removeOnClose(workDirOf(runId), privateEvidenceDirOf(runId)), (pipe) => pipe.destroy());
    interrupts.graceful.throwIfAborted();

    await registerRun({ runId, workerPid: worker.child.pid ?? 0, engine });
    hasRunStarted = true;
    progress.begin(worker.nowMs);
    using cleanup = new DisposableStack();
    const stopGracefully = (): void => {
      progress.note("Stopping gracefully. Interrupt again to kill the run.");
      worker.send({ kind: "interrupt" });
      // Kill the drill's child process if it hangs, because CI may never send a second interrupt.
      const reason = `The run was killed because it did not stop within ${formatMs(SHUTDOWN_TIMEOUT_MS)}`;
      cleanup.use(setTimeout(() => worker.kill(reason), SHUTDOWN_TIMEOUT_MS));
    };
    cleanup.use(addAbortListener(interrupts.graceful, stopGracefully));
    cleanup.use(addAbortListener(interrupts.forced, () => worker.kill("The run was killed by a second interrupt")));
    worker.send({ kind: "start", ...startPayload });
    await worker.finished;
    cleanup.dispose();
    return await finishRun(workerRequest, worker, progress, hasBackup && request.showData !== true);
  } catch (error) {
    if (!hasRunStarted) folder.undo();
    throw error;
  }
}

/** Announces the run, then finds or builds the programs and images that it needs. */
async function prepareStartPayload(
  request: WorkerRequest,
  loadedDrill: Extract<MessageFromWorker, { readonly kind: "ready" }>,
  { hostSupport, interrupts: { graceful: signal }, progress }: SupervisorDependencies,
  copies: DisposableStack,
): Promise<StartPayload> {
  const { control, drill, runId, seed } = request;
  const runKindText = control === "none" ? "drill" : `control ${control} of`;
  const runbookNote = loadedDrill.runbookKind === "corrected" ? ", with its corrected runbook" : "";
  const stopNote = request.interruptAfter === undefined ? "" : `, interrupted after step ${request.interruptAfter}`;
  const versions = { ...loadedDrill.versions, ...request.with };
  const versionLabels = Object.entries(versions).map(([name, version]) => `, ${name} ${version}`);
  progress.note(
    `${runKindText} ${drill.id}${runbookNote}${stopNote}, seed ${seed}${versionLabels.join("")}, run ${runId}`,
  );
  const fetchOptions = { progress: progress.note, status: progress.status, signal };
  const options = { ...fetchOptions, versions, own: loadedDrill.ownPrograms, buildNext: request.upgrade === true };
  const programs = await resolvePrograms(loadedDrill.programs, options);
  const { data: wanted, flags = [] } = loadedDrill;
  const etcdVersion = programs.find(({ name }) => name === "etcd")?.version;
  const data =
    (wanted?.snapshot ?? wanted?.gigabytes) === undefined
      ? undefined
      : wanted && (await (await import("./start-data.ts")).checkStartData(wanted, etcdVersion, copies));
  // On kind, etcd runs in a pod, and is not among the programs.
  const etcd =
    flags.length > 0 && (programs.find(({ name }) => name === "etcd") ?? (await resolvePrograms(["etcd"], options))[0]);
  if (etcd) await (await import("../drill/index.ts")).refuseUnknownFlags(flags, etcd, signal);
  const k6 = programs.find(({ name }) => name === "k6")?.path ?? "k6";
  const load =
    loadedDrill.load && (await (await import("../drill/index.ts")).inspectLoad(k6, { ...loadedDrill.load, signal }));
  const { images = [], nestedDocker } = loadedDrill;
  return { programs, load, data, ...(await (await hostSupport).prepare({ images, nestedDocker, ...fetchOptions })) };
}

/** A judged run, plus any errors that occurred during cleanup or reporting. */
export interface FinishedRun extends JudgedRun {
  readonly runDir: string;
  /** Instructions for connecting to a cluster left running by `--keep`, else null. */
  readonly connectionInfo: readonly string[] | null;
  /** Failures outside the ledger, such as a full disk. Any of them makes the run broken. */
  readonly problems: readonly string[];
}

/**
 * Cleans up if the drill's child process crashed, looks for leftovers, judges the run and writes the reports.
 * @throws DrillError if the ledger is missing or unreadable.
 */
async function finishRun(
  { runId, runDir }: WorkerRequest,
  worker: WorkerProcess,
  progress: Progress,
  hidesData: boolean,
): Promise<FinishedRun> {
  const { closed, failed, kept } = worker.received;
  const problems = failed === undefined ? [] : [failed.message];
  const tryOrRecord = async (action: () => unknown): Promise<void> => {
    try {
      await action();
    } catch (error) {
      problems.push(messageOf(error));
    }
  };
  const filter = new RunFilter({ secrets: runSecrets, hidesData });
  let crash = describeCrash(worker);
  if (crash !== null) {
    let removedItems: readonly string[] = [];
    await tryOrRecord(async () => (removedItems = await cleanRun(runId)));
    progress.note(`${crash.message}. Leftovers removed: ${filter.text(removedItems.join(", ")) || "none"}.`);
  }
  // Only now are all secrets known. The services of a kept cluster still write to their logs.
  if (!kept) await tryOrRecord(() => redactLogs(join(runDir, EVIDENCE_FOLDER), runSecrets));

  const residue = kept ? { audited: false, processes: [], folders: [] } : await findResidue(runId);
  const output = filter.text(worker.output.text());
  if (output !== "") await tryOrRecord(() => writeAtomically(join(runDir, WORKER_LOG_FILE), output));
  // A run that left processes or folders behind stays registered, so that `drillbook clean` finds it.
  if (!kept && residue.processes.length + residue.folders.length === 0) await tryOrRecord(() => unregisterRun(runId));

  const ledgerFile = join(runDir, LEDGER_FILE);
  if (!existsSync(ledgerFile)) {
    const message = failed?.message ?? `The run left no ledger in ${runDir}, so there is nothing to judge.`;
    throw new DrillError(failed?.code ?? "harness", "judge", message);
  }
  if (crash === null && (await fileHash(ledgerFile)) !== closed?.ledgerSha256) {
    const message = `${LEDGER_FILE} was changed during the run by something other than the drill, such as a step of the runbook: it proves nothing`;
    crash = { outcome: "broken", message };
  }
  const atMs = worker.nowMs();
  const unwrittenEntries: LedgerEntry[] = [filter.entry({ kind: "residue", atMs, ...residue })];
  if (crash !== null) {
    // The worker has filtered its own error. The other messages quote no program.
    const message = filter.text(crash.message, "authored");
    unwrittenEntries.unshift({ kind: "run-error", atMs, phase: "run", outcome: crash.outcome, message });
  }
  await tryOrRecord(() => {
    for (; unwrittenEntries[0] !== undefined; unwrittenEntries.shift()) appendToLedger(ledgerFile, unwrittenEntries[0]);
  });
  if (kept) await markKept(runId);
  const connectionHelp = kept ? connectionHelpLines(kept.connectionInfo, await commandToEnterRun(runId), runId) : null;

  const { judgeRun, writeRunFiles } = await import("./stored-run.ts");
  const judgedRun = await judgeRun(runDir, unwrittenEntries);
  if (unwrittenEntries.length > 0) {
    problems.push("result.json and the reports were not written: the ledger lacks its last entries");
  } else {
    await tryOrRecord(() => writeRunFiles(runDir, judgedRun));
    await compressLedger(ledgerFile);
  }
  return { ...judgedRun, runDir, connectionInfo: connectionHelp, problems };
}

/** Describes why the child process that ran the drill ended abnormally, or returns null if it finished normally. */
function describeCrash({
  exitStatus,
  killReason,
  received,
}: WorkerProcess): Pick<RunErrorEntry, "outcome" | "message"> | null {
  if (killReason !== null) return { outcome: "interrupted", message: killReason };
  if (received.failed) return { outcome: "broken", message: received.failed.message };
  if (received.kept || exitStatus === "exit 0") return null;
  // In namespaces, the drill's process runs under a shell, which reports a fatal signal as exit code 128 + its number.
  const outcome = ["SIGKILL", "SIGTERM", "exit 137", "exit 143"].includes(exitStatus) ? "interrupted" : "broken";
  return { outcome, message: `The drill's worker process ended unexpectedly (${exitStatus})` };
}
