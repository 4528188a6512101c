/** A Kubernetes cluster whose nodes are containers, made by the unmodified `kind` (https://kind.sigs.k8s.io). */
import { createHash } from "node:crypto";
import { mkdir, writeFile } from "node:fs/promises";
import { join } from "node:path";
import { exec, DrillError, RUN_LABEL_VARIABLE, type RunContext } from "../../core/index.ts";
import {
  engineEnvironment,
  makeRunNetwork,
  RUN_LABEL,
  runDocker,
  type DockerNetwork,
  type EngineAddress,
} from "../containers/engine.ts";
import type { Machine } from "../substrate.ts";
import { builtImageReference, KIND_NODE_IMAGE } from "../../tools/index.ts";

/** The timeout for creating one control plane node, which takes one to two minutes on two cores. */
const CREATE_TIMEOUT_MS = 300_000;
const KUBECTL_TIMEOUT_MS = 180_000;

export interface KindOptions {
  readonly run: RunContext;
  /** The Docker engine. Null is an error, because kind needs Docker. */
  readonly engine: EngineAddress | null;
  readonly programs: Readonly<Record<string, string>>;
  /** The number of control plane nodes. Default: 1. */
  readonly nodeCount?: number;
  /** Extra fields for kind's configuration file, e.g. `kubeadmConfigPatches`. Default: none. */
  readonly config?: object;
}

/** One node of a kind cluster. */
export interface KindNode {
  /** The host name, which is also the name of the Node object. */
  readonly name: string;
  /** The IP address at which the host reaches the node. */
  readonly address: string;
  /** The id of the node's Docker container. It appears in the cgroup path of every process on the node. */
  readonly containerId: string;
  /** The host PID of the node's systemd. It must be updated whenever the container restarts. */
  pid: number;
  /** The node's file system, as seen from the host. */
  readonly rootDir: string;
}

/**
 * A running kind cluster, with the fields of its first node. Its containers and network carry the run's label, so the
 * run's cleanup removes them.
 */
export interface KindCluster extends KindNode {
  readonly nodes: readonly KindNode[];
  readonly engine: EngineAddress;
  readonly network: DockerNetwork;
  readonly kubeconfig: string;
  kubectl(args: readonly string[], input?: string): Promise<string>;
  /** Makes the Kubernetes API reachable from the given machine, and returns its URL there. */
  connectTo(workstation: Machine): Promise<string>;
}

/** Creates a kind cluster and waits until its nodes are ready. @throws DrillError `environment` if kind fails. */
export async function createKindCluster({
  config,
  nodeCount = 1,
  engine,
  programs,
  run,
}: KindOptions): Promise<KindCluster> {
  if (engine === null)
    throw new DrillError("environment", "provision", "kind needs a Docker engine: --substrate docker");
  const folder = join(run.workDir, "kind");
  await mkdir(folder, { recursive: true, mode: 0o700 });
  // Use a hash of the run id, because host names have at most 63 characters.
  const clusterName = `drill-${createHash("sha256").update(run.runId).digest("hex").slice(0, 8)}`;
  const network = await makeRunNetwork(engine, run.runId, { name: `drillbook-${run.runId}-kind`, isInternal: false });
  const hosts = Array.from({ length: nodeCount }, (_, index) => ({
    name: `master-${index}`,
    container: `${clusterName}-control-plane${index === 0 ? "" : index + 1}`,
    address: network.address(index + 1),
  }));
  const loadBalancer = {
    name: "api",
    container: `${clusterName}-external-load-balancer`,
    address: network.address(100),
  };
  // kind has no option for labels, addresses or host names, so a `docker` wrapper on PATH sets them.
  const dockerWrapperScript = `#!/bin/bash
docker=$(PATH=\${PATH#*:} command -v '${engine.client}')
[ "$1" = run ] || exec "$docker" "$@"
args=(run --label '${RUN_LABEL}=${run.runId}')
while shift && [ $# -gt 0 ]; do
  case "$1 $2" in
${[...hosts, loadBalancer].map(({ address, container, name }) => `  "--hostname ${container}") args+=(--hostname ${name} --ip ${address}); shift ;;`).join("\n")}
  *) args+=("$1") ;;
  esac
done
exec flock --shared "$0" "$docker" "\${args[@]}"
`;
  await writeFile(join(folder, "docker"), dockerWrapperScript, { mode: 0o755 });
  const kubeconfig = join(folder, "kubeconfig");
  const environment = {
    ...process.env,
    ...engineEnvironment(engine),
    [RUN_LABEL_VARIABLE]: run.runId,
    KIND_EXPERIMENTAL_DOCKER_NETWORK: network.name,
    KUBECONFIG: kubeconfig,
    PATH: `${folder}:${process.env["PATH"] ?? ""}`,
  };
  const runTool = async (program: string, args: readonly string[], timeoutMs: number, input = ""): Promise<string> => {
    const options = { env: environment, input, timeout: timeoutMs, cancelSignal: run.signal };
    try {
      return await exec(programs[program] ?? program, args, options);
    } catch (cause) {
      // Wait for kind's `docker` calls, which hold this lock. One could otherwise create a container after cleanup.
      await exec("flock", ["--wait=60", join(folder, "docker"), "true"]).catch(() => {});
      run.signal.throwIfAborted();
      const stderrTail = ((cause as { stderr?: string }).stderr ?? "").trim().split("\n").slice(-6).join("\n");
      throw new DrillError("environment", "provision", `${program} ${args.slice(0, 2).join(" ")}: ${stderrTail}`, {
        cause,
      });
    }
  };
  const nodeConfigs = hosts.map(() => ({ role: "control-plane" }));
  const image = builtImageReference(KIND_NODE_IMAGE);
  await runTool(
    "kind",
    ["create", "cluster", "--name", clusterName, "--image", image, "--wait", "3m", "--config", "-"],
    nodeCount * CREATE_TIMEOUT_MS,
    JSON.stringify({ kind: "Cluster", apiVersion: "kind.x-k8s.io/v1alpha4", nodes: nodeConfigs, ...config }),
  );
  const inspectNode = async ({ address, container, name }: typeof loadBalancer): Promise<KindNode> => {
    const format = "--format={{.Id}} {{.State.Pid}}";
    const [containerId = "", pid = ""] = (await runDocker(engine, ["inspect", format, container])).split(" ");
    const node = {
      name,
      address,
      containerId,
      pid: Number(pid),
      get rootDir(): string {
        return `/proc/${node.pid}/root`;
      },
    };
    return node;
  };
  const nodes = await Promise.all(hosts.map(inspectNode));
  const [firstNode] = nodes;
  if (firstNode === undefined) throw new RangeError("a cluster needs a control plane");
  return {
    ...firstNode,
    nodes,
    engine,
    network,
    kubeconfig,
    kubectl: async (args, input) => runTool("kubectl", args, KUBECTL_TIMEOUT_MS, input),
    connectTo: async (workstation) => {
      // kind has its own Docker network, so also connect its API endpoint to the network of the drill's machines.
      const address = workstation.address.replace(/\d+$/, "200");
      const apiContainer = nodeCount === 1 ? firstNode.containerId : loadBalancer.container;
      await runDocker(engine, ["network", "connect", `--ip=${address}`, `drillbook-${run.runId}`, apiContainer]);
      return `https://${address}:6443`;
    },
  };
}
