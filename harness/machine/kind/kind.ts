/** A Kubernetes cluster whose nodes are containers, made by the unmodified `kind` (https://kind.sigs.k8s.io). */
import { createHash } from "node:crypto";
import { mkdir, readFile, writeFile } from "node:fs/promises";
import { dirname, join } from "node:path";
import { exec, DrillError, RUN_LABEL_VARIABLE, type RunContext } from "../../core/index.ts";
import {
  engineEnvironment,
  makeRunNetwork,
  RUN_LABEL,
  runDocker,
  type DockerNetwork,
  type EngineAddress,
} from "../containers/engine.ts";
import { builtImageReference, kindNodeImage } from "../../tools/index.ts";
import { loadImages } from "./load-images.ts";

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
  /** Default: 0. */
  readonly workers?: number | undefined;
  /** The version of Kubernetes. Default: kind's own. */
  readonly version?: string | undefined;
  /** What each control plane has before kubeadm runs: content by absolute path. Default: nothing. */
  readonly files?: Readonly<Record<string, string>> | undefined;
  /** The drill's network. Default: a new one that is open, for a cluster that is no part of a drill. */
  readonly network?: DockerNetwork | undefined;
  /** Images of the engine to load into every node. Default: none. */
  readonly podImages?: readonly string[] | undefined;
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
}

/** Creates a kind cluster and waits until its nodes are ready. @throws DrillError `environment` if kind fails. */
export async function createKindCluster(options: KindOptions): Promise<KindCluster> {
  const { config, engine, files = {}, nodeCount = 1, podImages = [], programs, run, version, workers = 0 } = options;
  if (engine === null)
    throw new DrillError("environment", "provision", "kind needs a Docker engine: --substrate docker");
  const folder = join(run.workDir, "kind");
  await mkdir(folder, { recursive: true, mode: 0o700 });
  // Use a hash of the run id, because host names have at most 63 characters.
  const clusterName = `drill-${createHash("sha256").update(run.runId).digest("hex").slice(0, 8)}`;
  const network =
    options.network ??
    (await makeRunNetwork(engine, run.runId, { name: `drillbook-${run.runId}`, allowOutside: true }));
  const hostsOf = (role: string, prefix: string, count: number, firstAddress: number) =>
    Array.from({ length: count }, (_, index) => ({
      role,
      name: `${prefix}-${index}`,
      container: `${clusterName}-${role}${index === 0 ? "" : index + 1}`,
      address: network.address(firstAddress + index),
    }));
  const hosts = [...hostsOf("control-plane", "master", nodeCount, 11), ...hostsOf("worker", "worker", workers, 21)];
  await mkdir(join(folder, "files"));
  for (const [path, content] of Object.entries(files)) {
    await mkdir(dirname(join(folder, "files", path)), { recursive: true });
    await writeFile(join(folder, "files", path), content, { mode: 0o600 });
  }
  // Docker adds a container's own name. With a second line for it, `hostname -i` would print the address twice.
  const hostFlagsOf = (own: string): string =>
    [...hosts, ...(options.hosts ?? [])]
      .flatMap(({ address, name }) => (name === own ? [] : `--add-host=${name}:${address}`))
      .join(" ");
  const loadBalancer = {
    name: "api",
    container: `${clusterName}-external-load-balancer`,
    address: network.address(100),
  };
  // kind has no option for labels, addresses or host names, so a `docker` wrapper on PATH sets them.
  const dockerWrapperScript = `#!/bin/bash
docker=$(PATH=\${PATH#*:} command -v '${engine.client}')
[ "$1" = run ] || exec "$docker" "$@"
args=(run --label '${RUN_LABEL}=${run.runId}' ${network.containerFlags.join(" ")})
while shift && [ $# -gt 0 ]; do
  case "$1 $2" in
${[...hosts, loadBalancer].map(({ address, container, name }) => `  "--hostname ${container}") args+=(--hostname ${name} --ip ${address} ${hostFlagsOf(name)}); container=$2; shift ;;`).join("\n")}
  *) args+=("$1") ;;
  esac
done
printf '%s\\0' "\${args[@]}" >"$0.$container"
flock --shared "$0" "$docker" "\${args[@]}" || exit
[[ $container != *-control-plane* ]] || "$docker" cp "\${0%/*}/files/." "$container:/"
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
    const execOptions = { env: environment, input, timeout: timeoutMs, cancelSignal: run.signal };
    try {
      return await exec(programs[program] ?? program, args, execOptions);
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
  const nodeConfigs = hosts.map(({ role }) => ({ role }));
  const image = builtImageReference(kindNodeImage(version));
  await runTool(
    "kind",
    ["create", "cluster", "--name", clusterName, "--image", image, "--wait", "3m", "--config", "-"],
    hosts.length * CREATE_TIMEOUT_MS,
    JSON.stringify({ kind: "Cluster", apiVersion: "kind.x-k8s.io/v1alpha4", nodes: nodeConfigs, ...config }),
  );

  for (const { container } of hosts) {
    await loadImages(engine, container, podImages, run.signal);
  }

  const inspectNode = async ({ address, container, name }: typeof loadBalancer): Promise<KindNode> => {
    const inspect = async (): Promise<Pick<KindNode, "containerId" | "pid">> => {
      const format = "--format={{.Id}} {{.State.Pid}}";
      const [containerId = "", pid = ""] = (await runDocker(engine, ["inspect", format, container])).split(" ");
      return { containerId, pid: Number(pid) };
    };
    const node = {
      name,
      address,
      ...(await inspect()),
      recreate: async (): Promise<void> => {
        await runDocker(engine, (await readFile(join(folder, `docker.${container}`), "utf8")).split("\0").slice(0, -1));
        const awaitBoot = "until systemctl is-active --quiet containerd; do sleep 0.2; done 2>/dev/null";
        await runDocker(engine, ["exec", container, "sh", "-c", awaitBoot]);
        await loadImages(engine, container, podImages, run.signal);
        Object.assign(node, await inspect());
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
    server: `https://${(nodeCount === 1 ? firstNode : loadBalancer).address}:6443`,
  };
}
