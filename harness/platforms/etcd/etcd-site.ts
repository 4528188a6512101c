/** Finds the members of a site, with the options that vary a drill. */
import { DrillError, type Member, type Site, type SiteHost } from "../../platform-api.ts";
import type { ClusterNames } from "./default-site.ts";
import { withFlags } from "./flags.ts";
import { LAYOUT } from "./layout.ts";
import { hasSelfSignedCertificate, readMember, type EtcdMember } from "./member.ts";
import { refuseMissingMembers } from "./missing-members.ts";
import { networkStubsOf } from "./required-units.ts";
import type { EtcdOptions } from "./options.ts";
import { refuseUnsupported } from "./refuse-unsupported.ts";

/** A site with what its hosts' settings say. */
export interface EtcdSite {
  /** Its files include the drill's flags, and its stubs the network services that the members require. */
  readonly site: Site;
  /** By the name of the host, for each that has an etcd service: also a spare. */
  readonly memberByHost: ReadonlyMap<string, EtcdMember>;
  /** All members share its unit's name, its ports and its use of TLS. */
  readonly first: EtcdMember;
}

/** @throws DrillError `usage` for a site without etcd, or with something that a drill cannot run. */
export function readEtcdSite(given: Site, flagsOf: (host: string) => readonly string[]): EtcdSite {
  if (given.hosts.length === 0) {
    throw new DrillError("usage", "input", `${given.file}:1: hosts: is required for etcd(). List your etcd hosts.`);
  }

  const hosts = given.hosts.map((host): SiteHost => {
    const member = readMember(host);
    return member === undefined ? host : withFlags(member, flagsOf(host.name));
  });

  const members = hosts.flatMap((host) => readMember(host) ?? []);
  const first = members.find(({ host }) => !host.isSpare);
  if (first === undefined) {
    const example = `${hosts[0]?.folder}/etc/systemd/system/etcd.service`;
    const problem = `${given.file}: no member's unit starts a program named etcd`;
    const limit =
      "A drill does not support etcd in a container, under another name, or behind a script that computes its settings";
    const alternative = given.install === undefined ? `, or add a unit such as ${example}` : "";
    const fix = `Put etcd itself into the unit's ExecStart=${alternative}`;
    throw new DrillError("usage", "input", `${problem}. ${limit}. ${fix}.`);
  }

  const site = { ...given, hosts, stubs: [...given.stubs, ...networkStubsOf(members, given)] };
  refuseMissingMembers(members, site);
  refuseUnsupported(members, site);
  return { site, memberByHost: new Map(members.map((member) => [member.host.name, member])), first };
}

/**
 * The cluster of a user's site. A host without an etcd service is a spare, after those that have one.
 * @param memberCount leaves the further members as spares.
 */
export function clusterOf({ memberByHost, site }: EtcdSite, memberCount?: number): ClusterNames {
  const withService = [...memberByHost.values()].map(({ host }) => host);
  const candidates = withService.filter(({ isSpare }) => !isSpare).map(({ name }) => name);
  if (memberCount !== undefined && memberCount > candidates.length) {
    throw new DrillError("usage", "input", `etcd: members: ${site.file} has only ${candidates.length}.`);
  }

  const members = candidates.slice(0, memberCount);
  const all = new Set([...withService, ...site.hosts].map(({ name }) => name));
  return { name: "etcd", members, spares: [...all].filter((name) => !members.includes(name)) };
}

/** How the members run, by their settings. */
export function memberOf({ first, memberByHost }: EtcdSite, { authorityKey, diskBytes }: EtcdOptions): Member {
  const { client, configFile, dataDir, peer, service, walDir } = first;
  const pathsByNode = [...memberByHost].map(([name, member]) => [
    name,
    { dataDir: member.dataDir, walDir: member.walDir, configFile: member.configFile },
  ]);
  const hasOneDataDir = memberByHost.values().every((member) => member.dataDir === dataDir);

  return {
    runsAs: { service: service.name },
    dataDir,
    walDir,
    configFile,
    pathsByNode: Object.fromEntries(pathsByNode),
    ports: { client: client.port, peer: peer.port },
    tls: { client: client.hasTls, peer: peer.hasTls, ...(hasSelfSignedCertificate(first) && { selfSigned: true }) },
    pki: { authorities: authorityKey === "with-members" ? [LAYOUT.authority] : [], certificates: [] },
    disk: hasOneDataDir || diskBytes !== undefined ? { path: dataDir, bytes: diskBytes } : undefined,
  };
}

/** The longest of the members' election timeouts. */
export function electionTimeoutMsOf({ memberByHost }: EtcdSite): number {
  const timeouts = [...memberByHost.values()].map(({ service }) => Number(service.settings["election-timeout"]) || 0);
  return Math.max(1000, ...timeouts);
}
