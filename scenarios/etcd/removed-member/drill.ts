/** One of three etcd members is removed from the cluster while it hangs; the runbook adds it again with empty data. */
import { defineDrill, etcd, leaderAsFailed } from "drillbook";
import { removePausedMember } from "./fault.ts";

export default defineDrill({
  cluster: etcd({ members: 3 }),
  // The RTO is four times the recovery time measured on two busy cores.
  objectives: { rto: "90s", rpo: "0s" },
  membership: { clusterId: "kept" },
  title: "one of three etcd members is removed from the cluster while it hangs",
  proves: "that the runbook adds the removed member again with data from the others, and loses no acknowledged write",
  fault: removePausedMember({ targets: "a-follower" }),
  controls: { recoveryOnly: { kind: "harmless", stopsAt: "confirm-removed", roles: leaderAsFailed } },
});
