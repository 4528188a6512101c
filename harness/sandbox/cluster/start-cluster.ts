/** Turns a declared platform into a running cluster. */
import { DrillError, formatMs, waitUntil, type RunContext } from "../../core/index.ts";
import { recorderOfSecondCluster, type Recorder } from "../../ledger/index.ts";
import {
  generatedKeyCountFor,
  initialMembersOf,
  kubernetesVersionIn,
  recordNode,
  roleEnvironment,
  storeOf,
  STORES,
  type ClusterNode,
} from "../store/index.ts";
import { installChart } from "./charts.ts";
import type { Cluster } from "./cluster.ts";
import { connect } from "./connect.ts";
import { clusterSettingsOf, hasFeature } from "./features.ts";
import { generatedObjectCountOf, generateObjects } from "./generated-objects.ts";
import { machineOf } from "./machine-of.ts";
import { trackMemberStarts } from "./member-starts.ts";
import {
  nodesOfGroup,
  servicesOf,
  type NodeGroup,
  type NodeRequest,
  type Nodes,
  type ClusterStartOptions,
} from "./nodes.ts";
import { applyManifest, type DeployedManifest } from "./manifests.ts";
import { onMachines } from "./on-machines.ts";
import { asStatefulSet } from "./on-stateful-set.ts";
import { asStaticPods } from "./on-static-pods.ts";
import type { Access, Platform, SetupContext } from "./platform.ts";
import { withSite } from "./site/with-site.ts";
import { startDataBytes } from "./start-data.ts";
import { timeStartPart } from "./start-parts.ts";

const START_TIMEOUT_MS = 30_000;
const STATUS_TIMEOUT_MS = 1000;

/** Creates the nodes and starts a member on each. Does not wait until the cluster is healthy. */
export async function startCluster(platform: Platform, options: ClusterStartOptions): Promise<Cluster> {
  const { recorder, run } = options;
  const firstGroup = firstGroupOf(platform, recorder);
  const secondGroup = secondGroupOf(platform, recorder);
  const groups = [firstGroup, secondGroup].filter((group) => group !== undefined);

  await using cleanup = new AsyncDisposableStack();
  const { report, starts } = trackMemberStarts();
  const request = { ...options, platform: withSite(platform), groups, cleanup, onStart: report };
  const created = await timeStartPart(request, "machines", async () => createNodes(request));
  for (const group of groups) {
    for (const node of nodesOfGroup(created, group)) recordNode(node, { run, recorder: group.recorder });
  }

  const context = setupContextOf(created, request);
  const { access, deployed } = await setUp(context, created, request);

  const started = { ...request, created, access };
  const cluster = cleanup.use(await connect(firstGroup, started));
  const secondCluster = secondGroup === undefined ? null : cleanup.use(await connect(secondGroup, started));
  await addGeneratedObjects(cluster, request);
  await addGeneratedKeys(cluster, request);

  const { inventory } = platform;
  const resources = cleanup.move();
  return {
    ...cluster,
    secondCluster,
    deployed,
    inventory: inventory && (async (node) => inventory(context, node)),
    versions: async (node) => {
      const ofStore = (await cluster.versions?.(node)) ?? [];
      return [...ofStore, ...kubernetesVersionIn(await askApiVersion(cluster, created, node))];
    },
    starts,
    replace: created.replace,
    objectChanges: () => created.objectChanges?.() ?? [],
    leftRunning: () => created.leftRunning?.() ?? [],
    [Symbol.asyncDispose]: async () => resources.disposeAsync(),
  };
}

/** A site's hosts and the workstation, with nothing installed. It can serve as the cluster of a script or playbook. */
export interface BlankMachines extends Pick<Cluster, "nodes" | "roleEnvironment" | "workstation">, AsyncDisposable {
  readonly platform: Platform;
  readonly run: RunContext;
}

/** Boots the machines on which a site's `install` runs. They get the site's users, names, variables and stubs. */
export async function startBlankMachines(platform: Platform, options: ClusterStartOptions): Promise<BlankMachines> {
  const { recorder, run } = options;
  await using cleanup = new AsyncDisposableStack();

  const groups = [firstGroupOf(platform, recorder)];
  const request = { ...options, platform: withSite(platform), groups, cleanup, onStart: () => {} };
  const created = await timeStartPart(request, "machines", async () => onMachines(request));
  const { nodes, workstation } = created;
  for (const node of nodes) recordNode(node, { run, recorder });

  await timeStartPart(request, "setup", async () => request.platform.setup(setupContextOf(created, request)));

  const resources = cleanup.move();
  return {
    nodes,
    workstation,
    platform,
    run,
    roleEnvironment: (bindings) => roleEnvironment(bindings, nodes),
    [Symbol.asyncDispose]: async () => resources.disposeAsync(),
  };
}

async function addGeneratedObjects({ callApi }: Pick<Cluster, "callApi">, request: NodeRequest): Promise<void> {
  const { platform, run } = request;
  const count = generatedObjectCountOf(platform);
  if (callApi === undefined || count === 0) return;

  const call = callApi.bind(undefined, platform.members[0] ?? "");
  await timeStartPart(request, "data", async () => generateObjects(call, count, run));
}

/** Other clusters start from a generated snapshot, which here would replace what the installer has written to etcd. */
async function addGeneratedKeys(cluster: Cluster, request: NodeRequest): Promise<void> {
  const { platform, run } = request;
  const count = generatedKeyCountFor(platform.data?.gigabytes ?? 0);
  if (platform.site?.install === undefined || count === 0) return;

  const [node = ""] = platform.members;
  const hasLeader = async (): Promise<boolean> =>
    (await cluster.status(node, { timeoutMs: STATUS_TIMEOUT_MS })).leaderId !== null;

  await timeStartPart(request, "data", async () => {
    await waitUntil(run, START_TIMEOUT_MS, hasLeader);
    await cluster.contents?.writeGenerated?.(node, count);
  });
}

/** Asks the member's API server or, if it has none, that of the cluster in which it runs. */
async function askApiVersion(
  { callApi }: Pick<Cluster, "callApi">,
  { kubectl }: Nodes,
  node: string,
): Promise<unknown> {
  if (callApi !== undefined) return (await callApi(node, { path: "/version" })).body;
  return kubectl && JSON.parse(await kubectl(["get", "--raw=/version"]));
}

function firstGroupOf(platform: Platform, recorder: Recorder): NodeGroup {
  const { clusterName = platform.store, member, members, spares = [] } = platform;
  return { name: clusterName, store: storeOf(platform), members, spares, member, recorder };
}

function secondGroupOf(platform: Platform, recorder: Recorder): NodeGroup | undefined {
  if (platform.secondCluster === undefined) return undefined;

  const { member = platform.member, members, name } = platform.secondCluster;
  // The API servers belong to the first cluster, so the clients of the second write keys.
  const store = STORES[platform.store];
  return { name, store, members, spares: [], member, recorder: recorderOfSecondCluster(recorder, name) };
}

async function createNodes(request: NodeRequest): Promise<Nodes> {
  const { runsAs } = request.platform.member;

  if ("staticPod" in runsAs) return asStaticPods(request);
  if ("statefulSet" in runsAs) {
    return asStatefulSet(request, runsAs.namespace);
  }
  return onMachines(request);
}

function setupContextOf(
  { machines, workstation, ...nodes }: Nodes,
  { platform, programs, run }: NodeRequest,
): SetupContext {
  const refuse = (message: string): never => {
    throw new DrillError("usage", "setup", message);
  };

  return {
    runId: run.runId,
    programs,
    snapshot: platform.data?.snapshot,
    dataBytes: startDataBytes(platform.data),
    nodes: machines,
    node: (name) =>
      machines.find((machine) => machine.name === name) ?? refuse(`context.node: there is no machine ${name}`),
    workstation: machineOf(workstation, run),
    namespace: nodes.namespace ?? "default",
    kubectl: nodes.kubectl ?? (async () => refuse("context.kubectl is for members in pods. Run kubectl on a node")),
    startContainer:
      nodes.startContainer ?? (async () => refuse("context.startContainer is for members in static pods")),
  };
}

interface SetupResult {
  readonly access: Access;
  readonly deployed: readonly DeployedManifest[];
}

/** Runs the platform's `setup`, and waits until the members run. What it starts is recorded as the harness's doing. */
async function setUp(context: SetupContext, created: Nodes, request: NodeRequest): Promise<SetupResult> {
  const { platform, run } = request;
  await using attribution = new AsyncDisposableStack();
  for (const { machine } of created.nodes) attribution.use(machine.attributeShellsTo?.("harness"));

  const { charts = [], manifests = [] } = platform.kind ?? {};
  const deployed: DeployedManifest[] = [];
  const access = await timeStartPart(request, "setup", async () => {
    const platformAccess = await platform.setup(context);
    for (const text of manifests) deployed.push(await applyManifest(text, context));
    return platformAccess;
  });
  for (const chart of charts) {
    deployed.push(await timeStartPart(request, "charts", async () => installChart(chart, context.workstation)));
  }

  const findStopped = (): readonly string[] =>
    initialMembersOf(created).flatMap((node) => {
      const stopped = servicesOf(node, platform.member).filter((service) => !node.machine.isRunning(service));
      return stopped.map((service) => `${service} on ${node.name}`);
    });
  const timeoutMs = clusterSettingsOf(platform).steadyWithinMs ?? START_TIMEOUT_MS;
  if (await waitUntil(run, timeoutMs, () => findStopped().length === 0, 10)) return { access, deployed };

  // The drill's wait for a healthy cluster decides how long a slow unit may take.
  const isStarting = hasFeature(platform, "services") && (await isAnyUnitStarting(initialMembersOf(created)));
  if (isStarting) return { access, deployed };

  const message = `${findStopped().join(", ")} had still not started ${formatMs(timeoutMs)} after the setup of ${platform.name}`;
  throw new DrillError("environment", "setup", `${message}. The logs are in the run's evidence/nodes folder.`);
}

async function isAnyUnitStarting(members: readonly ClusterNode[]): Promise<boolean> {
  const jobs = await Promise.all(members.map(async (node) => node.run("systemctl list-jobs --no-legend")));
  return jobs.some((list) => list.trim() !== "");
}
