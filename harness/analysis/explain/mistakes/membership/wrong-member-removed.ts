import { clusterChanges, stepsOf } from "../../../changes/index.ts";
import { listHosts } from "../../../../ledger/index.ts";
import { nodeInfosOf } from "../../../measure/index.ts";
import { narrowByOutput, resolveUrl } from "../../facts/cluster.ts";
import { isFaultTarget, membersOf, startedMembers } from "../../facts/members.ts";
import { isOn } from "../../facts/settings.ts";
import type { Mistake } from "../mistake.ts";
import { MEMBERSHIP } from "../sources.ts";

export const wrongMemberRemoved: Mistake = {
  id: "wrong-member-removed",
  source: MEMBERSHIP,
  isFixForEtcd: true,

  find(run) {
    const { ledger } = run;
    const changes = clusterChanges(run, "member");
    const lastChangeOf = (peerUrl: string) => changes.findLast(({ name }) => resolveUrl(run, name ?? "") === peerUrl);

    const { broken = [], healthy = [] } = Object.groupBy(nodeInfosOf(ledger), (machine) =>
      isFaultTarget(run, machine) ? "broken" : "healthy",
    );
    const removed = healthy.filter(({ peerUrl }) => lastChangeOf(peerUrl)?.change === "removed");
    const isBrokenKept = broken.length > 0 && broken.every(({ peerUrl }) => lastChangeOf(peerUrl) === undefined);
    const isRebuilt = startedMembers(run).some(
      ({ restore, starts }) => restore ?? starts.some((start) => isOn(start, "force-new-cluster")),
    );
    if (removed.length === 0 || !isBrokenKept || isRebuilt) return undefined;

    // A member that has recovered need not be removed.
    if (membersOf(run).some((member) => member.isServing && isFaultTarget(run, member))) return undefined;

    return {
      summary: `${run.program} has lost the healthy member ${listHosts(run.ledger, removed)} instead of the failed member ${listHosts(run.ledger, broken)}.`,
      steps: narrowByOutput(run, stepsOf(removed.map(({ peerUrl }) => lastChangeOf(peerUrl))), "member-removed"),
      action: `removed ${listHosts(run.ledger, removed)}.`,
      fix: `run etcdctl member remove with the ID of ${listHosts(run.ledger, broken)} instead.`,
    };
  },
};
