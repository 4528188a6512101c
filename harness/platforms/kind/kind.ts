/** kubeadm's control plane on kind: etcd and an API server as static pods on each node. */
import { basename } from "node:path";
import { z } from "zod";
import {
  definePlatform,
  DrillError,
  loadSite,
  manifestImages,
  minorOf,
  parseOptions,
  readDataFile,
  type HelmChart,
  type Machine,
  type Platform,
  type SetupContext,
  type Site,
} from "../../platform-api.ts";
import { etcdctlResetVariable } from "../own-etcdctl.ts";
import { fileIn, folderOfCaller, writeSiteFiles } from "../shared.ts";
import { controlPlaneOf } from "./control-plane.ts";
import { chartsSchema, MANIFEST_SCHEMA } from "./deployment-schemas.ts";
import { itemsOf, LASTING_KINDS, LISTING_FORMAT } from "./inventory.ts";
import { nodesOf, withDefaultHosts } from "./nodes.ts";
import { issueAccess, KUBEADM_PKI } from "./pki.ts";

/** The options of `kind()`. */
export interface KindOptions {
  /**
   * Your nodes' configuration: the path of a site directory (docs/reference/site.md), or the result of `loadSite()`.
   * Default: Drillbook's default configuration.
   */
  readonly site?: string | Site;
  /**
   * The number of control plane nodes, named master-0... Three need 1.4 GiB and half a CPU core. Default: 1, or as many
   * as the site has.
   */
  readonly controlPlanes?: 1 | 3;
  /** The number of workers, named worker-0... Default: 1, or as many as the site has. */
  readonly workers?: number;
  /** The version of Kubernetes, from 1.34 on: `1.36`, or `1.36.4` if `kindest/node` has that. Default: the site's, or 1.37. */
  readonly version?: string;
  /** Encrypts Secrets in etcd, with the key in /etc/kubernetes/enc/enc.yaml on each control plane. Default: false. */
  readonly encryptSecrets?: boolean;
  /** Files for `kubectl apply --server-side` before the drill, in this order, and relative to the calling file. */
  readonly manifests?: readonly string[];
  /** Helm charts to install before the drill, in this order and after `manifests`. Default: none. */
  readonly charts?: readonly HelmChart[];
  /**
   * Images that the host pulls and loads into every node, in addition to those in `manifests` and `charts`.
   * Default: none.
   */
  readonly images?: readonly string[];
  /** The volume type of the default StorageClass. Velero's file system backup skips `hostPath`. Default: `hostPath`. */
  readonly volumeType?: "hostPath" | "local";
  /**
   * The approximate size of etcd's database. Drillbook generates that much in ConfigMaps and Secrets, in the namespace
   * `drillbook-data`, and all of them must survive. Default: none.
   */
  readonly data?: { readonly gigabytes: number };
  /** Extra flags of etcd by name, e.g. `{ "quota-backend-bytes": "33554432" }`. Default: none. */
  readonly etcdFlags?: Readonly<Record<string, string>>;
}

const DIR = "/etc/kubernetes";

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
 * `etcdutl`. A small application runs in the namespace `shop`, or in `drillbook-shop` if you use `shop` yourself
 * (docs/tutorials/kubeadm.md).
 * @throws DrillError `usage` for an unknown option.
 * @example
 * kind({ controlPlanes: 3 });
 */
export function kind(options: KindOptions = {}): Platform {
  const { site: wholeSite, ...parsed } = parseKindOptions(options, fileIn(folderOfCaller()));
  const { charts = [], encryptSecrets = false, etcdFlags = {}, images = [], manifests = [], volumeType } = parsed;
  const { controlPlaneHosts, members, notApplied, site, workers } = nodesOf(
    withDefaultHosts(wholeSite, parsed),
    parsed,
  );
  const controlPlane = controlPlaneOf(site.kubeadm, { encryptSecrets, etcdFlags, hosts: controlPlaneHosts });

  if (charts.length > 0) refuseHelmStub(site);
  const manifestTexts = manifests.map((file) => readDataFile(file));

  const { etcd, etcdctl = etcd } = site.versions;
  // The flags are checked against an etcd of the tools' version, and the site's need not be the members'.
  const flagsToCheck = etcdctl === undefined ? controlPlane.etcdFlags : {};

  return definePlatform({
    name: "kind",
    standIns: ["kind's containers for nodes, without kubeadm's checks of the kernel"],
    store: "etcd",
    workloadKind: "objects",
    members,
    site,
    data: parsed.data ?? {},
    notApplied: [...notApplied, ...controlPlane.notApplied],
    member: {
      runsAs: { staticPod: "etcd" },
      dataDir: controlPlane.dataDir,
      configFile: `${DIR}/manifests/etcd.yaml`,
      pki: KUBEADM_PKI,
    },
    kind: {
      config: { kubeadmConfigPatches: [JSON.stringify(controlPlane.patch)] },
      version: parsed.version ?? minorVersionOf(site),
      workers,
      podImages: [...new Set([...images, ...manifestTexts.flatMap(manifestImages)])],
      manifests: manifestTexts,
      charts,
      callsApiByAddress: controlPlane.callsApiByAddress,
      volumeType,
      files: controlPlane.files,
    },
    programs: { kubectl: "built-in", crictl: "built-in", ...etcdToolsOf(etcdctl) },
    etcdFlags: Object.entries(flagsToCheck).map(([name, value]) => `--${name}=${value}`),
    settings: {
      // Poll the members' status less often, because each poll also hashes all of Kubernetes' own data.
      clusterProbePeriodMs: 500,
      // The cluster must stay healthy for longer than usual: the kubelet takes seconds to notice a changed manifest.
      holdForMs: 10_000,
      steadyWithinMs: 90_000,
      ...(members.length > 1 && SEVERAL_CONTROL_PLANES),
    },
    install: async (node) => installHost(node, site),
    setup: async (context) => {
      await context.workstation.export(site.variables);
      return issueAccess(context.node(members[0] ?? ""));
    },
    inventory,
  });
}

function refuseHelmStub({ stubs }: Site): void {
  const stub = stubs.find(({ name }) => basename(name) === "helm");
  if (stub === undefined) return;

  throw new DrillError("usage", "input", `${stub.place}: kind({ charts }) needs the real helm. Remove its stub.`);
}

/** kind has an image for each minor version, and not for each patch release. */
function minorVersionOf(site: Site): string | undefined {
  const version = site.versions.kubernetes ?? site.kubeadm?.kubernetesVersion;
  return version === undefined ? undefined : minorOf(version);
}

/** Without a version, the tools fit the members. */
function etcdToolsOf(version: string | undefined): Platform["programs"] {
  return { etcdctl: version === undefined ? "built-in" : { version }, etcdutl: "built-in" };
}

/** etcdctl's default endpoint is the node's own member. */
const KUBEADM_ETCDCTL_VARIABLES = {
  ETCDCTL_CACERT: "/etc/kubernetes/pki/etcd/ca.crt",
  ETCDCTL_CERT: "/etc/kubernetes/pki/etcd/healthcheck-client.crt",
  ETCDCTL_KEY: "/etc/kubernetes/pki/etcd/healthcheck-client.key",
};

async function installHost(node: Machine, { hosts, variables }: Site): Promise<void> {
  const files = hosts.find(({ name }) => name === node.name)?.files ?? {};

  await writeSiteFiles(node, files);
  await node.export({ ...etcdctlResetVariable(KUBEADM_ETCDCTL_VARIABLES), ...variables });
}

function parseKindOptions(input: KindOptions, file: z.ZodType<string>): Omit<KindOptions, "site"> & { site?: Site } {
  const { site, ...options } = parseOptions("kind", input, {
    site: z.union([z.string().min(1), z.looseObject({ hosts: z.array(z.unknown()) })]).optional(),
    workers: z.int().min(0).max(9).optional(),
    version: z
      .string()
      .regex(/^1\.\d+(\.\d+)?$/, "expected a version such as 1.36 or 1.36.4.")
      .optional(),
    encryptSecrets: z.boolean().optional(),
    manifests: z.array(file.pipe(MANIFEST_SCHEMA)).optional(),
    charts: chartsSchema(file).optional(),
    images: z.array(z.string().regex(/^\w[\w./:@-]*$/, "expected an image, such as redis:7.4.")).optional(),
    volumeType: z.enum(["hostPath", "local"]).optional(),
    data: z.strictObject({ gigabytes: z.number().positive() }).optional(),
    controlPlanes: z.literal([1, 3]).optional(),
    etcdFlags: z
      .record(z.string().regex(/^[a-z][\w-]*$/), z.string(), "expected a flag's name without dashes.")
      .optional(),
  });

  if (site === undefined) return options;
  return { ...options, site: typeof site === "string" ? loadSite(site, file.parse(".")) : site };
}

async function inventory(context: SetupContext, name: string): Promise<readonly string[]> {
  const node = context.node(name);
  // The machine may have a new address.
  const addresses = await node.run("ip -4 -brief address show dev eth0");
  const address = /[\d.]+(?=\/)/.exec(addresses)?.[0] ?? node.address;

  const objects = await context.kubectl([
    "get",
    LASTING_KINDS,
    "--all-namespaces",
    // The objects of `data` have a check of their own.
    "--selector=!drillbook/generated",
    `--output=${LISTING_FORMAT}`,
    `--server=https://${address}:6443`,
  ]);

  // Look for the manifests, because after an outage the kubelet may wait minutes before it starts these pods again.
  const listing = await node.run(`ls ${DIR}/manifests`);
  const manifests = listing.match(/^kube-(?:scheduler|controller-manager)\.yaml$/gm) ?? [];

  return [...itemsOf(objects), ...manifests.map((file) => `${file} on ${name}`)];
}
