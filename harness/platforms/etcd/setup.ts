/** Sets up one or two etcd clusters from a site, and starts them. */
import {
  commandFromFile,
  makeAuthority,
  readDataFile,
  type Access,
  type Authority,
  type KeyPair,
  type SetupContext,
} from "../../platform-api.ts";
import { etcdctlResetVariable } from "../own-etcdctl.ts";
import { commandLineOf } from "../shared.ts";
import { certificatesOfSite, CLIENT_NAME, clientPathsOf, clientSubjectOf, writeCertificates } from "./certificates.ts";
import type { ClusterNames } from "./default-site.ts";
import type { EtcdSite } from "./etcd-site.ts";
import { prepareFirstData, type PlacedMember } from "./first-data.ts";
import { LAYOUT, multiClusterEnv } from "./layout.ts";
import { hasSelfSignedCertificate, urlOf } from "./member.ts";
import type { EtcdOptions } from "./options.ts";
import { prepareHost } from "./prepare-host.ts";

type Variables = Readonly<Record<string, string>>;

interface EtcdSetup extends EtcdSite {
  readonly options: EtcdOptions;
  /** The cluster of the drill, and then the second one. */
  readonly clusters: readonly ClusterNames[];
}

export async function setUpEtcd(context: SetupContext, setup: EtcdSetup): Promise<Access> {
  const { runId, snapshot, workstation } = context;
  const { clusters, first, options, site } = setup;

  // The run's id in the name lets you trace a stray certificate.
  const authority = await makeAuthority(`drillbook ${runId}`, readOwnAuthority(options));

  for (const [index, cluster] of clusters.entries()) {
    await prepareHosts(context, cluster, setup, authority);

    const members = placedMembers(context, cluster, setup);
    if (index === 0 && options.authorityKey === "with-members") await writeAuthority(members, authority);
    await prepareFirstData(members, index === 0 ? snapshot : undefined, context.programs);
    await startMembers(members);
    if (options.auth === true) await enableAuth(members);
  }

  await writeCertificates(workstation, certificatesOfSite(site, undefined, first), authority);
  const ownVariables = { ...tlsVariables(setup), ...endpointVariables(context, setup) };
  await workstation.export({ ...ownVariables, ...etcdctlResetVariable(ownVariables), ...site.variables });
  return { etcd: await authority.issue(clientSubjectOf(first)) };
}

function readOwnAuthority({ authority }: EtcdOptions): KeyPair | undefined {
  if (authority === undefined) return undefined;
  return { certificate: readDataFile(authority.certificate), key: readDataFile(authority.key) };
}

async function prepareHosts(
  context: SetupContext,
  { members, spares }: ClusterNames,
  setup: EtcdSetup,
  authority: Authority,
): Promise<void> {
  const { first, options, site } = setup;
  const hosts = site.hosts.filter(({ name }) => members.includes(name) || spares.includes(name));

  await Promise.all(
    hosts.map(async (host) => {
      const node = context.node(host.name);
      const isBare = options.spareMachines === "bare" && spares.includes(host.name);

      const ownVariables = { ETCDCTL_ENDPOINTS: urlOf(first.client, node.address), ...tlsVariables(setup) };
      await node.export({ ...ownVariables, ...etcdctlResetVariable(ownVariables), ...site.variables });
      await prepareHost(node, host, { ...setup, authority, isBare });
    }),
  );
}

function placedMembers(context: SetupContext, cluster: ClusterNames, { memberByHost }: EtcdSite): PlacedMember[] {
  const members = cluster.members.flatMap((name) => memberByHost.get(name) ?? []);
  return members.map((member) => ({ ...member, node: context.node(member.host.name) }));
}

async function writeAuthority(members: readonly PlacedMember[], { certificate, key }: Authority): Promise<void> {
  for (const { node } of members) {
    await node.write(LAYOUT.authority, certificate);
    await node.write(LAYOUT.authorityKey, key, 0o600);
  }
}

/** Starts a member only once the previous one has its WAL. Members that start together block each other for 1 s. */
export async function startMembers(members: readonly PlacedMember[]): Promise<void> {
  for (const member of members) {
    const { dataDir, node, service, walDir = `${dataDir}/member/wal` } = member;
    const start = `systemctl start --no-block ${commandLineOf([service.name])}`;
    const awaitWal = ["timeout", "1", "sh", "-c", 'until [ -e "$0" ]; do sleep 0.005; done', walDir];

    await node.run(member === members.at(-1) ? start : `${start}; ${commandLineOf(awaitWal)} || true`);
  }
}

async function enableAuth([first]: readonly PlacedMember[]): Promise<void> {
  await first?.node.run(commandFromFile(new URL("enable-auth.sh", import.meta.url), { args: [CLIENT_NAME] }));
}

/** For the harness's own calls of etcdctl. A runbook's shells have them only if its plan says so. */
function tlsVariables({ first, site }: EtcdSite): Variables {
  if (!first.client.hasTls) return {};
  if (hasSelfSignedCertificate(first)) return { ETCDCTL_INSECURE_SKIP_TLS_VERIFY: "true" };

  const { ca, cert, key } = clientPathsOf(site);
  return { ETCDCTL_CACERT: ca, ETCDCTL_CERT: cert, ETCDCTL_KEY: key };
}

function endpointVariables(context: SetupContext, { clusters, first }: EtcdSetup): Variables {
  const endpointsOf = ({ members }: ClusterNames): string[] =>
    members.map((name) => urlOf(first.client, context.node(name).address));
  if (clusters.length === 1) return { ETCDCTL_ENDPOINTS: clusters.flatMap(endpointsOf).join(",") };

  return multiClusterEnv(Object.fromEntries(clusters.map((cluster) => [cluster.name, endpointsOf(cluster)])));
}
