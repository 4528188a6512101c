import { z } from "zod";
import { DrillError, loadSite, parseOptions, type Site } from "../../platform-api.ts";
import { DISK_BYTES_SCHEMA, fileIn, MEMBER_COUNT_SCHEMA, SPARE_COUNT_SCHEMA } from "../shared.ts";

/** The options of `etcd()`. Paths on the host are relative to the calling file. */
export interface EtcdOptions {
  /**
   * Your hosts' configuration: the path of a site directory (docs/reference/site.md), or the result of `loadSite()`.
   * Default: Drillbook's default configuration.
   */
  readonly site?: string | Site;
  /**
   * The number of voting members. They are named n1, n2... or, if `name` is set, NAME-1, NAME-2... If your site has
   * more members than this, the rest become spare machines. Default: 3, or as many as the site has.
   */
  readonly members?: number;
  /** The cluster's name. Cannot be combined with `site`. Default: `etcd`. */
  readonly name?: string;
  /**
   * An extra etcd cluster that the runbook should not harm. It shares the first one's CA. Cannot be combined with
   * `site`.
   */
  readonly secondCluster?: { readonly name: string; readonly members: number };
  /**
   * The number of extra machines that run no member. If you use a site, list them in site.yaml instead. Default: none.
   */
  readonly spares?: number;
  /** What each extra machine starts with: certificates and a configuration (`configured`, default) or neither. */
  readonly spareMachines?: "configured" | "bare";
  /**
   * Where the CA's private key is stored. `with-members` puts it on every member's machine, as kubeadm does.
   * Default: `nowhere`, since few runbooks issue certificates.
   */
  readonly authorityKey?: "with-members" | "nowhere";
  /** Switches authentication on. The client certificate's user has the role `root`. Default: false. */
  readonly auth?: boolean;
  /** Pins the etcd version, e.g. to reproduce a bug. `--with` overrides it. Default: the site's, or any. */
  readonly version?: string;
  /** A container image to take `etcd`, `etcdctl` and `etcdutl` from; needs Docker. Default: none. */
  readonly image?: string;
  /** PEM files of your CA (RSA or ECDSA), used to sign all certificates. Default: a new CA. */
  readonly authority?: { readonly certificate: string; readonly key: string };
  /**
   * Mounts a dedicated disk of this size at the data directory. etcd needs about 200 MB. Default: 256 MiB with
   * `fillDisk`, else no disk.
   */
  readonly diskBytes?: number;
  /**
   * Initial data: either a backup (with etcd's auth off), or the size of a database to generate. Above 1.7 GB, the quota
   * is twice the size, unless you set it in `flags` or use a `site`. Default: none.
   */
  readonly data?: { readonly snapshot?: string; readonly gigabytes?: number };
  /** Extra etcd versions to install on every node, under names such as `etcd-3.6.14`. Default: none. */
  readonly extraVersions?: readonly string[];
  /** Extra flags for every member, e.g. `--snapshot-count=100`; default: none. */
  readonly flags?: readonly string[];
  /** Extra flags by node name, applied after `flags`. Default: none. */
  readonly memberFlags?: Readonly<Record<string, readonly string[]>>;
}

/** The options that a site with `install` may have. Any other would change something that the installer makes. */
const OPTIONS_BESIDE_INSTALL = new Set<string>(["data", "diskBytes"] satisfies (keyof EtcdOptions)[]);

const OWN_FLAG_PREFIXES = ["--name", "--data-dir", "--config-file", "--initial-adv", "--initial-clu"];
const OWN_FLAG_SUFFIXES = ["-client-urls", "-peer-urls", "cert-file", "key-file", "ca-file", "client-cert-auth"];

const text = z.string().min(1);
const version = text.regex(/^\d+\.\d+\.\d+/, "expected a full version such as 3.5.21.");
const flags = z.array(
  text
    .regex(/^--[a-z][\w-]*(?:=.*)?$/, "expected --name=value.")
    .refine((flag) => !isSetByDrill(flag), "the drill sets names, addresses, folders and certificates itself."),
);

/** Validates the options, makes their paths absolute, and loads the site. @param folder that of the calling file. */
export function parseEtcdOptions(input: EtcdOptions, folder: string): Omit<EtcdOptions, "site"> & { site?: Site } {
  const file = fileIn(folder);
  const withoutSite = (schema: z.ZodType): z.ZodType =>
    schema
      .refine(() => input.site === undefined, "remove this option, because the site already defines the machines.")
      .optional();

  const { site, ...options } = parseOptions("etcd", input, {
    site: z.union([text, z.looseObject({ hosts: z.array(z.unknown()) })]).optional(),
    members: MEMBER_COUNT_SCHEMA.optional(),
    name: withoutSite(text),
    secondCluster: withoutSite(z.strictObject({ name: text, members: MEMBER_COUNT_SCHEMA })),
    spares: withoutSite(SPARE_COUNT_SCHEMA),
    spareMachines: z.enum(["configured", "bare"]).optional(),
    authority: z.strictObject({ certificate: file, key: file }).optional(),
    authorityKey: z.enum(["with-members", "nowhere"]).optional(),
    auth: z.boolean().optional(),
    version: version.optional(),
    image: text.optional(),
    diskBytes: DISK_BYTES_SCHEMA,
    extraVersions: z.array(version).optional(),
    flags: flags.optional(),
    memberFlags: z.record(text, flags).optional(),
    data: z.strictObject({ snapshot: file, gigabytes: z.number().positive() }).partial().optional(),
  });

  if (site === undefined) return options;

  const loadedSite = typeof site === "string" ? loadSite(site, folder) : site;
  refuseOptionsBesideInstall(options, loadedSite);
  return { ...options, site: loadedSite };
}

function refuseOptionsBesideInstall(options: EtcdOptions, { install: [installer] = [] }: Site): void {
  const given = Object.entries(options).filter(([, value]) => value !== undefined);
  const [name] = given.find(([option]) => !OPTIONS_BESIDE_INSTALL.has(option)) ?? [];
  if (installer === undefined || name === undefined) return;

  const fix = "Remove this option, and set it in your installer's variables";
  throw new DrillError("usage", "input", `etcd: ${name}: the installer at ${installer.place} decides this. ${fix}.`);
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
