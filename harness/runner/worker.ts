/** The CLI's child process for one run (the worker): loads the drill, waits for `start`, runs it, writes the ledger. */
import { existsSync, mkdirSync, readFileSync } from "node:fs";
import { arch, availableParallelism, release, totalmem, type } from "node:os";
import { join } from "node:path";
import { parseEnv } from "node:util";
import {
  ownProgramsOf,
  pinnedVersions,
  requiredCapabilities,
  requiredImages,
  requiredPrograms,
  startCluster,
  startDataRequestOf,
  type Cluster,
} from "../cluster/index.ts";
import {
  DrillError,
  messageOf,
  redact,
  runSecrets,
  seededRandom,
  systemClock,
  type RunContext,
} from "../core/index.ts";
import { controlPlan, ledgerHeader, runDrill, settingsOf } from "../drill/index.ts";
import {
  openLedger,
  RunFilter,
  type EnvironmentRecord,
  type LedgerEntry,
  type LedgerHeader,
  type ProgramRecord,
} from "../ledger/index.ts";
import { addSecretsOf, NotCachedError, sourcesOf, stepsOf, type StartedStep } from "../runbook/index.ts";
import {
  capabilitiesOfCommands,
  privateEvidenceDirOf,
  raiseHarnessPriority,
  SUBSTRATES,
  SYSTEM_PROGRAMS,
  unregisterRun,
  workDirOf,
  type AbsentCapability,
  type SubstrateKind,
} from "../machine/index.ts";
import type { ResolvedProgram } from "../tools/index.ts";
import { MultipleCasesError } from "./catalogue.ts";
import { requireUsableDisks } from "./disks.ts";
import { rejectOnAbort, INTERRUPT_SIGNALS } from "../cli/interrupts.ts";
import { prepareRun, type PreparedRun } from "./load-scenario.ts";
import { isAlwaysForwarded, type MessageFromWorker, type StartPayload, type MessageToWorker } from "./messages.ts";
import type { WorkerRequest } from "./request.ts";
import { EVIDENCE_FOLDER, LEDGER_FILE } from "./run-folder.ts";
import { NeedsContainersError, skipUnlessCapable } from "./skipped-run.ts";
import { drillbookVersion } from "../cli/terminal.ts";

/** How often free disk space is checked. Writes can use up the reserve (MIN_FREE_MB in disks.ts) in about 1 s. */
const DISK_CHECK_INTERVAL_MS = 1_000;

/** If the parent (CLI) process dies, this process exits after this time at the latest. Teardown normally takes 1 s. */
const ORPHAN_EXIT_TIMEOUT_MS = 30_000;

const request = JSON.parse(process.argv[2] ?? "{}") as WorkerRequest;
const stopController = new AbortController();

function interrupt(reason: string): void {
  stopController.abort(new DrillError("interrupted", "run", reason));
}

function onSupervisorGone(): void {
  interrupt("the command that started the run is gone");
  setTimeout(() => process.exit(3), ORPHAN_EXIT_TIMEOUT_MS).unref();
}

/** Sends a message to the parent (CLI) process, if still connected. */
async function send(message: MessageFromWorker): Promise<void> {
  if (process.connected) await new Promise((resolve) => void process.send?.(message, undefined, {}, resolve));
}

async function runWorker(): Promise<never> {
  const startMessage = Promise.withResolvers<StartPayload>();
  process.on("message", (message: MessageToWorker) => {
    if (message.kind === "start") startMessage.resolve(message);
    else interrupt("the run was interrupted");
  });
  process.on("disconnect", onSupervisorGone);
  for (const signal of INTERRUPT_SIGNALS) process.on(signal, () => interrupt(`the run's worker received ${signal}`));
  // Ignore write errors, because the pipes close if the parent (CLI) process exits.
  for (const stream of [process.stdout, process.stderr]) stream.on("error", () => {});
  raiseHarnessPriority();
  // The machines' files must be readable by their services' users. The run's own folders keep them private.
  process.umask(0o022);
  try {
    const runInputs = await prepareRun(request);
    const { drill, load, runbookKind, runbook } = runInputs;
    const missingCapabilities = (kind: SubstrateKind): readonly AbsentCapability[] =>
      SUBSTRATES[kind].describeHost().absentCapabilities;
    const steps = runbook === null ? [] : stepsOf(runbook);
    const code = runbook?.code ?? [];
    const hasPlaybook = code.some(({ form }) => form === "playbook");
    const texts = [...steps, ...code].map(({ text }) => text);
    const needs = [...(drill.needs ?? []), ...capabilitiesOfCommands(texts)];
    skipUnlessCapable({ ...drill, needs }, missingCapabilities(request.substrate), missingCapabilities("docker"));
    const systemPrograms = request.substrate === "process" ? SYSTEM_PROGRAMS : [];
    await send({
      kind: "ready",
      programs: [
        ...systemPrograms,
        ...requiredPrograms(drill.platform),
        ...(load === null ? [] : ["k6"]),
        ...(hasPlaybook ? ["ansible-playbook"] : []),
      ],
      load,
      versions: pinnedVersions(drill.platform),
      ownPrograms: ownProgramsOf(drill.platform),
      flags: drill.platform.etcdFlags,
      data: startDataRequestOf(drill.platform),
      nestedDocker: requiredCapabilities(drill.platform).includes("own-engines"),
      images: requiredImages(drill.platform),
      runbookKind,
    });
    const payload = await Promise.race([startMessage.promise, rejectOnAbort(stopController.signal)]);
    const filter = openFilter(runInputs, payload);
    await runWithLedger(runInputs, payload, filter).catch(async (error: unknown) => {
      const failure = errorPayload(error);
      await send({ kind: "failed", code: failure.code, message: filter.text(failure.message) });
    });
    // The parent (CLI) process normally takes the run off the list that `clean` reads. If it is gone, do that here.
    if (!process.connected) await unregisterRun(request.runId);
  } catch (error) {
    if (error instanceof MultipleCasesError) await send({ kind: "cases", drillIds: error.drillIds });
    else await send({ kind: "refused", ...errorPayload(error) });
  }
  process.exit(0);
}

/** Collects the secrets that the drill brings along, before anything is recorded. */
function openFilter({ drill, runbook }: PreparedRun, { data }: StartPayload): RunFilter {
  runSecrets.onAdded = (values) => void send({ kind: "secrets", values });
  // The drill's file may have loaded more variables.
  runSecrets.addVariables(process.env);
  if (runbook !== null) addSecretsOf(runbook, runSecrets);
  for (const check of drill.verify ?? []) runSecrets.addFrom(String(check.run));

  return new RunFilter({
    secrets: runSecrets,
    hidesData: data?.backup !== undefined && request.showData !== true,
    sources: runbook === null ? [] : sourcesOf(runbook),
  });
}

async function runWithLedger(prepared: PreparedRun, payload: StartPayload, filter: RunFilter): Promise<void> {
  const { runbook, runbookKind } = prepared;
  const { backup, ...data } = payload.data ?? {};
  // The size of an archive's snapshot is known only now.
  const platform = backup === undefined ? prepared.drill.platform : { ...prepared.drill.platform, data };
  const drill = { ...prepared.drill, platform };
  const { image, load, programs } = payload;
  const { maxRate = Infinity, reaction, runId, runDir, seed } = request;
  const { rate = Math.min(maxRate, settingsOf(drill).writesPerSecond) } = request;
  const settings = settingsOf(drill, {
    writesPerSecond: rate,
    ...(reaction === undefined ? {} : { assumedReactionMs: reaction }),
  });
  const control = controlPlan(drill, request.control, request.pastRecovery);
  // The members' logs and the steps' output may quote the backup.
  const evidenceDir = filter.hidesData ? privateEvidenceDirOf(runId) : join(runDir, EVIDENCE_FOLDER);
  mkdirSync(evidenceDir, { recursive: true });
  const substrate = SUBSTRATES[request.substrate];
  const isolationInfo = substrate.describeHost();
  const startedAt = new Date().toISOString();
  const baseInstantNs = process.hrtime.bigint();
  const run: RunContext = {
    runId,
    clock: systemClock(baseInstantNs),
    random: seededRandom(seed),
    signal: stopController.signal,
    workDir: workDirOf(runId),
    evidenceDir,
  };
  const plan = { settings, control, runbookKind, load, runbook, interruptAfter: request.interruptAfter };
  const header = ledgerHeader(drill, {
    runId,
    seed,
    startedAt,
    substrate: request.substrate,
    ...plan,
    environment: environmentRecord(payload, isolationInfo),
  });
  using ledger = openFilteredLedger(filter, join(runDir, LEDGER_FILE), { ...header, ...(backup && { backup }) });
  await send({ kind: "began", baseInstantNs: String(baseInstantNs) });
  const isUpByNode = new Map<string, boolean | null>();
  using _subscription = ledger.subscribe((entry) => {
    const hasProbeResultChanged = entry.kind === "service-probe" && isUpByNode.get(entry.node) !== entry.ok;
    if (hasProbeResultChanged) isUpByNode.set(entry.node, entry.ok);
    if (hasProbeResultChanged || isAlwaysForwarded(entry))
      void send({
        kind: "entry",
        entry: entry.kind === "step" ? { file: runbook?.file ?? "", ...entry, outputTail: "" } : entry,
      });
  });
  abortOnUncaughtError((message) =>
    ledger.record({ kind: "run-error", atMs: run.clock.nowMs(), outcome: "broken", phase: "run", message }),
  );

  // If the disk is full, the error reaches the uncaught-exception handler, which ends the run.
  const diskCheckTimer = setInterval(() => {
    if (!stopController.signal.aborted) requireUsableDisks(runDir, "whileRunning");
  }, DISK_CHECK_INTERVAL_MS);

  const closeLedger = async (): Promise<void> => {
    clearInterval(diskCheckTimer);
    ledger.close();
    await send({ kind: "closed", ledgerSha256: ledger.digest() });
  };
  const keepClusterRunning = async (cluster: Cluster): Promise<void> => {
    ledger.record({ kind: "end", atMs: run.clock.nowMs() });
    await closeLedger();
    process.off("disconnect", onSupervisorGone);
    const nodes = cluster.nodes.map(({ clientUrl, name }) => ({ name, clientUrl }));
    await send({ kind: "kept", connectionInfo: { nodes, workstation: cluster.workstation.enter() } });
    await rejectOnAbort(stopController.signal).catch(() => {});
  };
  const onStepStart = ({ file, id, line, node }: StartedStep): void => {
    const step = { file: filter.text(file, "setting"), id: filter.text(id, "quoted"), line, node };
    void send({ kind: "entry", entry: { kind: "step-started", ...step } });
  };
  await runDrill(drill, {
    run,
    ledger,
    startCluster,
    openSubstrate: async () =>
      substrate.open({
        engine: request.engine,
        image,
        run,
        recorder: ledger,
        allowOutside: drill.allowOutside,
      }),
    programs: Object.fromEntries(programs.map(({ name, path }) => [name, path])),
    ...plan,
    runbook: runbook && { ...runbook, onStepStart },
    keep: request.keep ? keepClusterRunning : null,
  });
  await closeLedger();
}

/** Opens a ledger behind the filter. It drops entries after `close`, such as those of the teardown with `--keep`. */
function openFilteredLedger(
  filter: RunFilter,
  path: string,
  header: LedgerHeader,
): ReturnType<typeof openLedger> & Disposable {
  const ledger = openLedger(path, filter.header(header));
  let isClosed = false;
  const close = (): void => {
    if (isClosed) return;
    isClosed = true;
    ledger.close();
  };
  return {
    ...ledger,
    record: (entry: LedgerEntry) => {
      if (!isClosed) ledger.record(filter.entry(entry));
    },
    flush: () => {
      if (!isClosed) ledger.flush();
    },
    close,
    [Symbol.dispose]: close,
  };
}

/** Installs handlers that, on an uncaught error, mark the run as broken and abort it, so that teardown still runs. */
function abortOnUncaughtError(recordFailure: (message: string) => void): void {
  const onUncaughtError = (error: unknown): void => {
    process.stderr.write(`${stackOf(error)}\n`);
    const isEnvironmentError = error instanceof DrillError && error.code === "environment";
    try {
      recordFailure(isEnvironmentError ? error.message : `a defect of Drillbook: ${messageOf(error)}`);
    } catch {
      // The ledger is not writable. The error is already on stderr, which the parent (CLI) process saves.
    }
    stopController.abort(new DrillError("harness", "run", messageOf(error), { cause: error }));
  };
  process.on("uncaughtException", onUncaughtError);
  process.on("unhandledRejection", onUncaughtError);
}

function errorPayload(error: unknown): Omit<Extract<MessageFromWorker, { readonly kind: "refused" }>, "kind"> {
  // If cleanup threw a second error, report the original one.
  if (error instanceof SuppressedError) return errorPayload(error.suppressed);
  if (!(error instanceof DrillError)) return { code: "harness", message: redact(stackOf(error)) };
  const payload = {
    code: error.code,
    message: redact(error.message),
    needsContainers: error instanceof NeedsContainersError,
  };
  return error instanceof NotCachedError ? { ...payload, download: error.address } : payload;
}

function stackOf(error: unknown): string {
  return error instanceof Error ? (error.stack ?? error.message) : String(error);
}

/** Describes the host, the programs and the node image for the ledger header. */
function environmentRecord(
  { image, programs }: Pick<StartPayload, "image" | "programs">,
  isolationInfo: Pick<EnvironmentRecord, "isolation" | "absentCapabilities">,
): EnvironmentRecord {
  return {
    drillbook: drillbookVersion(),
    node: process.versions.node,
    os: operatingSystem(),
    kernel: release(),
    arch: arch(),
    cpus: availableParallelism(),
    memoryBytes: totalmem(),
    ...isolationInfo,
    // The records have no paths, so that the host's paths stay out of the ledger.
    programs: [...programRecords(programs), ...(image === null ? [] : [image])],
  };
}

/** Lists the programs and their libraries for the ledger, each name once. */
function programRecords(programs: readonly ResolvedProgram[]): readonly ProgramRecord[] {
  const records = programs.flatMap(({ name, version, source, sha256, libraries }) => [
    { name, version, source, sha256 },
    ...libraries.map((library) => ({ name: library.name, version: library.version, source, sha256: library.sha256 })),
  ]);
  return records.filter((record, index) => index === records.findIndex(({ name }) => name === record.name));
}

/** Returns the distribution's name from os-release(5), or else the kernel's name. */
function operatingSystem(): string {
  const text = existsSync("/etc/os-release") ? readFileSync("/etc/os-release", "utf8") : "";
  return parseEnv(text)["PRETTY_NAME"] || type();
}

await runWorker();
