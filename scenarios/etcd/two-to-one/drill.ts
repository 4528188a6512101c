/** A two-member cluster loses one machine and its quorum. The runbook forces a new cluster from the survivor. */
import { defineDrill, etcd, leaderAndReplacements, loseMajority } from "drillbook";

export default defineDrill({
  title: "a two-member etcd cluster loses one machine and is recovered from the other",
  proves: "that force-new-cluster turns the surviving member into a writable cluster with every acknowledged write",
  cluster: etcd({ members: 2 }),
  fault: loseMajority({ survivor: "leader" }),
  recoveryPoint: {
    kind: "survivor-commit",
    description: "what the survivor had committed, which in a two-member cluster includes every acknowledged write",
  },
  objectives: { rto: "90s", rpo: "0s" },
  controls: { recoveryOnly: { kind: "harmless", stopsAt: "confirm-no-leader", roles: leaderAndReplacements } },
  membership: { voters: 1, clusterId: "kept", revisionMayGoBack: false },
});
