/** kubeadm's control plane on kind: etcd and an API server as static pods on each node. */
import { randomBytes } from "node:crypto";
import { readFileSync } from "node:fs";
import { z } from "zod";
import { definePlatform, parseOptions, type Platform, type SetupContext } from "../../api.ts";
import { fileOfCaller, numberedNames } from "../shared.ts";
import { imagesOf, MANIFEST_SCHEMA } from "./manifest-images.ts";
import { issueAccess, KUBEADM_PKI } from "./pki.ts";

/** The options of `kind()`. */
export interface KindOptions {
  /** The number of control plane nodes, named master-0... Three need 1.4 GiB and half a CPU core. Default: 1. */
  readonly controlPlanes?: 1 | 3;
  /** The number of workers, named worker-0... Default: 1. */
  readonly workers?: number;
  /** The version of Kubernetes, from 1.34 on: `1.36`, or `1.36.4` if `kindest/node` has that. Default: 1.37. */
  readonly version?: string;
  /** Encrypts Secrets in etcd, with the key in /etc/kubernetes/enc/enc.yaml on each control plane. Default: false. */
  readonly encryptSecrets?: boolean;
  /** Files for `kubectl apply` before the drill, relative to the calling file. The namespace `shop` is taken. */
  readonly manifests?: readonly string[];
  /** Images that the host pulls and loads into every node, besides those of `manifests`. By tag. Default: none. */
  readonly images?: readonly string[];
  /** Extra flags of etcd by name, e.g. `{ "quota-backend-bytes": "33554432" }`. Default: none. */
  readonly etcdFlags?: Readonly<Record<string, string>>;
}

const DIR = "/etc/kubernetes";

/** The paths of https://kubernetes.io/docs/tasks/administer-cluster/encrypt-data/. */
const ENCRYPTION_DIR = `${DIR}/enc`;
const ENCRYPTION_FILE = `${ENCRYPTION_DIR}/enc.yaml`;
const ENCRYPTION_PATCH = {
  apiServer: {
    extraArgs: { "encryption-provider-config": ENCRYPTION_FILE },
    extraVolumes: [{ name: "enc", hostPath: ENCRYPTION_DIR, mountPath: ENCRYPTION_DIR, pathType: "DirectoryOrCreate" }],
  },
};
/** Objects that no recovery should delete. Not listed are nodes, pods and leases, which come and go with the masters. */
const LASTING_KINDS = "deployments,daemonsets,services,configmaps,secrets,serviceaccounts,clusterrolebindings";

/** Every API server and member handles each write, and three idle control planes leave little of two cores. */
const SEVERAL_CONTROL_PLANES: Platform["settings"] = {
  writesPerSecond: 10,
  readsPerSecond: 5,
  serviceProbePeriodMs: 500,
  clusterProbePeriodMs: 1000,
};

/**
 * A Kubernetes cluster that the unmodified kind and kubeadm set up. It needs Docker and root. The workload writes
 * objects through each node's API server. All nodes have sudo, SSH, `kubeadm`, `kubectl`, `crictl`, `ctr`, `etcdctl` and
 * `etcdutl`. A small application runs in the namespace `shop` (docs/tutorials/kubeadm.md).
 * @throws DrillError `usage` for an unknown option.
 */
export function kind(options: KindOptions = {}): Platform {
  const {
    controlPlanes = 1,
    encryptSecrets = false,
    etcdFlags = {},
    images = [],
    manifests = [],
    version,
    workers = 1,
  } = parseKindOptions(options, fileOfCaller());

  const patch = {
    kind: "ClusterConfiguration",
    etcd: { local: { extraArgs: etcdFlags } },
    ...(encryptSecrets && ENCRYPTION_PATCH),
  };

  return definePlatform({
    name: "kind",
    standIns: ["kind's containers for nodes, without kubeadm's checks of the kernel"],
    store: "etcd",
    workloadKind: "objects",
    members: numberedNames("master-", controlPlanes, 0),
    member: {
      runsAs: { staticPod: "etcd" },
      dataDir: "/var/lib/etcd",
      configFile: `${DIR}/manifests/etcd.yaml`,
      pki: KUBEADM_PKI,
    },
    kind: {
      config: { kubeadmConfigPatches: [JSON.stringify(patch)] },
      version,
      workers,
      podImages: [...new Set([...images, ...manifests.flatMap(imagesOf)])],
      files: encryptSecrets ? { [ENCRYPTION_FILE]: encryptionConfig() } : {},
    },
    programs: { kubectl: "built-in", crictl: "built-in", etcdctl: "built-in", etcdutl: "built-in" },
    etcdFlags: Object.entries(etcdFlags).map(([name, value]) => `--${name}=${value}`),
    settings: {
      // Poll the members' status less often, because each poll also hashes all of Kubernetes' own data.
      clusterProbePeriodMs: 500,
      // The cluster must stay healthy for longer than usual: the kubelet takes seconds to notice a changed manifest.
      holdForMs: 10_000,
      steadyWithinMs: 90_000,
      ...(controlPlanes > 1 && SEVERAL_CONTROL_PLANES),
    },
    setup: async (context) => {
      for (const file of manifests) await context.kubectl(["apply", "--filename=-"], readFileSync(file, "utf8"));
      return issueAccess(context.node("master-0"));
    },
    inventory,
  });
}

function parseKindOptions(options: KindOptions, file: z.ZodType<string>): KindOptions {
  return parseOptions("kind", options, {
    workers: z.int().min(0).max(9).optional(),
    version: z
      .string()
      .regex(/^1\.\d+(\.\d+)?$/, "expected a version such as 1.36 or 1.36.4.")
      .optional(),
    encryptSecrets: z.boolean().optional(),
    manifests: z.array(file.pipe(MANIFEST_SCHEMA)).optional(),
    images: z.array(z.string().regex(/^\w[\w./:-]*$/, "expected a name and a tag, such as redis:7.4.")).optional(),
    controlPlanes: z.literal([1, 3]).optional(),
    etcdFlags: z
      .record(z.string().regex(/^[a-z][\w-]*$/), z.string(), "expected a flag's name without dashes.")
      .optional(),
  });
}

function encryptionConfig(): string {
  const providers = [{ secretbox: { keys: [{ name: "key1", secret: randomBytes(32).toString("base64") }] } }];
  const resources = [{ resources: ["secrets"], providers }];
  return JSON.stringify({ apiVersion: "apiserver.config.k8s.io/v1", kind: "EncryptionConfiguration", resources });
}

async function inventory(context: SetupContext, name: string): Promise<readonly string[]> {
  const node = context.node(name);
  // The machine may have a new address.
  const addresses = await node.run("ip -4 -brief address show dev eth0");
  const address = /[\d.]+(?=\/)/.exec(addresses)?.[0] ?? node.address;

  const output = "--output=jsonpath={range .items[*]}{.kind} {.metadata.namespace}/{.metadata.name},{end}";
  const objects = await context.kubectl([
    "get",
    LASTING_KINDS,
    "--all-namespaces",
    output,
    `--server=https://${address}:6443`,
  ]);

  // Look for the manifests, because after an outage the kubelet may wait minutes before it starts these pods again.
  const listing = await node.run(`ls ${DIR}/manifests`);
  const manifests = listing.match(/^kube-(?:scheduler|controller-manager)\.yaml$/gm) ?? [];

  return [...objects.replaceAll(" /", " ").split(","), ...manifests.map((file) => `${file} on ${name}`)];
}
