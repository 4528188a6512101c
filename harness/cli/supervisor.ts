/** Supervises one run: creates its folder, starts the worker, resolves programs, shows progress and forwards interrupts. */
import { existsSync } from "node:fs";
import { DrillError, formatMs, type Clock } from "../core/index.ts";
import { registerRun, type HostSupport } from "../substrate/index.ts";
import type { ResolvedProgram } from "../tools/index.ts";
import type { LoadScript } from "../workload/index.ts";
import type { FinishedRun } from "./conclude-run.ts";
import { requireDisks } from "./disks.ts";
import type { Interrupts } from "./interrupts.ts";
import { OWN_WORKER, startWorker, workerEvents, type WorkerEnd } from "./worker-process.ts";
import type { LoadFile } from "./messages.ts";
import type { Progress } from "./progress.ts";
import { loadsInTime } from "./read-scenarios.ts";
import type { RunRequest } from "./request.ts";
import { makeRunFolder } from "./run-folder.ts";
import { newRunId } from "./run-id.ts";
import { NeedsContainers } from "./skipped-run.ts";
import { SeveralCases } from "./catalogue.ts";
import { rejection } from "./worker-channel.ts";

/** What supervising a worker needs besides the request. */
export interface Supervision {
  readonly hostSupport: Promise<HostSupport>;
  readonly progress: Progress;
  readonly interrupts: Interrupts;
  /** Tests replace it. */
  readonly clock?: Clock;
}

/** Teardown takes about a second, so after this long the worker is hung. */
const END_WITHIN_MS = 60_000;

/**
 * Runs one drill in a worker of its own and judges it.
 * @throws SeveralCases when the drill is a scenario of several; nothing was started then.
 * @throws DrillError when nothing was started (then no folder is left either), or when the record could not be judged.
 */
export async function runInWorker(request: RunRequest, supervision: Supervision): Promise<FinishedRun> {
  const { drill } = request;
  const { clock, progress, interrupts } = supervision;
  if (drill.flaw !== undefined)
    throw new DrillError(drill.isBadInput === true ? "usage" : "harness", "load scenario", drill.flaw);
  const runId = newRunId(drill.id);
  const folder = makeRunFolder(request.out, runId);
  const { runDir } = folder;
  const worker = workerEvents();
  let begun = false;
  try {
    requireDisks(request.out, "toBegin");
    const hostSupport = await supervision.hostSupport;
    using child = await startWorker(
      request.workerModule ?? OWN_WORKER,
      { ...request, runId, runDir, engine: hostSupport.engine },
      hostSupport.isolation,
      (message) => worker.hear(message, progress),
    );
    // Loads in parallel with the worker's startup.
    const tools = import("../tools/index.ts");
    const opening = Promise.race([worker.opened, child.ended.then(diedEarly), rejection(interrupts.soft)]);
    const opened = await loadsInTime(drill.file, opening, clock);
    if (opened.kind === "cases") throw new SeveralCases(opened.drillIds);
    if (opened.kind === "refused" && opened.download !== undefined) {
      progress.note(`downloading ${opened.download.url}`);
      await (await import("../runbook/index.ts")).download(opened.download);
      folder.undo();
      return runInWorker(request, supervision);
    }
    if (opened.kind === "refused") {
      const Refusal = opened.needsContainers === true ? NeedsContainers : DrillError;
      throw new Refusal(opened.code, "prepare", opened.message);
    }
    const course = request.control === "none" ? "drill" : `control ${request.control} of`;
    const runbookKind = opened.runbookKind === "corrected" ? ", with its corrected runbook" : "";
    const versions = { ...opened.versions, ...request.with };
    const using = Object.entries(versions).map(([name, version]) => `, ${name} ${version}`);
    progress.note(`${course} ${drill.id}${runbookKind}, seed ${request.seed}${using.join("")}, run ${runId}`);
    const { resolvePrograms } = await tools;
    const fetching = { progress: progress.note, signal: interrupts.soft };
    const wanted = { ...fetching, versions, images: opened.programImages, buildNext: request.upgrade === true };
    const programs = [...(await resolvePrograms(opened.programs, wanted))];
    try {
      if (opened.usesSudo === true) programs.push(...(await resolvePrograms(["sudo"], fetching)));
    } catch (error) {
      // Without Debian's package, root's machines use the sudo of the host.
      if (request.substrate !== "process" || process.getuid?.() !== 0 || !existsSync("/usr/bin/sudo")) throw error;
    }
    const { flags = [] } = opened;
    const etcd = programs.find(({ name }) => name === "etcd");
    if (flags.length > 0 && etcd !== undefined)
      await (await import("../drill/index.ts")).refuseUnknownFlags(flags, etcd.path, interrupts.soft);
    const load = opened.load === null ? null : await inspected(opened.load, programs, interrupts.soft);
    const { images = [], ownEngines } = opened;
    const prepared = await hostSupport.prepare({ images, ownEngines, ...fetching });
    interrupts.soft.throwIfAborted();

    await registerRun({ runId, workerPid: child.pid, engine: hostSupport.engine });
    begun = true;
    progress.begin(opened.steps, worker.nowMs);
    let killed: string | null = null;
    const kill = (because: string): void => {
      killed ??= because;
      child.kill();
    };
    using _passing = passInterrupts(interrupts, {
      soft: () => {
        progress.note("Ending the run in order; once more ends it at once.");
        child.send({ kind: "interrupt" });
      },
      late: () =>
        kill(`The drill had not ended ${formatMs(END_WITHIN_MS)} after it was told to, and was ended at once`),
      hard: () => kill("The run was ended at once by a second interrupt"),
    });
    child.send({ kind: "start", programs, load, ...prepared });
    const over = await Promise.race([child.ended.then((end) => ({ kind: "ended" as const, end })), worker.kept]);
    if (over.kind === "kept") child.release();
    const { concludeRun } = await import("./conclude-run.ts");
    return await concludeRun({
      runId,
      runDir,
      over,
      ledgerSha256: worker.ledgerSha256(),
      failure: worker.failure(),
      killed,
      nowMs: worker.nowMs,
      progress,
    });
  } catch (error) {
    if (!begun) folder.undo();
    throw error;
  }
}

/** Imports on demand, since most drills have no k6 script. */
async function inspected(
  file: LoadFile,
  programs: readonly ResolvedProgram[],
  signal: AbortSignal,
): Promise<LoadScript> {
  const { inspectLoad } = await import("../drill/index.ts");
  return inspectLoad(programs.find(({ name }) => name === "k6")?.path ?? "k6", { ...file, signal });
}

function diedEarly(end: WorkerEnd): never {
  const how = end.signal ?? `exit ${end.exitCode}`;
  throw new DrillError(
    "harness",
    "start worker",
    `The drill's worker process ended before it was ready (${how}); nothing was started.\n${end.output}`,
  );
}

interface InterruptActions {
  readonly soft: () => void;
  /** Graceful shutdown timed out. In CI no second interrupt may come. */
  readonly late: () => void;
  readonly hard: () => void;
}

function passInterrupts(interrupts: Interrupts, to: InterruptActions): Disposable {
  let timer: NodeJS.Timeout | undefined;
  const onSoft = (): void => {
    to.soft();
    timer = setTimeout(to.late, END_WITHIN_MS);
  };
  interrupts.soft.addEventListener("abort", onSoft, { once: true });
  interrupts.hard.addEventListener("abort", to.hard, { once: true });
  return {
    [Symbol.dispose]: () => {
      clearTimeout(timer);
      interrupts.soft.removeEventListener("abort", onSoft);
      interrupts.hard.removeEventListener("abort", to.hard);
    },
  };
}
