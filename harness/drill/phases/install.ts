/** Builds a site's machines with its own installer, and saves them for the drills of a command. */
import { join } from "node:path";
import { DrillError, type RunContext } from "../../core/index.ts";
import type { EntryOf, InstallFailure, LedgerFeed, Recorder, StepEntry } from "../../ledger/index.ts";
import {
  copiesOn,
  initWorkTree,
  installAnsiblePackages,
  prepareWorkstation,
  runInstaller,
  type CopiesByMachine,
  type StartedStep,
} from "../../runbook/index.ts";
import { captureInstallation, startBlankMachines, type BlankMachines } from "../../sandbox/cluster/index.ts";
import type { BaseImage, Substrate } from "../../sandbox/machine/index.ts";
import type { Site } from "../../sandbox/site/index.ts";
import type { Drill } from "./drill.ts";
import { watchInstallerStarts } from "./install-quorum.ts";
import { InstallRecord } from "./install-record.ts";
import { enterPhase } from "./stage.ts";

/** What the install needs from its worker. */
export interface InstallOptions {
  readonly run: RunContext;
  readonly ledger: Recorder & LedgerFeed;
  /** The empty folder that gets the captured site and the disks. */
  readonly folder: string;
  readonly baseImage: Pick<BaseImage, "id" | "name">;
  readonly openSubstrate: () => Promise<Substrate>;
  /** Paths of the required programs, by name. */
  readonly programs: Readonly<Record<string, string>>;
  /** The paths of the wheels and archives that Ansible gets on the workstation. Undefined without Ansible. */
  readonly ansiblePackages: readonly string[] | undefined;
  readonly onStepStart: (step: StartedStep) => void;
}

/** How an install has ended. */
export interface InstallResult {
  readonly entry: Omit<EntryOf<"install">, "blockedDestinations">;
  /** The steps of all installers. The ledger does not have them. */
  readonly steps: readonly StepEntry[];
  /** The step at which an installer has stopped. */
  readonly stop: StepEntry | undefined;
  /** The project's files that the saved disks have. */
  readonly copies: CopiesByMachine;
  /** After a failure: the machines, which still run. Undefined if they did not boot. */
  readonly machines: BlankMachines | undefined;
}

/** Where an installation has the machines' disks. */
export function savedDisksIn(installationFolder: string): string {
  return join(installationFolder, "disks");
}

/**
 * Boots blank machines, runs the installers, captures the cluster and saves the disks. A failure is in the result.
 * @param cleanup gets the machines.
 * @throws the run's abort reason.
 */
export async function installSite(
  drill: Drill,
  site: Site,
  options: InstallOptions,
  cleanup: AsyncDisposableStack,
): Promise<InstallResult> {
  const { baseImage, folder, ledger, programs, run } = options;
  const { installers = [] } = drill;
  const startMs = run.clock.nowMs();
  const records: InstallRecord[] = [];
  let machines: BlankMachines | undefined;

  const resultWith = (failure?: InstallFailure): InstallResult => ({
    entry: {
      kind: "install",
      atMs: run.clock.nowMs(),
      files: installers.map(({ file }) => file),
      image: { name: baseImage.name, id: baseImage.id },
      durationMs: run.clock.nowMs() - startMs,
      skippedPlays: records.flatMap(({ skippedPlays }) => skippedPlays),
      ...(failure && { failure }),
    },
    steps: records.flatMap(({ steps }) => steps),
    stop: records.at(-1)?.stop,
    copies: machines === undefined ? {} : copiesOn(machines),
    machines: failure === undefined ? undefined : machines,
  });

  enterPhase(options, "install");
  try {
    const substrate = cleanup.use(await options.openSubstrate());
    machines = cleanup.use(await startBlankMachines(drill.platform, { substrate, run, recorder: ledger, programs }));
    await equipWorkstation(machines, drill, options);

    for (const [index, code] of installers.entries()) {
      const outputFolder = join(run.workDir, `installer-${index + 1}`);
      const record = new InstallRecord(code, { run, ledger, outputFolder });
      records.push(record);

      const siteVariables = Object.keys(site.variables);
      const installerOptions = { ...options, cluster: machines, recorder: record, outputFolder, siteVariables };
      const isSuccess = await runInstaller(code, { ...installerOptions, quorum: watchInstallerStarts(machines) });

      const failure = record.findFailure(isSuccess);
      if (failure !== undefined) return resultWith(failure);
    }

    await captureInstallation(machines, site, folder);
    await substrate.saveDisks(savedDisksIn(folder));
    return resultWith();
  } catch (error) {
    run.signal.throwIfAborted();
    if (!(error instanceof DrillError)) throw error;

    return resultWith({ message: error.message, help: [] });
  }
}

async function equipWorkstation(
  { workstation }: BlankMachines,
  { platform, trackedFiles }: Drill,
  { ansiblePackages, run }: InstallOptions,
): Promise<void> {
  await prepareWorkstation(workstation, trackedFiles, platform.site, run);
  if (trackedFiles) await initWorkTree(workstation, trackedFiles, run);
  if (ansiblePackages) await installAnsiblePackages(workstation, ansiblePackages, run);
}
