/** Members in a StatefulSet that Drillbook reaches only through the Kubernetes API, so that any cluster can host them. */
import { randomBytes } from "node:crypto";
import { once } from "node:events";
import { readFileSync } from "node:fs";
import { connect, createServer, type AddressInfo, type Socket } from "node:net";
import { rootCertificates } from "node:tls";
import { exec } from "../core/index.ts";
import {
  createKindCluster,
  gatewayOf,
  kubeletNode,
  labelValueOf,
  openKubeContext,
  removeRunNamespaces,
  RUN_LABEL,
  watchPods,
} from "../machine/index.ts";
import type { KubeClient, KubeContext, Machine, Node } from "../machine/index.ts";
import { kubeconfig } from "../store/index.ts";
import { clusterNode, type NodeRequest, type Nodes } from "./nodes.ts";
import { restartPod } from "./on-kind.ts";
import type { RunsAsStatefulSet } from "./platform.ts";

/** Creates a namespace on the cluster of `--context`, or else on kind. The runbook gets rights in that namespace only. */
export async function onAnyCluster(request: NodeRequest, { claim, service }: RunsAsStatefulSet): Promise<Nodes> {
  const { cleanup, groups, programs, recorder, run, substrate } = request;
  const context = request.context ?? (await startKind(request));
  const client = await openKubeContext(context);
  const namespace = `drillbook-${randomBytes(4).toString("hex")}`;
  const [program, flags] = [programs["kubectl"] ?? "", [`--context=${context.name}`, `--namespace=${namespace}`]];
  const env = { ...process.env, KUBECONFIG: context.kubeconfig };
  const kubectl = async (args: readonly string[], input = ""): Promise<string> => {
    const execution = exec(program, [...flags, ...args], { env, input, cancelSignal: run.signal });
    execution.catch(processes.reportApiFailure);
    return execution;
  };

  cleanup.defer(async () => void (await removeRunNamespaces(client, run.runId)));
  // The baseline policy forbids privileged pods and host paths, through which a runbook could leave the namespace.
  const labels = { [RUN_LABEL]: labelValueOf(run.runId), "pod-security.kubernetes.io/enforce": "baseline" };
  await client.core.createNamespace({ body: { metadata: { name: namespace, labels } } });
  const processes = cleanup.use(watchPods({ client, namespace, kubectl: { program, flags, env }, recorder, run }));
  cleanup.defer(async () => processes.settle());

  const { kind: _kind, ...workstationPrograms } = programs;
  const workstation = await substrate.createWorkstation({ name: "workstation", programs: workstationPrograms });
  await kubectl(["create", "serviceaccount", "runbook"]);
  await kubectl(["create", "rolebinding", "runbook", "--clusterrole=edit", `--serviceaccount=${namespace}:runbook`]);
  const token = (await kubectl(["create", "token", "runbook", "--duration=24h"])).trim();
  cleanup.use(await installKubeconfig(workstation, client, { namespace, token }));

  const machineOf = (name: string): Node =>
    Object.assign(kubeletNode({ name, address: `${name}.${service}.${namespace}.svc`, processes }), {
      deleteMachine: async (actor) => {
        processes.markDeleted(name, actor);
        await kubectl(["delete", `pvc/${claim}-${name}`, `pod/${name}`, "--wait=false"]);
      },
    } satisfies Partial<Node>);
  const portForward = new (await import("@kubernetes/client-node")).PortForward(client.config);
  const forward = async (pod: string, port: number, socket: Socket): Promise<void> => {
    // If the member is down, drop the connection here, so that client retries do not load the API server.
    if (processes.pidOf(pod) === null) return void socket.destroy();
    const opening = portForward.portForward(namespace, pod, [port], socket, null, socket);
    opening.catch((error: Error) => processes.reportUnlessEnded(pod, `port forwarding: ${error.message}`));
    const tunnel = await opening;
    if (typeof tunnel === "function") return;
    tunnel.on("close", () => socket.destroy());
    if (socket.destroyed) tunnel.terminate();
    socket.on("close", () => tunnel.terminate());
  };
  return {
    nodes: groups.flatMap((group) =>
      group.members.map((name) => clusterNode(request, group, machineOf(name), { process: "etcd" })),
    ),
    machines: [],
    workstation,
    namespace,
    kubectl,
    expose: async (pods, port) =>
      Promise.all(
        pods.map(
          async (pod) => cleanup.use(await listen("127.0.0.1", async (socket) => forward(pod, port, socket))).url,
        ),
      ),
    restart: async (node) => restartPod(node, kubectl, processes, run),
  };
}

async function startKind({ programs, run, substrate: { engine, network } }: NodeRequest): Promise<KubeContext> {
  const cluster = await createKindCluster({ engine, network, programs, run });
  return { kubeconfig: cluster.kubeconfig, name: (await cluster.kubectl(["config", "current-context"])).trim() };
}

/** Gives the workstation a kubeconfig. It has no route to the API server, so its connections go through a relay. */
async function installKubeconfig(
  workstation: Machine,
  { config }: KubeClient,
  account: { readonly namespace: string; readonly token: string },
): Promise<Disposable> {
  const { caData, caFile, server = "", skipTLSVerify, tlsServerName } = config.getCurrentCluster() ?? {};
  const { hostname, pathname, port } = new URL(server);
  const host = hostname.replaceAll(/[[\]]/g, "");
  const relay = await listen(gatewayOf(workstation.address), async (socket) => {
    const upstream = connect({ host, port: Number(port || 443) }).on("error", () => socket.destroy());
    socket
      .on("close", () => upstream.destroy())
      .pipe(upstream)
      .pipe(socket);
  });
  const authority = caData ? atob(caData) : caFile ? readFileSync(caFile, "latin1") : rootCertificates.join("\n");
  const cluster = { server: relay.url + pathname, serverName: tlsServerName ?? host };
  const text = kubeconfig({ ...cluster, ...account, authority: skipTLSVerify ? null : authority });
  await workstation.disk.write("/root/.kube/config", text, 0o600);
  return relay;
}

/** Accepts TCP connections on a free port. A connection is closed if `forward` fails. Disposing closes them all. */
async function listen(host: string, forward: (socket: Socket) => Promise<void>): Promise<Disposable & { url: string }> {
  const sockets = new Set<Socket>();
  const server = createServer({ noDelay: true }, (socket) => {
    sockets.add(socket.on("error", () => {}).on("close", () => sockets.delete(socket)));
    forward(socket).catch(() => socket.destroy());
  });
  await once(server.listen(0, host), "listening");
  return {
    url: `https://${host}:${(server.address() as AddressInfo).port}`,
    [Symbol.dispose]: () => {
      server.close();
      for (const socket of sockets) socket.destroy();
    },
  };
}
