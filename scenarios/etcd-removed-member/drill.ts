/** One of three etcd members is removed from the cluster while it hangs; the runbook adds it again with empty data. */
import { defineDrill } from "../../harness/drill/index.ts";
import { removePausedMember } from "../../harness/fault/remove-member.ts";
import { leaderTakenForFailed } from "../../harness/system/index.ts";
import { ONE_ETCD_MEMBER_FAILS } from "../one-member-fails.ts";

export default defineDrill({
  ...ONE_ETCD_MEMBER_FAILS,
  title: "one of three etcd members is removed from the cluster while it hangs",
  proves:
    "that the runbook brings a removed member back with data from the others, and nothing that was acknowledged is lost",
  fault: removePausedMember({ target: "a-follower" }),
  controls: {
    selfHealing: null,
    recoveryOnly: { kind: "harmless", stopsAt: "confirm-removed", roles: leaderTakenForFailed },
  },
});
