/** Runs a drill's machines with Docker: each machine gets /usr from an image and its IP address from a container. */
import { dirname, join } from "node:path";
import { capabilitiesNotInDocker } from "../capabilities.ts";
import { installModprobe } from "../confinement/confinement.ts";
import { folderDisk } from "../disk/open-disk.ts";
import { bootMachine } from "../namespaces/boot.ts";
import type { Slot } from "../namespaces/managed-machine.ts";
import { ip, createSwitchPort } from "../namespaces/network.ts";
import { createSubstrate } from "../namespaces/create-substrate.ts";
import { closeGateway, hostResolvConf, type ClosedGateway } from "../external-network/gateway.ts";
import type { Substrate, SubstrateOptions } from "../substrate.ts";
import { removeRunResources, type EngineAddress, type DockerNetwork } from "./engine.ts";
import { startMachineContainer } from "./machine-container.ts";
import { installDockerUnit, waitForEngine } from "./own-engine.ts";
import { makeRunNetwork } from "./run-network.ts";

export interface DockerSubstrateOptions extends SubstrateOptions {
  readonly engine: EngineAddress;
  readonly image: string;
}

/** Sets up Docker to run a drill's machines. Disposing removes the run's containers, networks and temporary folder. */
export async function openDockerSubstrate(options: DockerSubstrateOptions): Promise<Substrate> {
  const { allowOutside = false, engine, recorder, run } = options;
  return createSubstrate({ engine, absentCapabilities: capabilitiesNotInDocker() }, options, async () => {
    await using cleanup = new AsyncDisposableStack();
    const network = await makeRunNetwork(engine, run.runId, {
      name: `drillbook-${run.runId}`,
      allowOutside,
    });
    cleanup.defer(async () => {
      await removeRunResources(engine, run.runId);
    });
    const gateway = allowOutside ? undefined : cleanup.use(await closeGateway(network, run, recorder));

    const resources = cleanup.move();
    let machineCount = 0;
    return {
      network,
      newSlot: () => containerSlot(options, network, network.address(++machineCount), gateway),
      [Symbol.asyncDispose]: async () => resources.disposeAsync(),
    };
  });
}

function containerSlot(
  { allowOutside, engine, image, run }: DockerSubstrateOptions,
  network: DockerNetwork,
  address: string,
  gateway: ClosedGateway | undefined,
): Slot {
  const port = createSwitchPort(address, network.harnessAddress);

  const boot: Slot["boot"] = async (options, { mountPoints, hasDocker }) => {
    const container = await startMachineContainer(engine, {
      name: `drillbook-${run.runId}-${options.name}`,
      hostName: options.name,
      runId: run.runId,
      image,
      network: network.name,
      address,
      folders: [dirname(options.diskFolder), ...Object.values(options.readOnlyFolders)],
    });
    for (const folder of mountPoints) {
      await container.copyMount(folder);
    }

    const disk = folderDisk(options.diskFolder);
    if (hasDocker) {
      await installDockerUnit(disk);
      await installModprobe(join(options.programs, "sbin/modprobe"));
    }
    if (allowOutside) await disk.write("/etc/resolv.conf", hostResolvConf());

    const machine = await bootMachine({
      ...options,
      isPrivileged: hasDocker,
      prefix: ["nsenter", `--target=${container.pid}`, "--mount", "--"],
      attach: async (initPid) => {
        await ip(["nsenter", `--target=${container.pid}`, "--net", "--"], `link set eth0 netns ${initPid}`);
        await port.attach(initPid, container.pid);
      },
    });

    return {
      ...machine,
      engine: hasDocker ? await waitForEngine(machine.initPid, engine) : undefined,
      [Symbol.asyncDispose]: async () => {
        await machine[Symbol.asyncDispose]();
        await container.remove();
      },
    };
  };

  return { address, network: { ...port.network, openHarnessPort: gateway?.openHarnessPort }, boot };
}
