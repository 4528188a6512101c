/** Runs a drill's machines with Docker: each machine gets /usr from an image and its IP address from a container. */
import { dirname } from "node:path";
import { setTimeout as delay } from "node:timers/promises";
import { GenericContainer, getContainerRuntimeClient, PullPolicy } from "testcontainers";
import { DrillError, messageOf } from "../../core/index.ts";
import { capabilitiesNotInDocker } from "../capabilities.ts";
import type { Disk } from "../disk/disk.ts";
import { folderDisk } from "../disk/open-disk.ts";
import { bootMachine } from "../namespaces/boot.ts";
import type { Slot } from "../namespaces/machines.ts";
import { ip, createSwitchPort } from "../namespaces/network.ts";
import { createSubstrate, type SubstrateOptions } from "../namespaces/create-substrate.ts";
import { closeGateway, hostResolvConf, type ClosedGateway } from "../outside/gateway.ts";
import { runOnHost } from "../process/paths.ts";
import type { Substrate } from "../substrate.ts";
import {
  makeRunNetwork,
  removeContainer,
  removeRunResources,
  RUN_LABEL,
  runDocker,
  type EngineAddress,
  type DockerNetwork,
} from "./engine.ts";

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
    cleanup.defer(async () => void (await removeRunResources(engine, run.runId)));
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
  const port = createSwitchPort(address, network.harnessAddress, { canImpair: true });
  const boot: Slot["boot"] = async (options, { mountPoints, hasDocker }) => {
    const name = `drillbook-${run.runId}-${options.name}`;
    const container = new MachineContainer(image, network.name, address, [
      dirname(options.diskFolder),
      ...options.libraries,
    ]);
    const pid = await startContainer(engine, name, container.withLabels({ [RUN_LABEL]: run.runId }));
    for (const folder of mountPoints)
      await runOnHost(`cannot mount ${folder} in a container`, ["perl", "-e", COPY_MOUNT_SCRIPT, folder, String(pid)]);
    if (hasDocker) await installDockerUnit(folderDisk(options.diskFolder));
    if (allowOutside) {
      await folderDisk(options.diskFolder).write("/etc/resolv.conf", hostResolvConf());
    }
    const machine = await bootMachine({
      ...options,
      isPrivileged: hasDocker,
      prefix: ["nsenter", `--target=${pid}`, "--mount", "--"],
      attach: async (initPid) => {
        await ip(["nsenter", `--target=${pid}`, "--net", "--"], `link set eth0 netns ${initPid}`);
        await port.attach(initPid);
      },
    });
    return {
      ...machine,
      ...(hasDocker ? { engine: await waitForEngine(machine.initPid, engine) } : {}),
      [Symbol.asyncDispose]: async () => {
        await machine[Symbol.asyncDispose]();
        await removeContainer(engine, name);
      },
    };
  };
  return { address, network: { ...port.network, openHarnessPort: gateway?.openHarnessPort }, boot };
}

/** Starts a container, without testcontainers' automatic cleanup. Returns the host pid of its init process. */
async function startContainer(engine: EngineAddress, name: string, container: GenericContainer): Promise<number> {
  // testcontainers selects its engine only through DOCKER_HOST. Setting it is safe: this process uses only one engine.
  if (engine.host !== null) process.env["DOCKER_HOST"] = engine.host;
  try {
    const startedContainer = await container
      .withName(name)
      .withAutoCleanup(false)
      .withPullPolicy(PullPolicy.neverPull())
      .start();
    const client = await getContainerRuntimeClient();
    return (await client.container.inspect(client.container.getById(startedContainer.getId()))).State.Pid;
  } catch (cause) {
    throw new DrillError("environment", "docker", `cannot start the container ${name}: ${messageOf(cause)}`, { cause });
  }
}

class MachineContainer extends GenericContainer {
  /** Defines a machine's container. The host's `folders` are bind-mounted at the same paths. */
  constructor(image: string, network: string, address: string, folders: readonly string[]) {
    super(image);
    this.withPrivilegedMode().withNetworkMode(network).withCommand(["sleep", "infinity"]);
    // testcontainers has no API for these settings.
    this.hostConfig.Init = true;
    this.hostConfig.Mounts = folders.map((folder) => ({ Type: "bind", Source: folder, Target: folder }));
    this.createOpts.NetworkingConfig = { EndpointsConfig: { [network]: { IPAMConfig: { IPv4Address: address } } } };
  }
}

/**
 * A Perl script that copies a mount from this process's namespace, which Docker cannot see, into a container. It calls
 * open_tree(2) and move_mount(2) by number (Linux 5.2 or later; the same on all architectures).
 */
const COPY_MOUNT_SCRIPT = String.raw`
my ($folder, $holder) = @ARGV;
my $tree = syscall(428, -100, $folder, 1); # open_tree, AT_FDCWD, OPEN_TREE_CLONE
die "open_tree: $!\n" if $tree < 0;
my $move = q{my $none = ""; syscall(429, $ARGV[0] + 0, $none, -100, $ARGV[1], 4) == 0 or die "move_mount: $!\n"}; # MOVE_MOUNT_F_EMPTY_PATH
# In the container's mounts, with this computer's files as its root: its own perl is not needed.
exec "nsenter", "--mount=/proc/$holder/ns/mnt", "--root=/", "perl", "-e", $move, $tree, "/proc/$holder/root$folder" or die "nsenter: $!\n";
`;

/** The systemd unit for Docker inside a machine. `rshared` propagates later mounts to containers. */
const DOCKER_UNIT = `[Unit]
Description=Docker Application Container Engine

[Service]
Type=notify
ExecStartPre=/bin/mount --make-rshared /
ExecStart=/usr/sbin/dockerd --host=unix:///run/docker.sock --exec-opt native.cgroupdriver=cgroupfs
Delegate=yes
KillMode=process
Restart=always
LimitNOFILE=infinity

[Install]
WantedBy=multi-user.target
`;

/** How long to wait for dockerd, which usually starts in 2 s. */
const ENGINE_START_TIMEOUT_MS = 60_000;
const POLL_INTERVAL_MS = 100;

async function installDockerUnit(disk: Disk): Promise<void> {
  const unit = "/etc/systemd/system/docker.service";
  if (disk.exists(unit)) return;

  await disk.write(unit, DOCKER_UNIT);
  await disk.symlink(unit, "/etc/systemd/system/multi-user.target.wants/docker.service");
}

/** Waits for the machine's Docker engine and returns its address on the host. */
async function waitForEngine(initPid: number, { client }: EngineAddress): Promise<EngineAddress> {
  const engine = { client, host: `unix:///proc/${initPid}/root/run/docker.sock` };
  const deadlineMs = performance.now() + ENGINE_START_TIMEOUT_MS;
  for (;;) {
    try {
      await runDocker(engine, ["version"]);
      return engine;
    } catch (error) {
      if (performance.now() > deadlineMs)
        throw new DrillError("environment", "provision", `a machine's engine does not answer: ${messageOf(error)}`);
      await delay(POLL_INTERVAL_MS);
    }
  }
}
