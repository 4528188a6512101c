/** etcd as a system under test. */
import { statSync } from "node:fs";
import { badInput, unknownName } from "../../core/index.ts";
import type { System } from "../cluster.ts";
import { LAYOUT } from "./layout.ts";
import { provisionEtcd, type ClusterSpec } from "./provision.ts";

export interface EtcdOptions {
  /** The number of voting members. They are named n1, n2... or, if `name` is set, NAME-1, NAME-2... */
  readonly members: number;
  /** The cluster's name. Default: `etcd`. */
  readonly name?: string;
  /** An extra etcd cluster that the runbook should not harm. It shares the first one's CA. Default: none. */
  readonly secondCluster?: { readonly name: string; readonly members: number };
  /** Extra machines without a member. Default: none. */
  readonly spares?: number;
  /** What each extra machine starts with: certificates and a configuration (`configured`, default) or neither. */
  readonly spareMachines?: "configured" | "bare";
  /**
   * Where the CA's private key is stored. `with-members` puts it on every member's machine, as kubeadm does.
   * Default: `nowhere`, since few runbooks issue certificates.
   */
  readonly authorityKey?: "with-members" | "nowhere";
  /** Pins the etcd version, e.g. to reproduce a bug. `--with` overrides it. Default: any. */
  readonly version?: string;
  /** A container image to take `etcd`, `etcdctl` and `etcdutl` from; needs Docker. Default: none. */
  readonly image?: string;
  /** PEM files of your CA (RSA or ECDSA), used to sign all certificates. Default: a new CA. */
  readonly authority?: { readonly certificate: string; readonly key: string };
  /** Configures etcd through `ETCD_*` variables in this file (e.g. `/etc/default/etcd`) instead of a YAML file. */
  readonly environmentFile?: string;
  /** Each member's data folder. Default: `/var/lib/etcd`. */
  readonly dataDir?: string;
  /** Files to copy to every machine, such as scripts or a systemd drop-in: destination path to local file. Default: none. */
  readonly files?: Readonly<Record<string, string>>;
  /** Initial data: a snapshot (with etcd's auth off), gigabytes of generated values, or both. Default: none. */
  readonly data?: { readonly snapshot?: string; readonly gigabytes?: number };
  /** Extra etcd versions to install on every node, under names such as `etcd-3.6.14`. Default: none. */
  readonly extraVersions?: readonly string[];
  /** Extra flags for every member, e.g. `--snapshot-count=100`; default: none. */
  readonly flags?: readonly string[];
  /** Extra flags by node name, applied after `flags`. Default: none. */
  readonly memberFlags?: Readonly<Record<string, readonly string[]>>;
}

/** An etcd cluster with TLS for clients and peers, and etcd's defaults otherwise. */
export function etcd(options: EtcdOptions): System {
  const { members, spares = 0, secondCluster: secondSpec } = options;
  const flagsOf = (name: string): readonly string[] => [
    ...(options.flags ?? []),
    ...(options.memberFlags?.[name] ?? []),
  ];
  const nodeNames = numberedNames(options.name === undefined ? "n" : `${options.name}-`, members + spares);
  const memberNames = nodeNames.slice(0, members);
  const unknownNode = Object.keys(options.memberFlags ?? {}).find(
    (node) => !nodeNames.includes(node) && !node.startsWith(`${secondSpec?.name}-`),
  );
  if (unknownNode !== undefined) throw badInput(`etcd: memberFlags: ${unknownName("node", unknownNode, nodeNames)}`);
  const {
    authorityKey,
    dataDir: _,
    ...standardPaths
  } = { ...LAYOUT, configuration: options.environmentFile?.slice(1) ?? LAYOUT.configuration };
  const files = [...Object.values(standardPaths), ...(options.authorityKey === "with-members" ? [authorityKey] : [])];
  const mainCluster: ClusterSpec = { ...options, name: options.name ?? "etcd", nodeNames, memberNames, flagsOf };
  const electionTimeoutFlagValues = memberNames.flatMap(
    (name) => /--?election-timeout[= ](\d+)/.exec(flagsOf(name).join(" "))?.[1] ?? [],
  );
  const secondClusterNodes = secondSpec === undefined ? [] : numberedNames(`${secondSpec.name}-`, secondSpec.members);
  const secondCluster: ClusterSpec | null =
    secondSpec === undefined
      ? null
      : { name: secondSpec.name, nodeNames: secondClusterNodes, memberNames: secondClusterNodes, flagsOf };
  return {
    id: "etcd",
    programs: [
      ...["etcd", "etcdctl", "etcdutl", "etcd@next"],
      ...(options.extraVersions ?? []).map((version) => `etcd@${version}`),
    ],
    versions: options.version === undefined ? {} : { etcd: options.version },
    programImages: options.image === undefined ? {} : { etcd: options.image },
    flags: [...new Set(nodeNames.flatMap(flagsOf))],
    files: [...files.map((path) => `/${path}`), ...Object.keys(options.files ?? {})],
    dataDir: options.dataDir,
    cliSyntax: { programs: { etcd: "flags", etcdctl: "subcommands", etcdutl: "subcommands" } },
    needs: [],
    nodeNames,
    memberNames,
    electionTimeoutMs: Math.max(1000, ...electionTimeoutFlagValues.map(Number)),
    secondCluster,
    unsupported: {},
    settings: settingsForDataSize(options),
    // Logged by a member that its peers reject (server/etcdserver/api/rafthttp/util.go).
    rejectionMessages: ["permanently removed from the cluster", "cluster ID mismatch"],
    provision: async (context) => provisionEtcd(mainCluster, secondCluster, context),
  };
}

/** Scales timeouts with the data size: each status poll hashes all data, and each member reads it at startup. */
function settingsForDataSize({ data, flags = [] }: EtcdOptions): System["settings"] {
  if (data === undefined) return {};
  const gigabytes = (data.gigabytes ?? 0) + (data.snapshot === undefined ? 0 : statSync(data.snapshot).size / 1e9);
  const quotaBytes = Number(/--quota-backend-bytes=(\d+)/.exec(flags.join(" "))?.[1] ?? 2 ** 31);
  if (gigabytes * 1.05e9 > quotaBytes)
    throw badInput("etcd: data: it does not fit the quota. Raise --quota-backend-bytes in flags.");
  const periodMs = Math.round(250 + 3000 * gigabytes);
  const timeoutMs = Math.round(60_000 * (1 + gigabytes));
  return {
    clusterProbePeriodMs: periodMs,
    clusterProbeTimeoutMs: 750 + periodMs,
    holdForMs: Math.max(5000, 3 * periodMs),
    steadyWithinMs: timeoutMs,
    convergeWithinMs: timeoutMs,
    restartWithinMs: timeoutMs,
  };
}

function numberedNames(prefix: string, count: number): readonly string[] {
  return Array.from({ length: count }, (_, index) => `${prefix}${index + 1}`);
}
