import { z } from "zod";
import { parseOptions } from "../../api.ts";
import { DISK_BYTES_SCHEMA, MEMBER_COUNT_SCHEMA, SPARE_COUNT_SCHEMA } from "../shared.ts";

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

const OWN_FLAG_PREFIXES = ["--name", "--data-dir", "--config-file", "--initial-adv", "--initial-clu"];
const OWN_FLAG_SUFFIXES = ["-client-urls", "-peer-urls", "cert-file", "key-file", "ca-file", "client-cert-auth"];
const SYSTEM_FOLDERS = ["/usr", "/run", "/tmp", "/proc", "/sys", "/dev", "/bin", "/sbin", "/var/run"];

const text = z.string().min(1);
const version = text.regex(/^\d+\.\d+\.\d+/, "expected a whole version such as 3.5.21.");
const flags = z.array(
  text
    .regex(/^--[a-z][\w-]*(?:=.*)?$/, "expected --name=value.")
    .refine((flag) => !isSetByDrill(flag), "the drill sets names, addresses, folders and certificates itself."),
);

/** Validates the options, and makes their paths absolute. */
export function parseEtcdOptions(input: EtcdOptions, file: z.ZodType<string>): EtcdOptions {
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
    dataDir: text.refine(canHoldData, "expected a path such as /data/etcd.").optional(),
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

/** @throws DrillError `usage` if flags are given for a node that does not exist. */
export function checkMemberFlags(memberFlags: NonNullable<EtcdOptions["memberFlags"]>, nodes: readonly string[]): void {
  const schemaByNode = Object.fromEntries(nodes.map((node) => [node, flags.optional()]));
  parseOptions("etcd: memberFlags", memberFlags, schemaByNode);
}

function isSetByDrill(flag: string): boolean {
  const [name = ""] = flag.split("=");
  return (
    OWN_FLAG_PREFIXES.some((prefix) => name.startsWith(prefix)) ||
    OWN_FLAG_SUFFIXES.some((suffix) => name.endsWith(suffix))
  );
}

function canHoldData(path: string): boolean {
  const isPlainPath = /^(?:\/\w[\w.-]*)+$/.test(path);
  const isInSystemFolder =
    path.startsWith("/lib") || SYSTEM_FOLDERS.some((folder) => `${path}/`.startsWith(`${folder}/`));
  return isPlainPath && !isInSystemFolder;
}
