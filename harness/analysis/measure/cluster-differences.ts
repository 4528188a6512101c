/** Finds what has changed between two polls of a cluster. The last change is the earliest end of the recovery. */
import type { ClusterProbeEntry, EntryOf, MemberStatus } from "../../ledger/index.ts";

type Change = Pick<EntryOf<"cluster-change">, "change" | "name" | "subject">;

/** `revision` grows with each change of a user or a role. */
interface Authentication {
  readonly isEnabled: boolean;
  readonly revision: string | undefined;
}

/** The leader's status. Other members may lag behind, or belong to the cluster that a restore has replaced. */
export function leaderIn({ statuses }: ClusterProbeEntry): MemberStatus | undefined {
  return statuses.find(isLeader);
}

/** Whether the member leads its cluster, and has listed the members. */
export function isLeader({ leaderId, memberId, members }: MemberStatus): boolean {
  return leaderId !== null && leaderId === memberId && members !== null;
}

/** How authentication has changed between two polls. Switching it on counts as `added`. */
export function authenticationChange(
  before: Authentication,
  after: Authentication,
): "added" | "changed" | "removed" | undefined {
  if (before.isEnabled !== after.isEnabled) return after.isEnabled ? "added" : "removed";
  if (before.revision === undefined || after.revision === undefined) return undefined;
  return before.revision === after.revision ? undefined : "changed";
}

/** The changes of members and alarms. */
export function clusterChangesBetween(before: MemberStatus, after: MemberStatus): readonly Change[] {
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
