/** Setup that is the same with and without Docker: the work folder, the cgroup and the machines. */
import { randomBytes } from "node:crypto";
import { mkdir, readdir, readFile, writeFile } from "node:fs/promises";
import { join } from "node:path";
import { DrillError, type RunContext } from "../../../core/index.ts";
import { capabilitiesNotInNamespaces } from "../capabilities.ts";
import { refuseCalls } from "../confinement/confinement.ts";
import { removeTree } from "../process/paths.ts";
import type { MachineOptions, Substrate, SubstrateOptions } from "../substrate.ts";
import { bootMachine } from "./boot.ts";
import { openRunCgroup } from "./group.ts";
import { openMachines, type MachineBackend } from "./machines.ts";
import type { Slot } from "./managed-machine.ts";
import { openBridge } from "./network.ts";

/** Sets up what a run's machines need. Disposing stops them all and removes their work folder, but not the reports. */
export async function createSubstrate(
  substrateFields: Pick<Substrate, "absentCapabilities" | "engine">,
  options: SubstrateOptions,
  createHost: () => Promise<MachineBackend>,
): Promise<Substrate> {
  const { recorder, run } = options;
  await using cleanup = new AsyncDisposableStack();
  cleanup.defer(await claimWorkFolder(run));
  const runCgroup = await openRunCgroup(run.runId, run.workDir, cleanup);
  cleanup.use(await refuseCalls(run, recorder));
  const host = cleanup.use(await createHost());
  const machines = cleanup.use(await openMachines({ ...options, host, group: runCgroup }));

  const resources = cleanup.move();
  let disposal: Promise<void> | undefined;
  return {
    ...substrateFields,
    ...machines,
    network: host.network,
    [Symbol.asyncDispose]: () => (disposal ??= resources.disposeAsync()),
  };
}

/** Creates the run's temporary folder with a token file. The returned function removes it if the token is intact. */
async function claimWorkFolder({ runId, workDir }: RunContext): Promise<() => Promise<void>> {
  await mkdir(workDir, { recursive: true, mode: 0o700 });
  if ((await readdir(workDir)).length > 0) {
    throw new DrillError("harness", "provision", `the work folder ${workDir} is not empty, and would be removed`);
  }

  const markerFile = join(workDir, ".drillbook-run");
  const nonce = `${runId}:${randomBytes(16).toString("hex")}`;
  await writeFile(markerFile, nonce, { mode: 0o600 });

  return async () => {
    if ((await readFile(markerFile, "utf8").catch(() => null)) === nonce) await removeTree(workDir);
  };
}

/** Runs a drill's machines without Docker, in Linux namespaces nested in those of this process (isolation.ts). */
export async function processSubstrate(options: SubstrateOptions): Promise<Substrate> {
  return createSubstrate({ engine: null, absentCapabilities: capabilitiesNotInNamespaces() }, options, async () => {
    const bridge = await openBridge(options);
    const newSlot = ({ addresses = {}, name }: MachineOptions): Slot => {
      const { address, network, attach } = bridge.newPort(addresses[name], Object.values(addresses));
      return { address, network, boot: async (machine) => bootMachine({ ...machine, attach }) };
    };
    return { ...bridge, newSlot };
  });
}
