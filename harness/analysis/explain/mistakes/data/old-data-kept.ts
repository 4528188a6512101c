import { clusterChanges } from "../../../changes/index.ts";
import { listHosts } from "../../../../ledger/index.ts";
import type { FailedRun } from "../../diagnosis.ts";
import { listedEntryOf, listedMembers, resolveUrl } from "../../facts/cluster.ts";
import { failingMembers, stepsThatStarted, verbOfStart, type StartedMember } from "../../facts/members.ts";
import { idleStepsBefore } from "../../facts/steps.ts";
import { forcedWrongMember } from "../membership/forced-wrong-member.ts";
import type { Mistake } from "../mistake.ts";
import { oneMemberRestored } from "../restore/one-member-restored.ts";
import { restoreIntoLiveFolder } from "../restore/restore-into-live-folder.ts";
import { restoreNotUsed } from "../restore/restore-not-used.ts";
import { MEMBERSHIP } from "../sources.ts";

const MAX_IDLE_STEPS = 2;

export const oldDataKept: Mistake = {
  id: "old-data-kept",
  source: MEMBERSHIP,
  followsFrom: [restoreIntoLiveFolder, restoreNotUsed, oneMemberRestored, forcedWrongMember],

  find(run) {
    const listed = listedMembers(run);
    const removedMembers = failingMembers(run).filter(({ dataWrite, firstStart: { data } }) => {
      const oldId = dataWrite === undefined ? data?.memberId : undefined;
      return oldId && listed.length > 0 && listed.every(({ memberId }) => memberId !== oldId);
    });
    const members = removedMembers.filter((member) => !wasRemovedAfterStart(run, member));
    if (members[0] === undefined || run.program !== "etcd") return undefined;

    const folder = members[0].start.data?.path;
    const hosts = listHosts(run.ledger, members);
    const summary = `etcd on ${hosts} still has the data of a removed member.`;

    // Without its data, a member can join only if the cluster expects it.
    const areAddedAgain = members.every((member) => listedEntryOf(run, member)?.name === "");
    const fix = areAddedAgain ? `before the start, delete ${folder}/member on ${hosts}.` : undefined;

    const starts = members.flatMap(({ start }) => stepsThatStarted(run, start));
    const oldData = `the old data in ${folder}, which belongs to a removed member`;

    // A step that changed nothing may have been meant to delete the old data. If there are many, blame none of them.
    const idle = idleStepsBefore(run, members[0].start).filter((step) => !starts.includes(step));
    if (starts.length === 0 || idle.length === 0 || idle.length > MAX_IDLE_STEPS) {
      return {
        summary,
        steps: starts,
        action: `${verbOfStart(run, members[0].start)} ${run.program} on ${oldData}.`,
        fix,
      };
    }

    const action = `kept ${oldData}: the first command removed no file, and the second started etcd.`;
    return { summary, steps: [...idle.slice(-1), ...starts], action, fix };
  },
};

/** For example, systemd may restart a corrupt member just before the runbook stops and removes it. */
function wasRemovedAfterStart(run: FailedRun, { peerUrl, start }: StartedMember): boolean {
  const removal = clusterChanges(run, "member").find(
    ({ change, name }) => change === "removed" && resolveUrl(run, name ?? "") === peerUrl,
  );

  return removal !== undefined && removal.fromMs > start.startedAtMs;
}
