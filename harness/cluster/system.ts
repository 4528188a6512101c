/** Joins a platform with its store: what a drill needs to know before the start, and the start itself. */
import { randomBytes } from "node:crypto";
import { fileURLToPath } from "node:url";
import { DrillError, formatMs, waitUntil, type RunContext } from "../core/index.ts";
import { recorderOfSecondCluster, TOO_LARGE_TO_HASH } from "../ledger/index.ts";
import { kindNodeImage, LOAD_BALANCER_IMAGE, type OwnProgram } from "../tools/index.ts";
import {
  dqliteCluster,
  etcdCluster,
  nodeNamed,
  ownKeys,
  recordNode,
  roleEnvironment,
  startDataBytes,
  stopMember,
  storeDefaults,
  STORES,
  withApiServers,
  type Cluster,
  type ClusterNode,
  type Credentials,
  type PlatformFeature,
  type ProvisionOptions,
  type StoreCluster,
  type System,
} from "../store/index.ts";
import { definePlatform } from "./define-platform.ts";
import { hostOf, portsOf, type NodeGroup, type NodeRequest, type Nodes } from "./nodes.ts";
import { onAnyCluster } from "./on-any-cluster.ts";
import { asStatefulSet, asStaticPods } from "./on-kind.ts";
import { onMachines } from "./on-machines.ts";
import type { Access, Member, Platform, Site } from "./platform.ts";

interface Runtime {
  readonly features: readonly PlatformFeature[];
  readonly createNodes: (request: NodeRequest) => Promise<Nodes>;
}

function runtimeOf({ runsAs }: Member): Runtime {
  if ("staticPod" in runsAs) return { features: ["pods", "files", "machines", "power"], createNodes: asStaticPods };
  if ("container" in runsAs)
    return { features: ["containers", "services", "files", "machines"], createNodes: onMachines };
  if (!("statefulSet" in runsAs))
    return { features: ["services", "files", "machines", "power"], createNodes: onMachines };
  const { namespace } = runsAs;
  return namespace === undefined
    ? { features: ["pods"], createNodes: async (request) => onAnyCluster(request, runsAs) }
    : { features: ["pods", "files"], createNodes: async (request) => asStatefulSet(request, namespace) };
}

function isRebooted(member: Member): boolean {
  const { features } = runtimeOf(member);
  return features.includes("services") && features.includes("power");
}

/** Derives what a drill needs to know about a platform. @throws the errors of `definePlatform`. */
export function systemOf(platform: Platform): System {
  const { kind, member, members, secondCluster, spares = [], store, workloadKind = "keys" } = definePlatform(platform);
  const { features } = runtimeOf(member);
  const [isOnKind, isOnAnyCluster] = [features.includes("pods"), !features.includes("files")];
  const programs = Object.entries(platform.programs).map(([name, source]) => ({
    name,
    source: Object(source) as Exclude<typeof source, string>,
  }));
  const { cliSyntax, electionTimeoutMs, rejectionMessages } = STORES[store];
  const { settings, unsupported } = storeDefaults(store, workloadKind);
  const system: System = {
    id: platform.name,
    features: [
      store,
      ...features,
      ...(workloadKind === "keys" ? (["keys"] as const) : []),
      ...("staticPod" in member.runsAs && workloadKind === "objects" ? (["kubeadm"] as const) : []),
      ...(member.disk ? (["small-disk"] as const) : []),
    ],
    programs: [
      ...programs.map(({ name }) => name),
      ...(isOnKind ? ["kind", "kubectl"] : []),
      ...("staticPod" in member.runsAs && !("crictl" in platform.programs) ? ["crictl"] : []),
      ...(member.upgrade ? ["etcd@next"] : []),
    ],
    versions: Object.fromEntries(
      programs.flatMap(({ name, source }) => ("version" in source ? [[name, source.version]] : [])),
    ),
    ownPrograms: Object.fromEntries(
      programs.flatMap(({ name, source }): [string, OwnProgram][] => {
        // Convert a URL, since the source is sent to another process as JSON.
        if ("file" in source)
          return [[name, { file: source.file instanceof URL ? fileURLToPath(source.file) : source.file }]];
        return "image" in source || "url" in source ? [[name, source]] : [];
      }),
    ),
    flags: platform.etcdFlags ?? [],
    isRebooted: isRebooted(member),
    files: platform.files,
    addresses: platform.addresses,
    dataDir: features.includes("machines") ? member.dataDir : undefined,
    // In a pod, a runbook calls the image's programs, whose version is not known.
    cliSyntax: {
      programs: Object.fromEntries(
        Object.entries(cliSyntax.programs).filter(([name]) => !isOnKind && name in platform.programs),
      ),
    },
    needs: [
      ...(isOnKind
        ? ["containers" as const]
        : features.includes("containers")
          ? ["own-engines" as const]
          : member.disk
            ? ["own-disks" as const]
            : []),
      ...(platform.addresses ? ["own-addresses" as const] : []),
    ],
    images: isOnKind ? kindImagesOf(platform) : [],
    nodeNames: [...members, ...spares],
    memberNames: members,
    workerNames: Array.from({ length: kind?.workers ?? 0 }, (_, index) => `worker-${index}`),
    electionTimeoutMs: platform.electionTimeoutMs ?? electionTimeoutMs,
    secondCluster:
      secondCluster === undefined ? null : { name: secondCluster.name, memberNames: secondCluster.members },
    rejectionMessages,
    unsupported: {
      ...unsupported,
      ...(!mayHash(platform) && { "state-hash": TOO_LARGE_TO_HASH }),
      ...(isOnAnyCluster && { "cpu-wait": "the Kubernetes API does not show whether a node is overloaded" }),
    },
    settings: { ...settings, ...settingsForSize(startDataBytes(platform.data)), ...platform.settings },
    ...(platform.data && {
      data: { ...platform.data, machines: members.length + spares.length, limit: dataLimitOf(platform) },
      withData: (data) => systemOf({ ...platform, data }),
    }),
    provision: async (options) => provision(platform, system.settings.steadyWithinMs ?? START_TIMEOUT_MS, options),
  };
  return system;
}

/** Lists the images that the host must have before it starts kind. */
function kindImagesOf({ kind = {}, member, members }: Platform): readonly string[] {
  const { images = [], podImages = [], version } = kind;
  const loadBalancerImages = "staticPod" in member.runsAs && members.length > 1 ? [LOAD_BALANCER_IMAGE] : [];
  return [kindNodeImage(version), ...loadBalancerImages, ...images, ...podImages];
}

function dataLimitOf({ etcdFlags = [], member: { disk } }: Platform): NonNullable<System["data"]>["limit"] {
  const quota = /--quota-backend-bytes=(\d+)/.exec(etcdFlags.join(" "))?.[1];
  // A small disk also holds the WAL, and a second copy during a restore.
  const limits = [
    ...(quota === undefined ? [] : [{ bytes: Number(quota) / 1.05, setting: "--quota-backend-bytes in flags" }]),
    ...(disk === undefined ? [] : [{ bytes: disk.bytes / 4, setting: "the size of the members' disk" }]),
  ];
  return limits.sort((a, b) => a.bytes - b.bytes)[0];
}

/** A member applies no write while it hashes (server/storage/mvcc/kvstore.go). With 4 GB, that took two minutes. */
function mayHash(platform: Platform): boolean {
  return startDataBytes(platform.data) <= 20e6;
}

/** Scales timeouts with the data size, because each member reads all its data at startup. */
function settingsForSize(bytes: number): System["settings"] {
  const timeoutMs = Math.round(60_000 * (1 + bytes / 1e9));
  return bytes === 0 ? {} : { steadyWithinMs: timeoutMs, convergeWithinMs: timeoutMs, restartWithinMs: timeoutMs };
}

const START_TIMEOUT_MS = 30_000;
/** The timeout for a graceful stop. An API server waits up to a minute for open requests. */
const STOP_TIMEOUT_MS = 75_000;

async function provision(platform: Platform, startTimeoutMs: number, options: ProvisionOptions): Promise<Cluster> {
  const { clusterName = platform.store, member, members, secondCluster, spares = [] } = platform;
  const { recorder, run } = options;
  const groups: NodeGroup[] = [{ name: clusterName, members, spares, member, recorder }];
  if (secondCluster !== undefined)
    groups.push({
      ...secondCluster,
      member: secondCluster.member ?? member,
      spares: [],
      recorder: recorderOfSecondCluster(recorder, secondCluster.name),
    });
  await using cleanup = new AsyncDisposableStack();
  const request = { ...options, platform, groups, cleanup };
  const created = await runtimeOf(member).createNodes(request);
  const nodesOf = (group: NodeGroup): readonly ClusterNode[] =>
    [...group.members, ...group.spares].map((name) => nodeNamed(created.nodes, name));
  for (const group of groups) for (const node of nodesOf(group)) recordNode(node, { run, recorder: group.recorder });
  const site = siteOf(created, request);
  const access = await setUp(platform, site, created.nodes, startTimeoutMs, run);

  const [first, second = null] = await Promise.all(
    groups.map(async (group) =>
      cleanup.use(await connect(request, { ...created, nodes: nodesOf(group) }, group, access)),
    ),
  );
  await writeStartData(first as Cluster, platform.data?.gigabytes ?? 0, run);
  const { inventory } = platform;
  const resources = cleanup.move();
  return {
    ...(first as Cluster),
    secondCluster: second,
    inventory: inventory && (async (node) => inventory(site, node)),
    leftRunning: () => created.leftRunning?.() ?? [],
    [Symbol.asyncDispose]: async () => resources.disposeAsync(),
  };
}

function siteOf({ machines, workstation, ...nodes }: Nodes, { platform, programs, run }: NodeRequest): Site {
  const refuse = (message: string): never => {
    throw new DrillError("usage", "setup", message);
  };
  const hosts = machines.map((machine) => hostOf(machine, run));
  return {
    runId: run.runId,
    programs,
    snapshot: platform.data?.snapshot,
    dataBytes: startDataBytes(platform.data),
    nodes: hosts,
    node: (name) => hosts.find((host) => host.name === name) ?? refuse(`site.node: there is no machine ${name}`),
    workstation: hostOf(workstation, run),
    namespace: nodes.namespace ?? "default",
    kubectl: nodes.kubectl ?? (async () => refuse("site.kubectl is for members in pods. Run kubectl on a node")),
    startContainer: nodes.startContainer ?? (async () => refuse("site.startContainer is for members in static pods")),
  };
}

/** Runs the platform's `setup`, and waits until the members run. What it starts is recorded as the harness's doing. */
async function setUp(
  platform: Platform,
  site: Site,
  nodes: readonly ClusterNode[],
  timeoutMs: number,
  run: RunContext,
): Promise<Access> {
  await using attribution = new AsyncDisposableStack();
  for (const { machine } of nodes) attribution.use(machine.attributeShellsTo?.("harness"));
  const access = await platform.setup(site);
  const { apiServer = {} } = platform.member;
  const findStopped = (): readonly string[] =>
    nodes
      .filter(({ initialRole }) => initialRole === "member")
      .flatMap(({ machine, name, process }) =>
        [process, ...("service" in apiServer ? [String(apiServer.service)] : [])].flatMap((service) =>
          machine.isRunning(service) ? [] : `${service} on ${name}`,
        ),
      );
  if (await waitUntil(run, timeoutMs, () => findStopped().length === 0, 10)) return access;
  const message = `${findStopped().join(", ")} did not run ${formatMs(timeoutMs)} after the setup of ${platform.name}`;
  throw new DrillError("environment", "setup", `${message}. The logs are in the run's evidence/nodes folder.`);
}

/** Opens the clients of one cluster. */
async function connect(
  { groups, platform, programs, run }: NodeRequest,
  { expose, nodes, restart, workers = [], workstation }: Nodes,
  group: NodeGroup,
  access: Access | undefined,
): Promise<Cluster> {
  const { member, name } = group;
  const { apiServer, fatal, upgrade } = member;
  const ports = portsOf(platform, member);
  const credentialsOf = (field: keyof Access): Credentials => {
    const credentials = access?.[field];
    if (credentials?.authority && credentials.certificate && credentials.key) return credentials;
    throw new DrillError(
      "usage",
      "setup",
      `the setup of ${platform.name} must return { ${field}: { authority, certificate, key } }`,
    );
  };
  const exposedUrls = await expose?.(group.members, ports.client);
  const dialUrlOf = (node: ClusterNode): string => exposedUrls?.[nodes.indexOf(node)] ?? node.clientUrl;
  let cluster: StoreCluster =
    platform.store === "dqlite"
      ? dqliteCluster(nodes, workstation, run)
      : etcdCluster({ name, nodes, workstation, dialUrlOf, client: credentialsOf("etcd"), mayHash: mayHash(platform) });
  if (platform.workloadKind === "objects" && group === groups[0]) {
    const apiPods =
      apiServer && "statefulSet" in apiServer ? nodes.map((_, index) => `${apiServer.statefulSet}-${index}`) : [];
    const apiUrls = await expose?.(apiPods, ports.api);
    const apiUrlOf = (node: ClusterNode): string =>
      apiUrls?.[nodes.indexOf(node)] ?? `https://${node.machine.address}:${ports.api}`;
    cluster = await withApiServers({ store: cluster, apiUrlOf, admin: credentialsOf("api"), run });
    if (platform.store === "dqlite") cluster = { ...cluster, openMemberClient: null };
  }
  const { isFatalLogLine } = cluster;
  const clusterVariables = groups.length > 1 && {
    CLUSTER: name,
    CLUSTER_ENDPOINTS: nodes.map((node) => node.clientUrl).join(","),
  };
  return {
    ...cluster,
    workers,
    // An API server changes its own keys all the time.
    ...((platform.store !== "etcd" || (apiServer ?? access?.api) !== undefined) && { contents: ownKeys(cluster, run) }),
    isFatalLogLine: (line) => isFatalLogLine(line) || line.search(fatal ?? /(?!)/) >= 0,
    roleEnvironment: (bindings) => ({ ...roleEnvironment(bindings, [...nodes, ...workers]), ...clusterVariables }),
    restart: async (nodeName) => {
      const node = nodeNamed(nodes, nodeName);
      if (restart !== undefined) return restart(node);
      const { machine, process } = node;
      if (!machine.isRunning(process)) {
        const message = `${nodeName}: ${process} does not run as its service. It exited, or the runbook started it by hand`;
        throw new DrillError("environment", "rolling-restart", message);
      }
      // The API server stops first, because it hangs without its store.
      const services = [...(apiServer && "service" in apiServer ? [apiServer.service] : []), process];
      if (isRebooted(member)) return machine.reboot?.(services);
      // Restart the API server too. Otherwise its cache would answer reads and hide data that the store has lost.
      for (const service of services) await stopMember({ ...node, process: service }, run, STOP_TIMEOUT_MS);
      for (const service of services.toReversed()) await machine.start(service, "harness");
    },
    startUpgraded:
      upgrade === undefined || programs["etcd-next"] === undefined
        ? undefined
        : async (nodeName) => {
            const { machine, process } = nodeNamed(nodes, nodeName);
            if (!(await upgrade(hostOf(machine, run)))) return false;
            await machine.start(process, "harness");
            return true;
          },
  };
}

/** The size of each generated value: half of etcd's default request size limit. */
const VALUE_BYTES = 750_000;
const WRITE_TIMEOUT_MS = 30_000;

async function writeStartData(cluster: Cluster, gigabytes: number, { clock, signal }: RunContext): Promise<void> {
  if (gigabytes === 0) return;
  await using client = (cluster.openMemberClient ?? cluster.openClient)(cluster.nodes[0]?.name ?? "", {
    timeoutMs: WRITE_TIMEOUT_MS,
  });
  for (let keyIndex = 0, lastAckMs = clock.nowMs(); keyIndex * VALUE_BYTES < gigabytes * 1e9; signal.throwIfAborted()) {
    const value = randomBytes(VALUE_BYTES * 0.75).toString("base64");
    const { outcome, reason } = await client.put(`drillbook/start/${keyIndex}`, value);
    if (outcome === "acknowledged") [keyIndex, lastAckMs] = [keyIndex + 1, clock.nowMs()];
    else if (clock.nowMs() - lastAckMs < WRITE_TIMEOUT_MS) await clock.sleep(100, signal);
    else throw new DrillError("environment", "provision", `the start data cannot be written: ${reason}`);
  }
}
