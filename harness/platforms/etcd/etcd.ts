/** etcd under systemd. */
import { definePlatform, type Machine, type Platform } from "../../api.ts";
import { fileOfCaller, numberedNames } from "../shared.ts";
import { ETCD_SERVICE, LAYOUT } from "./layout.ts";
import { checkMemberFlags, parseEtcdOptions, type EtcdOptions } from "./options.ts";
import { setUpEtcd, type ClusterNames } from "./setup.ts";

/**
 * An etcd cluster with TLS and otherwise etcd's defaults. Each member is the service `etcd` on a machine of its own.
 * @throws DrillError `usage` for an unknown option or node, and for a file that is missing.
 */
export function etcd(input: EtcdOptions = {}): Platform {
  const options = parseEtcdOptions(input, fileOfCaller());
  const { dataDir = LAYOUT.dataDir, diskBytes, flags = [], hosts, memberFlags = {} } = options;
  const configFile = options.environmentFile ?? LAYOUT.configuration;

  const cluster = firstClusterOf(options);
  const secondCluster = secondClusterOf(options);
  const nodes = [...cluster.members, ...cluster.spares];
  checkMemberFlags(memberFlags, [...nodes, ...(secondCluster?.members ?? [])]);

  const flagsOf = (node: string): readonly string[] => [...flags, ...(memberFlags[node] ?? [])];
  const etcdFlags = [...new Set(nodes.flatMap(flagsOf))];

  return definePlatform({
    name: "etcd",
    members: cluster.members,
    spares: cluster.spares,
    clusterName: cluster.name,
    store: "etcd",
    addresses: hosts,
    secondCluster,
    member: {
      runsAs: { service: ETCD_SERVICE },
      dataDir,
      configFile,
      pki: {
        authorities: options.authorityKey === "with-members" ? [LAYOUT.authority] : [],
        certificates: [],
      },
      disk: diskBytes === undefined ? undefined : { path: dataDir, bytes: diskBytes },
      upgrade: async (node) => switchToNextVersion(node, configFile),
    },
    programs: programsOf(options),
    etcdFlags,
    files: filesOf(options, configFile),
    electionTimeoutMs: longestElectionTimeoutMs(etcdFlags),
    data: options.data ?? {},
    setup: async (context) => setUpEtcd(context, { ...options, dataDir, configFile, flagsOf, cluster, secondCluster }),
  });
}

function firstClusterOf({ hosts, members = 3, name, spares = 0 }: EtcdOptions): Required<ClusterNames> {
  const prefix = name === undefined ? "n" : `${name}-`;
  const nodes = hosts ? Object.keys(hosts) : numberedNames(prefix, members + spares);
  const memberCount = nodes.length - spares;

  return { name: name ?? "etcd", members: nodes.slice(0, memberCount), spares: nodes.slice(memberCount) };
}

function secondClusterOf({ secondCluster }: EtcdOptions): ClusterNames | undefined {
  if (secondCluster === undefined) return undefined;

  const { members, name } = secondCluster;
  return { name, members: numberedNames(`${name}-`, members) };
}

function programsOf({ extraVersions = [], image, version }: EtcdOptions): Platform["programs"] {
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

function filesOf(options: EtcdOptions, configFile: string): readonly string[] {
  const { authorityKey, dataDir: _dataDir, ...commonFiles } = { ...LAYOUT, configuration: configFile };
  const files = Object.values(commonFiles);

  if (options.authorityKey === "with-members") files.push(authorityKey);
  return [...files, ...Object.keys(options.files ?? {})];
}

function longestElectionTimeoutMs(flags: readonly string[]): number {
  const timeouts = flags.flatMap((flag) => /^--election-timeout=(\d+)/.exec(flag)?.[1] ?? []);
  return Math.max(1000, ...timeouts.map(Number));
}

/** Matches settings that etcd 3.6 or 3.7 removed (https://etcd.io/docs/v3.7/upgrades/upgrade_3_7/). */
const REMOVED_SETTING_LINES = /^(?:experimental-|enable-v2|proxy).*\n/gm;

async function switchToNextVersion(node: Machine, configFile: string): Promise<boolean> {
  const unit = await node.read(LAYOUT.unit);
  const upgradedUnit = unit.replace(/^(ExecStart=.*\/etcd)(?= |$)/m, "$1-next");
  if (upgradedUnit === unit) return false;

  const settings = await node.read(configFile);
  await node.write(LAYOUT.unit, upgradedUnit);
  await node.write(configFile, settings.replaceAll(REMOVED_SETTING_LINES, ""));
  return true;
}
