/** The supervisor's child process for one run: loads the drill, says what it needs, waits for `start`, and runs it. */
import {
  ownProgramsOf,
  pinnedVersions,
  requiredCapabilities,
  requiredImages,
  nextStoreProgram,
  requiredPrograms,
  startDataRequestOf,
} from "../../sandbox/cluster/index.ts";
import { DrillError, execWithoutBlocking, messageOf, redact, runSecrets } from "../../core/index.ts";
import type { Pause } from "../../drill/debug/pause.ts";
import { demandedPrograms, type Drill } from "../../drill/phases/index.ts";
import { RunFilter, type InterventionChoice } from "../../ledger/index.ts";
import {
  capabilitiesOfCommands,
  raiseHarnessPriority,
  removeTree,
  SUBSTRATES,
  SYSTEM_PROGRAMS,
  unregisterRun,
} from "../../sandbox/machine/index.ts";
import { useInstallation } from "../../sandbox/site/index.ts";
import {
  addSecretsOf,
  addSecretsOfCode,
  NotCachedError,
  requireSecrets,
  sourcesOf,
  stepsOf,
  type Code,
} from "../../runbook/index.ts";
import { MultipleCasesError } from "../load/catalogue.ts";
import { rejectOnAbort } from "../interrupts.ts";
import { downloadRulesOf } from "./download-rules.ts";
import { prepareRun, type PreparedRun } from "./prepare-run.ts";
import type { MessageFromWorker, MessageOf, MessageToWorker, StartPayload } from "./messages.ts";
import { skipUnlessCapable } from "../load/needs.ts";
import { recordRun } from "./record-run.ts";
import { secretSourcesOf } from "./secret-sources.ts";
import { publishEvidence } from "../results/publish-evidence.ts";
import type { WorkerRequest } from "../request.ts";
import { NeedsContainersError } from "../load/needs-containers-error.ts";

/** If the supervisor dies, this process exits after this time at the latest. Teardown normally takes 1 s. */
const ORPHAN_EXIT_TIMEOUT_MS = 30_000;

const request = JSON.parse(process.argv[2] ?? "{}") as WorkerRequest;
const stopController = new AbortController();
/** Ends the current pause. */
let resume: ((choice: InterventionChoice) => void) | undefined;

function interrupt(reason: string): void {
  stopController.abort(new DrillError("interrupted", "run", reason));
}

function onSupervisorGone(): void {
  interrupt("the command that started the run is gone");
  setTimeout(() => process.exit(3), ORPHAN_EXIT_TIMEOUT_MS).unref();
}

/** Sends a message to the supervisor, if still connected. */
async function send(message: MessageFromWorker): Promise<void> {
  if (process.connected) await new Promise((resolve) => void process.send?.(message, undefined, {}, resolve));
}

/** Returns the `start` message, and handles all else that can arrive. */
function listenToSupervisor(): Promise<StartPayload> {
  const startMessage = Promise.withResolvers<StartPayload>();
  process.on("message", (message: MessageToWorker) => {
    if (message.kind === "start") startMessage.resolve(message);
    else if (message.kind === "resume") resume?.(message.choice);
    else interrupt("the run was interrupted");
  });
  process.on("disconnect", onSupervisorGone);
  for (const signal of ["SIGINT", "SIGTERM", "SIGHUP"]) {
    process.on(signal, () => interrupt(`the run's worker received ${signal}`));
  }

  // Ignore write errors, because the pipes close if the supervisor exits.
  for (const stream of [process.stdout, process.stderr]) stream.on("error", () => {});

  return startMessage.promise;
}

async function runWorker(): Promise<never> {
  const startMessage = listenToSupervisor();
  raiseHarnessPriority();
  if (process.platform === "linux") execWithoutBlocking();
  // The machines' files must be readable by their services' users. The run's own folders keep them private.
  process.umask(0o022);

  try {
    for (const [siteFolder, folder] of Object.entries(request.installations ?? {})) useInstallation(siteFolder, folder);

    const prepared = await prepareRun(request);
    if (prepared.runbook !== null) requireSecrets(prepared.runbook);
    skipUnlessHostCanRun(prepared);
    await send(readyMessageOf(prepared));

    const payload = await Promise.race([startMessage, rejectOnAbort(stopController.signal)]);
    const filter = openFilter(prepared, payload);
    await runAndReportFailure(prepared, payload, filter);
    if (!process.connected) await finishWithoutSupervisor(payload, filter);
  } catch (error) {
    if (error instanceof MultipleCasesError) {
      await send({ kind: "cases", drillIds: error.drillIds });
    } else {
      await send({ kind: "refused", ...errorPayload(error) });
    }
  }

  process.exit(0);
}

function skipUnlessHostCanRun({ drill, runbook }: PreparedRun): void {
  const steps = runbook === null ? [] : stepsOf(runbook);
  const code = runbook?.code ?? [];
  const texts = [...steps, ...code].map(({ text }) => text);
  const needs = [...(drill.needs ?? []), ...capabilitiesOfCommands(texts)];

  const absentHere = SUBSTRATES[request.substrate].describeHost().absentCapabilities;
  const absentInDocker = SUBSTRATES.docker.describeHost().absentCapabilities;
  skipUnlessCapable({ ...drill, needs }, absentHere, absentInDocker);
}

/** The part of a run that this worker executes. All drills of a site share its install, so that gets nothing of theirs. */
function ownPartOf(prepared: PreparedRun): Pick<PreparedRun, "drill" | "runbook"> {
  const { drill } = prepared;
  const { site } = drill.platform;
  if (site?.install === undefined || site.installation !== undefined) return prepared;

  return { drill: { ...drill, siteSetup: undefined, verify: [] }, runbook: null };
}

function installedSiteOf({ platform: { site } }: Drill): MessageOf<"ready">["installedSite"] {
  return site?.folder === undefined || site.install === undefined ? undefined : { folder: site.folder };
}

function readyMessageOf(prepared: PreparedRun): MessageOf<"ready"> {
  const { load, runbookKind } = prepared;
  const { drill, runbook } = ownPartOf(prepared);
  const { platform } = drill;
  const baseImage = platform.site?.baseImage;
  const systemPrograms = request.substrate === "process" && baseImage === undefined ? SYSTEM_PROGRAMS : [];
  const programs = [...systemPrograms, ...requiredPrograms(platform), ...demandedPrograms(drill, runbook)];
  if (load !== null) programs.push("k6");
  if (drill.checkUpgrade) programs.push(nextStoreProgram(platform));

  return {
    kind: "ready",
    programs,
    load,
    versions: pinnedVersions(platform),
    ownPrograms: ownProgramsOf(platform),
    baseImage,
    packages: platform.site?.packages,
    downloadRules: downloadRulesOf(platform.site),
    ansible: platform.site?.ansible,
    flags: platform.etcdFlags,
    data: startDataRequestOf(platform),
    nestedDocker: requiredCapabilities(platform).includes("own-engines"),
    images: requiredImages(platform),
    charts: platform.kind?.charts,
    snap: platform.snap,
    runbookKind,
    installedSite: installedSiteOf(drill),
  };
}

async function runAndReportFailure(prepared: PreparedRun, payload: StartPayload, filter: RunFilter): Promise<void> {
  const { signal } = stopController;

  try {
    // With `--data`, the filter leaves out even more.
    const secretSources = request.showData || filter.hidesData ? [] : secretSourcesOf(ownPartOf(prepared));

    await recordRun(prepared, payload, {
      request,
      filter,
      secretSources,
      signal,
      send,
      abortOnUncaughtError,
      keepCluster,
      interventionHandler,
    });
  } catch (error) {
    const { code, message } = errorPayload(error);
    await send({ kind: "failed", code, message: filter.text(message) });
  }
}

/** The supervisor normally copies the logs to the report, and takes the run off the list that `clean` reads. */
async function finishWithoutSupervisor({ installInto }: StartPayload, filter: RunFilter): Promise<void> {
  try {
    // This folder is removed when the supervisor dies, but the install may have written to it since.
    if (installInto !== undefined) await removeTree(installInto);
    // The report of a kept cluster is finished. What its services have logged since may quote what the user has typed.
    if (!request.keep) await publishEvidence(request, filter);
  } finally {
    await unregisterRun(request.runId);
  }
}

/** Collects the secrets that the drill brings along, before anything is recorded. */
function openFilter({ drill, runbook }: PreparedRun, { data, installation }: StartPayload): RunFilter {
  runSecrets.onAdded = (values) => void send({ kind: "secrets", values });
  // The drill's file may have loaded more variables.
  runSecrets.addVariables(process.env);
  if (runbook !== null) addSecretsOf(runbook, runSecrets);
  for (const installer of drill.installers ?? []) addSecretsOfInstaller(installer);
  runSecrets.add(installation?.secrets ?? []);
  for (const check of drill.verify ?? []) runSecrets.addFrom(String(check.run));

  return new RunFilter({
    secrets: runSecrets,
    hidesData: data?.backup !== undefined && request.showData !== true,
    sources: runbook === null ? [] : sourcesOf(runbook),
    nodes: drill.platform.members,
  });
}

function addSecretsOfInstaller(installer: Code): void {
  runSecrets.addFrom(installer.text);
  addSecretsOfCode(installer, runSecrets);
}

async function interventionHandler(pause: Pause, signal: AbortSignal): Promise<InterventionChoice> {
  const choice = Promise.withResolvers<InterventionChoice>();
  resume = choice.resolve;

  await send({ kind: "pause", pause });
  return Promise.race([choice.promise, rejectOnAbort(signal)]);
}

/** Leaves the cluster running, also after the supervisor has gone, until a signal arrives. */
async function keepCluster(machines: readonly string[]): Promise<void> {
  process.off("disconnect", onSupervisorGone);

  await send({ kind: "kept", machines });
  await rejectOnAbort(stopController.signal).catch(() => {});
}

/** Installs handlers that, on an uncaught error, mark the run as broken and abort it, so that teardown still runs. */
function abortOnUncaughtError(recordFailure: (message: string) => void): void {
  const onUncaughtError = (error: unknown): void => {
    process.stderr.write(`${stackOf(error)}\n`);
    const isEnvironmentError = error instanceof DrillError && error.code === "environment";
    try {
      recordFailure(isEnvironmentError ? error.message : `internal error (a bug in Drillbook): ${messageOf(error)}`);
    } catch {
      // The ledger is not writable. The error is already on stderr, which the supervisor saves.
    }
    stopController.abort(new DrillError("harness", "run", messageOf(error), { cause: error }));
  };
  process.on("uncaughtException", onUncaughtError);
  process.on("unhandledRejection", onUncaughtError);
}

function errorPayload(error: unknown): Omit<MessageOf<"refused">, "kind"> {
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

await runWorker();
