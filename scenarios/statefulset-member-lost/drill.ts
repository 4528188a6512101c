/** One etcd pod loses its volume. With `--context`, this drill runs on your own Kubernetes cluster. */
import { leaderAsFailed, statefulSet } from "../../harness/cluster/index.ts";
import { defineDrill } from "../../harness/drill/index.ts";
import { losePods } from "../../harness/fault/lose-pods.ts";

export default defineDrill({
  title: "one of three etcd pods loses its volume",
  proves: "that the member is replaced, and that no acknowledged write is lost",
  cluster: statefulSet(),
  fault: losePods({ targets: "one" }),
  membership: { clusterId: "kept" },
  controls: { recoveryOnly: { kind: "harmless", stopsAt: "confirm-member-is-down", roles: leaderAsFailed } },
});
