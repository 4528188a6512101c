/**
 * Stops one member and, after more writes, all other members, so the operator must find the freshest data directory.
 */
import { z } from "zod";
import { initialMembersOf, type ClusterNode } from "../../../../sandbox/store/index.ts";
import { FILLER_PREFIX, FILLER_SIZE, waitForPuts, writeFillerData } from "../../client-writes.ts";
import { defineFault } from "../../define-fault.ts";
import { CLUSTER_DOWN } from "../../drill-defaults.ts";
import { faultType } from "../../fault-type.ts";
import type { FaultContext, Observation, SingleTarget } from "../../fault.ts";
import { processesGone } from "../../probes.ts";
import { endMember, type StopMode } from "../../steps.ts";
import { chooseTarget, claimsLeadership, describeTargets, SINGLE_TARGET_SCHEMA, statusesOf } from "../../targets.ts";

export interface FallBehindOptions {
  /** Which member is stopped, so that it misses writes. */
  readonly targets: SingleTarget;
  /** How the member that falls behind is stopped. `othersStopMode` applies to the remaining members. */
  readonly stopMode: StopMode;
  readonly othersStopMode: StopMode;
  /** How many writes the stale member misses. `many` is enough to rotate the store's files. */
  readonly missed: "few" | "many";
}

/** The stale member misses at least this many writes, so that the gap shows even if later writes overwrite keys. */
const MIN_MISSED_WRITES = 40;
const STATUS_TIMEOUT_MS = 5000;

/** How many entries a member must be behind to count as stale. This is well above normal replication lag. */
const MIN_ENTRIES_BEHIND = 40n;

/**
 * Stops one member, keeps writing to the others, then stops them too.
 * @example
 * fallBehind({ targets: "a-follower", stopMode: "stopped", othersStopMode: "killed", missed: "few" });
 */
export const fallBehind = faultType(
  "fallBehind",
  {
    requires: ["dqlite"],
    options: {
      targets: SINGLE_TARGET_SCHEMA,
      stopMode: z.enum(["killed", "stopped"]),
      othersStopMode: z.enum(["killed", "stopped"]),
      missed: z.enum(["few", "many"]),
    },
    disasters: [
      {
        name: "member-stale",
        title: "All members are down, and one has missed writes",
        scope: "one-member",
        options: { targets: "a-follower", stopMode: "killed", othersStopMode: "killed", missed: "few" },
      },
    ],
  },
  ({ targets, stopMode, missed, othersStopMode }: FallBehindOptions) => {
    const needsBulkWrites = missed === "many";
    const bulkWritesText = needsBulkWrites ? ` and ${FILLER_SIZE.writes} more of ${FILLER_SIZE.valueBytes} bytes` : "";

    return defineFault({
      id: "fall-behind",
      effect: `${describeTargets(targets)} of the members ${stopMode}; when it has missed at least ${MIN_MISSED_WRITES} writes of the clients${bulkWritesText}, the others ${othersStopMode}`,
      choose: (context) => {
        const selection = chooseTarget(targets, context);
        const others = initialMembersOf(context.cluster).filter((node) => node !== selection.node);

        return { ...selection, nodes: [selection.node, ...others], others };
      },
      drillDefaults: CLUSTER_DOWN,
      blastRadius: ({ node, others }) => [
        { node: node.name, effect: `ends ${node.process} first (${stopMode})` },
        ...others.map(({ name, process }) => ({ node: name, effect: `ends ${process} later (${othersStopMode})` })),
        ...(needsBulkWrites ? [`writes keys below ${FILLER_PREFIX}`] : []),
      ],
      inject: async ({ node, others }, context) => {
        using writeCounter = context.countWrites();
        await endMember(node, stopMode, context.run);
        if (needsBulkWrites) await writeFillerData(FILLER_SIZE.writes, others, context);
        await waitForPuts(MIN_MISSED_WRITES, writeCounter, context.run);
        if (othersStopMode === "killed") {
          await Promise.all(others.map(async (other) => endMember(other, othersStopMode, context.run)));
        } else {
          for (const member of await leaderLast(others, context)) await endMember(member, othersStopMode, context.run);
        }
      },
      symptoms: {
        "target-processes-are-gone": processesGone,
        "one-folder-is-behind": async ({ nodes }, context) => probeFirstIsBehind(nodes, context),
      },
    });
  },
);

/** Sorts the leader last, so that stopping the members in this order causes no leadership transfer. */
async function leaderLast(nodes: readonly ClusterNode[], context: FaultContext): Promise<readonly ClusterNode[]> {
  const statuses = await statusesOf(nodes, context, { timeoutMs: STATUS_TIMEOUT_MS });
  const leaderNames = new Set(statuses.filter(claimsLeadership).map(({ node }) => node));

  return nodes.toSorted((a, b) => Number(leaderNames.has(a.name)) - Number(leaderNames.has(b.name)));
}

/** Checks that the log on the first node's disk ends well before those of the others. */
async function probeFirstIsBehind(nodes: readonly ClusterNode[], context: FaultContext): Promise<Observation> {
  const statuses = await statusesOf(nodes, context, { includeStoredLog: true });
  const detail = statuses
    .map(({ node, stored }) => `${node} ends at ${stored?.lastIndex ?? "an unknown index"}`)
    .join(", ");

  const knownIndexes = statuses.flatMap(({ stored }) => stored?.lastIndex ?? []).map(BigInt);
  const [staleIndex, ...peerIndexes] = knownIndexes;
  if (staleIndex === undefined || knownIndexes.length < statuses.length) return { seen: null, detail };

  return { seen: peerIndexes.every((index) => index - staleIndex >= MIN_ENTRIES_BEHIND), detail };
}
