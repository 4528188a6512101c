/** One of three RKE hosts loses its containers and images. The runbook copies images from a peer and recreates the containers. */
import { defineDrill, leaderAsFailed, rke } from "drillbook";
import { loseImageStore } from "./fault.ts";

export default defineDrill({
  membership: { clusterId: "kept" },
  title: "one of three hosts of an RKE cluster loses all containers and images of its Docker engine",
  proves:
    "that copying images from another host and recreating the containers recovers the member while the others serve, and loses no acknowledged write",
  cluster: rke({ workloadKind: "keys", members: 3 }),
  fault: loseImageStore,
  objectives: { rto: "4m", rpo: "0s" },
  controls: { recoveryOnly: { kind: "harmless", stopsAt: "confirm-store-lost", roles: leaderAsFailed } },
});
