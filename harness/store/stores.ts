/** What a drill needs to know about each store before it starts. */
import type { UnsupportedFeatures } from "../ledger/index.ts";
import type { System, SystemSettings } from "./cluster.ts";

/** The stores whose acknowledgements Drillbook can account for. */
export type StoreName = keyof typeof STORES;

export const STORES = {
  etcd: {
    schemes: { client: "https", peer: "https" },
    ports: { client: 2379, peer: 2380 },
    electionTimeoutMs: 1000,
    cliSyntax: { programs: { etcd: "flags", etcdctl: "subcommands", etcdutl: "subcommands" } },
    // Logged by a member that its peers reject (server/etcdserver/api/rafthttp/util.go).
    rejectionMessages: ["permanently removed from the cluster", "cluster ID mismatch"],
  },
  dqlite: {
    // Debian's `dqlite-demo` does not support TLS. The ports are those of dqlite's examples.
    schemes: { client: "http", peer: "dqlite" },
    ports: { client: 8001, peer: 9001 },
    // dqlite's default (src/server.c).
    electionTimeoutMs: 3000,
    cliSyntax: { programs: { dqlite: "posix-flags" } },
    // dqlite logs nothing when it rejects a former member.
    rejectionMessages: [],
  },
} as const;

const UNSUPPORTED_BY_DQLITE: UnsupportedFeatures = {
  "cluster-id": "no dqlite cluster has an id",
  "member-names": "dqlite lists its members by id and address, without names and without the addresses for clients",
  alarms: "no dqlite member raises alarms",
  quota: "dqlite has no limit for its database",
  "state-hash": "no dqlite member hashes its data",
};

const UNSUPPORTED_BY_DQLITE_DEMO: UnsupportedFeatures = {
  revisions: "dqlite replicates SQLite's pages and returns no revision for a write",
  deletes: "dqlite-demo puts and gets keys, and has no call to delete one",
  transactions: "dqlite-demo writes one key a call",
  watches: "dqlite has no watch API",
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

const API_SETTINGS: Partial<SystemSettings> = {
  // Low rates, because an API write costs several times as much as an etcd write.
  writesPerSecond: 20,
  readsPerSecond: 10,
  serviceProbePeriodMs: 300,
  // Three API servers start slowly on two cores.
  steadyWithinMs: 180_000,
  convergeWithinMs: 120_000,
  restartWithinMs: 120_000,
};

/** The rates and timeouts of a store, and what it lacks, if clients write `keys` to it or `objects` to its API servers. */
export function storeDefaults(
  store: StoreName,
  workloadKind: "keys" | "objects",
): Pick<System, "settings" | "unsupported"> {
  const unsupported = store === "dqlite" ? UNSUPPORTED_BY_DQLITE : {};
  if (workloadKind === "objects") {
    const transactions = "the API of Kubernetes writes one object in one call";
    return { settings: API_SETTINGS, unsupported: { ...unsupported, transactions } };
  }
  return store === "dqlite"
    ? { settings: DQLITE_SETTINGS, unsupported: { ...UNSUPPORTED_BY_DQLITE_DEMO, ...unsupported } }
    : { settings: {}, unsupported };
}
