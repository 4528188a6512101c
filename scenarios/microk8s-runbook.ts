/** Shared by the drills of MicroK8s' runbook: all three nodes are down, and one store is good. */
import { fileURLToPath } from "node:url";
import type { DrillDefinition } from "../harness/drill/index.ts";
import { dqlite } from "../harness/cluster/index.ts";

/** Stand-ins for the `microk8s` and `snap` commands, covering only the datastore (docs/fidelity.md). */
export const MICROK8S_COMMANDS: Readonly<Record<string, string>> = Object.fromEntries(
  ["microk8s", "snap"].map((name) => [name, fileURLToPath(new URL(`../fixtures/microk8s/${name}`, import.meta.url))]),
);

export const MICROK8S_RUNBOOK: Omit<DrillDefinition, "case" | "title" | "proves" | "fault" | "roles" | "expected"> = {
  cluster: dqlite({ members: 3, nodeCommands: MICROK8S_COMMANDS }),
  detection: { kind: "no-member-serves" },
  // The RTO comes from the runbook, which says that the recovery takes up to ten minutes.
  objectives: { rto: "10m", rpo: "0s" },
  membership: { voters: 3, clusterId: "kept", revisionMayGoBack: false },
  controls: {
    recoveryOnly: {
      kind: "not-applicable",
      reason: "the runbook is meant for a cluster that is down, and begins by stopping every node",
    },
  },
  settings: {
    // All nodes are down, so the alert need not wait for an election.
    unavailableForMs: 3000,
    // A long warm-up, so that the cluster is steady before the fault even if a write hits dqlite's database lock.
    warmUpMs: 9000,
  },
};
