/** Members that run as systemd services or as Docker containers, each on a machine of its own. */
import type { Actor } from "../../ledger/index.ts";
import {
  serviceCgroupSuffix,
  withMemberContainers,
  type Machine,
  type MachineOptions,
  type NodeDriver,
} from "../machine/index.ts";
import type { ClusterNode } from "../store/index.ts";
import { nodeNamesOf } from "./features.ts";
import { machineOf } from "./machine-of.ts";
import { clusterNode, ownVariablesOf, type NodeGroup, type NodeRequest, type Nodes } from "./nodes.ts";
import type { Platform, RunsAsContainer, RunsAsService } from "./platform.ts";

type Install = (machine: Machine) => Promise<void>;

export async function onMachines(request: NodeRequest): Promise<Nodes> {
  const { groups, platform, substrate } = request;
  const install = queuedInstall(platform);

  const pendingNodes = groups.flatMap((group) =>
    nodeNamesOf(group).map(async (name) => createNode(name, group, request, install)),
  );
  const pendingWorkstation = substrate.createWorkstation(machineOptionsOf("workstation", request));

  // After an error, let the other machines finish booting before the teardown.
  await Promise.allSettled([...pendingNodes, pendingWorkstation]);
  const nodes = await Promise.all(pendingNodes);
  return { nodes, machines: nodes, workstation: await pendingWorkstation };
}

function machineOptionsOf(name: string, { platform, programs, snaps = [] }: NodeRequest): MachineOptions {
  const readOnlyFolders = Object.fromEntries(snaps.map((snap) => [`/snap/${snap.name}/x1`, snap.folder]));
  const ownPrograms = platform.site?.install === undefined ? programs : withHiddenEtcdctl(programs);
  return { name, programs: ownPrograms, readOnlyFolders, addresses: platform.addresses, files: platform.files };
}

/** If an installer leaves no etcdctl, Drillbook's own commands get one. A runbook must not find that one by its name. */
function withHiddenEtcdctl({ etcdctl, ...others }: MachineOptions["programs"]): MachineOptions["programs"] {
  return etcdctl === undefined ? others : { ...others, "drillbook-etcdctl": etcdctl };
}

/** Prepares one machine at a time. In parallel, RKE's image builds stalled the harness for up to 0.6 s. */
function queuedInstall(platform: Platform): Install {
  let queue: Promise<unknown> = Promise.resolve();

  return async (machine) => {
    const installing = queue.then(async () => platform.install?.(machine));
    queue = installing.catch(() => {});
    await installing;
  };
}

async function createNode(
  name: string,
  group: NodeGroup,
  request: NodeRequest,
  install: Install,
): Promise<ClusterNode> {
  const { cleanup, onStart, platform, run, substrate } = request;
  const { member, recorder } = group;
  const runsAs = member.runsAs as RunsAsContainer | RunsAsService;
  const hasDocker = "container" in runsAs;

  const disk = member.disk?.bytes === undefined ? undefined : { path: member.disk.path, sizeBytes: member.disk.bytes };
  const dataPaths = [member, ...Object.values(member.pathsByNode ?? {})];
  const bare = await substrate.createNode({
    ...machineOptionsOf(name, request),
    recorder,
    hasDocker,
    disk,
    dataDirs: dataPaths.flatMap(({ dataDir, walDir }) => [dataDir, walDir].filter((path) => path !== undefined)),
    mounts: platform.site?.hosts.find((host) => host.name === name)?.mounts,
    onStart,
  });
  const watched = hasDocker ? cleanup.use(withMemberContainers(bare, { ...runsAs, recorder, run, onStart })) : bare;

  const prepare = async (actor: Actor): Promise<void> => {
    // An installation may start services.
    await using _starts = bare.attributeShellsTo?.(actor);
    await install(machineOf(bare, run, node.peerUrl));
  };
  const driver: NodeDriver = {
    ...watched,
    installMachine: async () => {
      await watched.installMachine();
      // Only a fault replaces a machine.
      await prepare("fault");
    },
  };

  const processFields = hasDocker
    ? { process: runsAs.container }
    : { process: runsAs.service, processTag: serviceCgroupSuffix(run.runId, name, runsAs.service) };
  const node = clusterNode(request, group, driver, processFields);

  await prepare("harness");
  await node.export(ownVariablesOf(node));
  return node;
}
