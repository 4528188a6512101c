/** Joins a store's clients with what only the platform knows: where its members are reached, and how they restart. */
import { DrillError, type RunContext } from "../../core/index.ts";
import {
  nodeNamed,
  ownKeys,
  roleEnvironment,
  stopMember,
  type ClusterNode,
  type Credentials,
  type Endpoints,
} from "../store/index.ts";
import type { Cluster } from "./cluster.ts";
import { isRebooted, LOAD_BALANCER_VARIABLE, needsClientCertificate } from "./features.ts";
import {
  apiUrlOf,
  nodesOfGroup,
  portsOf,
  servicesOf,
  type NodeGroup,
  type NodeRequest,
  type Nodes,
  type PodTarget,
} from "./nodes.ts";
import type { Access, Member } from "./platform.ts";
import { mayHash } from "./start-data.ts";

/** The timeout for a graceful stop. An API server waits up to a minute for open requests. */
const STOP_TIMEOUT_MS = 75_000;

/** For members without TLS, or with self-signed certificates. */
export const NO_CREDENTIALS: Credentials = { authority: "", certificate: "", key: "" };

/** A platform whose `setup` has run. */
interface StartedPlatform extends NodeRequest {
  readonly created: Nodes;
  /** What `setup` returned. It is the user's code, and may have returned nothing. */
  readonly access: Access | undefined;
}

/** Opens the clients of one cluster. */
export async function connect(group: NodeGroup, started: StartedPlatform): Promise<Cluster> {
  const { member, name, store } = group;
  const { access, created, groups, platform, run } = started;
  const { loadBalancerAddress, workers = [], workstation } = created;
  const nodes = nodesOfGroup(created, group);

  const connection = await store.connect({
    nodes,
    run,
    mayHash: mayHash(platform),
    reach: async (servers) => (servers === "api" ? reachApiServers(group, started) : reachMembers(group, started)),
  });

  // An API server changes its own keys all the time.
  const hasApiServer = member.apiServer !== undefined || access?.api !== undefined;
  const comparableContents = hasApiServer ? undefined : connection.contents;

  const endpoints = nodes.map((node) => node.clientUrl).join(",");
  const clusterVariables = {
    ...(groups.length > 1 && { CLUSTER: name, CLUSTER_ENDPOINTS: endpoints }),
    ...(loadBalancerAddress !== undefined && { [LOAD_BALANCER_VARIABLE]: loadBalancerAddress }),
  };
  const restart = created.restart ?? (async (node: ClusterNode) => restartServices(node, member, run));

  return {
    ...connection,
    name,
    secondCluster: null,
    workers,
    workstation,
    memberCredentials: member.tls?.client === false ? undefined : findCredentials(platform.store, access),
    pki: member.pki,
    authorities: platform.site?.installation?.authorities,
    contents: comparableContents ?? ownKeys(connection, run),
    isFatalLogLine: (line) =>
      connection.isFatalLogLine(line) || (member.fatal !== undefined && line.search(member.fatal) >= 0),
    roleEnvironment: (bindings) => ({ ...roleEnvironment(bindings, [...nodes, ...workers]), ...clusterVariables }),
    restart: async (node) => restart(nodeNamed(nodes, node)),
    startUpgraded: upgraderOf(group, started),
  };
}

async function reachMembers(group: NodeGroup, started: StartedPlatform): Promise<Endpoints> {
  const { expose, nodes } = started.created;
  const exposedUrls = await expose?.(group.members.map(statefulSetPod), portsOf(group).client);

  return {
    credentials: needsClientCertificate(group.member) ? credentialsOf(started.platform.store, started) : NO_CREDENTIALS,
    urlOf: (node) => exposedUrls?.[group.members.indexOf(node)] ?? nodeNamed(nodes, node).clientUrl,
  };
}

async function reachApiServers(group: NodeGroup, started: StartedPlatform): Promise<Endpoints> {
  const { expose, nodes } = started.created;
  const port = portsOf(group).api;
  const exposedUrls = await expose?.(apiServerPodsOf(group), port);

  return {
    credentials: credentialsOf("api", started),
    urlOf: (node) => exposedUrls?.[group.members.indexOf(node)] ?? apiUrlOf(nodeNamed(nodes, node), group),
  };
}

function apiServerPodsOf({ member: { apiServer }, members }: NodeGroup): readonly PodTarget[] {
  if (apiServer === undefined || "service" in apiServer) return [];
  if ("statefulSet" in apiServer) return members.map((_, index) => statefulSetPod(`${apiServer.statefulSet}-${index}`));

  // A Deployment's pods have no stable names, so every URL leads to all of them.
  const { deployment } = apiServer;
  return members.map((_, index) => ({ name: `${deployment}-${index}`, selector: { app: deployment } }));
}

function statefulSetPod(name: string): PodTarget {
  return { name, selector: { "statefulset.kubernetes.io/pod-name": name } };
}

function findCredentials(field: string, access: Access | undefined): Credentials | undefined {
  const credentialsByField: Record<string, Credentials | undefined> = { ...access };
  return credentialsByField[field];
}

function credentialsOf(field: string, { access, platform }: StartedPlatform): Credentials {
  const credentials = findCredentials(field, access);
  if (credentials?.authority && credentials.certificate && credentials.key) return credentials;

  const message = `the setup of ${platform.name} must return { ${field}: { authority, certificate, key } }`;
  throw new DrillError("usage", "setup", message);
}

async function restartServices(node: ClusterNode, member: Member, run: RunContext): Promise<void> {
  const { machine, process } = node;
  if (!machine.isRunning(process)) {
    const message = `${process} does not run as its service. It exited, or the runbook started it by hand`;
    throw new DrillError("environment", "rolling-restart", message);
  }

  // Restart the API server too. Otherwise its cache would answer reads and hide data that the store has lost.
  const startOrder = servicesOf(node, member);
  // It stops first, because it hangs without its store.
  const stopOrder = startOrder.toReversed();
  if (isRebooted(member)) return machine.reboot?.(stopOrder);

  for (const service of stopOrder) await stopMember({ ...node, process: service }, run, STOP_TIMEOUT_MS);
  for (const service of startOrder) await machine.start(service, "harness");
}

function upgraderOf({ member, store }: NodeGroup, { created, programs }: StartedPlatform): Cluster["startUpgraded"] {
  const { upgrade } = member;
  if (upgrade === undefined || programs[`${store.program}-next`] === undefined) return undefined;

  return async (name) => {
    const node = nodeNamed(created.nodes, name);
    const isSwitched = await upgrade(node);
    if (isSwitched) await node.machine.start(node.process, "harness");
    return isSwitched;
  };
}
