/** Fragments the databases by writing, deleting and compacting. Causes no outage. */
import type { Attempt } from "../cluster/index.ts";
import { defineFault, type Fault } from "./define-fault.ts";
import {
  targetAllMembers,
  LARGE_VALUE_BYTES,
  LARGE_WRITE_TIMEOUT_MS,
  largeValueKey,
  openMemberClient,
  putLargeValue,
} from "./client-writes.ts";
import { injectionError, runOn } from "./steps.ts";

const COMPACT_TIMEOUT_MS = 60_000;
const STATUS_TIMEOUT_MS = 10_000;

/** Leaves `freeBytes` of free pages in each member's database file. */
export function fragment({ freeBytes }: { readonly freeBytes: number }): Fault {
  return defineFault({
    id: "fragment",
    effect: "values are written, deleted and compacted away, so that most of each member's database file is free pages",
    choose: targetAllMembers,
    blastRadius: ({ nodes }) =>
      nodes.map(({ name }) => `${name}: writes and deletes keys below drillbook/fill/, compacts all old revisions`),
    inject: async ({ nodes }, { cluster, run }) => {
      await using client = openMemberClient(cluster, nodes[0]?.name ?? "", LARGE_WRITE_TIMEOUT_MS);
      let lastRevision = 0n;
      const put = async (keyIndex: number): Promise<Attempt> => putLargeValue(client, keyIndex);
      const remove = async (keyIndex: number): Promise<Attempt> => client.delete(largeValueKey(keyIndex));
      for (const operation of [put, remove]) {
        for (let keyIndex = 0; keyIndex < Math.ceil(freeBytes / LARGE_VALUE_BYTES); keyIndex++) {
          run.signal.throwIfAborted();
          const { outcome, reason, revision } = await operation(keyIndex);
          if (outcome !== "acknowledged" || revision === null)
            throw injectionError(`the database could not be filled: a write ended with ${reason}`);
          lastRevision = BigInt(revision);
        }
      }
      // Compact through each member in turn, because `--physical` only waits for the member that was called. Each call
      // needs its own revision, because etcd refuses to compact the same revision twice.
      for (const [index, { clientUrl, machine }] of nodes.entries()) {
        const revision = lastRevision - BigInt(nodes.length - 1 - index);
        const compactCommand = `ETCDCTL_ENDPOINTS=${clientUrl} etcdctl compaction --physical --command-timeout=60s ${revision}`;
        await runOn(machine, compactCommand, { signal: run.signal, timeoutMs: COMPACT_TIMEOUT_MS });
      }
    },
    symptoms: {
      // Checks that less than half of each database file is in use, as reported by `etcdctl endpoint status`.
      "databases-are-mostly-free": async ({ nodes }, { run }) => {
        const options = { signal: run.signal, timeoutMs: STATUS_TIMEOUT_MS };
        const replies = nodes.map(async ({ machine }) =>
          runOn(machine, "etcdctl endpoint status --write-out=json", options),
        );
        const statusJson = (await Promise.all(replies)).join("");
        const [sizes, usedSizes] = [numbersIn(statusJson, "dbSize"), numbersIn(statusJson, "dbSizeInUse")];
        if (sizes.length !== nodes.length || usedSizes.length !== nodes.length)
          return { seen: null, detail: `${sizes.length} of ${nodes.length} members reported their sizes` };
        const usedFractions = sizes.map((size, index) => (usedSizes[index] ?? size) / size);
        const usageTexts = usedFractions.map((share, index) => `${Math.round(share * 100)} % of ${sizes[index]} bytes`);
        return { seen: usedFractions.every((share) => share < 0.5), detail: `in use: ${usageTexts.join(", ")}` };
      },
    },
  });
}

/** Extracts a numeric field for each endpoint, in order. etcdctl 3.7 may quote 64-bit numbers. */
function numbersIn(json: string, field: string): readonly number[] {
  return [...json.matchAll(new RegExp(`"${field}":\\s*"?(\\d+)`, "g"))].map(([, digits]) => Number(digits));
}
