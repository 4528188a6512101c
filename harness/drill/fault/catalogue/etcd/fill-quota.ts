/** Exhausts etcd's space quota. */
import { hostNameOf } from "../../../../core/index.ts";
import { leaderAndFollowers } from "../../../../sandbox/store/index.ts";
import {
  LARGE_VALUE_BYTES,
  LARGE_WRITE_TIMEOUT_MS,
  openMemberClient,
  putLargeValue,
  repeatWhileUnavailable,
  targetAllMembers,
} from "../../client-writes.ts";
import { defineFault } from "../../define-fault.ts";
import { faultType } from "../../fault-type.ts";
import type { ChosenTargets, FaultContext, Observation, ProbeContext } from "../../fault.ts";
import { eventually, onEveryNode, PROBE_KEY, REPLY_TIMEOUT_MS } from "../../probes.ts";
import { injectionError } from "../../steps.ts";

/** How many keys to overwrite. Their old revisions fill the database, as happens when compaction is off. */
const KEY_COUNT = 4;
/** The maximum number of large puts, 512 MiB in total. A larger quota would take too long to fill. */
const MAX_PUTS = 1024;
/** How long to wait for the NOSPACE alarm. It is replicated through raft, so a slow follower may report it late. */
const ALARM_TIMEOUT_MS = 2000;

/**
 * Overwrites keys until etcd rejects a write and raises NOSPACE.
 * @example
 * fillQuota();
 */
export const fillQuota = faultType(
  "fillQuota",
  {
    requires: ["etcd"],
    options: {},
    disasters: [
      { name: "quota-full", title: "The database has used up its quota", scope: "all-members", needsSmallQuota: true },
    ],
  },
  () =>
    defineFault({
      id: "fill-quota",
      effect: "values are overwritten until the database has used up its quota and the cluster takes no more writes",
      isGradual: true,
      choose: targetAllMembers,
      drillDefaults: { roles: leaderAndFollowers, detection: { kind: "no-member-serves" } },
      blastRadius: ({ nodes }) =>
        nodes.map(({ name }) => ({
          node: name,
          effect: "fills the database to its quota (keys below drillbook/fill/)",
        })),
      inject: writeUntilNoSpace,
      symptoms: {
        "nospace-alarm": async (targets, context) =>
          eventually(context, ALARM_TIMEOUT_MS, async () => probeNoSpaceAlarm(targets, context)),
        "write-fails-with-nospace": probeWriteRejected,
      },
    }),
);

async function writeUntilNoSpace({ nodes }: ChosenTargets, { cluster, run }: FaultContext): Promise<void> {
  await using client = openMemberClient(cluster, nodes[0]?.name ?? "", LARGE_WRITE_TIMEOUT_MS);
  for (let putIndex = 0; putIndex < MAX_PUTS; putIndex++) {
    run.signal.throwIfAborted();
    const { outcome, reason } = await repeatWhileUnavailable(run, async () =>
      putLargeValue(client, putIndex % KEY_COUNT),
    );
    if (reason === "no-space") return;
    if (outcome !== "acknowledged") {
      throw injectionError(`the database could not be filled: write ${putIndex + 1} ended with ${reason}`);
    }
  }

  throw injectionError(
    `the database took ${MAX_PUTS} values of ${LARGE_VALUE_BYTES} bytes: give the members a smaller --quota-backend-bytes`,
  );
}

async function probeWriteRejected(
  { nodes }: ChosenTargets,
  { cluster, run, when }: ProbeContext,
): Promise<Observation> {
  // Probe through the last member, because the fault wrote through the first.
  const probeNode = nodes.at(-1)?.name ?? "";
  await using client = openMemberClient(cluster, probeNode, REPLY_TIMEOUT_MS);
  const { outcome, reason } = await client.put(PROBE_KEY, `${run.runId}/${when}`);

  const host = hostNameOf(run, probeNode);
  if (reason === "no-space") return { seen: true, detail: `${host} rejected a write with NOSPACE` };

  const detail = `a write through ${host} was ${outcome}${reason === null ? "" : ` (${reason})`}`;
  return { seen: outcome === "acknowledged" ? false : null, detail };
}

const probeNoSpaceAlarm = onEveryNode(async ({ name }, { cluster }) => {
  const { alarms } = await cluster.status(name, { timeoutMs: REPLY_TIMEOUT_MS });
  if (alarms === null) return { seen: null, detail: "no answer" };

  return { seen: alarms.includes("NOSPACE"), detail: alarms.join(" ") || "no alarm" };
});
