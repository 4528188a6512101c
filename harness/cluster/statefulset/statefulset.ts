/** etcd as a StatefulSet, reached only through the Kubernetes API. It can therefore run on the user's own cluster. */
import { execFile } from "node:child_process";
import { randomBytes } from "node:crypto";
import { once } from "node:events";
import { readFileSync } from "node:fs";
import { connect, createServer, type AddressInfo, type Socket } from "node:net";
import { rootCertificates } from "node:tls";
import { promisify } from "node:util";
import { gatewayOf, labelValueOf, openKubeContext, removeRunNamespaces, RUN_LABEL } from "../../machine/index.ts";
import type { KubeClient, KubeContext, Machine } from "../../machine/index.ts";
import type { Cluster, ClusterNode, ProvisionOptions, System } from "../cluster.ts";
import { etcdCluster } from "../etcd/etcd-cluster.ts";
import { hostedEtcd, LOW_RATE_SETTINGS, restartPod, tlsSecret } from "../kind/hosted-etcd.ts";
import { createKindCluster } from "../kind/kind.ts";
import { kubeletNode } from "../kind/pod-node.ts";
import { recordNode } from "../members.ts";
import { ETCD, watchPods } from "./pods.ts";

export interface StatefulSetOptions {
  /** An image of etcd 3.6 or later, with `etcd` and `etcdctl` on its PATH. Default: the one that kubeadm 1.34 uses. */
  readonly image?: string;
}

const DEFAULT_IMAGE = "registry.k8s.io/etcd:3.6.5-0";
const MEMBERS = ["etcd-0", "etcd-1", "etcd-2"];
const MANIFEST_URL = new URL("../../../fixtures/kind/etcd-statefulset.yaml", import.meta.url);

/**
 * Three etcd pods (etcd-0 to etcd-2) with 1 GiB volumes, in a new namespace that is deleted after the drill. They run on
 * the cluster that `--context` names, or else on kind. The runbook gets kubectl, with rights in that namespace only.
 */
export function statefulSet({ image = DEFAULT_IMAGE }: StatefulSetOptions = {}): System {
  const system = hostedEtcd("keys", MEMBERS);
  return {
    ...system,
    id: "statefulset",
    unsupported: { "cpu-wait": "the Kubernetes API does not show whether a node is overloaded" },
    existingCluster: { faults: ["lose-pods"] },
    settings: {
      ...system.settings,
      // Every request passes through the API server and the kubelet, perhaps in another region.
      ...LOW_RATE_SETTINGS,
      // Pulling the image and attaching the volumes can take minutes in a cloud.
      steadyWithinMs: 300_000,
      convergeWithinMs: 180_000,
      restartWithinMs: 180_000,
    },
    provision: async (options) => provision(image, options),
  };
}

async function provision(image: string, options: ProvisionOptions): Promise<Cluster> {
  const { programs, recorder, run, substrate } = options;
  const context = options.context ?? (await startKind(options));
  const client = await openKubeContext(context);
  const namespace = `drillbook-${randomBytes(4).toString("hex")}`;
  const domain = `${ETCD}.${namespace}.svc`;
  const [program, flags] = [programs["kubectl"] ?? "", [`--context=${context.name}`, `--namespace=${namespace}`]];
  const env = { ...process.env, KUBECONFIG: context.kubeconfig };
  const kubectl = async (args: readonly string[], input = ""): Promise<string> => {
    const execution = promisify(execFile)(program, [...flags, ...args], { env, signal: run.signal });
    execution.child.stdin?.end(input);
    execution.catch(processes.reportApiFailure);
    return (await execution).stdout;
  };

  await using cleanup = new AsyncDisposableStack();
  cleanup.defer(async () => void (await removeRunNamespaces(client, run.runId)));
  // The baseline policy forbids privileged pods and host paths, through which a runbook could leave the namespace.
  const labels = { [RUN_LABEL]: labelValueOf(run.runId), "pod-security.kubernetes.io/enforce": "baseline" };
  await client.core.createNamespace({ body: { metadata: { name: namespace, labels } } });
  const processes = cleanup.use(watchPods({ client, namespace, kubectl: { program, flags, env }, recorder, run }));
  cleanup.defer(async () => processes.settle());
  const authority = await (await import("../authority.ts")).makeAuthority("etcd-ca");
  const secret = await tlsSecret({ authority }, "etcd-tls", ["127.0.0.1", `*.${domain}`]);
  const manifest = readFileSync(MANIFEST_URL, "utf8").replaceAll("${IMAGE}", image).replaceAll("${DOMAIN}", domain);
  await kubectl(["apply", "--filename=-"], `${manifest}---\n${JSON.stringify(secret)}`);

  const workstation = await substrate.createWorkstation({ name: "workstation", programs: { kubectl: program } });
  const token = (await kubectl(["create", "token", "runbook", "--duration=24h"])).trim();
  cleanup.use(await installKubeconfig(workstation, client, { namespace, token }));

  const portForward = new (await import("@kubernetes/client-node")).PortForward(client.config);
  const relayUrlByNode = new Map<string, string>();
  const nodes = MEMBERS.map((name): ClusterNode => {
    const machine = Object.assign(kubeletNode({ name, address: `${name}.${domain}`, processes, getDisk: () => "" }), {
      deleteMachine: async (actor) => {
        processes.markDeleted(name, actor);
        await kubectl(["delete", `pvc/data-${name}`, `pod/${name}`, "--wait=false"]);
      },
    } satisfies Partial<ClusterNode["machine"]>);
    const urls = { clientUrl: `https://${machine.address}:2379`, peerUrl: `https://${machine.address}:2380` };
    return {
      name,
      ...urls,
      initialRole: "member",
      dataDir: "",
      configuration: "",
      process: ETCD,
      processTag: "",
      machine,
    };
  });
  for (const node of nodes) {
    recordNode(node, options);
    const relay = await listen("127.0.0.1", async (socket) => {
      // If the member is down, drop the connection here, so that client retries do not load the API server.
      if (processes.pidOf(node.name) === null) return void socket.destroy();
      const opening = portForward.portForward(namespace, node.name, [2379], socket, null, socket);
      opening.catch((error: Error) => processes.reportUnlessEnded(node.name, `port forwarding: ${error.message}`));
      const tunnel = await opening;
      if (typeof tunnel === "function") return;
      tunnel.on("close", () => socket.destroy());
      if (socket.destroyed) tunnel.terminate();
      socket.on("close", () => tunnel.terminate());
    });
    relayUrlByNode.set(node.name, cleanup.use(relay).url);
  }
  const tlsOptions = {
    authority: authority.certificate,
    client: await authority.issue({ name: "drillbook", usages: ["client"] }),
    dialUrlOf: ({ name }: ClusterNode) => relayUrlByNode.get(name) ?? "",
  };
  const store = cleanup.use(etcdCluster({ name: ETCD, nodes, workstation, run, ...tlsOptions }));
  const resources = cleanup.move();
  return {
    ...store,
    restart: async (name) => restartPod(name, { cluster: { kubectl }, namespace }, processes),
    [Symbol.asyncDispose]: async () => resources.disposeAsync(),
  };
}

async function startKind({ programs, run, substrate: { engine } }: ProvisionOptions): Promise<KubeContext> {
  const { kubeconfig, kubectl } = await createKindCluster({ engine, programs, run });
  return { kubeconfig, name: (await kubectl(["config", "current-context"])).trim() };
}

/** Gives the workstation a kubeconfig. It has no route to the API server, so its connections go through a relay. */
async function installKubeconfig(
  workstation: Machine,
  { config }: KubeClient,
  { namespace, token }: { readonly namespace: string; readonly token: string },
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
  const authority = caData ?? btoa(caFile ? readFileSync(caFile, "latin1") : rootCertificates.join("\n"));
  const tlsFields = skipTLSVerify ? { "insecure-skip-tls-verify": true } : { "certificate-authority-data": authority };
  const cluster = { server: relay.url + pathname, "tls-server-name": tlsServerName ?? host, ...tlsFields };
  const kubeconfig = {
    clusters: [{ name: "drill", cluster }],
    users: [{ name: "drill", user: { token } }],
    contexts: [{ name: "drill", context: { cluster: "drill", user: "drill", namespace } }],
    "current-context": "drill",
  };
  await workstation.writeFile("root/.kube/config", JSON.stringify(kubeconfig), 0o600);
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
