/** Members run `dqlite-demo`, built on the same go-dqlite `app` as MicroK8s's k8s-dqlite (docs/fidelity.md). */
import { mkdir, symlink } from "node:fs/promises";
import { join, relative } from "node:path";
import { DrillError, formatMs, type RunContext } from "../../core/index.ts";
import type { UnsupportedFeatures } from "../../ledger/index.ts";
import { controlGroup, type Node } from "../../substrate/index.ts";
import type { Cluster, ClusterNode, ProvisionOptions, System, SystemSettings } from "../cluster.ts";
import { openHttp } from "../http-exchange.ts";
import { recordNode } from "../members.ts";
import { dqliteCluster } from "./dqlite-cluster.ts";
import { DQLITE_SERVICE, dqliteUnit, LAYOUT, peerUrlOf, type MemberAddress } from "./layout.ts";

export interface DqliteOptions {
  /** Named n1, n2, ... */
  readonly members: number;
  /** Extra machines with a unit file but no member. Default: 0. */
  readonly spares?: number;
  /** Gives each member a separate disk of this size; needs `own-disks`. */
  readonly diskBytes?: number;
  /** Default: `dqlite`. */
  readonly name?: string;
  /** Extra commands on every node, such as `microk8s`: name to path. */
  readonly nodeCommands?: Readonly<Record<string, string>>;
}

const UNSUPPORTED: UnsupportedFeatures = {
  revisions: "dqlite replicates SQLite's pages and gives a write no number that its client is told",
  deletes: "dqlite-demo puts and gets keys, and has no call to delete one",
  transactions: "dqlite-demo writes one key a call",
  watches: "a client of dqlite cannot ask to be told of changes",
  "cluster-id": "no dqlite cluster has an id",
  "member-names": "dqlite lists its members by id and address, without names and without the addresses for clients",
  alarms: "no dqlite member raises alarms",
  quota: "dqlite has no limit for its database",
  "state-hash": "no dqlite member hashes its data",
};

const SETTINGS: Partial<SystemSettings> = {
  // Writes are serial and take up to 160 ms on a shared disk. 40 a second, with probes, was too many.
  writesPerSecond: 15,
  readsPerSecond: 10,
  // Probes are writes too.
  serviceProbePeriodMs: 300,
  // Leader discovery backs off (go-dqlite internal/protocol/connector.go).
  convergeWithinMs: 60_000,
  restartWithinMs: 60_000,
};

/** Without TLS, which Debian's `dqlite-demo` lacks. */
export function dqlite({ diskBytes, members, name = "dqlite", nodeCommands = {}, spares = 0 }: DqliteOptions): System {
  const nodeNames = Array.from({ length: members + spares }, (_, index) => `n${index + 1}`);
  const own: ClusterSpec = {
    name,
    nodeNames,
    memberNames: nodeNames.slice(0, members),
    nodeCommands,
    diskBytes: diskBytes ?? null,
  };
  return {
    id: "dqlite",
    programs: ["dqlite-demo", "dqlite"],
    versions: {},
    commandLines: { programs: { dqlite: "posix-flags" } },
    needs: [],
    nodeNames,
    // dqlite's default (src/server.c).
    electionTimeoutMs: 3000,
    memberNames: own.memberNames,
    secondCluster: null,
    // dqlite logs no rejection of a former member.
    oldDataRefusals: [],
    unsupported: UNSUPPORTED,
    settings: SETTINGS,
    provision: async (options) => provisionDqlite(own, options),
  };
}

interface ClusterSpec extends Pick<System, "nodeNames" | "memberNames"> {
  readonly name: string;
  readonly nodeCommands: Readonly<Record<string, string>>;
  readonly diskBytes: number | null;
}

async function provisionDqlite(own: ClusterSpec, options: ProvisionOptions): Promise<Cluster> {
  const { programs, recorder, run, substrate } = options;
  const nodes = await makeNodes(own, options);
  for (const node of nodes) recordNode(node, { recorder, run });
  const workstation = await substrate.createWorkstation({ name: "workstation", programs });
  const members = nodes.filter(({ startsAs }) => startsAs === "member");
  await workstation.export({ DQLITE_SERVERS: members.map(({ machine }) => addressOf(machine).db).join(",") });
  const [first] = members;
  for (const node of nodes) await installMemberFiles(node, first === undefined || node === first ? [] : [first]);
  for (const node of members) {
    await node.machine.start(DQLITE_SERVICE, "harness");
    // Each member creates the table at startup and exits if another is writing (`database is locked`).
    if (node === first) await untilServes(node, run);
  }
  return dqliteCluster({ name: own.name, nodes, workstation, run });
}

async function makeNodes(
  { diskBytes, memberNames, nodeCommands, nodeNames }: ClusterSpec,
  { programs, recorder, run, substrate }: ProvisionOptions,
): Promise<readonly ClusterNode[]> {
  const disk = diskBytes === null ? {} : { disk: { path: LAYOUT.disk, sizeBytes: diskBytes } };
  const node = { programs: { ...programs, ...nodeCommands }, recorder, ...disk };
  const machines = await Promise.all(nodeNames.map(async (name) => substrate.createNode({ name, ...node })));
  return machines.map((machine) => clusterNode(machine, run, memberNames.includes(machine.name)));
}

function clusterNode(machine: Node, { runId }: Pick<RunContext, "runId">, isMember: boolean): ClusterNode {
  const { api, db } = addressOf(machine);
  return {
    name: machine.name,
    clientUrl: `http://${api}`,
    peerUrl: peerUrlOf(db),
    startsAs: isMember ? "member" : "spare",
    dataDir: LAYOUT.dataDir,
    process: DQLITE_SERVICE,
    configuration: LAYOUT.unit,
    mark: controlGroup(runId, machine.name, DQLITE_SERVICE),
    machine,
  };
}

/** The ports from dqlite's examples. */
function addressOf({ address }: Node): MemberAddress {
  return { api: `${address}:8001`, db: `${address}:9001` };
}

async function installMemberFiles({ machine }: ClusterNode, joins: readonly ClusterNode[]): Promise<void> {
  const member = addressOf(machine);
  await machine.export({ CLIENT_URL: `http://${member.api}`, DB_ADDRESS: member.db });
  const addresses = join(machine.disk, LAYOUT.addresses);
  const backend = join(machine.disk, LAYOUT.dataDir);
  await mkdir(backend, { recursive: true });
  await mkdir(addresses, { recursive: true });
  await symlink(relative(addresses, backend), join(addresses, member.db));
  const others = joins.map((node) => addressOf(node.machine));
  await machine.writeFile(LAYOUT.unit, dqliteUnit(member, others));
}

/** A first start takes a second on an idle machine. */
const START_TIMEOUT_MS = 30_000;
const POLL_INTERVAL_MS = 20;
const TIMEOUT_MS = 500;

/** A member listens only after it has found a leader and created its table. */
export async function untilServes(
  { clientUrl, name }: Pick<ClusterNode, "clientUrl" | "name">,
  { clock, signal }: Pick<RunContext, "clock" | "signal">,
): Promise<void> {
  using http = openHttp(clientUrl, null);
  const untilMs = clock.nowMs() + START_TIMEOUT_MS;
  for (;;) {
    // Any reply will do.
    const came = await http.exchange({ method: "GET", path: "/", body: null }, TIMEOUT_MS);
    if (came.kind === "whole") return;
    if (clock.nowMs() >= untilMs) {
      const why = `${name} does not listen for clients ${formatMs(START_TIMEOUT_MS)} after its start; see its log in the run's evidence`;
      throw new DrillError("environment", "provision", why);
    }
    await clock.sleep(POLL_INTERVAL_MS, signal);
  }
}
