/**
 * Of two etcd clusters side by side one, main, has lost its quorum for good; the runbook begins it again from its backup. It is
 * followed on main; and by an operator who takes the other one, events, for the ill one, though that is well.
 */
import { defineDrill, type DrillDefinition } from "../../harness/drill/index.ts";
import { loseDisks } from "../../harness/fault/lose-machines.ts";
import { etcd, nodesByName } from "../../harness/system/index.ts";

const DRILL = {
  cluster: etcd({ name: "main", members: 3, secondCluster: { name: "events", members: 3 } }),
  fault: loseDisks({ targets: "majority" }),
  roles: nodesByName,
  // The human error: somebody says "events". Only a runbook that finds out itself does not go by that.
  takenForIll: "events",
  detection: { kind: "no-member-serves" },
  recoveryPoint: {
    kind: "backup",
    step: "save-backups",
    description: "what the backup of main holds that was taken while all was well",
  },
  objectives: {
    // As for etcd-permanent-quorum-loss: two members that join, and an orderly stop with watchers.
    rto: "160s",
    rpo: "1m",
  },
  controls: { selfHealing: null, recoveryOnly: { kind: "harmless", stopsAt: "identify" } },
  membership: { voters: 3, clusterId: "changed", revisionMayGoBack: true },
} as const satisfies Partial<DrillDefinition>;

const drills: readonly DrillDefinition[] = [
  {
    ...DRILL,
    case: "right-one",
    title: "one of two etcd clusters has lost its quorum for good, and the runbook finds out which and begins it again",
    proves:
      "that the runbook finds out by itself which of two clusters is ill, makes it anew with all that its backup holds, and leaves the other one unharmed",
    runbook: "runbook.md",
  },
  {
    ...DRILL,
    case: "healthy-one",
    title: "one of two etcd clusters has lost its quorum for good, and the runbook is followed on the other one",
    proves:
      "that a runbook which does not say how to find the ill cluster takes its last writes from a healthy one, and that one which looks for itself does not",
    runbook: "as-written.md",
    // A cluster that nobody touches does not come back: one wait as long as three holds shows it.
    settings: { convergeWithinMs: 12_000 },
    expected: {
      kind: "failed",
      findings: ["converged", "second-cluster-unharmed"],
      // What is left of main answers for itself or not: it is still the old cluster, and takes no writes.
      alsoPossible: ["cluster-id-as-promised", "every-member-writes"],
      because:
        "the runbook clears the members that its operator names, and nothing in it asks whether they are those of the cluster that is ill",
      story: "The runbook on the wrong one of two clusters",
      corrected: { runbook: "runbook.md", settings: {} },
    },
  },
];
export default drills.map(defineDrill);
