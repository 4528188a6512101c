/**
 * Machines in containers: each has the image's /usr and the container's address, and is otherwise as in namespaces. Not its business: their disks, which are
 * folders of this computer.
 */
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
import { tellEngine, type EngineAddress } from "./engine.ts";
import { impairmentIn } from "./impairment.ts";
import { makeRunNetwork, removeContainer, removeFromEngine, RUN_LABEL, type RunNetwork } from "./labelled.ts";

// The substrate of containers: machines with the system of an image, on a network of a Docker engine.

export interface DockerSubstrateOptions extends SubstrateOptions {
  readonly engine: EngineAddress;
  /** The image of every node. */
  readonly image: string;
}

/**
 * Opens the substrate in `run.workDir`, which is made if it is not there. Disposing it removes all that the engine has of the
 * run (its label, law 10), and the work folder; `evidenceDir` stays.
 * @throws DrillError `harness` when the work folder holds something that is not this run's; `environment` when the engine does not do as it is told.
 */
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
  /** The image of every machine. */
  readonly image: string;
}

/** Disposing removes all that the engine has of the run. */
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
          for (const folder of mounted) await show(holder, folder);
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
 * An engine mounts only what its own mount namespace has, and a disk of a machine's own is mounted in the worker's: the kernel is asked for a copy of the
 * mount, which is put into the container (open_tree(2) and move_mount(2), of Linux 5.2; their numbers are the same on every architecture).
 */
const SHOW = String.raw`
my ($folder, $holder) = @ARGV;
my $tree = syscall(428, -100, $folder, 1); # open_tree, AT_FDCWD, OPEN_TREE_CLONE
die "open_tree: $!\n" if $tree < 0;
my $move = q{my $none = ""; syscall(429, $ARGV[0] + 0, $none, -100, $ARGV[1], 4) == 0 or die "move_mount: $!\n"}; # MOVE_MOUNT_F_EMPTY_PATH
# In the container's mounts, with this computer's files as its root: its own perl is not needed.
exec "nsenter", "--mount=/proc/$holder/ns/mnt", "--root=/", "perl", "-e", $move, $tree, "/proc/$holder/root$folder" or die "nsenter: $!\n";
`;

async function show(holder: number, folder: string): Promise<void> {
  try {
    await promisify(execFile)("perl", ["-e", SHOW, folder, String(holder)], { env: { PATH: COMMAND_PATH } });
  } catch (error) {
    const message = `the disk at ${folder} could not be shown to a container: ${messageOf(error)}`;
    throw new DrillError("environment", "provision", message, { cause: error });
  }
}

interface MachineContainerOptions {
  readonly engine: EngineAddress;
  readonly image: string;
  /** The container's name. */
  readonly name: string;
  readonly labels: Readonly<Record<string, string>>;
  /** The network that it is on, by name, and its address there. */
  readonly network: string;
  readonly address: string;
  /** Folders of this computer that it sees at the same paths. */
  readonly folders: readonly string[];
}

/**
 * Starts it; nothing runs in it but a process that does nothing. It is removed by its label alone
 * (labelled.ts): testcontainers' own reaper is a container of an image that is not asked for here.
 * @returns the id of its first process, as this computer sees it.
 * @throws DrillError `environment` when the engine starts none.
 */
async function startMachineContainer(options: MachineContainerOptions): Promise<number> {
  const { engine, image, labels, name, network } = options;
  // The only way to tell testcontainers which engine. A worker is one run, and has one.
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

/** With what testcontainers has no call for. */
class MachineContainer extends GenericContainer {
  constructor(image: string, { address, folders, network }: MachineContainerOptions) {
    super(image);
    this.hostConfig.Init = true;
    this.hostConfig.Mounts = folders.map((folder) => ({ Type: "bind", Source: folder, Target: folder }));
    this.createOpts.NetworkingConfig = { EndpointsConfig: { [network]: { IPAMConfig: { IPv4Address: address } } } };
  }
}

// A Docker engine as a service of a machine.

/** What is mounted later is seen in containers that ask for it, as `rshared` says. */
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

/** Seen: 2 s. */
const ANSWERS_WITHIN_MS = 60_000;
const ASK_EVERY_MS = 100;

/** Has it started at boot. */
async function installEngine(disk: string): Promise<void> {
  const units = join(disk, "etc/systemd/system");
  await writeFile(join(units, "docker.service"), UNIT);
  await symlink("/etc/systemd/system/docker.service", join(units, "multi-user.target.wants/docker.service"));
}

/**
 * Waits for the engine: a machine is there when its services run.
 * @returns how it is reached from here, by the machine's files as the kernel shows them.
 */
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
      await delay(ASK_EVERY_MS);
    }
  }
}
