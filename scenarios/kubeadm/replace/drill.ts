/** One of three control planes is deleted. A new machine joins in its place. */
import { defineDrill, kind, loseMachines } from "drillbook";

export default defineDrill({
  title: "one of three control planes is deleted, and is replaced",
  proves: "that a new control plane joins while the others serve, and that no acknowledged write is lost",
  cluster: kind({ controlPlanes: 3, workers: 0 }),
  fault: loseMachines({ targets: "one" }),
  membership: { clusterId: "kept" },
});
