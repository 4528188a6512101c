/** The worker process: loads the drill, waits for `start`, runs it and writes the ledger. */
import { mkdirSync, readFileSync } from "node:fs";
import { arch, availableParallelism, release, totalmem, type } from "node:os";
import { join } from "node:path";
import {
  DrillError,
  messageOf,
  secretFinder,
  seededRandom,
  systemClock,
  type RunContext,
  type SecretFinder,
} from "../core/index.ts";
import { controlPlan, ledgerHeader, runDrill, settingsOf } from "../drill/index.ts";
import {
  openLedger,
  withoutSecrets,
  type EnvironmentRecord,
  type LedgerEntry,
  type ProgramRecord,
} from "../ledger/index.ts";
import { isChosen, NotCached, stepsOf } from "../runbook/index.ts";
import {
  raiseHarnessPriority,
  SUBSTRATES,
  unregisterRun,
  workDirOf,
  type AbsentCapability,
  type SubstrateKind,
} from "../substrate/index.ts";
import type { Cluster } from "../system/index.ts";
import type { ResolvedProgram } from "../tools/index.ts";
import { SeveralCases } from "./catalogue.ts";
import { requireDisks } from "./disks.ts";
import { isShown, connectionInfo, type FromWorker, type Start } from "./messages.ts";
import { prepare, type Prepared } from "./prepare.ts";
import type { WorkerRequest } from "./request.ts";
import { EVIDENCE_FOLDER, LEDGER_FILE } from "./run-folder.ts";
import { NeedsContainers, skipUnlessCapable } from "./skipped-run.ts";
import { drillbookVersion } from "./version.ts";
import { connectToSupervisor, rejection, type Supervisor } from "./worker-channel.ts";

/** The required free space covers a second of writes. */
const DISKS_EVERY_MS = 1_000;

async function work(): Promise<never> {
  const request = JSON.parse(process.argv[2] ?? "{}") as WorkerRequest;
  const supervisor = connectToSupervisor();
  raiseHarnessPriority();
  try {
    const prepared = await prepare(request);
    const { drill, load, runbookKind, runbook } = prepared;
    const absentOf = (kind: SubstrateKind): readonly AbsentCapability[] => SUBSTRATES[kind].here().absentCapabilities;
    skipUnlessCapable(drill, absentOf(request.substrate), absentOf("docker"));
    await supervisor.say({
      kind: "ready",
      programs: ["sshd", ...drill.system.programs, ...(load === null ? [] : ["k6"])],
      load,
      versions: drill.system.versions,
      programImages: drill.system.programImages,
      flags: drill.system.flags,
      usesSudo: runbook !== null && stepsOf(runbook).some(({ text }) => /\bsudo\b/.test(text)),
      ownEngines: drill.system.needs.includes("own-engines"),
      images: drill.system.images ?? [],
      runbookKind,
      steps:
        runbook === null
          ? []
          : stepsOf(runbook).flatMap((step) =>
              isChosen(step, drill.reading ?? null) ? [{ id: step.id, line: step.line }] : [],
            ),
    });
    const start = await supervisor.start;
    try {
      await runWithLedger({ ...prepared, ...start, request, supervisor });
    } catch (error) {
      await supervisor.say({ kind: "failed", ...errorPayload(error) });
    }
    // An orphaned worker must unregister itself. Leftovers can still be found by label.
    if (!supervisor.isThere()) await unregisterRun(request.runId);
  } catch (error) {
    await supervisor.say(
      error instanceof SeveralCases
        ? { kind: "cases", drillIds: error.drillIds }
        : { kind: "refused", ...errorPayload(error) },
    );
  }
  process.exit(0);
}

interface WorkerRun extends Omit<Prepared, "load">, Start {
  readonly request: WorkerRequest;
  readonly supervisor: Supervisor;
}

async function runWithLedger(started: WorkerRun): Promise<void> {
  const { request, drill, supervisor, image, load, runbookKind, programs, runbook } = started;
  const { rate, reaction, runId, runDir, seed } = request;
  const settings = settingsOf(drill, {
    ...(rate === undefined ? {} : { writesPerSecond: rate }),
    ...(reaction === undefined ? {} : { assumedReactionMs: reaction }),
  });
  const control = controlPlan(drill, request.control, request.observed);
  const evidenceDir = join(runDir, EVIDENCE_FOLDER);
  mkdirSync(evidenceDir, { recursive: true });
  const substrate = SUBSTRATES[request.substrate];
  const where = substrate.here();
  const startedAt = new Date().toISOString();
  const baseInstantNs = process.hrtime.bigint();
  const run: RunContext = {
    runId,
    clock: systemClock(baseInstantNs),
    random: seededRandom(seed),
    signal: supervisor.ending.signal,
    workDir: workDirOf(runId),
    evidenceDir,
  };
  // The environment may hold CI tokens.
  const secrets = secretFinder(process.env);
  const header = ledgerHeader(drill, {
    runId,
    seed,
    startedAt,
    substrate: request.substrate,
    settings,
    control,
    runbookKind,
    load,
    runbook,
    secrets,
    environment: environmentRecord(started, where),
  });
  using ledger = closableLedger(secrets, join(runDir, LEDGER_FILE), header);
  await supervisor.say({ kind: "began", baseInstantNs: String(baseInstantNs) });
  using _shown = ledger.subscribe((entry) => {
    if (isShown(entry))
      void supervisor.say({ kind: "entry", entry: entry.kind === "step" ? { ...entry, outputTail: "" } : entry });
  });
  abortOnUncaughtError(supervisor, (message) =>
    ledger.record({ kind: "trouble", atMs: run.clock.nowMs(), outcome: "broken", phase: "run", message }),
  );

  // An error here reaches the uncaught-exception handler, which ends the run.
  const watchingDisks = setInterval(() => {
    if (!supervisor.ending.signal.aborted) requireDisks(runDir, "toGoOn");
  }, DISKS_EVERY_MS);

  const closeLedger = async (): Promise<void> => {
    clearInterval(watchingDisks);
    ledger.close();
    await supervisor.say({ kind: "closed", ledgerSha256: ledger.digest() });
  };
  const keep = async (cluster: Cluster): Promise<void> => {
    ledger.record({ kind: "end", atMs: run.clock.nowMs() });
    await closeLedger();
    supervisor.allowDisconnect();
    await supervisor.say({ kind: "kept", reach: connectionInfo(cluster) });
    await rejection(supervisor.ending.signal).catch(() => {});
  };
  await runDrill(drill, {
    run,
    ledger,
    openSubstrate: async () => substrate.open({ engine: request.engine, image, run, recorder: ledger }),
    programs: Object.fromEntries(programs.map(({ name, path }) => [name, path])),
    runbook,
    settings,
    control,
    runbookKind,
    load,
    keep: request.keep ? keep : null,
  });
  await closeLedger();
}

/** Redacts secrets and drops entries after `close`, since a kept cluster is torn down after its run was judged. */
function closableLedger(
  secrets: SecretFinder,
  ...given: Parameters<typeof openLedger>
): ReturnType<typeof openLedger> & Disposable {
  const ledger = openLedger(...given);
  let closed = false;
  const close = (): void => {
    if (closed) return;
    closed = true;
    ledger.close();
  };
  return {
    ...ledger,
    record: (entry: LedgerEntry) => {
      if (!closed) ledger.record(withoutSecrets(entry, secrets));
    },
    flush: () => {
      if (!closed) ledger.flush();
    },
    close,
    [Symbol.dispose]: close,
  };
}

/** An uncaught error must mark the run as broken and still allow teardown. */
function abortOnUncaughtError(supervisor: Supervisor, recordTrouble: (message: string) => void): void {
  const onDefect = (error: unknown): void => {
    process.stderr.write(`${stackOf(error)}\n`);
    const isEnvironment = error instanceof DrillError && error.code === "environment";
    try {
      recordTrouble(isEnvironment ? error.message : `a defect of Drillbook: ${messageOf(error)}`);
    } catch {
      // The ledger is unwritable. The supervisor still saves stderr.
    }
    supervisor.ending.abort(new DrillError("harness", "run", messageOf(error), { cause: error }));
  };
  process.on("uncaughtException", onDefect);
  process.on("unhandledRejection", onDefect);
}

function errorPayload(thrown: unknown): Omit<Extract<FromWorker, { readonly kind: "refused" }>, "kind"> {
  const error = firstOf(thrown);
  return error instanceof DrillError
    ? {
        code: error.code,
        message: error.message,
        needsContainers: error instanceof NeedsContainers,
        ...(error instanceof NotCached && { download: error.address }),
      }
    : { code: "harness", message: stackOf(error) };
}

/** The error that came first, when disposing things after it threw others (`SuppressedError`). */
function firstOf(thrown: unknown): unknown {
  return thrown instanceof SuppressedError ? firstOf(thrown.suppressed) : thrown;
}

function stackOf(error: unknown): string {
  return error instanceof Error ? (error.stack ?? error.message) : String(error);
}

/** Describes the host, the programs and the node image for the ledger header. */
function environmentRecord(
  { image, programs }: Pick<Start, "image" | "programs">,
  isolated: Pick<EnvironmentRecord, "isolation" | "absentCapabilities">,
): EnvironmentRecord {
  return {
    drillbook: drillbookVersion(),
    node: process.versions.node,
    os: operatingSystem(),
    kernel: release(),
    arch: arch(),
    cpus: availableParallelism(),
    memoryBytes: totalmem(),
    ...isolated,
    // Keeps host paths out of the ledger.
    programs: [...programsOnRecord(programs), ...(image === null ? [] : [image])],
  };
}

/** Includes their libraries. */
function programsOnRecord(programs: readonly ResolvedProgram[]): readonly ProgramRecord[] {
  const records = programs.flatMap(({ name, version, source, sha256, libraries }) => [
    { name, version, source, sha256 },
    ...libraries.map((library) => ({ name: library.name, version: library.version, source, sha256: library.sha256 })),
  ]);
  return records.filter((record, at) => at === records.findIndex(({ name }) => name === record.name));
}

/** From os-release(5), else the kernel name. */
function operatingSystem(): string {
  try {
    const name = /^PRETTY_NAME="?([^"\n]*)"?$/m.exec(readFileSync("/etc/os-release", "utf8"))?.[1];
    if (name !== undefined && name !== "") return name;
  } catch {
    // No os-release file.
  }
  return type();
}

await work();
