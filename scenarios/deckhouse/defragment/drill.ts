/** Maintenance: defragments etcd on three masters through the API, one at a time. */
import { defineDrill, fragment } from "drillbook";
import { DEFRAGMENTATION_CONTROLS } from "../../shared.ts";
import { deckhouse } from "../platform.ts";

export default defineDrill({
  title: "etcd is defragmented on three masters, the leader last",
  proves: "that every database file shrinks, and that no acknowledged write is lost",
  cluster: deckhouse({ controlPlanes: 3 }),
  // The unused space that the fault leaves in each database is several times the size of Kubernetes' own data.
  fault: fragment({ freeBytes: 24 * 1024 * 1024 }),
  membership: { clusterId: "kept" },
  controls: DEFRAGMENTATION_CONTROLS,
});
