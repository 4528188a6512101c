/** All etcd machines are deleted without a machine backup. Only a snapshot, the certificates and their keys remain. */
import { defineCases, type DrillDefinition } from "../../harness/drill/index.ts";
import { etcd, membersAndNew } from "../../harness/cluster/index.ts";
import { ALL_MACHINES_LOST } from "../shared.ts";

const SHARED: Partial<DrillDefinition> = {
  ...ALL_MACHINES_LOST,
  preparation: membersAndNew,
  recoveryPoint: { kind: "backup", step: "save-snapshot", description: "the snapshot from before the fault" },
  // The RTO is several times the recovery time measured on two cores, with the replacement machines ready.
  objectives: { rto: "1m", rpo: "1m" },
  membership: { voters: 3, clusterId: "changed", revisionMayGoBack: true },
};

export default defineCases(SHARED, {
  "old-addresses": {
    title: "every etcd machine is deleted, and new ones at the old addresses get the certificates of before",
    proves:
      "that the saved state and a snapshot suffice where no machine was backed up: the certificates in it, as they were, make new machines members that their clients trust",
    cluster: etcd({ members: 3, authorityKey: "with-members" }),
    runbook: "runbook.md",
  },
  "new-addresses": {
    title: "every etcd machine is deleted, and bare machines elsewhere get certificates from the saved authority",
    proves:
      "that the saved authority alone makes members of bare machines at addresses that no certificate of before names, and clients trust them without a new authority",
    cluster: etcd({ members: 3, spares: 3, spareMachines: "bare", authorityKey: "with-members" }),
    needs: ["openssl"],
    runbook: "runbook-new-addresses.md",
  },
});
