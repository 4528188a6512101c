/** The data disk of one of three etcd members fills up. The runbook frees space and restarts the member. */
import { defineDrill, etcd, fillDisk } from "drillbook";
import { FAILED_MEMBER_CONTROLS } from "../../shared.ts";

export default defineDrill({
  title: "one of three etcd members runs out of disk space",
  proves: "that freeing disk space and restarting the member recovers it, and that no acknowledged write is lost",
  cluster: etcd(),
  fault: fillDisk({ targets: "a-follower" }),
  membership: { clusterId: "kept" },
  controls: FAILED_MEMBER_CONTROLS,
});
