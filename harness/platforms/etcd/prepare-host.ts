/** Makes a machine look like a host of the site: its files, certificates, folders and enabled unit. */
import { posix } from "node:path";
import { commandFromFile, type Authority, type Machine, type Site, type SiteHost } from "../../platform-api.ts";
import { commandLineOf, writeSiteFiles } from "../shared.ts";
import { certificatesOfSettings, certificatesOfSite, pathsOf, writeCertificates } from "./certificates.ts";
import type { EtcdSite } from "./etcd-site.ts";
import { listIn, type EtcdMember } from "./member.ts";
import { placePrograms, programFilesOf } from "./programs.ts";
import { overrideRealTimePriority } from "./real-time.ts";

const BUILT_IN_ACCOUNTS = new Set(["root", "etcd"]);
/** The home of the machines' account `etcd`, which packages give to it. */
const ETCD_HOME = "/var/lib/etcd";

/** Does what a base image does, also for a replacement machine: adds the member's account, and the programs. */
export async function installHost(node: Machine, { first, memberByHost, site }: EtcdSite): Promise<void> {
  const member = memberByHost.get(node.name) ?? first;
  const host = site.hosts.find(({ name }) => name === node.name) ?? member.host;
  const { group, user } = member;

  await removeUnusedAccount(node, site, member);
  if (site.baseImage !== undefined || !BUILT_IN_ACCOUNTS.has(user) || !BUILT_IN_ACCOUNTS.has(group)) {
    await node.run(commandFromFile(new URL("add-account.sh", import.meta.url), { args: [user, group] }));
  }
  await placePrograms(node, host, member);
  await overrideRealTimePriority(node, member);
}

/**
 * Without a base image, every machine starts with a user and a group `etcd`. If the site has none, they would let `chown etcd` succeed in a
 * drill although it fails on the real hosts.
 */
export async function removeUnusedAccount(machine: Machine, site: Site, { group, user }: EtcdMember): Promise<void> {
  if (site.baseImage !== undefined || user === "etcd" || "etcd" in site.users) return;

  // Without subordinate IDs, the user is an alias of root, and userdel refuses a user who has processes.
  const files = group === "etcd" ? "/etc/passwd" : "/etc/passwd /etc/group";
  await machine.run(`sed -i /^etcd:/d ${files}`);
}

/** The paths that `installHost` and `prepareHost` make on the hosts. */
export function filesOf({ first, memberByHost, site }: EtcdSite): readonly string[] {
  const paths = site.hosts.flatMap((host) => {
    const member = memberByHost.get(host.name);
    const certificates = [
      ...certificatesOfSite(site, host, first),
      ...(member ? certificatesOfSettings(site, member) : []),
    ];

    return [...Object.keys(host.files), ...pathsOf(certificates), ...programFilesOf(host, member ?? first)];
  });
  return [...new Set(paths)];
}

export interface EtcdHostSetup extends EtcdSite {
  readonly authority: Authority;
  /** Gives it only its unit, and no settings or certificates. */
  readonly isBare: boolean;
}

export async function prepareHost(node: Machine, host: SiteHost, setup: EtcdHostSetup): Promise<void> {
  const { authority, first, isBare, memberByHost, site } = setup;
  const member = memberByHost.get(host.name);

  const files = Object.entries(host.files).filter(([path]) => !isBare || member?.service.unitFiles.includes(path));
  await writeSiteFiles(node, Object.fromEntries(files));

  const ofSettings = member === undefined || isBare ? [] : certificatesOfSettings(site, member);
  const ofSite = isBare ? [] : certificatesOfSite(site, host, first);
  await writeCertificates(node, [...ofSite, ...ofSettings], authority);
  if (member === undefined) return;

  const keys = ofSettings.flatMap(({ key }) => key ?? []);
  await node.run(packageCommands(member, keys).map(commandLineOf).join("\n"));
}

/** Does what a package does. With `enable --no-reload`, systemd would read a later drop-in without a daemon-reload. */
function packageCommands(member: EtcdMember, keys: readonly string[]): readonly (readonly string[])[] {
  const { dataDir, group, service, user, walDir, workingDir } = member;
  const makeFolder = (mode: string, path: string): string[] => [
    "install",
    "-d",
    "-m",
    mode,
    "-o",
    user,
    "-g",
    group,
    path,
  ];

  const ownParents = [ETCD_HOME, workingDir].filter((folder) => dataDir.startsWith(`${folder}/`) && !isShared(folder));
  // etcd creates its WAL under a temporary name beside that directory (server/storage/wal/wal.go, Create).
  if (walDir !== undefined && !isShared(posix.dirname(walDir))) ownParents.push(posix.dirname(walDir));

  const logFiles = logFilesOf(member);

  return [
    ["mkdir", "-p", workingDir, ...logFiles.map((file) => posix.dirname(file))],
    ...ownParents.map((folder) => makeFolder("755", folder)),
    makeFolder("700", dataDir),
    ...logFiles.map((file) => ["install", "-m", "640", "-o", user, "-g", group, "/dev/null", file]),
    ...keys.map((key) => ["chown", `${user}:${group}`, key]),
    ["systemctl", "enable", service.name],
  ];
}

function isShared(folder: string): boolean {
  return ["/", "/home", "/mnt", "/opt", "/root", "/srv", "/usr/local", "/usr/local/var", "/var", "/var/lib"].includes(
    folder,
  );
}

function logFilesOf({ service, workingDir }: EtcdMember): readonly string[] {
  const streams = ["StandardOutput", "StandardError"].flatMap((key) => service.directives[key]?.at(-1) ?? []);
  const ofSystemd = streams.flatMap((value) => /^(?:file|append|truncate):(.+)/.exec(value)?.[1] ?? []);
  const ofEtcd = listIn(service, "log-outputs").filter(
    (output) => !["default", "stderr", "stdout", "systemd/journal"].includes(output),
  );

  const files = [...ofSystemd, ...ofEtcd].map((file) => posix.resolve(workingDir, file));
  return files.filter((file) => !file.startsWith("/dev/"));
}
