/** etcd under systemd. */
import { z } from "zod";
import { definePlatform, parseOptions, type Machine, type Platform } from "../../api.ts";
import { DISK_BYTES_SCHEMA, fileOfCaller, MEMBER_COUNT_SCHEMA, numberedNames, SPARE_COUNT_SCHEMA } from "../shared.ts";
import { ETCD_SERVICE, LAYOUT } from "./layout.ts";
import { setUpEtcd } from "./setup.ts";

/** The options of `etcd()`. Paths on this computer are relative to the calling file. */
export interface EtcdOptions {
  /** The number of voting members. They are named n1, n2... or, if `name` is set, NAME-1, NAME-2... Default: 3. */
  readonly members?: number;
  /** Your machines' names and IPv4 addresses, the spares last, e.g. `{ db1: "10.0.1.11" }`. Not with Docker. */
  readonly hosts?: Readonly<Record<string, string>>;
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
  /** The user that etcd runs as, and who owns its data and its key. Default: `etcd`, as packages install it. */
  readonly user?: "etcd" | "root";
  /** Switches authentication on. The client certificate's user has the role `root`. Default: false. */
  readonly auth?: boolean;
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
  /** Mounts a disk of this size at `dataDir`, for `fillDisk`. etcd needs about 200 MB. Default: none. */
  readonly diskBytes?: number;
  /** Files to copy to every machine, such as scripts or a systemd drop-in: destination path to local file. Default: none. */
  readonly files?: Readonly<Record<string, string>>;
  /**
   * Initial data: a backup (with etcd's auth off), gigabytes of generated values, or both. Above 1.7 GB, the quota is
   * twice the size, unless `flags` sets it. Default: none.
   */
  readonly data?: { readonly snapshot?: string; readonly gigabytes?: number };
  /** Extra etcd versions to install on every node, under names such as `etcd-3.6.14`. Default: none. */
  readonly extraVersions?: readonly string[];
  /** Extra flags for every member, e.g. `--snapshot-count=100`; default: none. */
  readonly flags?: readonly string[];
  /** Extra flags by node name, applied after `flags`. Default: none. */
  readonly memberFlags?: Readonly<Record<string, readonly string[]>>;
}

const text = z.string().min(1);
const version = text.regex(/^\d+\.\d+\.\d+/, "expected a whole version such as 3.5.21.");
const flags = z.array(
  text
    .regex(/^--[a-z][\w-]*(?:=.*)?$/, "expected --name=value.")
    .regex(
      /^(?!--(?:name|data-dir|config-file|initial-(?:adv|clu).*|(?:listen|advertise)-(?:client|peer)-urls|.*(?:cert|key|ca)-file|.*client-cert-auth)\b)/,
      "the drill sets names, addresses, folders and certificates itself.",
    ),
);

/** Validates the options, and makes their paths absolute. */
function parseEtcdOptions(input: EtcdOptions, file: z.ZodType<string>): EtcdOptions {
  return parseOptions("etcd", input, {
    members: MEMBER_COUNT_SCHEMA.optional(),
    hosts: z
      .record(text, z.ipv4())
      .refine(() => input.members === undefined, "leave out members: the hosts say how many.")
      .optional(),
    name: text.optional(),
    secondCluster: z.strictObject({ name: text, members: MEMBER_COUNT_SCHEMA }).optional(),
    spares: SPARE_COUNT_SCHEMA,
    spareMachines: z.enum(["configured", "bare"]).optional(),
    authority: z.strictObject({ certificate: file, key: file }).optional(),
    authorityKey: z.enum(["with-members", "nowhere"]).optional(),
    user: z.enum(["etcd", "root"]).optional(),
    auth: z.boolean().optional(),
    version: version.optional(),
    image: text.optional(),
    dataDir: text
      .regex(
        /^(?!\/(?:usr|run|tmp|proc|sys|dev|bin|sbin|lib\w*|var\/run)\b)(?:\/\w[\w.-]*)+$/,
        "expected a path such as /data/etcd.",
      )
      .optional(),
    diskBytes: DISK_BYTES_SCHEMA,
    environmentFile: text.startsWith("/etc/").optional(),
    extraVersions: z.array(version).optional(),
    flags: flags.optional(),
    memberFlags: z.record(text, flags).optional(),
    files: z
      .record(
        text.regex(/^\/(?:etc|opt|srv|var(?!\/run)|root|home|backups?|data)\//),
        file,
        "expected a path below /etc, /opt, /srv, /var, /root, /home, /backup or /data.",
      )
      .optional(),
    data: z.strictObject({ snapshot: file, gigabytes: z.number().positive() }).partial().optional(),
  });
}

/**
 * An etcd cluster with TLS and otherwise etcd's defaults. Each member is the service `etcd` on a machine of its own.
 * @throws DrillError `usage` for an unknown option or node, and for a file that is missing.
 */
export function etcd(input: EtcdOptions = {}): Platform {
  const options = parseEtcdOptions(input, fileOfCaller());
  const { dataDir = LAYOUT.dataDir, diskBytes, hosts, image, name, spares = 0 } = options;
  const { members: count = hosts ? Object.keys(hosts).length - spares : 3 } = options;
  const { environmentFile: configFile = LAYOUT.configuration, extraVersions = [], memberFlags = {} } = options;
  const nodes = hosts ? Object.keys(hosts) : numberedNames(name === undefined ? "n" : `${name}-`, count + spares);
  const second = options.secondCluster;
  const secondCluster = second && { name: second.name, members: numberedNames(`${second.name}-`, second.members) };
  const flagsByNode = Object.fromEntries(
    [...nodes, ...(secondCluster?.members ?? [])].map((node) => [node, flags.optional()]),
  );
  parseOptions("etcd: memberFlags", memberFlags, flagsByNode);
  const flagsOf = (node: string): readonly string[] => [...(options.flags ?? []), ...(memberFlags[node] ?? [])];
  const etcdFlags = [...new Set(nodes.flatMap(flagsOf))];
  const { authorityKey, dataDir: _dataDir, ...paths } = { ...LAYOUT, configuration: configFile };
  const cluster = { name: name ?? "etcd", members: nodes.slice(0, count), spares: nodes.slice(count) };
  return definePlatform({
    ...cluster,
    name: "etcd",
    clusterName: cluster.name,
    store: "etcd",
    addresses: hosts,
    secondCluster,
    member: {
      runsAs: { service: ETCD_SERVICE },
      dataDir,
      configFile,
      disk: diskBytes === undefined ? undefined : { path: dataDir, bytes: diskBytes },
      upgrade: async (node) => switchToNextVersion(node, configFile),
    },
    programs: {
      etcd: options.version ? { version: options.version } : image ? { image } : "built-in",
      etcdctl: "built-in",
      etcdutl: "built-in",
      ...Object.fromEntries(extraVersions.map((extra) => [`etcd@${extra}`, "built-in"] as const)),
    },
    etcdFlags,
    files: [
      ...Object.values(paths),
      ...(options.authorityKey === "with-members" ? [authorityKey] : []),
      ...Object.keys(options.files ?? {}),
    ],
    electionTimeoutMs: Math.max(
      1000,
      ...etcdFlags.map((flag) => Number(/^--election-timeout=(\d+)/.exec(flag)?.[1] ?? 0)),
    ),
    data: options.data ?? {},
    setup: async (site) => setUpEtcd(site, { ...options, dataDir, configFile, flagsOf, cluster, secondCluster }),
  });
}

/** Matches settings that etcd 3.6 or 3.7 removed (https://etcd.io/docs/v3.7/upgrades/upgrade_3_7/). */
const REMOVED_SETTING_LINES = /^(?:experimental-|enable-v2|proxy).*\n/gm;

async function switchToNextVersion(node: Machine, configFile: string): Promise<boolean> {
  const unit = await node.read(LAYOUT.unit);
  const upgradedUnit = unit.replace(/^(ExecStart=.*\/etcd)(?= |$)/m, "$1-next");
  if (upgradedUnit === unit) return false;
  await node.write(LAYOUT.unit, upgradedUnit);
  await node.write(configFile, (await node.read(configFile)).replaceAll(REMOVED_SETTING_LINES, ""));
  return true;
}
