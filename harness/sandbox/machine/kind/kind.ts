/** A Kubernetes cluster whose nodes are containers, made by the unmodified `kind` (https://kind.sigs.k8s.io). */
import { createHash } from "node:crypto";
import { mkdir, rm } from "node:fs/promises";
import { join } from "node:path";
import { exec, DrillError, RUN_LABEL_VARIABLE, waitUntil, type RunContext } from "../../../core/index.ts";
import { prepareFolderForKind } from "../confinement/confinement.ts";
import {
  engineEnvironment,
  RUN_LABEL,
  runDocker,
  type DockerNetwork,
  type EngineAddress,
} from "../containers/engine.ts";
import { builtImageReference, kindNodeImage, LOAD_BALANCER_IMAGE, PROXY_VARIABLES } from "../../programs/index.ts";
import { makeRunNetwork } from "../containers/run-network.ts";
import { awaitBoot } from "./await-boot.ts";
import { awaitDockerCalls, installDockerWrapper, recordedArguments, type KindContainer } from "./docker-wrapper.ts";
import { disablePanicMode } from "./load-balancer.ts";
import { loadImages, localImageName } from "./load-images.ts";

/** The timeout for creating one control plane node, which takes one to two minutes on two cores. */
const CREATE_TIMEOUT_MS = 300_000;
const KUBECTL_TIMEOUT_MS = 180_000;
const CONTAINER_POLL_MS = 500;

export interface KindClusterOptions {
  readonly run: RunContext;
  /** The Docker engine. Null is an error, because kind needs Docker. */
  readonly engine: EngineAddress | null;
  readonly programs: Readonly<Record<string, string>>;
  /** The host names of the control planes. Default: `master-0`. */
  readonly controlPlanes?: readonly string[];
  /** The host names of the workers. Default: none. */
  readonly workers?: readonly string[];
  /** The version of Kubernetes. Default: `DEFAULT_KUBERNETES`. */
  readonly version?: string | undefined;
  /** What each control plane has before kubeadm runs: content by absolute path. Default: nothing. */
  readonly files?: Readonly<Record<string, string>> | undefined;
  /** The drill's network. Default: a new one that is open, for a cluster that is no part of a drill. */
  readonly network?: DockerNetwork | undefined;
  /** Images of the engine to load into every node. Default: none. */
  readonly podImages?: readonly string[] | undefined;
  /** Wraps the import of `podImages` into the first cluster. Default: the import is not timed. */
  readonly timeImport?: ((task: () => Promise<void>) => Promise<void>) | undefined;
  /** The volume type of the default StorageClass. Default: `hostPath`. */
  readonly volumeType?: string | undefined;
  /** With one control plane: whether the nodes call it by its address instead of a name. Default: false. */
  readonly callsApiByAddress?: boolean | undefined;
  /** Whether to wait until the control planes are Ready. Default: true. */
  readonly awaitsNodes?: boolean;
  /** Further machines that the nodes know by name. Default: none. */
  readonly hosts?: readonly { readonly name: string; readonly address: string }[];
  /** Extra fields for kind's configuration file, e.g. `kubeadmConfigPatches`. Default: none. */
  readonly config?: object | undefined;
}

/** One node of a kind cluster. */
export interface KindNode {
  /** The host name, which is also the name of the Node object. */
  readonly name: string;
  /** The IP address at which the host reaches the node. */
  readonly address: string;
  /** A further name in Docker's DNS. */
  readonly alias?: string | undefined;
  readonly confinementFolder: string;
  /** The id of the node's Docker container. It appears in the cgroup path of every process on the node. */
  containerId: string;
  /** The host PID of the node's systemd. It must be updated whenever the container restarts. */
  pid: number;
  /** Starts a new container for a node that was deleted. It has the same name and address, and kubeadm has not run on it. */
  recreate(): Promise<void>;
}

/**
 * A running kind cluster, with the fields of its first node. Its containers and network carry the run's label, so the
 * run's cleanup removes them.
 */
export interface KindCluster extends KindNode {
  /** The control planes, then the workers. */
  readonly nodes: readonly KindNode[];
  readonly engine: EngineAddress;
  readonly network: DockerNetwork;
  readonly kubeconfig: string;
  kubectl(args: readonly string[], input?: string): Promise<string>;
  /** The URL of the API: the load balancer's, or the only control plane's. */
  readonly server: string;
  /** Undefined with a single control plane. */
  readonly loadBalancerAddress: string | undefined;
  /** Creates the cluster anew, with the same names, addresses and images. Delete all nodes first. `nodes` then has the new ones. */
  createAgain(): Promise<void>;
}

/** What the steps of creating a cluster share. */
interface Setup extends KindClusterOptions {
  readonly engine: EngineAddress;
  readonly network: DockerNetwork;
  readonly clusterName: string;
  /** Holds the wrapper of `docker`. */
  readonly folder: string;
  readonly confinementFolder: string;
  readonly kubeconfig: string;
}

const FIRST_ADDRESS_BY_ROLE = { "control-plane": 11, worker: 21 };
const LOAD_BALANCER_ADDRESS = 100;
const API_PORT = 6443;

/** The boot.sh of the node's image runs the programs in this folder, and fails without them. */
const CONFINEMENT_MOUNT = "/kind/drillbook/confinement";

/** The name of the load balancer or the only control plane in Docker's DNS. kubeadm puts it into every certificate of an API server. */
const API_ALIAS = "kubernetes";

interface PlannedNode extends KindContainer {
  readonly role: keyof typeof FIRST_ADDRESS_BY_ROLE;
}

/** Creates a kind cluster. @throws DrillError `environment` if kind fails. */
export async function createKindCluster(options: KindClusterOptions): Promise<KindCluster> {
  const { controlPlanes = ["master-0"], files = {}, hosts = [], run, workers = [] } = options;
  const setup = await prepareSetup(options);
  const { engine, folder, kubeconfig, network } = setup;

  const plannedNodes = [...planNodes(setup, "control-plane", controlPlanes), ...planNodes(setup, "worker", workers)];
  const loadBalancer = {
    name: "api",
    container: loadBalancerContainerOf(setup),
    address: network.address(LOAD_BALANCER_ADDRESS),
    alias: API_ALIAS,
  };
  const confinementVolume = `--volume=${setup.confinementFolder}:${CONFINEMENT_MOUNT}:ro`;
  await installDockerWrapper(folder, {
    client: engine.client,
    flags: ["--label", `${RUN_LABEL}=${run.runId}`, confinementVolume, ...network.containerFlags],
    containers: [...plannedNodes, loadBalancer],
    hosts: [...plannedNodes, ...hosts],
    files,
    images: { [LOAD_BALANCER_IMAGE]: await localImageName(engine, LOAD_BALANCER_IMAGE) },
  });

  await createNodes(setup, plannedNodes);

  const nodes = await Promise.all(plannedNodes.map(async (planned) => openNode(setup, planned)));
  const [firstNode] = nodes;
  if (firstNode === undefined) throw new RangeError("a cluster needs a control plane");

  const createAgain = async (): Promise<void> => {
    if (hasLoadBalancer(setup)) await runDocker(engine, ["rm", "--force", "--volumes", loadBalancer.container]);
    // kind would merge the new cluster into the old file.
    await rm(kubeconfig);

    await createNodes({ ...setup, timeImport: undefined }, plannedNodes);
    for (const node of nodes) Object.assign(node, await inspectContainer(engine, node.container));
  };

  const apiHost = hasLoadBalancer(setup) ? loadBalancer : firstNode;
  return {
    ...firstNode,
    nodes,
    engine,
    network,
    kubeconfig,
    kubectl: async (args, input = "") => runTool(setup, "kubectl", args, { input, timeout: KUBECTL_TIMEOUT_MS }),
    server: `https://${apiHost.address}:${API_PORT}`,
    loadBalancerAddress: apiHost === loadBalancer ? loadBalancer.address : undefined,
    createAgain,
  };
}

async function prepareSetup(options: KindClusterOptions): Promise<Setup> {
  const { engine, run } = options;
  if (engine === null) {
    throw new DrillError("environment", "provision", "kind needs a Docker engine: --substrate docker");
  }

  const folder = join(run.workDir, "kind");
  await mkdir(folder, { recursive: true, mode: 0o700 });

  // Use a hash of the run id, because host names have at most 63 characters.
  const clusterName = `drill-${createHash("sha256").update(run.runId).digest("hex").slice(0, 8)}`;
  const openNetwork = { name: `drillbook-${run.runId}`, allowOutside: true };
  const network = options.network ?? (await makeRunNetwork(engine, run.runId, openNetwork));
  const confinementFolder = await prepareFolderForKind(run);
  return {
    ...options,
    engine,
    network,
    clusterName,
    folder,
    confinementFolder,
    kubeconfig: join(folder, "kubeconfig"),
  };
}

function hasLoadBalancer({ controlPlanes = [] }: Setup): boolean {
  return controlPlanes.length > 1;
}

function loadBalancerContainerOf({ clusterName }: Setup): string {
  return `${clusterName}-external-load-balancer`;
}

function planNodes(setup: Setup, role: PlannedNode["role"], names: readonly string[]): PlannedNode[] {
  const { clusterName, network } = setup;

  return names.map((name, index) => ({
    role,
    name,
    container: `${clusterName}-${role}${index === 0 ? "" : index + 1}`,
    address: network.address(FIRST_ADDRESS_BY_ROLE[role] + index),
    alias: role === "control-plane" && !hasLoadBalancer(setup) ? API_ALIAS : undefined,
  }));
}

/** kind starts and awaits these containers itself, so Testcontainers has no part in them. */
async function createNodes(setup: Setup, plannedNodes: readonly PlannedNode[]): Promise<void> {
  const image = await localImageName(setup.engine, builtImageReference(kindNodeImage(setup.version)));
  const wait = setup.awaitsNodes === false ? "0s" : "3m";
  const args = ["create", "cluster", "--name", setup.clusterName, "--image", image, "--wait", wait, "--config", "-"];
  const nodes = plannedNodes.map(({ role }) => ({ role }));
  const config = { kind: "Cluster", apiVersion: "kind.x-k8s.io/v1alpha4", nodes, ...configOf(setup) };

  const creation = runTool(setup, "kind", args, {
    input: JSON.stringify(config),
    timeout: nodes.length * CREATE_TIMEOUT_MS,
  });
  // kind restarts containerd after it has patched its configuration, which would break an import.
  if ("containerdConfigPatches" in config || "containerdConfigPatchesJSON6902" in config) await creation;

  const failure = new AbortController();
  const imported = importPodImages(setup, plannedNodes, AbortSignal.any([setup.run.signal, failure.signal]));
  await Promise.allSettled([creation.catch(() => failure.abort()), imported]);

  // If kind has failed, its error also explains that of the import.
  await creation;
  await imported;

  if (hasLoadBalancer(setup)) await disablePanicMode(setup.engine, loadBalancerContainerOf(setup));

  const { volumeType } = setup;
  if (volumeType === undefined) return;

  const annotate = ["annotate", "storageclass", "standard", `defaultVolumeType=${volumeType}`];
  await runTool(setup, "kubectl", annotate, { input: "", timeout: KUBECTL_TIMEOUT_MS });
}

/** Begins as soon as containerd runs on the nodes, because kubeadm then spends much of its time waiting. */
async function importPodImages(setup: Setup, nodes: readonly PlannedNode[], signal: AbortSignal): Promise<void> {
  const { engine, podImages = [], run, timeImport = async (task) => task() } = setup;
  if (podImages.length === 0) return;

  for (const { container, name } of nodes) {
    let pid = 0;
    const isRunning = async (): Promise<boolean> => {
      const state = await inspectContainer(engine, container).catch(() => undefined);
      pid = state?.pid ?? 0;
      return pid > 0;
    };

    if (!(await waitUntil({ ...run, signal }, CREATE_TIMEOUT_MS, isRunning, CONTAINER_POLL_MS))) {
      throw new DrillError("environment", "provision", `kind did not start the container of ${name}`);
    }
    await awaitBoot({ name, pid });
  }

  await timeImport(async () => {
    for (const { container } of nodes) await loadImages(engine, container, podImages, signal);
  });
}

/**
 * kind would let all nodes call the API under the name of a container. No user's runbook knows that name, so a new
 * certificate would lack it.
 */
function configOf(setup: Setup): object {
  const { config = {} } = setup;
  const endpoint = `${apiHostOf(setup)}:${API_PORT}`;

  const endpointPatches = [
    { kind: "ClusterConfiguration", controlPlaneEndpoint: endpoint },
    { kind: "JoinConfiguration", discovery: { bootstrapToken: { apiServerEndpoint: endpoint } } },
  ].map((patch) => JSON.stringify(patch));

  const { kubeadmConfigPatches: patches = [] } = config as { kubeadmConfigPatches?: string[] };
  return { ...config, kubeadmConfigPatches: [...endpointPatches, ...patches] };
}

function apiHostOf(setup: Setup): string {
  const { callsApiByAddress, network } = setup;
  if (hasLoadBalancer(setup)) return network.address(LOAD_BALANCER_ADDRESS);

  return callsApiByAddress ? network.address(FIRST_ADDRESS_BY_ROLE["control-plane"]) : API_ALIAS;
}

async function runTool(
  { engine, folder, kubeconfig, network, programs, run }: Setup,
  program: "kind" | "kubectl",
  args: readonly string[],
  options: { readonly input: string; readonly timeout: number },
): Promise<string> {
  const env = {
    ...process.env,
    // kind would pass them on to the nodes.
    ...Object.fromEntries(PROXY_VARIABLES.map((name) => [name, ""])),
    ...engineEnvironment(engine),
    [RUN_LABEL_VARIABLE]: run.runId,
    KIND_EXPERIMENTAL_DOCKER_NETWORK: network.name,
    KUBECONFIG: kubeconfig,
    PATH: `${folder}:${process.env["PATH"] ?? ""}`,
  };

  try {
    return await exec(programs[program] ?? program, args, { ...options, env, cancelSignal: run.signal });
  } catch (cause) {
    await awaitDockerCalls(folder);
    run.signal.throwIfAborted();

    const { stderr = "" } = cause as { stderr?: string };
    const lines = stderr.trim().split("\n");
    // kubeadm's error comes before a long stack trace.
    const reason = lines.findLast((line) => line.startsWith("error")) ?? lines.slice(-6).join("\n");
    const message = `${program} ${args.slice(0, 2).join(" ")}: ${reason}`;
    throw new DrillError("environment", "provision", message, { cause });
  }
}

async function openNode(setup: Setup, planned: KindContainer): Promise<KindNode & KindContainer> {
  const { container } = planned;
  const { confinementFolder, engine, folder, podImages = [], run } = setup;

  const recreate = async (): Promise<void> => {
    await runDocker(engine, await recordedArguments(folder, container));
    Object.assign(node, await inspectContainer(engine, container));

    await awaitBoot(node);
    await loadImages(engine, container, podImages, run.signal);
  };

  const node = { ...planned, confinementFolder, recreate, ...(await inspectContainer(engine, container)) };
  return node;
}

async function inspectContainer(
  engine: EngineAddress,
  container: string,
): Promise<Pick<KindNode, "containerId" | "pid">> {
  const output = await runDocker(engine, ["inspect", "--format={{.Id}} {{.State.Pid}}", container]);
  const [containerId = "", pid = ""] = output.split(" ");
  return { containerId, pid: Number(pid) };
}
