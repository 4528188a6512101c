/** dqlite as a system under test. Members run `dqlite-demo`, built on go-dqlite like MicroK8s (docs/fidelity.md). */
import { mkdir, symlink } from "node:fs/promises";
import { join, relative } from "node:path";
import { DrillError, formatMs, waitUntil, type RunContext } from "../../core/index.ts";
import type { UnsupportedFeatures } from "../../ledger/index.ts";
import { serviceCgroupSuffix, type Node } from "../../machine/index.ts";
import type { Cluster, ClusterNode, ProvisionOptions, System, SystemSettings } from "../cluster.ts";
import { recordNode } from "../members.ts";
import { dqliteCluster, peerUrlOf } from "./dqlite-cluster.ts";
import { openHttp } from "./http.ts";

export interface DqliteOptions {
  /** The number of members. They are named n1, n2, ... */
  readonly members: number;
  /** Extra machines that have the systemd unit but run no member. Default: 0. */
  readonly spares?: number;
  /** Gives each member a separate disk of this size. Requires the host capability `own-disks`. */
  readonly diskBytes?: number;
  /** Extra commands to install on every node, such as `microk8s`. Maps each command's name to its file. */
  readonly nodeCommands?: Readonly<Record<string, string>>;
}

const UNSUPPORTED_FEATURES: UnsupportedFeatures = {
  revisions: "dqlite replicates SQLite's pages and returns no revision for a write",
  deletes: "dqlite-demo puts and gets keys, and has no call to delete one",
  transactions: "dqlite-demo writes one key a call",
  watches: "dqlite has no watch API",
  "cluster-id": "no dqlite cluster has an id",
  "member-names": "dqlite lists its members by id and address, without names and without the addresses for clients",
  alarms: "no dqlite member raises alarms",
  quota: "dqlite has no limit for its database",
  "state-hash": "no dqlite member hashes its data",
};

const DQLITE_SETTINGS: Partial<SystemSettings> = {
  // Low rates, because dqlite handles one write at a time and each can take 160 ms on a shared disk.
  writesPerSecond: 15,
  readsPerSecond: 10,
  // Probe availability less often, because each probe is a write too.
  serviceProbePeriodMs: 300,
  // Long timeouts, because clients back off while they look for the leader (go-dqlite internal/protocol/connector.go).
  convergeWithinMs: 60_000,
  restartWithinMs: 60_000,
};

/** A dqlite cluster. It runs without TLS, because Debian's `dqlite-demo` does not support it. */
export function dqlite(options: DqliteOptions): System {
  const { members, spares = 0 } = options;
  const nodeNames = Array.from({ length: members + spares }, (_, index) => `n${index + 1}`);
  return {
    id: "dqlite",
    programs: ["dqlite-demo", "dqlite"],
    versions: {},
    cliSyntax: { programs: { dqlite: "posix-flags" } },
    needs: [],
    nodeNames,
    // dqlite's default election timeout (src/server.c).
    electionTimeoutMs: 3000,
    memberNames: nodeNames.slice(0, members),
    secondCluster: null,
    // Empty, because dqlite logs nothing when it rejects a former member.
    rejectionMessages: [],
    unsupported: UNSUPPORTED_FEATURES,
    settings: DQLITE_SETTINGS,
    provision: async (context) => provisionDqlite(nodeNames, options, context),
  };
}

async function provisionDqlite(
  nodeNames: readonly string[],
  { diskBytes, members: memberCount, nodeCommands }: DqliteOptions,
  { programs, recorder, run, substrate }: ProvisionOptions,
): Promise<Cluster> {
  const disk = diskBytes === undefined ? {} : { disk: { path: LAYOUT.disk, sizeBytes: diskBytes } };
  const nodeOptions = { programs: { ...programs, ...nodeCommands }, recorder, ...disk };
  const machines = await Promise.all(nodeNames.map(async (name) => substrate.createNode({ name, ...nodeOptions })));
  const nodes = machines.map((machine, index) => toClusterNode(machine, run, index < memberCount));
  for (const node of nodes) recordNode(node, { recorder, run });
  const workstation = await substrate.createWorkstation({ name: "workstation", programs });
  const members = nodes.filter(({ initialRole }) => initialRole === "member");
  await workstation.export({ DQLITE_SERVERS: members.map(({ machine }) => memberAddressOf(machine).db).join(",") });
  const [firstMember] = members;
  for (const node of nodes)
    await installMemberFiles(node, firstMember === undefined || node === firstMember ? [] : [firstMember]);
  for (const node of members) {
    await node.machine.start(DQLITE_SERVICE, "harness");
    // Let the first member finish starting. Each member creates a table at startup, and exits if the database is
    // locked.
    if (node === firstMember) await waitUntilReady(node, run);
  }
  return dqliteCluster(nodes, workstation, run);
}

/** Describes a machine as a node of a `dqlite-demo` cluster: its URLs, paths and systemd service. */
export function toClusterNode(machine: Node, { runId }: Pick<RunContext, "runId">, isMember: boolean): ClusterNode {
  const { api, db } = memberAddressOf(machine);
  return {
    name: machine.name,
    clientUrl: `http://${api}`,
    peerUrl: peerUrlOf(db),
    initialRole: isMember ? "member" : "spare",
    dataDir: LAYOUT.dataDir,
    process: DQLITE_SERVICE,
    configuration: LAYOUT.unit,
    processTag: serviceCgroupSuffix(runId, machine.name, DQLITE_SERVICE),
    machine,
  };
}

/** Returns a member's addresses, with the ports from dqlite's examples. */
export function memberAddressOf({ address }: Node): MemberAddress {
  return { api: `${address}:8001`, db: `${address}:9001` };
}

async function installMemberFiles({ machine }: ClusterNode, joinTargets: readonly ClusterNode[]): Promise<void> {
  const member = memberAddressOf(machine);
  await machine.export({ CLIENT_URL: `http://${member.api}`, DB_ADDRESS: member.db });
  const symlinkDir = join(machine.disk, LAYOUT.addresses);
  const dataDir = join(machine.disk, LAYOUT.dataDir);
  await mkdir(dataDir, { recursive: true });
  await mkdir(symlinkDir, { recursive: true });
  await symlink(relative(symlinkDir, dataDir), join(symlinkDir, member.db));
  const joinAddresses = joinTargets.map((node) => memberAddressOf(node.machine));
  await machine.writeFile(LAYOUT.unit, dqliteUnit(member, joinAddresses));
}

/** The timeout for a member's first start, which takes a second on an idle host. */
const START_TIMEOUT_MS = 30_000;
const POLL_INTERVAL_MS = 20;
const REQUEST_TIMEOUT_MS = 500;

/** Waits for a member's HTTP port, which opens only after the member has found a leader and created its table. */
export async function waitUntilReady(
  { clientUrl, name }: Pick<ClusterNode, "clientUrl" | "name">,
  run: Pick<RunContext, "clock" | "signal">,
): Promise<void> {
  using http = openHttp(clientUrl);
  // Any HTTP reply shows that the port is open.
  const isPortOpen = async (): Promise<boolean> => (await http.exchange("/", REQUEST_TIMEOUT_MS)).kind === "whole";
  if (await waitUntil(run, START_TIMEOUT_MS, isPortOpen, POLL_INTERVAL_MS)) return;
  const message = `${name} does not listen for clients ${formatMs(START_TIMEOUT_MS)} after its start; see its log in the run's evidence`;
  throw new DrillError("environment", "provision", message);
}

/** The name of the member's systemd service, the same as in MicroK8s. */
export const DQLITE_SERVICE = "snap.microk8s.daemon-k8s-dqlite";

/** A member's paths, relative to the machine's root. */
const LAYOUT = {
  dataDir: "var/snap/microk8s/current/var/kubernetes/backend",
  /** The mount point of the optional disk. It is the data folder's parent, so other files can fill the disk. */
  disk: "var/snap/microk8s/current/var/kubernetes",
  /** The `--dir` of `dqlite-demo`. It keeps its data in the subfolder <address>, which is a symlink to `dataDir`. */
  addresses: "var/lib/dqlite",
  unit: `etc/systemd/system/${DQLITE_SERVICE}.service`,
};

export interface MemberAddress {
  /** The `host:port` of the HTTP server for clients. */
  readonly api: string;
  /** The `host:port` that the member uses for replication. */
  readonly db: string;
}

/** The member's systemd unit. A member without data joins `joinTargets`, or bootstraps a cluster if that is empty. */
export function dqliteUnit(member: MemberAddress, joinTargets: readonly MemberAddress[]): string {
  const joinFlags = joinTargets.map(({ db }) => ` --join=${db}`);
  const command = `dqlite-demo --api=${member.api} --db=${member.db} --dir=/${LAYOUT.addresses}${joinFlags.join("")}`;
  return snapUnit(DQLITE_SERVICE, command);
}

/** Builds the systemd unit of a MicroK8s service. By default, systemd does not restart the service when it dies. */
export function snapUnit(service: string, command: string, restart: "no" | "on-failure" = "no"): string {
  return `[Unit]
Description=Service for snap application ${service.replace("snap.", "")}

[Service]
ExecStart=/usr/local/bin/${command}
Restart=${restart}
TimeoutStopSec=30

[Install]
WantedBy=multi-user.target
`;
}
