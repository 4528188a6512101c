/** A fault that makes the cluster's certificates expire. */
import { X509Certificate } from "node:crypto";
import { once } from "node:events";
import { connect } from "node:tls";
import {
  certificatesOf,
  readCertificates,
  withCertificate,
  type CertificateFile,
  type Cluster,
} from "../../../../sandbox/cluster/index.ts";
import { commandFromFile, runTimeOf, waitUntil } from "../../../../core/index.ts";
import type { Disk } from "../../../../sandbox/machine/index.ts";
import { expiredCopy, type ClusterNode, type KeyPair } from "../../../../sandbox/store/index.ts";
import { defineFault } from "../../define-fault.ts";
import { CLUSTER_DOWN } from "../../drill-defaults.ts";
import { faultType } from "../../fault-type.ts";
import type { FaultContext, Observation, Probe, ProbeContext } from "../../fault.ts";
import { eventually, onEveryNode } from "../../probes.ts";
import { injectionError, killAll, startAll } from "../../steps.ts";

/** Copies of admin.conf expire with it. The cluster does not need them, so they count as no damage. */
const OPERATOR_KUBECONFIG = "/root/.kube/config";
/** What a kubelet logs before it exits (pkg/kubelet/certificate/bootstrap). */
const KUBELET_COMPLAINT = "bootstrap client certificate .*is expired";

const SYMPTOM_TIMEOUT_MS = 15_000;
const POD_START_TIMEOUT_MS = 120_000;

/**
 * Replaces etcd's certificates, and those in the platform's `pki`, with copies that expired an hour ago. Keys, CAs and
 * clocks are unchanged. The fault restarts etcd, because expiry does not affect open connections. On kubeadm, it also
 * restarts the controller manager, the scheduler and the kubelets, but not the API server or other pods. The drill
 * fails if a certificate is still expired after the recovery.
 * @example
 * expireCertificates();
 */
export const expireCertificates = faultType(
  "expireCertificates",
  {
    requires: ["etcd", "machines", "pki"],
    options: {},
    disasters: [
      {
        name: "certificates-expired",
        title: "The certificates have expired",
        scope: "all-members",
        needsAuthorityKey: true,
      },
    ],
  },
  (_options: void, { features }) => {
    const hasKubelets = features.includes("pods");
    const kubeletSymptoms = hasKubelets ? { "kubelets-refuse-to-start": withWorkers(probeKubelet) } : undefined;

    return defineFault({
      id: "certificates-expired",
      effect: "the certificates have expired on all machines",
      targets: "all",
      noRestartReason: "the members run, and would start with the same certificates",
      hasSlowSymptoms: true,
      drillDefaults: CLUSTER_DOWN,
      inject: async ({ nodes }, context) => {
        const { cluster, run } = context;
        const { workers = [], workstation } = cluster;

        for (const node of [...nodes, ...workers]) {
          await expireFiles(node.disk, certificatesOf(node, cluster, run.clock), cluster);
        }
        for (const { disk } of [...nodes, workstation]) {
          await expireFiles(disk, readCertificates(disk, [OPERATOR_KUBECONFIG]), cluster);
        }

        await killAll(nodes);
        await (hasKubelets ? restartKubernetes(nodes, context) : startAll(nodes));
      },
      symptoms: { "members-present-expired-certificates": onEveryNode(probePeerPort), ...kubeletSymptoms },
      damage: withWorkers(probeFiles),
    });
  },
);

async function expireFiles(disk: Disk, files: readonly CertificateFile[], cluster: Cluster): Promise<void> {
  for (const { certificate, path } of files) {
    const issuer = findIssuer(certificate, cluster);
    if (issuer === undefined) throw injectionError(`none of the platform's CAs has signed ${path}`);

    const expired = await expiredCopy(certificate.toString(), issuer);
    await disk.write(path, withCertificate(disk.readText(path), expired));
  }
}

function findIssuer(certificate: X509Certificate, { authorities = [], nodes, pki }: Cluster): KeyPair | undefined {
  for (const { disk } of nodes) {
    const files = readCertificates(disk, pki?.authorities ?? []);
    const file = files.find((authority) => certificate.verify(authority.certificate.publicKey));
    if (file === undefined) continue;

    return { certificate: file.certificate.toString(), key: disk.readText(file.path.replace(/\.crt$/, ".key")) };
  }

  return authorities.find((authority) => certificate.verify(new X509Certificate(authority.certificate).publicKey));
}

/** The kubelets come last, since they start no pod once they have read their own certificates. */
async function restartKubernetes(nodes: readonly ClusterNode[], { cluster, run }: FaultContext): Promise<void> {
  await Promise.all(
    nodes.map(async (node) => node.run(commandFromFile(new URL("restart-controllers.sh", import.meta.url)))),
  );

  const areMembersBack = (): boolean => nodes.every(({ machine, process }) => machine.isRunning(process));
  if (!(await waitUntil(run, POD_START_TIMEOUT_MS, areMembersBack))) {
    throw injectionError("the kubelet did not start etcd again");
  }

  const { workers = [] } = cluster;
  await Promise.all([...nodes, ...workers].map(async (node) => node.run("systemctl restart kubelet")));
}

function withWorkers(probe: Parameters<typeof onEveryNode>[0]): Probe {
  return async ({ nodes }, context) => {
    const { workers = [] } = context.cluster;
    return onEveryNode(probe)({ nodes: [...nodes, ...workers] }, context);
  };
}

function hasExpired({ validToDate }: X509Certificate, { run: { clock } }: ProbeContext): boolean {
  return runTimeOf(clock, validToDate.getTime()) < clock.nowMs();
}

/** Without a quorum, etcd completes no handshake on its client port. */
async function probePeerPort({ peerUrl }: ClusterNode, context: ProbeContext): Promise<Observation> {
  return eventually(context, SYMPTOM_TIMEOUT_MS, async () => {
    const certificate = await certificateAt(new URL(peerUrl), context.cluster).catch(() => undefined);
    if (certificate === undefined) return { seen: null, detail: "no TLS handshake" };

    return { seen: hasExpired(certificate, context), detail: `valid until ${certificate.validTo}` };
  });
}

async function certificateAt({ hostname, port }: URL, cluster: Cluster): Promise<X509Certificate | undefined> {
  const { certificate: cert, key } = cluster.memberCredentials ?? {};
  const socket = connect({ host: hostname, port: Number(port), cert, key, rejectUnauthorized: false });

  try {
    await once(socket, "secureConnect", { signal: AbortSignal.timeout(SYMPTOM_TIMEOUT_MS) });
    return socket.getPeerX509Certificate();
  } finally {
    socket.destroy();
  }
}

async function probeKubelet(node: ClusterNode, context: ProbeContext): Promise<Observation> {
  return eventually(context, SYMPTOM_TIMEOUT_MS, async () => {
    const count = await node.run(`journalctl --quiet --unit=kubelet | grep -c '${KUBELET_COMPLAINT}' || true`);
    return Number(count) > 0;
  });
}

async function probeFiles(node: ClusterNode, context: ProbeContext): Promise<Observation> {
  const files = certificatesOf(node, context.cluster, context.run.clock);
  const expiredPaths = files.filter(({ certificate }) => hasExpired(certificate, context)).map(({ path }) => path);

  return { seen: expiredPaths.length > 0, detail: `expired: ${expiredPaths.join(", ") || "none"}` };
}
