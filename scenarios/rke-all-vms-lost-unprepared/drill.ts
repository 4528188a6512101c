/**
 * All VMs of an RKE cluster are deleted without a VM backup. Recovery uses a snapshot, the saved cluster state, and the container commands
 * from another cluster of the same version.
 */
import { defineDrill, type Drill, type DrillDefinition } from "../../harness/drill/index.ts";
import { membersAndNew, type RkeOptions } from "../../harness/cluster/index.ts";
import { RANCHEROS_PREFIX, rkeHosts } from "../rke-hosts.ts";
import { ALL_MACHINES_LOST } from "../shared.ts";

const CHOICES = {
  /** RKE's folder layout: default, RancherOS, or RancherOS with the certificate path from the vendor's runbook. */
  folders: ["usual", "rancheros", "rancheros-as-written"],
} as const satisfies Drill["choices"];

interface Case extends Pick<DrillDefinition, "case" | "expected" | "proves"> {
  readonly account: RkeOptions["account"];
  readonly folders: (typeof CHOICES.folders)[number];
}

const CLAIM =
  "that the certificates in the saved state, the commands of another host with the names and addresses changed, and a snapshot make a host from which the cluster grows again";
const RANCHEROS_CLAIM =
  "that the runbook rebuilds the cluster from a snapshot and the saved state where RKE keeps its folders below /opt/rke, too";

const CASES: readonly Case[] = [
  { case: "keys", account: "keys", folders: "usual", proves: CLAIM },
  { case: "objects", account: "objects", folders: "usual", proves: CLAIM },
  { case: "rancheros", account: "keys", folders: "rancheros", proves: RANCHEROS_CLAIM },
  {
    case: "rancheros-as-written",
    account: "keys",
    folders: "rancheros-as-written",
    proves:
      "that no member of etcd comes up on RancherOS when the certificates are put where the vendor's runbook says, and that the runbook stops there",
    expected: {
      kind: "failed",
      findings: ["every-step-ran", "converged", "every-member-writes"],
      stopsAt: ["restore-snapshot"],
      because:
        "no container has the folder into which the runbook puts the certificates, and etcd does not start without them",
      story: "One letter in a path",
      corrected: { runbook: "runbook.md", reading: { folders: "rancheros" }, proves: RANCHEROS_CLAIM },
    },
  },
];

export default CASES.map(({ account, folders, ...fields }) =>
  defineDrill({
    ...fields,
    title: "all virtual machines of an RKE cluster are deleted, and it is rebuilt from a snapshot and the saved state",
    cluster: rkeHosts({ account, prefix: folders === "usual" ? "" : RANCHEROS_PREFIX }),
    choices: CHOICES,
    reading: { folders },
    ...ALL_MACHINES_LOST,
    preparation: membersAndNew,
    recoveryPoint: { kind: "backup", step: "save-snapshot", description: "the snapshot from before the fault" },
    objectives: { rto: "5m", rpo: "1m" },
    membership: { voters: 3, clusterId: "changed", revisionMayGoBack: true },
  }),
);
