/** Sets up one or two etcd clusters: certificates, configuration and first start. */
import { readFile } from "node:fs/promises";
import { makeAuthority, type Access, type Authority, type Credentials, type Machine, type Site } from "../../api.ts";
import type { EtcdOptions } from "./etcd.ts";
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

const CLIENT_NAME = "drillbook client";
/** etcd's default quota is 2 GiB, and the workload needs room, too. */
const MAX_BYTES_IN_DEFAULT_QUOTA = 1.7e9;

interface ClusterNames {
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

export async function setUpEtcd(site: Site, options: EtcdSetup): Promise<Access> {
  const { authority: own, cluster, secondCluster } = options;
  const pair = own && { certificate: await readFile(own.certificate, "utf8"), key: await readFile(own.key, "utf8") };
  // The run's id in the name lets you trace a stray certificate.
  const authority = await makeAuthority(`drillbook ${site.runId}`, pair);
  const client = await authority.issue({ name: CLIENT_NAME, usages: ["client"] });
  const quota =
    site.dataBytes > MAX_BYTES_IN_DEFAULT_QUOTA ? [`--quota-backend-bytes=${Math.ceil(2 * site.dataBytes)}`] : [];
  const flagsOf = (node: string): readonly string[] => {
    const flags = options.flagsOf(node);
    return flags.some((flag) => flag.startsWith("--quota-backend-bytes")) ? flags : [...flags, ...quota];
  };
  const data = site.snapshot === undefined ? {} : { snapshot: site.snapshot };
  await startCluster(site, { ...options, data, flagsOf, authority, client, token: site.runId });
  if (secondCluster !== undefined) {
    const plain = { ...options, data: {}, files: {}, authorityKey: "nowhere" } as const;
    await startCluster(site, {
      ...plain,
      authority,
      client,
      cluster: secondCluster,
      token: `${site.runId}-${secondCluster.name}`,
    });
  }
  const endpointsOf = ({ members }: ClusterNames): string[] =>
    members.map((name) => memberAt(site.node(name)).clientUrl);
  await writeCredentials(site.workstation, client);
  await copyFiles(site.workstation, options.files);
  await site.workstation.export(
    secondCluster === undefined
      ? etcdctlEnvironment(endpointsOf(cluster))
      : {
          ...ETCDCTL_TLS_VARIABLES,
          ...multiClusterEnv({
            [cluster.name]: endpointsOf(cluster),
            [secondCluster.name]: endpointsOf(secondCluster),
          }),
        },
  );
  return { etcd: client };
}

interface ClusterSetup extends Omit<EtcdSetup, "authority"> {
  readonly authority: Authority;
  readonly client: Credentials;
  /** etcd's `initial-cluster-token`, which keeps clusters apart. */
  readonly token: string;
}

async function startCluster(site: Site, setup: ClusterSetup): Promise<void> {
  const { cluster, data, dataDir, token, user = "etcd" } = setup;
  const members = cluster.members.map(site.node);
  const prepare = async (node: Machine): Promise<void> => {
    await configureNode(node, members, setup);
    await copyFiles(node, setup.files);
    // As a package does.
    await node.run(`install -d -m 700 -o ${user} -g ${user} ${dataDir}
      [ ! -e ${LAYOUT.memberKey} ] || chown ${user}: ${LAYOUT.memberKey}
      systemctl enable --no-reload ${ETCD_SERVICE}`);
  };
  await Promise.all([...members, ...(cluster.spares ?? []).map(site.node)].map(prepare));
  const initialCluster = members.map((node) => `${node.name}=${memberAt(node).peerUrl}`).join(",");
  for (const node of data?.snapshot === undefined ? [] : members) {
    await node.copy(data?.snapshot ?? "", "/var/start.db");
    const memberFlags = `--name=$NODE_NAME --initial-advertise-peer-urls=$PEER_URL --data-dir=${dataDir}`;
    const clusterFlags = `--initial-cluster=${initialCluster} --initial-cluster-token=${token}`;
    await node.run(`etcdutl snapshot restore /var/start.db --skip-hash-check ${memberFlags} ${clusterFlags}`, {
      timeout: "20m",
    });
    await node.run(`rm /var/start.db; chown -R ${user}: ${dataDir}`);
  }
  // Start a member only once the previous one has its WAL. Members that start together block each other for 1 s.
  const awaitWal = `timeout 1 sh -c 'until [ -e ${dataDir}/member/wal ]; do sleep 0.005; done' || true`;
  for (const node of members)
    await node.run(`systemctl start --no-block ${ETCD_SERVICE}; ${node === members.at(-1) ? "" : awaitWal}`);
  // etcd takes a client certificate's common name as the user (https://etcd.io/docs/v3.6/op-guide/authentication/rbac/).
  if (setup.auth === true)
    await members[0]?.run(`until etcdctl endpoint health; do sleep 0.1; done
etcdctl role add root
for user in root '${CLIENT_NAME}'; do etcdctl user add "$user" --no-password; etcdctl user grant-role "$user" root; done
etcdctl auth enable`);
}

/** Installs etcd's unit, certificates and configuration. With `spareMachines: "bare"`, a spare gets only the unit. */
async function configureNode(node: Machine, members: readonly Machine[], setup: ClusterSetup): Promise<void> {
  const { authority, dataDir, environmentFile, token, user = "etcd" } = setup;
  const [member, isMember] = [memberAt(node), members.includes(node)];
  await node.export(etcdctlEnvironment([member.clientUrl]));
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
  const exports = Object.entries(etcdctlEnvironment([member.clientUrl])).map(
    ([name, value]) => `export ${name}=${value}\n`,
  );
  await node.write(LAYOUT.clientVariables, exports.join(""));
  const settings = {
    initialCluster: members.map(memberAt),
    token,
    flags: setup.flagsOf(node.name),
    member: { ...member, dataDir },
  };
  await node.write(setup.configFile, (environmentFile === undefined ? etcdConfiguration : etcdEnvFile)(settings));
  if (isMember && setup.authorityKey === "with-members") await node.write(LAYOUT.authorityKey, authority.key, 0o600);
}

async function copyFiles(host: Machine, files: EtcdOptions["files"] = {}): Promise<void> {
  for (const [path, source] of Object.entries(files)) await host.copy(source, path);
}
