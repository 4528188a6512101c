/** Sets up one or two etcd clusters: certificates, configuration and first start. */
import { readFile } from "node:fs/promises";
import {
  commandFromFile,
  makeAuthority,
  type Access,
  type Authority,
  type Credentials,
  type KeyPair,
  type Machine,
  type SetupContext,
} from "../../api.ts";
import {
  ETCDCTL_TLS_VARIABLES,
  ETCD_SERVICE,
  etcdConfiguration,
  etcdctlEnvironment,
  etcdEnvFile,
  etcdUnit,
  LAYOUT,
  memberAt,
  multiClusterEnv,
  writeCredentials,
} from "./layout.ts";
import type { EtcdOptions } from "./options.ts";

const CLIENT_NAME = "drillbook client";
/** etcd's default quota is 2 GiB, and the workload needs room, too. */
const MAX_BYTES_IN_DEFAULT_QUOTA = 1.7e9;

export interface ClusterNames {
  readonly name: string;
  readonly members: readonly string[];
  readonly spares?: readonly string[];
}

interface EtcdSetup extends Omit<EtcdOptions, "secondCluster"> {
  readonly dataDir: string;
  readonly configFile: string;
  readonly flagsOf: (node: string) => readonly string[];
  readonly cluster: ClusterNames;
  readonly secondCluster: ClusterNames | undefined;
}

interface ClusterSetup extends Omit<EtcdSetup, "authority"> {
  readonly authority: Authority;
  readonly client: Credentials;
  /** etcd's `initial-cluster-token`, which keeps clusters apart. */
  readonly token: string;
  /** The backup on this computer that the members start from. */
  readonly snapshot?: string | undefined;
}

export async function setUpEtcd(context: SetupContext, options: EtcdSetup): Promise<Access> {
  const { runId, snapshot, workstation } = context;
  const { secondCluster } = options;

  // The run's id in the name lets you trace a stray certificate.
  const authority = await makeAuthority(`drillbook ${runId}`, await readOwnAuthority(options));
  const client = await authority.issue({ name: CLIENT_NAME, usages: ["client"] });
  const common = { ...options, authority, client };

  const flagsOf = (node: string): readonly string[] => withQuota(options.flagsOf(node), context.dataBytes);
  await startCluster(context, { ...common, flagsOf, snapshot, token: runId });

  if (secondCluster !== undefined) {
    const token = `${runId}-${secondCluster.name}`;
    await startCluster(context, { ...common, cluster: secondCluster, token, files: {}, authorityKey: "nowhere" });
  }

  await writeCredentials(workstation, client);
  await copyFiles(workstation, options.files);
  await workstation.export(workstationVariables(context, options));
  return { etcd: client };
}

async function readOwnAuthority({ authority }: EtcdSetup): Promise<KeyPair | undefined> {
  if (authority === undefined) return undefined;
  return { certificate: await readFile(authority.certificate, "utf8"), key: await readFile(authority.key, "utf8") };
}

function withQuota(flags: readonly string[], dataBytes: number): readonly string[] {
  const needsQuota = dataBytes > MAX_BYTES_IN_DEFAULT_QUOTA;
  const hasQuota = flags.some((flag) => flag.startsWith("--quota-backend-bytes"));
  return needsQuota && !hasQuota ? [...flags, `--quota-backend-bytes=${Math.ceil(2 * dataBytes)}`] : flags;
}

function workstationVariables(
  context: SetupContext,
  { cluster, secondCluster }: EtcdSetup,
): Readonly<Record<string, string>> {
  const endpointsOf = ({ members }: ClusterNames): string[] =>
    members.map((name) => memberAt(context.node(name)).clientUrl);
  if (secondCluster === undefined) return etcdctlEnvironment(endpointsOf(cluster));

  const endpointsByCluster = { [cluster.name]: endpointsOf(cluster), [secondCluster.name]: endpointsOf(secondCluster) };
  return { ...ETCDCTL_TLS_VARIABLES, ...multiClusterEnv(endpointsByCluster) };
}

async function startCluster(context: SetupContext, setup: ClusterSetup): Promise<void> {
  const { auth, cluster, dataDir } = setup;
  const members = cluster.members.map(context.node);
  const spares = (cluster.spares ?? []).map(context.node);

  await Promise.all([...members, ...spares].map(async (node) => prepareNode(node, members, setup)));
  await restoreSnapshot(members, setup);

  // Start a member only once the previous one has its WAL. Members that start together block each other for 1 s.
  const start = `systemctl start --no-block ${ETCD_SERVICE}`;
  const awaitWal = `timeout 1 sh -c 'until [ -e ${dataDir}/member/wal ]; do sleep 0.005; done' || true`;
  for (const node of members) {
    await node.run(node === members.at(-1) ? start : `${start}; ${awaitWal}`);
  }

  const [first] = members;
  if (auth === true && first !== undefined) {
    await first.run(commandFromFile(new URL("enable-auth.sh", import.meta.url), { args: [CLIENT_NAME] }));
  }
}

async function prepareNode(node: Machine, members: readonly Machine[], setup: ClusterSetup): Promise<void> {
  const { dataDir, files, user = "etcd" } = setup;
  await configureNode(node, members, setup);
  await copyFiles(node, files);

  // As a package does.
  await node.run(`install -d -m 700 -o ${user} -g ${user} ${dataDir}`);
  await node.run(`[ ! -e ${LAYOUT.memberKey} ] || chown ${user}: ${LAYOUT.memberKey}`);
  // With --no-reload, systemd would forget the stopped unit, and read a drop-in without a daemon-reload.
  await node.run(`systemctl enable ${ETCD_SERVICE}`);
}

async function restoreSnapshot(members: readonly Machine[], setup: ClusterSetup): Promise<void> {
  const { dataDir, snapshot, token, user = "etcd" } = setup;
  if (snapshot === undefined) return;

  const initialCluster = members.map((node) => `${node.name}=${memberAt(node).peerUrl}`).join(",");
  const memberFlags = `--name=$NODE_NAME --initial-advertise-peer-urls=$PEER_URL --data-dir=${dataDir}`;
  const clusterFlags = `--initial-cluster=${initialCluster} --initial-cluster-token=${token}`;
  const restore = `etcdutl snapshot restore /var/start.db --skip-hash-check ${memberFlags} ${clusterFlags}`;

  for (const node of members) {
    await node.copy(snapshot, "/var/start.db");
    await node.run(restore, { timeout: "20m" });
    await node.run(`rm /var/start.db; chown -R ${user}: ${dataDir}`);
  }
}

/** Installs etcd's unit, certificates and configuration. With `spareMachines: "bare"`, a spare gets only the unit. */
async function configureNode(node: Machine, members: readonly Machine[], setup: ClusterSetup): Promise<void> {
  const { authority, dataDir, environmentFile, token, user = "etcd" } = setup;
  const member = memberAt(node);
  const isMember = members.includes(node);
  const clientVariables = etcdctlEnvironment([member.clientUrl]);

  await node.export(clientVariables);
  await node.write(LAYOUT.unit, etcdUnit(user, environmentFile));
  if (!isMember && setup.spareMachines === "bare") return;

  // A member is a TLS client too: of its peers, and of itself through its HTTP gateway on loopback.
  const { certificate, key } = await authority.issue({
    name: node.name,
    addresses: [node.address, "127.0.0.1", node.name, "localhost"],
  });
  await node.write(LAYOUT.memberCertificate, certificate);
  await node.write(LAYOUT.memberKey, key, 0o600);
  await writeCredentials(node, setup.client);

  // etcdadm leaves this file on each member.
  const exports = Object.entries(clientVariables).map(([name, value]) => `export ${name}=${value}\n`);
  await node.write(LAYOUT.clientVariables, exports.join(""));

  const settings = {
    initialCluster: members.map(memberAt),
    token,
    flags: setup.flagsOf(node.name),
    member: { ...member, dataDir },
  };
  const settingsText = environmentFile === undefined ? etcdConfiguration(settings) : etcdEnvFile(settings);
  await node.write(setup.configFile, settingsText);

  if (isMember && setup.authorityKey === "with-members") await node.write(LAYOUT.authorityKey, authority.key, 0o600);
}

async function copyFiles(machine: Machine, files: EtcdOptions["files"] = {}): Promise<void> {
  for (const [path, source] of Object.entries(files)) await machine.copy(source, path);
}
