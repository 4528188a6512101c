/** In the worker: installs a site in place of its drill, or records an install that another worker has made. */
import { copyFileSync, existsSync } from "node:fs";
import { join } from "node:path";
import { refusalsOfInstall } from "../../analysis/judge/index.ts";
import { DrillError } from "../../core/index.ts";
import type { InterventionHandler } from "../../drill/debug/pause.ts";
import { machinesWithShell, serveShells } from "../../drill/debug/shell-server.ts";
import {
  INSTALL_LOG_FILE,
  installSite,
  recordEnding,
  type Drill,
  type InstallOptions,
  type InstallResult,
} from "../../drill/phases/index.ts";
import type { EntryOf, Ledger, LedgerEntry, LedgerHeader } from "../../ledger/index.ts";
import type { BlankMachines } from "../../sandbox/cluster/index.ts";
import type { Installation } from "../installations.ts";
import type { WorkerRequest } from "../request.ts";
import type { MessageFromWorker } from "./messages.ts";

/** The entries of an install that each drill's ledger repeats. */
const REPEATED_KINDS: ReadonlySet<LedgerEntry["kind"]> = new Set(["download", "install"]);

interface InstallContext extends Omit<InstallOptions, "baseImage"> {
  readonly request: WorkerRequest;
  readonly header: LedgerHeader;
  readonly baseImage: InstallOptions["baseImage"] | undefined;
  readonly busybox: string | undefined;
  readonly send: (message: MessageFromWorker) => Promise<void>;
  /** After this, nothing that happens to the machines changes the verdict. */
  readonly endLedger: () => Promise<void>;
  readonly keepCluster: (machines: readonly string[]) => Promise<void>;
  readonly interventionHandler: InterventionHandler;
}

/** Installs the drill's site, and tells the supervisor how that ended. After a failure, this is the drill's run. */
export async function recordInstall(drill: Drill, context: InstallContext): Promise<void> {
  const { baseImage, folder, header, ledger, run, send } = context;
  const { site } = drill.platform;
  if (site === undefined || baseImage === undefined) throw new DrillError("harness", "install", "there is no image");

  const recorded: LedgerEntry[] = [];
  using _subscription = ledger.subscribe((entry) => void recorded.push(entry));

  await recordEnding(context, async () => {
    await using cleanup = new AsyncDisposableStack();
    const result = await installSite(drill, site, { ...context, baseImage }, cleanup);
    const { copies, machines } = result;

    const entry = withRefusals(result, { header, entries: recorded });
    ledger.record(entry);
    recordFailureOf(entry, context);

    copyLog(run.evidenceDir, folder);
    const entries = recorded.filter(({ kind }) => REPEATED_KINDS.has(kind));
    await send({ kind: "installed", hasFailed: entry.failure !== undefined, entries, copies });

    if (machines !== undefined) await holdIfWanted(machines, context);
  });
}

function withRefusals({ entry, steps, stop }: InstallResult, { entries, header }: Ledger): EntryOf<"install"> {
  const { advice, blockedDestinations } = refusalsOfInstall({ header, entries: [...entries, ...steps] }, stop);
  const { failure } = entry;
  if (failure === undefined || advice === undefined) return { ...entry, blockedDestinations };

  return { ...entry, blockedDestinations, failure: { ...failure, help: [advice] } };
}

/** Begins a drill's record with the install that has built its machines, or has failed to. */
export function recordEarlierInstall(
  { entries, folder }: Installation,
  { ledger, run }: Pick<InstallOptions, "ledger" | "run">,
): void {
  copyLog(folder, run.evidenceDir);

  for (const entry of entries) {
    // The install had a clock of its own.
    const atMs = run.clock.nowMs();
    ledger.record(entry.kind === "download" ? { ...entry, atMs, startMs: atMs } : { ...entry, atMs });
    recordFailureOf(entry, { ledger, run });
  }
}

function recordFailureOf(entry: LedgerEntry, { ledger, run }: Pick<InstallOptions, "ledger" | "run">): void {
  if (entry.kind !== "install" || entry.failure === undefined) return;

  const { message } = entry.failure;
  ledger.record({ kind: "run-error", atMs: run.clock.nowMs(), outcome: "broken", phase: "install", message });
}

/** There is no log if the blank machines did not boot. */
function copyLog(sourceFolder: string, targetFolder: string): void {
  const source = join(sourceFolder, INSTALL_LOG_FILE);
  if (existsSync(source)) copyFileSync(source, join(targetFolder, INSTALL_LOG_FILE));
}

/** With `--debug` or `--keep`, gives the user shells on the machines of a failed install. */
async function holdIfWanted(cluster: BlankMachines, context: InstallContext): Promise<void> {
  const { busybox, endLedger, interventionHandler, keepCluster, ledger, request, run } = context;
  if (!request.debug && !request.keep) return;

  if (request.debug) ledger.record({ kind: "paused", atMs: run.clock.nowMs(), at: "cleanup" });
  await endLedger();

  const target = { cluster, bindings: [] };
  await using _shells = await serveShells({ run, target, busybox });
  const names = machinesWithShell(target).map(({ name }) => name);
  if (!request.debug) return await keepCluster(names);

  const { judgeFailedInstall } = await import("./cause-so-far.ts");
  const { cause, node } = await judgeFailedInstall(request.runDir);
  const machines = names.toSorted((first, second) => Number(second === node) - Number(first === node));
  await interventionHandler(
    { runId: run.runId, reason: "failed-install", message: cause, choices: ["stop"], machines, files: [] },
    run.signal,
  );
}
