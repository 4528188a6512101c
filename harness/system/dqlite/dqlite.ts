/**
 * dqlite as a system under recovery: what a scenario says of it, and what the harness knows of it. Its member is `dqlite-demo`, a
 * key-value server on go-dqlite's `app`, the same that MicroK8s's k8s-dqlite stands on (docs/fidelity.md).
 * Not its business: making one (provision.ts).
 */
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
  /** Members, at n1, n2, ...; of three each is a voter. */
  readonly members: number;
  /** Machines beside them without a member, at the names that follow; furnished with a unit. Default: none. */
  readonly spares?: number;
  /** The size of a disk of its own that each member's folder lies on; needs `own-disks`. Default: none, as large as this computer's. */
  readonly diskBytes?: number;
  /** What people call the cluster; default: `dqlite`. */
  readonly name?: string;
  /** Commands that a runbook expects on every node beside dqlite's own, e.g. `microk8s`: name to the path of the program. Default: none. */
  readonly nodeCommands?: Readonly<Record<string, string>>;
}

/** What go-dqlite's demo server and dqlite itself have no notion of. */
const LACKS: UnsupportedFeatures = {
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

/** What differs from the defaults, and why. */
const SETTINGS: Partial<SystemSettings> = {
  // There is one writer at a time. A write takes 5 ms (median) to 35 ms (99 %), and 25 to 160 ms where the disk serves other drills, too: forty writes a
  // second, these and the probes', were more than it took then.
  writesPerSecond: 15,
  readsPerSecond: 10,
  // The same: three members, a probe of each.
  serviceProbePeriodMs: 300,
  // Leaders are found by asking, with pauses that grow (go-dqlite internal/protocol/connector.go).
  convergeWithinMs: 60_000,
  restartWithinMs: 60_000,
};

/** A dqlite cluster without TLS (Debian's `dqlite-demo` offers none), with the defaults of go-dqlite's `app`. */
export function dqlite({ diskBytes, members, name = "dqlite", nodeCommands = {}, spares = 0 }: DqliteOptions): System {
  const nodeNames = Array.from({ length: members + spares }, (_, index) => `n${index + 1}`);
  const own: ClusterToBe = {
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
    // dqlite's own (src/server.c), which go-dqlite's `app` leaves as it is.
    electionTimeoutMs: 3000,
    memberNames: own.memberNames,
    secondCluster: null,
    // A member of another configuration is not refused by words: dqlite's messages are answered by term and log alone.
    oldDataRefusals: [],
    unsupported: LACKS,
    settings: SETTINGS,
    provision: async (options) => provisionDqlite(own, options),
  };
}

// Makes a dqlite cluster: nodes, links, units, first start. The first member makes the cluster; when it serves, the others ask it to be let in.
// Not its business: what is asked of a cluster afterwards (dqlite-cluster.ts).

/** A cluster that is to be made. */
interface ClusterToBe extends Pick<System, "nodeNames" | "memberNames"> {
  readonly name: string;
  /** Name to path. */
  readonly nodeCommands: Readonly<Record<string, string>>;
  /** Null: no disk of its own. */
  readonly diskBytes: number | null;
}

/** Makes the cluster and starts a member on each node that is to have one. */
async function provisionDqlite(own: ClusterToBe, options: ProvisionOptions): Promise<Cluster> {
  const { programs, recorder, run, substrate } = options;
  const nodes = await makeNodes(own, options);
  for (const node of nodes) recordNode(node, { recorder, run });
  const workstation = await substrate.createWorkstation({ name: "workstation", programs });
  const members = nodes.filter(({ startsAs }) => startsAs === "member");
  await workstation.export({ DQLITE_SERVERS: members.map(({ machine }) => addressOf(machine).db).join(",") });
  const [first] = members;
  for (const node of nodes) await furnishNode(node, first === undefined || node === first ? [] : [first]);
  for (const node of members) {
    await node.machine.start(DQLITE_SERVICE, "harness");
    // Each makes the table when it starts, and ends for good if another writes at that instant (`database is locked`).
    if (node === first) await untilServes(node, run);
  }
  return dqliteCluster({ name: own.name, nodes, workstation, run });
}

async function makeNodes(
  { diskBytes, memberNames, nodeCommands, nodeNames }: ClusterToBe,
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

/** The ports of dqlite's own examples. */
function addressOf({ address }: Node): MemberAddress {
  return { api: `${address}:8001`, db: `${address}:9001` };
}

/** Puts a member's files on its machine: after it, its service starts a member. */
async function furnishNode({ machine }: ClusterNode, joins: readonly ClusterNode[]): Promise<void> {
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

// The wait for a member that listens for clients, which it does when it has found a leader and made its table.

/** A first start takes a second on an idle machine. */
const WITHIN_MS = 30_000;
const LOOK_EVERY_MS = 20;
const TIMEOUT_MS = 500;

/**
 * Resolves when the member answers a client at all.
 * @throws DrillError `environment` when it does not in time.
 */
export async function untilServes(
  { clientUrl, name }: Pick<ClusterNode, "clientUrl" | "name">,
  { clock, signal }: Pick<RunContext, "clock" | "signal">,
): Promise<void> {
  using http = openHttp(clientUrl, null);
  const untilMs = clock.nowMs() + WITHIN_MS;
  for (;;) {
    // The key without a name: any answer will do.
    const came = await http.exchange({ method: "GET", path: "/", body: null }, TIMEOUT_MS);
    if (came.kind === "whole") return;
    if (clock.nowMs() >= untilMs) {
      const why = `${name} does not listen for clients ${formatMs(WITHIN_MS)} after its start; see its log in the run's evidence`;
      throw new DrillError("environment", "provision", why);
    }
    await clock.sleep(LOOK_EVERY_MS, signal);
  }
}
