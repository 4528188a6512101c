/** One etcd member of a HyperShift control plane crash-loops. The runbook deletes the member's volume and pod. */
import { crashLoop, defineDrill, hypershift, leaderAsFailed } from "drillbook";

export default defineDrill({
  membership: { clusterId: "kept" },
  title: "one of three etcd members of a hosted control plane has a corrupt database and crash-loops",
  proves:
    "that deleting the member's volume claim and pod recovers it while the others serve, and loses no acknowledged write",
  cluster: hypershift({ workloadKind: "objects" }),
  fault: crashLoop({ targets: "one" }),
  objectives: { rto: "2m", rpo: "0s" },
  controls: { recoveryOnly: { kind: "harmless", stopsAt: "confirm-crash-loop", roles: leaderAsFailed } },
});
