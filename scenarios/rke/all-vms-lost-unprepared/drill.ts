/**
 * All VMs of an RKE cluster are deleted without a VM backup. Recovery uses a snapshot, the saved cluster state, and the container commands
 * from another cluster of the same version.
 */
import { defineDrill, memberAndSpareRoles, type DrillDefinition } from "drillbook";
import { ALL_MACHINES_LOST } from "../../shared.ts";
import { RANCHEROS_PREFIX, rkeHosts } from "../hosts.ts";

const CHOICES = {
  /** RKE's folder layout: default, RancherOS, or RancherOS with the certificate path from the vendor's runbook. */
  folders: ["usual", "rancheros", "rancheros-as-written"],
} as const satisfies DrillDefinition["choices"];

interface Case extends Pick<DrillDefinition, "case" | "expected" | "proves"> {
  readonly workloadKind: "keys" | "objects";
  readonly folders: (typeof CHOICES.folders)[number];
}

const DEFAULT_CLAIM =
  "that a snapshot, the saved certificates and another host's container commands are enough to rebuild the cluster";
const RANCHEROS_CLAIM =
  "that the runbook also rebuilds the cluster from a snapshot and the saved state if RKE keeps its files in /opt/rke";

const CASES: readonly Case[] = [
  { case: "keys", workloadKind: "keys", folders: "usual", proves: DEFAULT_CLAIM },
  { case: "objects", workloadKind: "objects", folders: "usual", proves: DEFAULT_CLAIM },
  {
    case: "rancheros-as-written",
    workloadKind: "keys",
    folders: "rancheros-as-written",
    proves:
      "that etcd does not start on RancherOS with the certificate path from the vendor's runbook, and that the runbook stops there",
    expected: {
      kind: "failed",
      findings: ["every-step-ran", "converged", "every-member-writes"],
      mayAlsoFail: { "configuration-kept": "the script may stop before it removes --force-new-cluster" },
      stopsAt: ["restore-snapshot"],
      reason: "the runbook puts the certificates in a directory that no container mounts, so etcd cannot start",
      docsHeading: "A typo in the certificate path keeps etcd from starting on RancherOS",
      corrected: { runbook: "runbook.md", variant: { folders: "rancheros" }, proves: RANCHEROS_CLAIM },
    },
  },
];

export default CASES.map(({ workloadKind, folders, ...fields }) =>
  defineDrill({
    ...fields,
    title: "all virtual machines of an RKE cluster are deleted, and it is rebuilt from a snapshot and the saved state",
    cluster: rkeHosts({ workloadKind, prefix: folders === "usual" ? "" : RANCHEROS_PREFIX }),
    choices: CHOICES,
    variant: { folders },
    ...ALL_MACHINES_LOST,
    preparation: memberAndSpareRoles,
    recoveryPoint: { kind: "backup", description: "the snapshot from before the fault" },
    objectives: { rto: "5m", rpo: "1m" },
    membership: { voters: 3, clusterId: "changed", revisionMayGoBack: true },
  }),
);
