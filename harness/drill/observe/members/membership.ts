/** Records the changes of members and alarms that the cluster's probes show. */
import type { ClusterProbeEntry, EntryOf, LedgerEntry, MemberStatus } from "../../../ledger/index.ts";
import type { WatchContext } from "../context.ts";

type Change = Pick<EntryOf<"cluster-change">, "change" | "name" | "subject">;

/** A poll can time out this soon, because by then the next regular probe has returned the member list anyway. */
const POLL_TIMEOUT_MS = 250;

/** The leader's status. Other members may lag behind, or belong to the cluster that a restore has replaced. */
export function leaderIn({ statuses }: ClusterProbeEntry): MemberStatus | undefined {
  return statuses.find(isLeader);
}

function isLeader({ leaderId, memberId, members }: MemberStatus): boolean {
  return leaderId !== null && leaderId === memberId && members !== null;
}

export function watchMembership({ cluster, ledger, run }: WatchContext): Disposable {
  let last: { readonly status: MemberStatus; readonly sentAtMs: number } | undefined;
  let leader: string | undefined;

  // Several steps can run between two probes. Polling after each step shows which ones left the membership unchanged.
  const confirmUnchanged = async (node: string): Promise<void> => {
    const sentAtMs = run.clock.nowMs();
    const status = await cluster.status(node, { timeoutMs: POLL_TIMEOUT_MS }).catch(() => undefined);
    if (status === undefined || !isLeader(status) || last === undefined || sentAtMs < last.sentAtMs) return;

    if (changesBetween(last.status, status).length === 0) last = { status, sentAtMs };
  };

  return ledger.subscribe((entry) => {
    if (leader !== undefined && isPlannedRecoveryStep(entry)) void confirmUnchanged(leader);
    if (entry.kind !== "cluster-probe" || entry.sentAtMs < (last?.sentAtMs ?? 0)) return;

    const { atMs, sentAtMs } = entry;
    const status = leaderIn(entry);
    leader = status?.node;
    if (status === undefined) return;

    const earlier = last ?? { status, sentAtMs };
    last = { status, sentAtMs };
    for (const change of changesBetween(earlier.status, status)) {
      ledger.record({ kind: "cluster-change", atMs, fromMs: earlier.sentAtMs, untilMs: atMs, ...change, count: 1 });
    }
  });
}

/**
 * Whether an entry is a recovery step from a plan. Scripts and functions are left out, as they can run thousands of
 * steps.
 */
function isPlannedRecoveryStep(entry: LedgerEntry): boolean {
  return entry.kind === "step" && entry.part === "recovery" && entry.status === "ran" && entry.number === undefined;
}

function changesBetween(before: MemberStatus, after: MemberStatus): readonly Change[] {
  return [...memberChanges(before, after), ...alarmChanges(before, after)];
}

function* memberChanges(before: MemberStatus, after: MemberStatus): Generator<Change> {
  const oldMembers = new Map(before.members?.map((member) => [member.memberId, member]));
  const newMembers = new Map(after.members?.map((member) => [member.memberId, member]));

  for (const [id, { peerUrls }] of oldMembers) {
    if (!newMembers.has(id)) yield { subject: "member", change: "removed", name: peerUrls.join() };
  }

  for (const [id, { isLearner, peerUrls }] of newMembers) {
    const old = oldMembers.get(id);
    const name = peerUrls.join();
    if (old === undefined) {
      yield { subject: "member", change: "added", name };
    } else if (old.isLearner !== isLearner || old.peerUrls.join() !== name) {
      yield { subject: "member", change: "changed", name };
    }
  }
}

function* alarmChanges(before: MemberStatus, after: MemberStatus): Generator<Change> {
  const oldAlarms = new Set(before.alarms);
  const newAlarms = new Set(after.alarms);

  for (const name of oldAlarms.difference(newAlarms)) yield { subject: "alarm", change: "removed", name };
  for (const name of newAlarms.difference(oldAlarms)) yield { subject: "alarm", change: "added", name };
}
