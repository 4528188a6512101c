import { clusterChanges, stepsOf } from "../../../changes/index.ts";
import { plural } from "../../../../core/index.ts";
import { startedMembers } from "../../facts/members.ts";
import { noUsableBackup } from "../backup/no-usable-backup.ts";
import { olderBackup } from "../backup/older-backup.ts";
import { staleCopy } from "../backup/stale-copy.ts";
import type { Mistake } from "../mistake.ts";
import { RECOVERY } from "../sources.ts";
import { differentSnapshots } from "./different-snapshots.ts";
import { oneMemberRestored } from "./one-member-restored.ts";
import { restoredIntoLiveCluster } from "./restored-into-live-cluster.ts";

/** The snapshot is older than writes that must survive. It may be stale, or may have been restored a second time. */
export const restoreLosesWrites: Mistake = {
  id: "restore-loses-writes",
  source: RECOVERY,
  followsFrom: [noUsableBackup, staleCopy, olderBackup, restoredIntoLiveCluster, differentSnapshots, oneMemberRestored],

  find(run) {
    const members = startedMembers(run).filter(({ restore }) => restore !== undefined);
    const restoredAtMs = Math.min(...members.map(({ firstStart }) => firstStart.startedAtMs));
    const lacking = run.lostWrites.filter(({ atMs }) => atMs < restoredAtMs);

    // If writes that are newer than the restore are lost too, something after the restore caused the loss.
    if (members.length === 0 || lacking.length === 0 || lacking.length < run.lostWrites.length) return undefined;
    if (clusterChanges(run, "keys").some(({ change }) => change === "removed")) return undefined;

    const steps = stepsOf(members.map(({ restore }) => restore));
    const runbookStartMs = run.timeline.runbookStartedAtMs ?? Infinity;
    if (lacking.every(({ atMs }) => atMs > runbookStartMs)) {
      return {
        summary: "A restore discarded writes that etcd had acknowledged during the recovery.",
        steps,
        action: `restored a snapshot after etcd had acknowledged ${plural(lacking.length, "new write")}.`,
      };
    }

    return {
      summary: "etcd was restored from a snapshot that is too old.",
      steps,
      action: `restored a snapshot that lacks ${plural(lacking.length, "acknowledged write")}.`,
    };
  },
};
