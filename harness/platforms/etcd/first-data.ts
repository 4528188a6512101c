/**
 * Fills the members' data directories before their first start, if their own settings would not give the right cluster.
 */
import { commandFromFile, type Machine, type SetupContext } from "../../platform-api.ts";
import { commandLineOf } from "../shared.ts";
import { listIn, type EtcdMember } from "./member.ts";

/** A member on its running machine. */
export interface PlacedMember extends EtcdMember {
  readonly node: Machine;
}

const FOUND_MEMBER = new URL("found-member.sh", import.meta.url);
const START_SNAPSHOT = "/var/start.db";
const STAGING_DIRECTORY = "restored";
const PEER_SETTINGS = ["listen-peer-urls", "peer-auto-tls", "peer-cert-file", "peer-key-file", "peer-trusted-ca-file"];

/**
 * @param snapshot the backup on this computer that the members start from.
 * @param programs those that the machines have, by name.
 */
export async function prepareFirstData(
  members: readonly PlacedMember[],
  snapshot: string | undefined,
  programs: SetupContext["programs"],
): Promise<void> {
  if (snapshot === undefined && members.every((member) => foundsCluster(member, members))) return;

  if (snapshot === undefined) {
    await foundCluster(members);
  } else {
    await restoreSnapshot(members, snapshot, "etcdutl" in programs ? "etcdutl" : "etcdctl");
  }

  await giveDataToService(members);
}

/**
 * Stops installed members, and replaces their data with a snapshot.
 * @param tool the path of the program that restores it.
 */
export async function replaceData(members: readonly PlacedMember[], snapshot: string, tool: string): Promise<void> {
  const removeData = async ({ dataDir, node, service, walDir }: PlacedMember): Promise<void> => {
    await node.run(commandLineOf(["systemctl", "stop", service.name]));

    // The data directory may be a mount point, and may hold other files of the installer.
    const directories = walDir === undefined ? [`${dataDir}/member`] : [`${dataDir}/member`, walDir];
    await node.run(commandLineOf(["rm", "-rf", ...directories]));
  };
  await Promise.all(members.map(removeData));

  // The tool refuses a directory that has files, or in etcd 3.4 one that exists.
  const staged = members.map((member) => ({ ...member, dataDir: `${member.dataDir}/${STAGING_DIRECTORY}` }));
  await restoreSnapshot(staged, snapshot, tool);

  for (const { dataDir, node } of members) {
    const staging = `${dataDir}/${STAGING_DIRECTORY}`;
    await node.run(`${commandLineOf(["mv", `${staging}/member`, dataDir])}\n${commandLineOf(["rmdir", staging])}`);
  }
  await giveDataToService(members);
}

async function giveDataToService(members: readonly PlacedMember[]): Promise<void> {
  await Promise.all(
    members.map(async ({ dataDir, group, node, user, walDir = dataDir }) =>
      node.run(commandLineOf(["chown", "-R", `${user}:${group}`, dataDir, walDir])),
    ),
  );
}

/** The settings of a running cluster may say `existing`, or list members that have left. */
function foundsCluster({ service, walDir }: EtcdMember, members: readonly EtcdMember[]): boolean {
  // etcd's user may not be allowed to create a directory such as /var/lib/etcd-wal.
  if (walDir !== undefined) return false;

  const { settings } = service;
  const isNew = (settings["initial-cluster-state"] || "new") === "new";
  const listsMembers = listIn(service, "initial-cluster").toSorted().join() === peersOf(members).toSorted().join();
  const hasSameToken = settings["initial-cluster-token"] === members[0]?.service.settings["initial-cluster-token"];

  return isNew && listsMembers && hasSameToken && Boolean(settings["initial-advertise-peer-urls"]);
}

function peersOf(members: readonly EtcdMember[]): readonly string[] {
  return members.flatMap(({ name, peerUrls }) => peerUrls.map((url) => `${name}=${url}`));
}

/** The flags that etcd and `etcdutl snapshot restore` both take. */
function membershipFlags(
  { dataDir, name, peerUrls, walDir }: EtcdMember,
  members: readonly EtcdMember[],
): readonly string[] {
  const token = members[0]?.service.settings["initial-cluster-token"] || "etcd-cluster";

  return [
    `--name=${name}`,
    `--data-dir=${dataDir}`,
    ...(walDir === undefined ? [] : [`--wal-dir=${walDir}`]),
    `--initial-advertise-peer-urls=${peerUrls.join(",")}`,
    `--initial-cluster=${peersOf(members).join(",")}`,
    `--initial-cluster-token=${token}`,
  ];
}

async function foundCluster(members: readonly PlacedMember[]): Promise<void> {
  const start = async (member: PlacedMember): Promise<void> => {
    const { client, node, service, workingDir } = member;
    const peerSettings = PEER_SETTINGS.filter((setting) => service.settings[setting]);
    const peerFlags = peerSettings.map((setting) => `--${setting}=${service.settings[setting]}`);

    const args = ["start", String(client.port), ...membershipFlags(member, members), ...peerFlags];
    await node.run(`${commandLineOf(["cd", workingDir])}; ${commandFromFile(FOUND_MEMBER, { args })}`);
  };

  await Promise.all(members.map(start));
  await Promise.all(members.map(async ({ node }) => node.run(commandFromFile(FOUND_MEMBER, { args: ["stop"] }))));
}

async function restoreSnapshot(members: readonly PlacedMember[], snapshot: string, tool: string): Promise<void> {
  const restoreOn = async (member: PlacedMember): Promise<void> => {
    const restore = [tool, "snapshot", "restore", START_SNAPSHOT, "--skip-hash-check"];

    await member.node.copy(snapshot, START_SNAPSHOT);
    await member.node.run(commandLineOf([...restore, ...membershipFlags(member, members)]), { timeout: "20m" });
    await member.node.run(`rm ${START_SNAPSHOT}`);
  };

  await Promise.all(members.map(restoreOn));
}
