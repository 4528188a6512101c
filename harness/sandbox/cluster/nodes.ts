/** Code shared by the members' execution modes, such as services and static pods. See the files `on-*.ts`. */
import { unique, type RunContext } from "../../core/index.ts";
import type { EntryOf, Recorder } from "../../ledger/index.ts";
import type { Machine, MachineDriver, NodeDriver, ShellProcess, StartListener, Substrate } from "../machine/index.ts";
import type { UnpackedSnap } from "../programs/index.ts";
import { nodeNamed, type ClusterNode, type Ports, type Store } from "../store/index.ts";
import { nodeNamesOf } from "./features.ts";
import { machineOf } from "./machine-of.ts";
import type { Member, Platform, SetupContext } from "./platform.ts";

/** The nodes of the first or of the second cluster. */
export interface NodeGroup {
  readonly name: string;
  readonly store: Store;
  readonly members: readonly string[];
  readonly spares: readonly string[];
  readonly member: Member;
  readonly recorder: Recorder;
}

export interface ClusterStartOptions {
  readonly substrate: Substrate;
  readonly run: RunContext;
  readonly recorder: Recorder;
  /** Paths of the required programs, by name. */
  readonly programs: Readonly<Record<string, string>>;
  /** The platform's snap and its base. Default: none. */
  readonly snaps?: readonly UnpackedSnap[] | undefined;
}

export interface NodeRequest extends ClusterStartOptions {
  readonly platform: Platform;
  readonly groups: readonly NodeGroup[];
  readonly onStart: StartListener;
  /** Collects what must be closed with the cluster. */
  readonly cleanup: AsyncDisposableStack;
}

/** Nodes that are ready for a platform's `setup`. */
export interface Nodes extends Partial<Pick<SetupContext, "kubectl" | "namespace" | "startContainer">> {
  /** The nodes of all groups. */
  readonly nodes: readonly ClusterNode[];
  /** Nodes of Kubernetes that are not meant to run a member. */
  readonly workers?: readonly ClusterNode[];
  /** The machines that `setup` configures. */
  readonly machines: readonly Machine[];
  readonly workstation: MachineDriver;
  /** The IP address in front of the API servers, if there is one. */
  readonly loadBalancerAddress?: string | undefined;
  /** Makes a port of each target reachable, and returns the URLs. Absent if the nodes' own addresses are reachable. */
  expose?(targets: readonly PodTarget[], port: number): Promise<readonly string[]>;
  /** Restarts a member. Absent if Drillbook stops and starts the member itself. */
  restart?(node: ClusterNode): Promise<void>;
  /** See `Cluster.replace`. */
  readonly replace?: () => Promise<void>;
  objectChanges?(): readonly EntryOf<"object-change">[];
  leftRunning?(): readonly ShellProcess[];
}

/** The variables that describe a node in its own shells. */
export function ownVariablesOf({ address, clientUrl, name, peerUrl }: ClusterNode): Record<string, string> {
  return { NODE_NAME: name, NODE_ADDRESS: address, OLD_ADDRESS: address, CLIENT_URL: clientUrl, PEER_URL: peerUrl };
}

export function portsOf({ member, store }: NodeGroup): Ports {
  return { ...store.defaults.ports, api: 6443, ...member.ports };
}

export function apiUrlOf({ address }: ClusterNode, group: NodeGroup): string {
  return `https://${address}:${portsOf(group).api}`;
}

export function nodesOfGroup({ nodes }: Nodes, group: NodeGroup): readonly ClusterNode[] {
  return nodeNamesOf(group).map((name) => nodeNamed(nodes, name));
}

/** The member's service, and then its API server's if that has one. */
export function servicesOf({ process }: Pick<ClusterNode, "process">, { apiServer }: Member): readonly string[] {
  return apiServer !== undefined && "service" in apiServer ? [process, apiServer.service] : [process];
}

/** Describes a machine or a pod as a node. `processTag` defaults to a flag that only this member's etcd has. */
export function clusterNode(
  { platform, run }: NodeRequest,
  group: NodeGroup,
  machine: NodeDriver,
  fields: Pick<ClusterNode, "process"> & { readonly processTag?: string; readonly host?: string },
): ClusterNode {
  const { host = machine.address, process } = fields;
  const { member, members, store } = group;
  const { clientUrl, peerUrl } = store.urlsOf(host, portsOf(group), member.tls);
  const { configFile = "", dataDir, walDir } = member.pathsByNode?.[machine.name] ?? member;
  const siteHost = platform.site?.hosts.find(({ name }) => name === machine.name);

  return {
    ...machineOf(machine, run, peerUrl),
    clientUrl,
    initialRole: members.includes(machine.name) ? "member" : "spare",
    aliases: siteHost && unique([...siteHost.aliases, ...(siteHost.installedNames ?? [])]),
    siteAddress: siteHost?.address === machine.address ? undefined : siteHost?.address,
    dataDir,
    walDir,
    diskDir: member.disk?.bytes === undefined ? undefined : member.disk.path,
    configuration: configFile,
    process,
    processTag: fields.processTag ?? `--advertise-client-urls=${clientUrl}`,
    machine,
    disk: machine.disk,
  };
}

/** The pods behind one of the URLs that Drillbook's clients use. */
export interface PodTarget {
  readonly name: string;
  readonly selector: Readonly<Record<string, string>>;
}
