import { stepsOf } from "../../../changes/index.ts";
import { hasSucceeded, listHosts } from "../../../../ledger/index.ts";
import type { FailedRun } from "../../diagnosis.ts";
import { stoppedAtOutage } from "../../facts/cluster.ts";
import {
  isFaultTarget,
  membersStillServing,
  startedMembers,
  stepsThatStarted,
  type StartedMember,
} from "../../facts/members.ts";
import type { Mistake, WrittenCommand } from "../mistake.ts";

const REPLACE_MEMBER =
  "with etcdctl member remove, and add it again with etcdctl member add. " +
  "Then start it with an empty data directory, and with initial-cluster-state set to existing.";

/**
 * The runbook repairs a failed member from a snapshot while the others serve. No flags make that work: without the
 * cluster's flags the member forms a cluster of its own, and with them it panics because its Raft log is too short.
 */
export const restoredIntoLiveCluster: Mistake = {
  id: "restored-into-live-cluster",
  source: "https://github.com/etcd-io/etcd/issues/9096",

  note(command) {
    if (!restoresIntoLiveCluster(command)) return undefined;

    return {
      severity: "note",
      message: "The other members still serve after this fault, and a member that you restore cannot rejoin them.",
      fix: `Instead of the restore, remove the member ${REPLACE_MEMBER}`,
    };
  },

  find(run) {
    if (!run.hasFailed("converged", "members-agree")) return undefined;

    // A member that cannot open the restored data has failed for another reason.
    const restored = startedMembers(run).filter(({ restore, start }) => restore !== undefined && !start.data?.denied);
    const serving = membersStillServing(run).filter((member) => !isFaultTarget(run, member));
    if (restored.length === 0 || serving.length === 0) return undefined;
    if (!restored.every((member) => isFaultTarget(run, member))) return undefined;
    if (mayRestoreOthersLater(run, restored)) return undefined;

    const hosts = listHosts(run.ledger, restored);
    return {
      summary: `etcd on ${hosts} was restored from a snapshot while the cluster still ran on ${listHosts(run.ledger, serving)}.`,
      steps: stepsOf(restored.map(({ restore }) => restore)),
      action: `restored only ${hosts}.`,
      fix: `instead of the restore, remove ${restored.length === 1 ? hosts : "each failed member"} ${REPLACE_MEMBER}`,
    };
  },
};

/** Whether the runbook restores only the failed members of a cluster that keeps its quorum. */
export function restoresIntoLiveCluster({
  drill,
  earlier,
  later,
  machines,
  restoresSnapshot,
}: WrittenCommand): boolean {
  if (!restoresSnapshot) return false;

  const restoresAgain = [...earlier, ...later].some((other) => other.restoresSnapshot);
  return !restoresAgain && machines === "failed" && drill?.sparesQuorum === true;
}

/** Unless the runbook has stopped over these members, a step that it never reached might have restored the others. */
export function mayRestoreOthersLater(run: FailedRun, restored: readonly StartedMember[]): boolean {
  const starts = restored.flatMap(({ start }) => stepsThatStarted(run, start));
  const stoppedAtStart = starts.some((step) => !hasSucceeded(step));

  return run.failedStep !== undefined && !stoppedAtOutage(run) && !stoppedAtStart;
}
