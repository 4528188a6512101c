/** Two of three masters are removed. As Deckhouse warns, etcd loses its quorum when the second one is removed. */
import { defineDrill, leaderAndReplacements } from "drillbook";
import { deckhouse } from "../platform.ts";
import { removeControlPlanes } from "./fault.ts";

export default defineDrill({
  title: "two of three masters are removed, and the last one accepts no writes",
  proves: "that --force-new-cluster makes the last master writable again without losing an acknowledged write",
  cluster: deckhouse({ controlPlanes: 3 }),
  fault: removeControlPlanes(),
  runbook: "../force-new-cluster/runbook.md",
  choices: { others: ["present", "gone", "workers"] },
  variant: { others: "workers" },
  membership: { voters: 1, clusterId: "kept" },
  controls: { recoveryOnly: { kind: "harmless", stopsAt: "confirm-no-leader", roles: leaderAndReplacements } },
});
