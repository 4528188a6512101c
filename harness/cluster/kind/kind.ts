/** A Kubernetes cluster whose node is a container, made by the unmodified `kind` (https://kind.sigs.k8s.io). */
import { execFile, type ExecFileException } from "node:child_process";
import { createHash } from "node:crypto";
import { mkdir, writeFile } from "node:fs/promises";
import { join } from "node:path";
import { promisify } from "node:util";
import { DrillError, RUN_LABEL_VARIABLE, type RunContext } from "../../core/index.ts";
import { engineEnvironment, makeRunNetwork, RUN_LABEL, runDocker, type EngineAddress } from "../../machine/index.ts";

/** The default image of kind 0.30. Without registry access, `npm run docker-engine -- kind-node` builds it. */
export const KIND_NODE_IMAGE = "kindest/node:v1.34.0";

/** Creating a cluster took 53 s on two cores, and twice that under load. */
const CREATE_TIMEOUT_MS = 300_000;
const KUBECTL_TIMEOUT_MS = 180_000;

export interface KindOptions {
  readonly run: RunContext;
  readonly engine: EngineAddress;
  readonly programs: Readonly<Record<string, string>>;
}

/** A running kind cluster. Its container and network carry the run's label, so the run's cleanup removes them. */
export interface KindCluster {
  readonly kubeconfig: string;
  /** The IP address at which the host reaches NodePorts. */
  readonly address: string;
  /** Part of the cgroup path of every process on the node. */
  readonly containerId: string;
  /** The node's file system, as seen from the host. */
  readonly rootDir: string;
  kubectl(args: readonly string[], input?: string): Promise<string>;
}

export async function createKindCluster({ engine, programs, run }: KindOptions): Promise<KindCluster> {
  const folder = join(run.workDir, "kind");
  await mkdir(folder, { recursive: true, mode: 0o700 });
  // Host names have at most 63 characters.
  const name = `drill-${createHash("sha256").update(run.runId).digest("hex").slice(0, 8)}`;
  const network = await makeRunNetwork(engine, run.runId, { name: `drillbook-${run.runId}-kind`, isInternal: false });
  const address = network.address(1);
  // kind has no option for labels or addresses, so a `docker` wrapper on PATH adds them.
  const label = `${RUN_LABEL}=${run.runId}`;
  const wrapper = `#!/bin/sh
docker=$(PATH=\${PATH#*:} command -v '${engine.client}')
if [ "$1" = run ]; then shift; set -- run --label '${label}' --ip '${address}' "$@"; fi
exec "$docker" "$@"
`;
  await writeFile(join(folder, "docker"), wrapper, { mode: 0o755 });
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
    const options = { env: environment, maxBuffer: 2 ** 26, timeout: timeoutMs, signal: run.signal };
    const execution = promisify(execFile)(programs[program] ?? program, [...args], options);
    execution.child.stdin?.end(input);
    try {
      return (await execution).stdout;
    } catch (cause) {
      run.signal.throwIfAborted();
      const stderrTail = ((cause as ExecFileException).stderr ?? "").trim().split("\n").slice(-6).join("\n");
      throw new DrillError("environment", "provision", `${program} ${args.slice(0, 2).join(" ")}: ${stderrTail}`, {
        cause,
      });
    }
  };
  const createArgs = ["create", "cluster", "--name", name, "--image", KIND_NODE_IMAGE, "--wait", "3m"];
  await runTool("kind", createArgs, CREATE_TIMEOUT_MS);
  const inspectArgs = ["inspect", "--format", "{{.Id}} {{.State.Pid}}", `${name}-control-plane`];
  const [containerId = "", pid = ""] = (await runDocker(engine, inspectArgs)).split(" ");
  return {
    kubeconfig,
    address,
    containerId,
    rootDir: `/proc/${pid}/root`,
    kubectl: async (args, input) => runTool("kubectl", args, KUBECTL_TIMEOUT_MS, input),
  };
}
