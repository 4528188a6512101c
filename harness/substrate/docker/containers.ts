/** The Docker substrate: each machine takes /usr from an image and its address from a container. */
import { execFile } from "node:child_process";
import { symlink, writeFile } from "node:fs/promises";
import { dirname, join } from "node:path";
import { setTimeout as delay } from "node:timers/promises";
import { promisify } from "node:util";
import { GenericContainer, getContainerRuntimeClient, PullPolicy } from "testcontainers";
import { DrillError, messageOf } from "../../core/index.ts";
import { bootMachine } from "../machine/boot.ts";
import { inNetworkOf } from "../machine/enter.ts";
import type { Site } from "../machine/machines.ts";
import { substrateOn, type SubstrateOptions } from "../machine/substrate-on.ts";
import { COMMAND_PATH, cuttable, ip } from "../process/cuts.ts";
import type { Substrate } from "../substrate.ts";
import { absentInContainers } from "./absent.ts";
import {
  makeRunNetwork,
  removeContainer,
  removeFromEngine,
  RUN_LABEL,
  tellEngine,
  type EngineAddress,
  type RunNetwork,
} from "./engine.ts";
import { impairmentIn } from "./impairment.ts";

export interface DockerSubstrateOptions extends SubstrateOptions {
  readonly engine: EngineAddress;
  readonly image: string;
}

/** Disposing removes the run's containers, networks and work folder. `evidenceDir` stays. */
export async function openDockerSubstrate({ engine, image, ...options }: DockerSubstrateOptions): Promise<Substrate> {
  const facts = { kind: "docker", engine, isolation: "containers", absentCapabilities: absentInContainers() } as const;
  const { runId } = options.run;
  return substrateOn(facts, options, async () => {
    const network = await makeRunNetwork(engine, runId, { name: `drillbook-${runId}`, isInternal: true });
    return containers({ engine, image, network, runId });
  });
}

export interface ContainersOptions {
  readonly engine: EngineAddress;
  readonly runId: string;
  readonly network: RunNetwork;
  readonly image: string;
}

export function containers({ engine, image, network, runId }: ContainersOptions): Site {
  let machines = 0;
  return {
    newPlace: () => {
      const address = network.address(++machines);
      let init = 0;
      const own = cuttable(
        () => inNetworkOf(init),
        network.harnessAddress,
        impairmentIn(() => init),
      );
      return {
        address,
        network: own,
        boot: async (options, { mounted, ownEngine }) => {
          const container = `drillbook-${runId}-${options.name}`;
          const holder = await startMachineContainer({
            engine,
            image,
            name: container,
            labels: { [RUN_LABEL]: runId },
            network: network.name,
            address,
            folders: [dirname(options.disk), ...options.libraries],
          });
          for (const folder of mounted) await shareMount(holder, folder);
          if (ownEngine) await installEngine(options.disk);
          const machine = await bootMachine({
            ...options,
            isPrivileged: ownEngine,
            inside: ["nsenter", `--target=${holder}`, "--mount", "--"],
            plugIn: async (booting) => {
              init = booting;
              await ip(["nsenter", `--target=${holder}`, "--net", "--"], `link set eth0 netns ${init}\n`);
              await ip(inNetworkOf(init), `link set lo up\naddr add ${address}/24 dev eth0\nlink set eth0 up\n`);
              await own.cutAgain();
            },
          });
          return {
            ...machine,
            ...(ownEngine ? { engine: await engineOn(machine.init, engine) } : {}),
            [Symbol.asyncDispose]: async () => {
              await machine[Symbol.asyncDispose]();
              await removeContainer(engine, container);
            },
          };
        },
      };
    },
    [Symbol.asyncDispose]: async () => void (await removeFromEngine(engine, runId)),
  };
}

/**
 * Docker cannot see mounts in the worker's namespace, so this copies one into the container with open_tree(2) and
 * move_mount(2) (Linux 5.2; the numbers are the same on all architectures).
 */
const SHARE_MOUNT = String.raw`
my ($folder, $holder) = @ARGV;
my $tree = syscall(428, -100, $folder, 1); # open_tree, AT_FDCWD, OPEN_TREE_CLONE
die "open_tree: $!\n" if $tree < 0;
my $move = q{my $none = ""; syscall(429, $ARGV[0] + 0, $none, -100, $ARGV[1], 4) == 0 or die "move_mount: $!\n"}; # MOVE_MOUNT_F_EMPTY_PATH
# In the container's mounts, with this computer's files as its root: its own perl is not needed.
exec "nsenter", "--mount=/proc/$holder/ns/mnt", "--root=/", "perl", "-e", $move, $tree, "/proc/$holder/root$folder" or die "nsenter: $!\n";
`;

async function shareMount(holder: number, folder: string): Promise<void> {
  try {
    await promisify(execFile)("perl", ["-e", SHARE_MOUNT, folder, String(holder)], { env: { PATH: COMMAND_PATH } });
  } catch (error) {
    const message = `the disk at ${folder} could not be shown to a container: ${messageOf(error)}`;
    throw new DrillError("environment", "provision", message, { cause: error });
  }
}

interface MachineContainerOptions {
  readonly engine: EngineAddress;
  readonly image: string;
  readonly name: string;
  readonly labels: Readonly<Record<string, string>>;
  readonly network: string;
  readonly address: string;
  /** Bind-mounted at the same paths. */
  readonly folders: readonly string[];
}

/** Returns the host pid of its init. Cleanup goes by label, since testcontainers' reaper needs another image. */
async function startMachineContainer(options: MachineContainerOptions): Promise<number> {
  const { engine, image, labels, name, network } = options;
  // The only way to choose the engine in testcontainers. A worker uses just one.
  if (engine.host !== null) process.env["DOCKER_HOST"] = engine.host;
  try {
    const started = await new MachineContainer(image, options)
      .withPrivilegedMode()
      .withPullPolicy(PullPolicy.neverPull())
      .withAutoCleanup(false)
      .withName(name)
      .withLabels(labels)
      .withNetworkMode(network)
      .withCommand(["sleep", "infinity"])
      .start();
    const client = await getContainerRuntimeClient();
    return (await client.container.inspect(client.container.getById(started.getId()))).State.Pid;
  } catch (error) {
    throw new DrillError("environment", "docker", `the container ${name} could not be started: ${messageOf(error)}`, {
      cause: error,
    });
  }
}

/** testcontainers has no API for these settings. */
class MachineContainer extends GenericContainer {
  constructor(image: string, { address, folders, network }: MachineContainerOptions) {
    super(image);
    this.hostConfig.Init = true;
    this.hostConfig.Mounts = folders.map((folder) => ({ Type: "bind", Source: folder, Target: folder }));
    this.createOpts.NetworkingConfig = { EndpointsConfig: { [network]: { IPAMConfig: { IPv4Address: address } } } };
  }
}

/** Docker inside a machine. `rshared` propagates later mounts to containers. */
const UNIT = `[Unit]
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

/** Measured: 2 s. */
const ANSWERS_WITHIN_MS = 60_000;
const POLL_INTERVAL_MS = 100;

async function installEngine(disk: string): Promise<void> {
  const units = join(disk, "etc/systemd/system");
  await writeFile(join(units, "docker.service"), UNIT);
  await symlink("/etc/systemd/system/docker.service", join(units, "multi-user.target.wants/docker.service"));
}

/** Waits for the machine's Docker engine and returns its address on the host. */
async function engineOn(init: number, { client }: EngineAddress): Promise<EngineAddress> {
  const own = { client, host: `unix:///proc/${init}/root/run/docker.sock` };
  const untilMs = performance.now() + ANSWERS_WITHIN_MS;
  for (;;) {
    try {
      await tellEngine(own, ["version"]);
      return own;
    } catch (error) {
      if (performance.now() > untilMs)
        throw new DrillError("environment", "provision", `a machine's engine does not answer: ${messageOf(error)}`);
      await delay(POLL_INTERVAL_MS);
    }
  }
}
