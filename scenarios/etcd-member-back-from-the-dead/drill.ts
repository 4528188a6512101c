/**
 * Two of three machines power off, the runbook recovers without them, and then both return with their old data. They cause a split brain
 * unless a member tells them that they were removed.
 */
import { defineCases, type DrillDefinition, type ExpectedFailure } from "../../harness/drill/index.ts";
import { powerOffMajority } from "../../harness/fault/lose-majority.ts";
import { etcd, leaderAndLost, spareMachines, survivorAndLost } from "../../harness/cluster/index.ts";

const SHARED: Partial<DrillDefinition> = {
  fault: powerOffMajority({ survivor: "leader" }),
  preparation: spareMachines,
  roles: survivorAndLost,
  detection: { kind: "no-member-serves" },
  recoveryPoint: {
    kind: "survivor-commit",
    description: "what the survivor, the leader when the others went dark, had committed",
  },
  controls: { recoveryOnly: { kind: "harmless", stopsAt: "confirm-no-leader", roles: leaderAndLost } },
};

const SAME_CLUSTER = { voters: 3, clusterId: "kept", revisionMayGoBack: false } as const;

/** The runbook as written fails only because the old members return. */
const splitBrain = (because: string, corrected: string): ExpectedFailure => ({
  kind: "failed",
  findings: ["old-data-cannot-rejoin"],
  because,
  story: "Dark machines that come back are a cluster of their own",
  corrected: { runbook: corrected },
});

export default defineCases(SHARED, {
  forced: {
    title: "two of three etcd machines go dark, the third goes on by force with spares, and the two come back",
    proves:
      "that old members which come back are refused by the survivor of a forced recovery, as long as that is there, though nobody fenced them",
    cluster: etcd({ members: 3, spares: 2 }),
    runbook: "forced.md",
    // The RTO is about three times the recovery time measured on two cores.
    objectives: { rto: "2m", rpo: "0s" },
    membership: SAME_CLUSTER,
  },
  "forced-then-survivor-removed": {
    title: "two of three etcd machines go dark, new ones replace all three, and the two come back",
    proves:
      "that two old members elect their own leader and take writes under the same cluster id when the survivor that removed them is gone, and that a fence keeps them out",
    cluster: etcd({ members: 3, spares: 3 }),
    runbook: "survivor-removed.md",
    expected: splitBrain(
      "only the survivor could tell the old members that they were removed; without it the two are a majority of the cluster that they know",
      "survivor-removed-fenced.md",
    ),
    objectives: { rto: "160s", rpo: "0s" },
    membership: SAME_CLUSTER,
  },
  restored: {
    title: "two of three etcd machines go dark, a snapshot is restored without them, and the two come back",
    proves:
      "that a new cluster id does not keep two old members from electing their own leader and taking writes, and that a fence does",
    cluster: etcd({ members: 3, spares: 2 }),
    runbook: "restored.md",
    expected: splitBrain(
      "a member of another cluster refuses to talk to the old ones, and does not end them: the two are a majority of the cluster that they know",
      "restored-fenced.md",
    ),
    objectives: { rto: "80s", rpo: "0s" },
    membership: { voters: 3, clusterId: "changed", revisionMayGoBack: false },
  },
});
