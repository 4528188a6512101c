import { historyOf, isWrite, stepsThatSet, type MemberState } from "../../../changes/index.ts";
import { listHosts } from "../../../../ledger/index.ts";
import type { StepEntry } from "../../../../ledger/index.ts";
import type { FailedRun } from "../../diagnosis.ts";
import { membersOf, originalMembers, startedMembers, type StartedMember } from "../../facts/members.ts";
import { FULL_SHARE, isFull, QUOTA_SETTING, quotaBytesOf } from "../../facts/quota.ts";
import { fileOfSetting } from "../../facts/settings.ts";
import type { Mistake } from "../mistake.ts";
import { QUOTA } from "../sources.ts";

export const quotaLowered: Mistake = {
  id: "quota-lowered",
  source: QUOTA,

  find(run) {
    if (!membersOf(run).some(({ status }) => status?.alarms?.includes("NOSPACE"))) return undefined;

    const members = startedMembers(run).filter((member) => isFull(member) && fitsOldQuota(run, member));
    const [first] = members;
    if (first === undefined) return undefined;

    const hosts = listHosts(run.ledger, members);
    const oldBytes = quotaBytesOf(oldStateOf(run, first));
    const newBytes = quotaBytesOf(first.start);

    return {
      summary: `etcd's database fills the lowered quota on ${hosts}, so the cluster accepts no writes.`,
      steps: members.flatMap((member) => stepsThatLowered(run, member)),
      action: `lowered the quota from ${oldBytes} to ${newBytes} bytes, but the database has ${first.status?.dataBytes} bytes.`,
      fix: `keep ${QUOTA_SETTING} at ${oldBytes} on ${hosts}.`,
      sideEffects: run.sideEffects.filter(({ name }) => name === QUOTA_SETTING),
    };
  },
};

/** The member's state before the fault. A spare machine had no member, so use the state of an original member. */
function oldStateOf(run: FailedRun, { before }: StartedMember): MemberState | undefined {
  return before ?? originalMembers(run)[0]?.before;
}

function fitsOldQuota(run: FailedRun, member: StartedMember): boolean {
  const oldState = oldStateOf(run, member);
  return oldState !== undefined && (member.status?.dataBytes ?? Infinity) < FULL_SHARE * quotaBytesOf(oldState);
}

/**
 * The change log has a file's sizes, but not its contents. Of several edits, it was the one that made the file shorter
 * by as many bytes as the number has lost digits, if there is only one such edit.
 */
function stepsThatLowered(run: FailedRun, { before, node, start }: StartedMember): readonly StepEntry[] {
  const suspects = stepsThatSet(run, start, QUOTA_SETTING);
  const oldValue = before?.settings[QUOTA_SETTING];
  const newValue = start.settings[QUOTA_SETTING];
  if (oldValue === undefined || newValue === undefined || oldValue.length === newValue.length) return suspects;

  const lostDigits = oldValue.length - newValue.length;
  const edits = historyOf(run, { node, path: fileOfSetting(start, QUOTA_SETTING), atMs: start.startedAtMs })
    .filter(isWrite)
    .filter((edit) => (edit.before?.sizeBytes ?? 0) - (edit.after?.sizeBytes ?? 0) === lostDigits);

  return edits.length === 1 && edits[0] !== undefined ? edits[0].steps : suspects;
}
