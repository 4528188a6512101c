/** Provisions one or two etcd clusters: nodes, certificates, configuration and first start. */
import { execFile } from "node:child_process";
import { randomBytes } from "node:crypto";
import { cp, readFile } from "node:fs/promises";
import { join, normalize } from "node:path";
import { promisify } from "node:util";
import { DrillError, type RunContext } from "../../core/index.ts";
import { recorderOfSecondCluster } from "../../ledger/index.ts";
import { serviceCgroupSuffix, type Machine } from "../../machine/index.ts";
import type { Cluster, ClusterNode, ProvisionOptions, System } from "../cluster.ts";
import { initialMembersOf, recordNode } from "../members.ts";
import type { Certificates } from "./certificates.ts";
import { etcdCluster, NEXT_ETCD_PROGRAM } from "./etcd-cluster.ts";
import type { EtcdOptions } from "./etcd.ts";
import {
  ETCDCTL_TLS_VARIABLES,
  ETCD_SERVICE,
  ETCD_UNIT,
  etcdConfiguration,
  etcdctlEnvironment,
  etcdEnvFile,
  LAYOUT,
  PRIVATE_KEY_MODE,
  multiClusterEnv,
  unitWithEnvFile,
  writeCredentials,
} from "./layout.ts";

/** The specification of a cluster to provision. */
export interface ClusterSpec
  extends
    Pick<System, "nodeNames" | "memberNames">,
    Pick<
      EtcdOptions,
      "authority" | "authorityKey" | "data" | "dataDir" | "environmentFile" | "files" | "spareMachines"
    > {
  readonly name: string;
  readonly flagsOf: (node: string) => readonly string[];
}

/** Creates the machines of one or two etcd clusters, and starts their members. */
export async function provisionEtcd(
  main: ClusterSpec,
  secondCluster: ClusterSpec | null,
  options: ProvisionOptions,
): Promise<Cluster> {
  const { programs, recorder, run, substrate } = options;
  const secondRecorder = secondCluster === null ? recorder : recorderOfSecondCluster(recorder, secondCluster.name);
  // The certificate library is slow to import, so load it while the machines boot.
  const [nodes, { makeCertificates }] = await Promise.all([createNodes(main, options), import("./certificates.ts")]);
  const secondNodes =
    secondCluster === null ? [] : await createNodes(secondCluster, { ...options, recorder: secondRecorder });
  for (const node of nodes) recordNode(node, { ...options, recorder });
  for (const node of secondNodes) recordNode(node, { ...options, recorder: secondRecorder });
  // Boot the machine for client tools while the members start. After an error, await that boot before the teardown.
  const workstationBoot = substrate.createWorkstation({ name: "workstation", programs });
  const workstationBootSettled = Promise.allSettled([workstationBoot]);
  await using _waitForBootOnExit = { [Symbol.asyncDispose]: async () => void (await workstationBootSettled) };
  const allNodes = [...nodes, ...secondNodes];
  const certificates = await makeCertificates({
    runId: run.runId,
    authority: main.authority && {
      certificate: await readFile(main.authority.certificate, "utf8"),
      key: await readFile(main.authority.key, "utf8"),
    },
    nodes: allNodes.map(({ machine }) => machine),
  });
  const startMembers = async (cluster: ClusterSpec, hosts: readonly ClusterNode[], token: string): Promise<void> => {
    const members = initialMembersOf({ nodes: hosts });
    await Promise.all(hosts.map(async (node) => configureNode(node, { cluster, members, token }, certificates)));
    for (const { machine } of hosts) await copyFiles(cluster, machine);
    if (cluster.data?.snapshot !== undefined) await restoreSnapshot(cluster.data.snapshot, members, token, options);
    // Start a member only once the previous one has its WAL. Members that start together block each other for 1 s.
    for (const { dataDir, machine } of members) {
      await machine.start(ETCD_SERVICE, "harness");
      const deadlineMs = machine === members.at(-1)?.machine ? 0 : run.clock.nowMs() + 1000;
      while (run.clock.nowMs() < deadlineMs && !(await machine.exists(`${dataDir}/member/wal`)))
        await run.clock.sleep(5);
    }
  };
  await startMembers(main, nodes, run.runId);
  // A different cluster token keeps the two clusters apart.
  if (secondCluster !== null) await startMembers(secondCluster, secondNodes, `${run.runId}-${secondCluster.name}`);
  const workstation = await workstationBoot;
  await writeCredentials(workstation, clientCredentials(certificates));
  await copyFiles(main, workstation);
  const endpoints = initialMembersOf({ nodes }).map((node) => node.clientUrl);
  await workstation.export(
    secondCluster === null
      ? etcdctlEnvironment(endpoints)
      : {
          ...ETCDCTL_TLS_VARIABLES,
          ...multiClusterEnv({
            [main.name]: endpoints,
            [secondCluster.name]: secondNodes.map((node) => node.clientUrl),
          }),
        },
  );
  const connectToCluster = (cluster: ClusterSpec, hosts: readonly ClusterNode[]): Cluster => {
    const { authority, client } = certificates;
    return etcdCluster({
      name: cluster.name,
      nodes: hosts,
      workstation,
      authority: authority.certificate,
      client,
      run,
      canUpgrade: programs[NEXT_ETCD_PROGRAM] !== undefined,
    });
  };
  const cluster = connectToCluster(main, nodes);
  await generateData(cluster, main.data?.gigabytes ?? 0, run);
  return secondCluster === null ? cluster : pairClusters(cluster, connectToCluster(secondCluster, secondNodes));
}

async function copyFiles({ files = {} }: ClusterSpec, { disk }: Machine): Promise<void> {
  for (const [path, file] of Object.entries(files))
    await cp(file, join(disk, normalize(path)), { recursive: true, dereference: true });
}

async function restoreSnapshot(
  snapshot: string,
  members: readonly ClusterNode[],
  token: string,
  { programs, run }: ProvisionOptions,
): Promise<void> {
  const initialCluster = members.map(({ name, peerUrl }) => `${name}=${peerUrl}`).join(",");
  for (const { dataDir, machine, name, peerUrl } of members) {
    const args = [
      ...["snapshot", "restore", snapshot],
      `--name=${name}`,
      `--data-dir=${join(machine.disk, dataDir)}`,
      `--initial-advertise-peer-urls=${peerUrl}`,
      `--initial-cluster=${initialCluster}`,
      `--initial-cluster-token=${token}`,
    ];
    await promisify(execFile)(programs["etcdutl"] ?? "etcdutl", args, { env: {}, signal: run.signal });
  }
}

/** The size of each generated value: half of etcd's default request size limit. */
const VALUE_BYTES = 750_000;
const WRITE_TIMEOUT_MS = 30_000;

async function generateData(cluster: Cluster, gigabytes: number, { clock, signal }: RunContext): Promise<void> {
  if (gigabytes === 0) return;
  await using client = cluster.openClient(cluster.nodes[0]?.name ?? "", { timeoutMs: WRITE_TIMEOUT_MS });
  for (let keyIndex = 0, lastAckMs = clock.nowMs(); keyIndex * VALUE_BYTES < gigabytes * 1e9; signal.throwIfAborted()) {
    const { outcome, reason } = await client.put(
      `drillbook/start/${keyIndex}`,
      randomBytes(VALUE_BYTES * 0.75).toString("base64"),
    );
    if (outcome === "acknowledged") [keyIndex, lastAckMs] = [keyIndex + 1, clock.nowMs()];
    else if (clock.nowMs() - lastAckMs < WRITE_TIMEOUT_MS) await clock.sleep(100, signal);
    else throw new DrillError("environment", "provision", `the start data cannot be written: ${reason}`);
  }
}

/** Returns `cluster` with `secondCluster` attached. Each sets `$CLUSTER` and `$CLUSTER_ENDPOINTS` for the runbook. */
function pairClusters(cluster: Cluster, secondCluster: Cluster): Cluster {
  const roleEnvOverrideFor = (target: Cluster): Pick<Cluster, "roleEnvironment"> => ({
    roleEnvironment: (bindings) => ({
      ...target.roleEnvironment(bindings),
      CLUSTER: target.name,
      CLUSTER_ENDPOINTS: target.nodes.map((node) => node.clientUrl).join(","),
    }),
  });
  return {
    ...cluster,
    ...roleEnvOverrideFor(cluster),
    secondCluster: { ...secondCluster, ...roleEnvOverrideFor(secondCluster) },
    [Symbol.asyncDispose]: async () => {
      await secondCluster[Symbol.asyncDispose]();
      await cluster[Symbol.asyncDispose]();
    },
  };
}

/** Creates the machines, without recording them in the ledger or starting etcd. */
async function createNodes(
  { dataDir, environmentFile, memberNames, nodeNames }: ClusterSpec,
  { programs, recorder, run, substrate }: ProvisionOptions,
): Promise<readonly ClusterNode[]> {
  const machines = await Promise.all(nodeNames.map(async (name) => substrate.createNode({ name, programs, recorder })));
  return machines.map((machine) => ({
    name: machine.name,
    clientUrl: `https://${machine.address}:2379`,
    peerUrl: `https://${machine.address}:2380`,
    initialRole: memberNames.includes(machine.name) ? "member" : "spare",
    dataDir: dataDir?.slice(1) ?? LAYOUT.dataDir,
    configuration: environmentFile?.slice(1) ?? LAYOUT.configuration,
    process: ETCD_SERVICE,
    processTag: serviceCgroupSuffix(run.runId, machine.name, ETCD_SERVICE),
    machine,
  }));
}

interface NodeSetup {
  readonly cluster: ClusterSpec;
  readonly members: readonly ClusterNode[];
  readonly token: string;
}

/** Installs etcd's unit, certificates and configuration. With `spareMachines: "bare"`, a spare gets only the unit. */
async function configureNode(
  node: ClusterNode,
  { cluster, members, token }: NodeSetup,
  certificates: Certificates,
): Promise<void> {
  const { clientUrl, machine, name, peerUrl, initialRole } = node;
  await machine.export({
    ...etcdctlEnvironment([clientUrl]),
    NODE_NAME: name,
    NODE_ADDRESS: machine.address,
    CLIENT_URL: clientUrl,
    PEER_URL: peerUrl,
  });
  const { environmentFile } = cluster;
  await machine.writeFile(LAYOUT.unit, environmentFile === undefined ? ETCD_UNIT : unitWithEnvFile(environmentFile));
  if (initialRole === "spare" && cluster.spareMachines === "bare") return;
  const keyPair = certificates.members[name];
  if (keyPair === undefined) throw new RangeError(`no certificate was made for ${name}`);
  await machine.writeFile(LAYOUT.memberCertificate, keyPair.certificate);
  await machine.writeFile(LAYOUT.memberKey, keyPair.key, PRIVATE_KEY_MODE);
  await writeCredentials(machine, clientCredentials(certificates));
  const flags = cluster.flagsOf(name);
  await machine.writeFile(
    node.configuration,
    (environmentFile === undefined ? etcdConfiguration : etcdEnvFile)({
      initialCluster: members,
      token,
      flags,
      member: node,
    }),
  );
  if (initialRole === "member" && cluster.authorityKey === "with-members")
    await machine.writeFile(LAYOUT.authorityKey, certificates.authority.key, PRIVATE_KEY_MODE);
}

function clientCredentials({ authority, client }: Certificates): Parameters<typeof writeCredentials>[1] {
  return { authority: authority.certificate, client };
}
