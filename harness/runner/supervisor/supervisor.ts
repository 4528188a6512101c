/** Supervises the child process that runs one drill (the worker): provides its programs, relays its progress, stops it. */
import { addAbortListener } from "node:events";
import { DrillError, formatMs, messageOf, runSecrets, type Clock } from "../../core/index.ts";
import { RunFilter } from "../../ledger/index.ts";
import { privateEvidenceDirOf, registerRun, removeOnClose, workDirOf } from "../../sandbox/machine/index.ts";
import { versionsIn } from "../with-values.ts";
import type { PinnedUrl } from "../../runbook/index.ts";
import { historyDir, MultipleCasesError } from "../load/catalogue.ts";
import { requireUsableDisks } from "../disks.ts";
import { finishRun, type FinishedRun } from "./finish-run.ts";
import { keepInstallation } from "./keep-installation.ts";
import { rejectOnAbort } from "../interrupts.ts";
import type { MessageFromWorker, MessageOf, StartPayload } from "../worker/messages.ts";
import { usualDurationMs } from "../results/past-runs.ts";
import { withLoadTimeout } from "../load/read-scenarios.ts";
import type { RunRequest } from "../request.ts";
import { makeRunFolder } from "../results/run-folder.ts";
import type { Session } from "../session.ts";
import { NeedsContainersError } from "../load/needs-containers-error.ts";
import { prepareStartPayload } from "./start-payload.ts";
import { WorkerProcess } from "./worker-process.ts";

/** How long the worker may take to stop after an interrupt before it is killed. Normally about 1 s. */
const SHUTDOWN_TIMEOUT_MS = 60_000;

/**
 * Runs one drill in a new worker and judges it.
 * @param clock for the timeout on importing the drill's module. Only tests set this.
 * @throws MultipleCasesError, before starting, if the requested folder defines several drills.
 * @throws DrillError if the run cannot start (its folder is removed) or its ledger cannot be judged.
 */
export async function runInWorker(request: RunRequest, session: Session, clock?: Clock): Promise<FinishedRun> {
  const { drill } = request;
  if (drill.loadError !== undefined) {
    throw new DrillError(drill.isBadInput === true ? "usage" : "harness", "load scenario", drill.loadError);
  }

  let isAnnounced = false;
  const onReady = (ready: MessageOf<"ready">): void => {
    if (!isAnnounced) announce(request, ready, session);
    isAnnounced = true;
  };

  for (;;) {
    const run = await tryWorker(request, session, { clock, onReady });
    if (run !== undefined) return run;
  }
}

interface WorkerOptions {
  readonly clock: Clock | undefined;
  readonly onReady: (ready: MessageOf<"ready">) => void;
}

/** @returns undefined if a new worker must load the drill again, since its runbook or its site has become available. */
async function tryWorker(
  request: RunRequest,
  session: Session,
  { clock, onReady }: WorkerOptions,
): Promise<FinishedRun | undefined> {
  const { drill, runId } = request;
  const { events, installations, interrupts } = session;

  const { runDir, undo: removeRunFolder } = makeRunFolder(request.out, runId);
  let hasRunStarted = false;
  try {
    requireUsableDisks(request.out, "atStart");
    const { engine, isolation } = await session.hostSupport(request.substrate);
    const workerRequest = { ...request, runDir, engine, installations: installations.folders };
    using worker: WorkerProcess = new WorkerProcess(workerRequest, isolation, (entry) => {
      // After a good install, the run continues in the next worker.
      if (worker.received.installed?.hasFailed === false) return;
      events.emit("onProgress", { runId, drillId: drill.id, entry });
    });
    await withLoadTimeout(drill.file, Promise.race([worker.loaded, rejectOnAbort(interrupts.graceful)]), clock);

    const missingRunbook = worker.received.refused?.download;
    if (missingRunbook !== undefined) {
      await downloadRunbook(missingRunbook, request, session);
      removeRunFolder();
      return undefined;
    }

    const ready = requireReady(worker);
    onReady(ready);

    const { installedSite } = ready;
    using claim = installedSite && (await installations.claim(installedSite.folder));
    const installation = installedSite && installations.find(installedSite.folder);

    // Another drill may have installed the site since this worker has loaded it.
    const loadedFolders = Object.values(workerRequest.installations);
    if (installation?.hasFailed === false && !loadedFolders.includes(installation.folder)) {
      removeRunFolder();
      return undefined;
    }

    using copies = new DisposableStack();
    const payload = await prepareStartPayload(request, ready, session, copies);
    const hasBackup = payload.data?.backup !== undefined;
    if (hasBackup && !request.keep) {
      // If this process and the worker are both killed, the machines' disks must not wait for `clean`.
      copies.adopt(removeOnClose(workDirOf(runId), privateEvidenceDirOf(runId)), (pipe) => pipe.destroy());
    }

    interrupts.graceful.throwIfAborted();
    await registerRun({ runId, workerPid: worker.child.pid ?? 0, engine });
    hasRunStarted = true;
    await runToEnd(worker, { ...payload, installation, installInto: claim?.folder }, session);

    if (claim !== undefined && (await keepInstallation(claim, worker, runId))) {
      removeRunFolder();
      return undefined;
    }

    const filter = new RunFilter({ secrets: runSecrets, hidesData: hasBackup && request.showData !== true });
    return await finishRun({ runId, runDir, worker, filter, events });
  } catch (error) {
    if (!hasRunStarted) removeRunFolder();
    throw error;
  }
}

async function downloadRunbook(address: PinnedUrl, { runbook }: RunRequest, { events }: Session): Promise<void> {
  events.info(`downloading ${address.url}`);
  const { download } = await import("../../runbook/index.ts");

  try {
    await download(address);
  } catch (error) {
    // A failed download skips the drill, unless the runbook was given with `--runbook`. Then it is an error.
    const shouldSkip = runbook === undefined && error instanceof DrillError && error.code === "environment";
    throw shouldSkip ? new DrillError("skipped", "prepare", error.message) : error;
  }
}

function requireReady(worker: WorkerProcess): MessageOf<"ready"> {
  const { cases, ready, refused } = worker.received;

  if (refused?.needsContainers) throw new NeedsContainersError(refused.code, "prepare", refused.message);
  if (refused !== undefined) throw new DrillError(refused.code, "prepare", refused.message);
  if (ready === undefined) throw new MultipleCasesError(cases?.drillIds ?? []);
  return ready;
}

function announce(request: RunRequest, ready: MessageOf<"ready">, { cwd, events, jobs }: Session): void {
  const { control, drill, out, runId, seed } = request;
  // On kind, a pinned etcd is only the version of its tools.
  const pinned = Object.entries(ready.versions).filter(([name]) => ready.programs.includes(name));

  events.emit("onRunBegin", {
    runId,
    drillId: drill.id,
    seed,
    control,
    runbookKind: ready.runbookKind,
    versions: { ...Object.fromEntries(pinned), ...versionsIn(request.with) },
    jobs,
    usualDurationMs: usualDurationMs(drill.id, out, historyDir(cwd)),
  });
}

/** Starts the drill, and passes interrupts on until the worker has finished. */
async function runToEnd(worker: WorkerProcess, payload: StartPayload, session: Session): Promise<void> {
  const { events, interrupts } = session;
  using cleanup = new DisposableStack();

  const stopGracefully = (): void => {
    events.info("Stopping gracefully. Interrupt again to kill the run.");
    worker.send({ kind: "interrupt" });

    // Kill the worker if it hangs, because CI may never send a second interrupt.
    const reason = `The run was killed because it did not stop within ${formatMs(SHUTDOWN_TIMEOUT_MS)}`;
    cleanup.use(setTimeout(() => worker.kill(reason), SHUTDOWN_TIMEOUT_MS));
  };
  cleanup.use(addAbortListener(interrupts.graceful, stopGracefully));
  cleanup.use(addAbortListener(interrupts.forced, () => worker.kill("The run was killed by a second interrupt")));

  cleanup.use(relayPauses(worker, session));

  worker.send({ kind: "start", ...payload });
  await worker.finished;
}

/** Passes each pause to the user, and the choice back. Disposing withdraws an open question. */
function relayPauses(worker: WorkerProcess, { events, interrupts, interventionHandler }: Session): Disposable {
  const workerEnd = new AbortController();
  const signal = AbortSignal.any([workerEnd.signal, interrupts.graceful]);

  const relay = async ({ pause }: MessageOf<"pause">): Promise<void> => {
    try {
      await events.flush();
      worker.send({ kind: "resume", choice: (await interventionHandler?.(pause, signal)) ?? "stop" });
    } catch (error) {
      if (!signal.aborted) events.warn(messageOf(error));
      worker.send({ kind: "interrupt" });
    }
  };

  worker.child.on("message", (message: MessageFromWorker) => {
    if (message.kind === "pause") void relay(message);
  });
  return { [Symbol.dispose]: () => workerEnd.abort() };
}
