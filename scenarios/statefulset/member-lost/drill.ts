/** One etcd pod loses its volume. With `--context`, this drill runs on your own Kubernetes cluster. */
import { defineDrill, leaderAsFailed, loseDisks, statefulSet } from "drillbook";

export default defineDrill({
  title: "one of three etcd pods loses its volume",
  proves: "that the member is replaced, and that no acknowledged write is lost",
  cluster: statefulSet(),
  fault: loseDisks({ targets: "one" }),
  membership: { clusterId: "kept" },
  controls: { recoveryOnly: { kind: "harmless", stopsAt: "confirm-member-is-down", roles: leaderAsFailed } },
});
