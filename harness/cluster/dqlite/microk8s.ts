/** A MicroK8s control plane. Each node's kube-apiserver stores its data in dqlite through kine, an etcd shim. */
import { mkdir } from "node:fs/promises";
import { join } from "node:path";
import { DrillError, formatMs, waitUntil, type RunContext } from "../../core/index.ts";
import type { KeyPair } from "../authority.ts";
import type { Cluster, ClusterNode, ProvisionOptions, System } from "../cluster.ts";
import { KUBE_API_SETTINGS, UNSUPPORTED_FOR_OBJECTS } from "../kubernetes/object.ts";
import { nodeNamed, recordNode, stopMember } from "../members.ts";
import { kubeconfig, toSec1 } from "../rke/pki.ts";
import { dqliteCluster } from "./dqlite-cluster.ts";
import { memberAddressOf, toClusterNode, dqlite, DQLITE_SERVICE, snapUnit, type DqliteOptions } from "./dqlite.ts";

/** The systemd service that runs kube-apiserver. In real MicroK8s, it also runs the kubelet and the controllers. */
const API_SERVICE = "snap.microk8s.daemon-kubelite";
const API_PORT = 16443;
const PKI_DIR = "/var/snap/microk8s/current/certs";
const KUBECONFIG = "/var/snap/microk8s/current/credentials/client.config";

/** The timeout for a dqlite member's first start, which takes a second on an idle host. */
const START_TIMEOUT_MS = 60_000;
/** The timeout for stopping an API server, which waits up to a minute for open requests. */
const API_STOP_TIMEOUT_MS = 75_000;

type MicroK8sOptions = Pick<DqliteOptions, "members" | "nodeCommands">;

/** A MicroK8s cluster. Each of the drill's clients writes Kubernetes objects through one node's API server. */
export function microk8s(options: MicroK8sOptions): System {
  const store = dqlite(options);
  const { revisions: _revisions, deletes: _deletes, watches: _watches, ...unsupported } = store.unsupported;
  return {
    ...store,
    id: "microk8s",
    programs: ["kine-dqlite", "dqlite", "kube-apiserver", "kubectl"],
    unsupported: { ...unsupported, ...UNSUPPORTED_FOR_OBJECTS },
    settings: {
      ...KUBE_API_SETTINGS,
      // Each write or probe adds 20 kB to dqlite's Raft log. At these low rates, the log's first 8 MiB file is not yet
      // full when the fault hits, so the nodes have the same files in every run.
      writesPerSecond: 10,
      serviceProbePeriodMs: 1000,
      // Must exceed `serviceProbePeriodMs`, or the gap between two probes would count as an outage.
      serviceProbeTimeoutMs: 2000,
      // Three API servers start slowly on two cores.
      steadyWithinMs: 180_000,
      convergeWithinMs: 90_000,
      restartWithinMs: 120_000,
    },
    provision: async (context) => provisionMicroK8s(store, options, context),
  };
}

async function provisionMicroK8s(
  { nodeNames }: System,
  { nodeCommands }: MicroK8sOptions,
  { programs, recorder, run, substrate }: ProvisionOptions,
): Promise<Cluster> {
  const nodeOptions = { programs: { ...programs, ...nodeCommands }, recorder };
  const machines = await Promise.all(nodeNames.map(async (name) => substrate.createNode({ name, ...nodeOptions })));
  const nodes = machines.map((machine) => ({
    ...toClusterNode(machine, run, true),
    clientUrl: `https://${machine.address}:${API_PORT}`,
  }));
  for (const node of nodes) recordNode(node, { recorder, run });
  const workstation = await substrate.createWorkstation({ name: "workstation", programs });
  const { admin, authority, files } = await makeCredentials(run.runId, nodes);
  for (const node of nodes) {
    for (const [path, content] of Object.entries(files)) await node.machine.writeFile(path.slice(1), content, 0o600);
    await installServices(node, node === nodes[0] ? undefined : nodes[0]);
    await node.machine.start(DQLITE_SERVICE, "harness");
    await waitForSocket(node, run);
  }
  await Promise.all(machines.map(async (machine) => machine.start(API_SERVICE, "harness")));
  // Import the Kubernetes client only when needed, because it is slow to load.
  const { objectCluster } = await import("../kubernetes/object-cluster.ts");
  const store = dqliteCluster(nodes, workstation, run);
  return {
    ...objectCluster({ store, apiUrlOf: ({ clientUrl }) => clientUrl, authority, admin, run }),
    // Clients cannot bypass the API server, because the store (kine) listens only on a Unix socket on its node.
    openMemberClient: null,
    // Restart the API server too. Otherwise its cache would answer reads and hide data that dqlite has lost.
    restart: async (name) => {
      const node = nodeNamed(nodes, name);
      await stopMember({ ...node, process: API_SERVICE }, run, API_STOP_TIMEOUT_MS);
      await store.restart(name);
      await node.machine.start(API_SERVICE, "harness");
    },
  };
}

/** Generates the certificates, keys and kubeconfig. Every node gets the same files, at MicroK8s' paths. */
async function makeCredentials(runId: string, nodes: readonly ClusterNode[]) {
  const ca = await (await import("../authority.ts")).makeAuthority(`drillbook ${runId} ca`);
  const addresses = ["127.0.0.1", ...nodes.map(({ machine }) => machine.address)];
  const server = await ca.issue({ name: "kube-apiserver", addresses, usages: ["server"] });
  const admin = await ca.issue({ name: "admin", organization: "system:masters", usages: ["client"] });
  const keyPairFiles = (name: string, { certificate, key }: KeyPair) => ({
    [`${PKI_DIR}/${name}.crt`]: certificate,
    [`${PKI_DIR}/${name}.key`]: key,
  });
  const paths = { authority: `${PKI_DIR}/ca.crt`, certificate: `${PKI_DIR}/client.crt`, key: `${PKI_DIR}/client.key` };
  const files = {
    ...keyPairFiles("ca", ca),
    ...keyPairFiles("server", server),
    ...keyPairFiles("client", admin),
    [`${PKI_DIR}/serviceaccount.key`]: toSec1((await ca.issue({ name: "service-accounts", usages: ["client"] })).key),
    [KUBECONFIG]: kubeconfig("admin", paths, `https://127.0.0.1:${API_PORT}`),
  };
  return { admin, authority: ca.certificate, files };
}

/** Writes the systemd units of dqlite and the API server. Without `joinTarget`, the member starts a new cluster. */
async function installServices(node: ClusterNode, joinTarget: ClusterNode | undefined): Promise<void> {
  const { clientUrl, configuration, dataDir, machine } = node;
  const { db } = memberAddressOf(machine);
  await machine.export({ CLIENT_URL: clientUrl, DB_ADDRESS: db, MICROK8S_KUBECONFIG: KUBECONFIG });
  await mkdir(join(machine.disk, dataDir), { recursive: true });
  const joinFlag = joinTarget === undefined ? "" : ` --join=${memberAddressOf(joinTarget.machine).db}`;
  const member = `kine-dqlite --storage-dir=/${dataDir} --db=${db}${joinFlag}`;
  await machine.writeFile(configuration, snapUnit(DQLITE_SERVICE, member));
  const apiServerArgv = [
    "kube-apiserver",
    `--advertise-address=${machine.address}`,
    `--secure-port=${API_PORT}`,
    `--etcd-servers=unix:///${kineSocketPath(node)}`,
    `--client-ca-file=${PKI_DIR}/ca.crt`,
    `--tls-cert-file=${PKI_DIR}/server.crt`,
    `--tls-private-key-file=${PKI_DIR}/server.key`,
    "--service-account-issuer=https://kubernetes.default.svc",
    `--service-account-key-file=${PKI_DIR}/serviceaccount.key`,
    `--service-account-signing-key-file=${PKI_DIR}/serviceaccount.key`,
    "--service-cluster-ip-range=10.152.183.0/24",
    // Without this flag, the drill's open watches delay every shutdown by a minute.
    "--shutdown-watch-termination-grace-period=1s",
  ];
  // Restart on failure: an API server exits if dqlite has no quorum yet, as on the first node to be started again.
  const unit = snapUnit(API_SERVICE, apiServerArgv.join(" "), "on-failure");
  await machine.writeFile(`etc/systemd/system/${API_SERVICE}.service`, unit);
}

function kineSocketPath({ dataDir }: ClusterNode): string {
  return `${dataDir}/kine.sock`;
}

/** Waits for the socket of kine (dqlite's etcd API), which appears once the member has joined and its table exists. */
async function waitForSocket(node: ClusterNode, run: RunContext): Promise<void> {
  if (await waitUntil(run, START_TIMEOUT_MS, async () => node.machine.exists(kineSocketPath(node)), 20)) return;
  const message = `${node.name} has no kine.sock ${formatMs(START_TIMEOUT_MS)} after its start; see its log in the run's evidence`;
  throw new DrillError("environment", "provision", message);
}
