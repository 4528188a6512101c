/** etcd under systemd. */
import { definePlatform, DrillError, type Platform, type SetupContext, type Site } from "../../platform-api.ts";
import { folderOfCaller, numberedNames } from "../shared.ts";
import { defaultSite, type ClusterNames } from "./default-site.ts";
import { clusterOf, electionTimeoutMsOf, memberOf, readEtcdSite } from "./etcd-site.ts";
import { etcdOnInstalledSite } from "./installed.ts";
import { LAYOUT } from "./layout.ts";
import { hasSelfSignedCertificate, type EtcdMember } from "./member.ts";
import { checkMemberFlags, parseEtcdOptions, type EtcdOptions } from "./options.ts";
import { filesOf, installHost, removeUnusedAccount } from "./prepare-host.ts";
import { overrideAllRealTimePriorities, realTimeDirectivesOf } from "./real-time.ts";
import { refuseFlagOfOldVersion } from "./refuse-unsupported.ts";
import { setUpEtcd } from "./setup.ts";
import { switchToNextVersion } from "./upgrade.ts";

/** etcd's default quota is 2 GiB, and the workload needs room, too. */
const MAX_BYTES_IN_DEFAULT_QUOTA = 1.7e9;

/**
 * An etcd cluster under systemd, with a machine for each member. It runs from the units and settings of your `site`.
 * Without one, each member is the service `etcd`, with TLS and otherwise etcd's defaults.
 * @throws DrillError `usage` for an unknown option or node, a missing file, and a site that a drill cannot run.
 * @example
 * etcd({ members: 3 });
 */
export function etcd(input: EtcdOptions = {}): Platform {
  const { site: ownSite, ...options } = parseEtcdOptions(input, folderOfCaller());
  if (ownSite?.install !== undefined) return etcdOnInstalledSite(ownSite, options);

  const { flags = [], memberFlags = {} } = options;
  const flagsOf = (node: string): readonly string[] => [...flags, ...(memberFlags[node] ?? [])];

  const declared = readEtcdSite(ownSite ?? defaultSite(defaultClustersOf(options)), flagsOf);
  const { first, memberByHost, site } = declared;
  const clusters =
    ownSite === undefined ? defaultClustersOf(options) : ([clusterOf(declared, options.members)] as const);
  const [cluster, secondCluster] = clusters;

  checkMemberFlags(memberFlags, [...memberByHost.keys()]);
  if ((options.version ?? options.image ?? site.versions.etcd) === undefined) {
    refuseFlagOfOldVersion(memberByHost.values(), site);
  }
  if (options.auth === true && (!first.client.hasTls || hasSelfSignedCertificate(first))) {
    throw new DrillError(
      "usage",
      "input",
      `etcd: auth: the clients log in by certificate, and ${site.file} has no TLS with a CA.`,
    );
  }

  const hasBaseImage = site.baseImage !== undefined;
  const etcdFlags = [...new Set([...memberByHost.keys()].flatMap(flagsOf))];
  const siteInRun = (context: SetupContext): Site => {
    const addressOf = (host: string): string => context.node(host).address;
    if (ownSite === undefined) return defaultSite(clusters, { runId: context.runId, addressOf });
    return { ...ownSite, hosts: ownSite.hosts.map((host) => ({ ...host, address: addressOf(host.name) })) };
  };

  return definePlatform({
    name: "etcd",
    members: cluster.members,
    spares: cluster.spares,
    clusterName: cluster.name,
    store: "etcd",
    site,
    addresses: addressesOf(site),
    secondCluster: secondCluster && { name: secondCluster.name, members: secondCluster.members },
    member: {
      ...memberOf(declared, options),
      upgrade: async (node) => switchToNextVersion(node, memberByHost.get(node.name) ?? first),
    },
    programs: programsOf(options, site),
    standIns: ownSite !== undefined && etcdFlags.length > 0 ? [`the site's settings with ${etcdFlags.join(" ")}`] : [],
    notApplied: [...new Set(memberByHost.values().flatMap(realTimeDirectivesOf))],
    etcdFlags,
    files: [...filesOf(declared), ...(options.authorityKey === "with-members" ? [LAYOUT.authorityKey] : [])],
    electionTimeoutMs: electionTimeoutMsOf(declared),
    data: options.data ?? {},
    // On a base image, a replacement stays blank, and only the first machines get etcd and its account.
    install: async (node) => (hasBaseImage ? overrideAllRealTimePriorities(node) : installHost(node, declared)),
    setup: async (context) => {
      if (hasBaseImage) await Promise.all(context.nodes.map(async (node) => installHost(node, declared)));
      await removeUnusedAccount(context.workstation, site, first);

      const quotaFlags = ownSite === undefined ? quotaFlagsFor(context.dataBytes, first) : [];
      const inRun = readEtcdSite(siteInRun(context), (node) => [...quotaFlags, ...flagsOf(node)]);
      return setUpEtcd(context, { ...inRun, options, clusters });
    },
  });
}

function defaultClustersOf(options: EtcdOptions): readonly [ClusterNames, ...ClusterNames[]] {
  const { members = 3, name, secondCluster, spares = 0 } = options;
  const nodes = numberedNames(name === undefined ? "n" : `${name}-`, members + spares);
  const cluster = { name: name ?? "etcd", members: nodes.slice(0, members), spares: nodes.slice(members) };
  if (secondCluster === undefined) return [cluster];

  const secondMembers = numberedNames(`${secondCluster.name}-`, secondCluster.members);
  return [cluster, { name: secondCluster.name, members: secondMembers, spares: [] }];
}

function addressesOf({ hosts }: Site): Platform["addresses"] {
  const entries = hosts.flatMap(({ address, name }) => (address === undefined ? [] : [[name, address] as const]));
  return entries.length === 0 ? undefined : Object.fromEntries(entries);
}

function programsOf(options: EtcdOptions, { versions }: Site): Platform["programs"] {
  const { extraVersions = [], image, version = image === undefined ? versions.etcd : undefined } = options;
  const programs: Record<string, Platform["programs"][string]> = {
    etcd: "built-in",
    etcdctl: "built-in",
    etcdutl: "built-in",
  };

  if (image !== undefined) programs["etcd"] = { image };
  if (version !== undefined) programs["etcd"] = { version };
  for (const extra of extraVersions) programs[`etcd@${extra}`] = "built-in";
  return programs;
}

function quotaFlagsFor(dataBytes: number, { service }: EtcdMember): readonly string[] {
  const needsQuota = dataBytes > MAX_BYTES_IN_DEFAULT_QUOTA && !Number(service.settings["quota-backend-bytes"]);
  return needsQuota ? [`--quota-backend-bytes=${Math.ceil(2 * dataBytes)}`] : [];
}
