/** In the worker: runs the drill's phases and writes their ledger. */
import { mkdirSync } from "node:fs";
import { join } from "node:path";
import { startCluster } from "../../sandbox/cluster/index.ts";
import { seededRandom, systemClock, type RunContext } from "../../core/index.ts";
import type { InterventionHandler } from "../../drill/debug/pause.ts";
import {
  controlSpec,
  ledgerHeader,
  runPhases,
  savedDisksIn,
  settingsOf,
  watchServices,
  type Drill,
  type DrillSettings,
} from "../../drill/phases/index.ts";
import {
  mapHostNames,
  openLedger,
  type LedgerEntry,
  type LedgerHeader,
  type RoleEntry,
  type RunFilter,
  type SecretSource,
} from "../../ledger/index.ts";
import { privateEvidenceDirOf, SUBSTRATES, workDirOf } from "../../sandbox/machine/index.ts";
import type { StartedStep } from "../../runbook/index.ts";
import { storeOf } from "../../sandbox/store/index.ts";
import { attendRun } from "./attend-run.ts";
import { requireUsableDisks } from "../disks.ts";
import { environmentRecord } from "./environment-record.ts";
import type { PreparedRun } from "./prepare-run.ts";
import type { MessageFromWorker, StartPayload } from "./messages.ts";
import { recordEarlierInstall, recordInstall } from "./record-install.ts";
import { isAlwaysForwarded } from "../progress-entry.ts";
import type { WorkerRequest } from "../request.ts";
import { digestsOfRun } from "../load/drill-digests.ts";
import { describeConditions } from "../results/rerun-command.ts";
import { LEDGER_FILE } from "../results/run-folder.ts";

/** How often free disk space is checked. Writes can use up the reserve (MIN_FREE_MB in disks.ts) in about 1 s. */
const DISK_CHECK_INTERVAL_MS = 1_000;

type OpenLedger = ReturnType<typeof openLedger> & Disposable;

/** What the worker's process provides. */
interface WorkerContext {
  readonly request: WorkerRequest;
  readonly filter: RunFilter;
  /** Empty unless the steps' output is left out because of them. */
  readonly secretSources: readonly SecretSource[];
  readonly signal: AbortSignal;
  readonly send: (message: MessageFromWorker) => Promise<void>;
  readonly abortOnUncaughtError: (recordFailure: (message: string) => void) => void;
  readonly keepCluster: (machines: readonly string[]) => Promise<void>;
  readonly interventionHandler: InterventionHandler;
}

export async function recordRun(prepared: PreparedRun, payload: StartPayload, worker: WorkerContext): Promise<void> {
  const { filter, request, secretSources, send, signal } = worker;
  const { earlierAttempts, engine, jobs = 1, runDir, runId, seed } = request;
  const { downloads, image, load, origin, programs } = payload;
  const { runbook, runbookKind } = prepared;

  const drillWithImages = withImitatedImages(withChartImages(prepared.drill, payload), payload);
  const drill = withPreparedData(withSnapNamed(drillWithImages, payload), payload);
  const settings = requestedSettings(drill, request);
  const control = controlSpec(drill, request.control, request.pastRecovery);
  const specOptions = { settings, control, runbookKind, load, runbook, isPractice: request.practice };
  const substrate = SUBSTRATES[request.substrate];
  const environment = environmentRecord(payload, substrate.describeHost());

  const digests = await digestsOfRun(request.drill, prepared.drill);
  const conditions = describeConditions(request);

  const hidesOutput = secretSources.length > 0;
  const evidenceDir = privateEvidenceDirOf(runId);
  mkdirSync(evidenceDir, { recursive: true });

  const startedAt = new Date().toISOString();
  const baseInstantNs = process.hrtime.bigint();
  const clock = systemClock(baseInstantNs);
  const hostNames = new Map<string, string>();
  const run: RunContext = {
    runId,
    clock,
    random: seededRandom(seed),
    signal,
    workDir: workDirOf(runId),
    evidenceDir,
    runDir,
    hidesOutput,
    hostNames,
  };

  const header = ledgerHeader(drill, {
    ...specOptions,
    runId,
    seed,
    startedAt,
    substrate: request.substrate,
    environment,
  });
  const backup = payload.data?.backup;
  const fullHeader = {
    ...header,
    ...(backup && { backup }),
    ...(earlierAttempts && { earlierAttempts }),
    ...(jobs > 1 && { jobs }),
    ...(origin && { origin }),
    ...(digests && { digests }),
    ...(conditions !== "" && { options: conditions }),
    ...(hidesOutput && { secretSources }),
  };
  using ledger = openFilteredLedger(filter, join(runDir, LEDGER_FILE), fullHeader);
  await send({ kind: "began", baseInstantNs: String(baseInstantNs), hidesOutput });
  using _naming = trackHostNames(ledger, filter.header(fullHeader), hostNames);
  using _forwarding = forwardProgress(ledger, header, worker);
  using _services = watchServices(ledger, storeOf(drill.platform).name, (services) => {
    void send({ kind: "entry", entry: { kind: "services", ...services } });
  });

  worker.abortOnUncaughtError((message) => {
    ledger.record({ kind: "run-error", atMs: clock.nowMs(), outcome: "broken", phase: "run", message });
  });
  // If the disk is full, the error reaches the uncaught-exception handler, which ends the run.
  const diskCheckTimer = setInterval(() => {
    if (!signal.aborted) requireUsableDisks(runDir, "whileRunning");
  }, DISK_CHECK_INTERVAL_MS);

  async function closeLedger(): Promise<void> {
    clearInterval(diskCheckTimer);
    ledger.close();
    await send({ kind: "closed", ledgerSha256: ledger.digest() });
  }

  async function endLedger(): Promise<void> {
    ledger.record({ kind: "end", atMs: clock.nowMs() });
    await closeLedger();
  }

  const { ansiblePackages, baseImage, busybox, installInto, installation } = payload;
  const savedDisks = installation && savedDisksIn(installation.folder);
  const { allowOutside } = drill;
  const phaseOptions = {
    run,
    ledger,
    ansiblePackages,
    programs: Object.fromEntries(programs.map(({ name, path }) => [name, path])),
    openSubstrate: async () =>
      substrate.open({ engine, image, baseImage, savedDisks, downloads, run, recorder: ledger, allowOutside }),
  };
  const onStepStart = (step: StartedStep): void => forwardStepStart(step, worker);

  if (installInto !== undefined) {
    const installOptions = { folder: installInto, header, baseImage, busybox, endLedger, onStepStart };
    await recordInstall(drill, { ...worker, ...phaseOptions, ...installOptions });
    return await closeLedger();
  }

  if (installation !== undefined) recordEarlierInstall(installation, phaseOptions);
  if (installation?.hasFailed) return await endLedger();

  await using cleanup = new AsyncDisposableStack();
  const { execute, ...pauses } = attendRun(prepared, { ...worker, run, ledger, endLedger, busybox }, cleanup);

  await runPhases(drill, {
    ...specOptions,
    ...phaseOptions,
    versions: request.with,
    copies: installation?.copies,
    startCluster: async (platform, options) => startCluster(platform, { ...options, snaps: payload.snaps }),
    runbook: runbook && { ...runbook, execute, onStepStart },
    ...pauses,
  });
  await closeLedger();
}

/** The snapshot exists only once the supervisor has unpacked or generated it. */
function withPreparedData(drill: Drill, payload: StartPayload): Drill {
  const { backup: _backup, ...data } = payload.data ?? {};
  if (data.snapshot === undefined) return drill;
  return { ...drill, platform: { ...drill.platform, data } };
}

/** Adds the images that the rendered charts name to those that are loaded into the nodes. */
export function withChartImages(drill: Drill, { chartImages = [] }: Pick<StartPayload, "chartImages">): Drill {
  if (chartImages.length === 0) return drill;

  const { platform } = drill;
  const podImages = [...new Set([...(platform.kind?.podImages ?? []), ...chartImages])];
  return { ...drill, platform: { ...platform, kind: { ...platform.kind, podImages } } };
}

function withImitatedImages(drill: Drill, { imitatedImages = [] }: StartPayload): Drill {
  if (imitatedImages.length === 0) return drill;

  const namesWithoutDigest = imitatedImages.map((image) => image.split("@")[0]);
  const imitations = namesWithoutDigest.map((name) => `an imitation of the image ${name}`);
  const standIns = [...(drill.platform.standIns ?? []), ...imitations];
  return { ...drill, platform: { ...drill.platform, standIns } };
}

/** The snap's version is known only once the supervisor has read its file. */
function withSnapNamed(drill: Drill, { snaps: [snap] = [] }: StartPayload): Drill {
  if (snap === undefined) return drill;

  const description = `the snap ${snap.name} ${snap.version} (SHA-256 ${snap.sha256.slice(0, 12)}) runs without snapd or pods`;
  const standIns = [...(drill.platform.standIns ?? []), description];
  return { ...drill, platform: { ...drill.platform, standIns } };
}

function requestedSettings(drill: Drill, { rate, reaction }: WorkerRequest): DrillSettings {
  const writesPerSecond = rate ?? settingsOf(drill).writesPerSecond;
  if (reaction === undefined) return settingsOf(drill, { writesPerSecond });
  return settingsOf(drill, { writesPerSecond, assumedReactionMs: reaction });
}

/** Keeps `hostNames` equal to what the verdict will find in the ledger. */
function trackHostNames(ledger: OpenLedger, { runbook }: LedgerHeader, hostNames: Map<string, string>): Disposable {
  const roles: RoleEntry[] = [];
  const update = (): void => {
    hostNames.clear();
    for (const [node, name] of mapHostNames(runbook?.hosts ?? [], roles)) hostNames.set(node, name);
  };
  update();

  return ledger.subscribe((entry) => {
    if (entry.kind !== "role") return;

    roles.push(entry);
    update();
  });
}

function forwardProgress(ledger: OpenLedger, { runbook }: LedgerHeader, { filter, send }: WorkerContext): Disposable {
  const file = filter.text(runbook?.file ?? "", "authored");
  const isUpByNode = new Map<string, boolean | null>();
  const holdsByCheck = new Map<string, boolean | null>();

  const hosts = (runbook?.hosts ?? []).map(({ machine, name }) => ({
    machine: filter.text(machine, "authored"),
    name: filter.text(name, "authored"),
  }));
  if (hosts.length > 0) void send({ kind: "entry", entry: { kind: "hosts", hosts } });

  return ledger.subscribe((entry) => {
    if (entry.kind === "phase") holdsByCheck.clear();

    if (entry.kind === "service-probe") {
      const hasChanged = isUpByNode.get(entry.node) !== entry.ok;
      isUpByNode.set(entry.node, entry.ok);
      if (hasChanged) void send({ kind: "entry", entry });
    } else if (entry.kind === "kubernetes-check") {
      const hasChanged = holdsByCheck.get(entry.check) !== entry.holds;
      holdsByCheck.set(entry.check, entry.holds);
      if (hasChanged) void send({ kind: "entry", entry });
    } else if (entry.kind === "step") {
      void send({ kind: "entry", entry: { file, ...entry, outputTail: "" } });
    } else if (isAlwaysForwarded(entry)) {
      void send({ kind: "entry", entry });
    }
  });
}

function forwardStepStart({ file, id, line, node }: StartedStep, { filter, send }: WorkerContext): void {
  const step = { file: filter.text(file, "setting"), id: filter.text(id, "quoted"), line, node };
  void send({ kind: "entry", entry: { kind: "step-started", ...step } });
}

/** Opens a ledger behind the filter. It drops entries after `close`, such as those of the teardown with `--keep`. */
function openFilteredLedger(filter: RunFilter, path: string, header: LedgerHeader): OpenLedger {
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
