/** Fragments the databases by writing, deleting and compacting. Causes no outage. */
import { z } from "zod";
import { ownToolsVariables, RESET_ETCDCTL, runOn } from "../../../../sandbox/machine/index.ts";
import { leaderAndFollowers, type Attempt, type ClusterNode } from "../../../../sandbox/store/index.ts";
import {
  LARGE_VALUE_BYTES,
  LARGE_WRITE_TIMEOUT_MS,
  largeValueKey,
  openMemberClient,
  putLargeValue,
  repeatWhileUnavailable,
  targetAllMembers,
} from "../../client-writes.ts";
import { defineFault } from "../../define-fault.ts";
import { faultType } from "../../fault-type.ts";
import type { FaultContext, ProbeContext } from "../../fault.ts";
import { onEveryNode } from "../../probes.ts";
import { injectionError } from "../../steps.ts";

const COMPACT_TIMEOUT_MS = 60_000;
const STATUS_TIMEOUT_MS = 10_000;

/**
 * Leaves `freeBytes` of free pages in each member's database file. etcdctl on each node must reach its member without flags.
 * @example
 * fragment({ freeBytes: 24 * 1024 * 1024 });
 */
export const fragment = faultType(
  "fragment",
  {
    requires: ["etcd", "machines"],
    options: { freeBytes: z.int().positive() },
    disasters: [
      {
        name: "fragmented",
        title: "The database is mostly free pages",
        scope: "all-members",
        options: { freeBytes: 25_000_000 },
      },
    ],
  },
  ({ freeBytes }: { readonly freeBytes: number }) =>
    defineFault({
      id: "fragment",
      effect:
        "values are written, deleted and compacted away, so that most of each member's database file is free pages",
      isGradual: true,
      choose: targetAllMembers,
      drillDefaults: {
        roles: leaderAndFollowers,
        detection: { kind: "none", reason: "this is planned maintenance, so no alert starts it" },
      },
      blastRadius: ({ nodes }) =>
        nodes.map(({ name }) => ({
          node: name,
          effect: "writes and deletes keys below drillbook/fill/, compacts all old revisions",
        })),
      inject: async ({ nodes }, context) => {
        const lastRevision = await writeAndDelete(freeBytes, nodes, context);
        await compactEach(nodes, lastRevision, context);
      },
      symptoms: {
        "databases-are-mostly-free": onEveryNode(async (node, context) => {
          const { detail, free, size } = await databaseSize(node, context);
          return { seen: free > size / 2, detail };
        }),
      },
      // The workload alone frees far less than half of `freeBytes`, so that much free space must come from the fault.
      damage: async ({ nodes }, context) => {
        const sizes = await Promise.all(nodes.map(async (node) => databaseSize(node, context)));
        const details = sizes.map(({ detail }, index) => `${nodes[index]?.name}: ${detail}`);

        return { seen: sizes.some(({ free }) => free > freeBytes / 2), detail: details.join(", ") };
      },
    }),
);

/** @returns the revision of the last deletion. */
async function writeAndDelete(
  freeBytes: number,
  nodes: readonly ClusterNode[],
  { cluster, run }: FaultContext,
): Promise<bigint> {
  await using client = openMemberClient(cluster, nodes[0]?.name ?? "", LARGE_WRITE_TIMEOUT_MS);
  let lastRevision = 0n;
  const put = async (keyIndex: number): Promise<Attempt> => putLargeValue(client, keyIndex);
  const remove = async (keyIndex: number): Promise<Attempt> => client.delete(largeValueKey(keyIndex));

  for (const operation of [put, remove]) {
    for (let keyIndex = 0; keyIndex < Math.ceil(freeBytes / LARGE_VALUE_BYTES); keyIndex++) {
      run.signal.throwIfAborted();
      const { outcome, reason, revision } = await repeatWhileUnavailable(run, async () => operation(keyIndex));
      if (outcome !== "acknowledged" || revision === null) {
        throw injectionError(`the database could not be filled: a write ended with ${reason}`);
      }

      lastRevision = BigInt(revision);
    }
  }

  return lastRevision;
}

async function compactEach(nodes: readonly ClusterNode[], lastRevision: bigint, { run }: FaultContext): Promise<void> {
  // Compact through each member in turn, because `--physical` only waits for the member that was called. Each call
  // needs its own revision, because etcd refuses to compact the same revision twice.
  for (const [index, { clientUrl, machine }] of nodes.entries()) {
    const revision = lastRevision - BigInt(nodes.length - 1 - index);
    const compactCommand = `ETCDCTL_ENDPOINTS=${clientUrl} etcdctl compaction --physical --command-timeout=60s ${revision}`;
    await runOn(
      machine,
      `${RESET_ETCDCTL}; ${compactCommand}`,
      { signal: run.signal, timeoutMs: COMPACT_TIMEOUT_MS },
      ownToolsVariables(machine),
    );
  }
}

/** Returns the size of a member's database file and of its free pages, in bytes. @throws if etcd reports none. */
async function databaseSize({ machine }: ClusterNode, { run }: ProbeContext) {
  const options = { signal: run.signal, timeoutMs: STATUS_TIMEOUT_MS };
  const command = `${RESET_ETCDCTL}; etcdctl endpoint status --write-out=json`;
  const json = await runOn(machine, command, options, ownToolsVariables(machine));

  // etcdctl 3.7 may quote 64-bit numbers.
  const readNumber = (field: string): number => Number(new RegExp(`"${field}":\\s*"?(\\d+)`).exec(json)?.[1]);
  const size = readNumber("dbSize");
  const free = size - readNumber("dbSizeInUse");
  if (Number.isNaN(free)) throw new Error(`${machine.name} reports no database size`);

  return { size, free, detail: `${(free / 1e6).toFixed(1)} of ${(size / 1e6).toFixed(1)} MB are free pages` };
}
