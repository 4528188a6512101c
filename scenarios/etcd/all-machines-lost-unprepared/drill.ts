/** All etcd machines are deleted without a machine backup. Only a snapshot, the certificates and their keys remain. */
import { defineCases, etcd, memberAndSpareRoles, type DrillDefinition } from "drillbook";
import { ALL_MACHINES_LOST } from "../../shared.ts";

const SHARED: Partial<DrillDefinition> = {
  ...ALL_MACHINES_LOST,
  preparation: memberAndSpareRoles,
  recoveryPoint: { kind: "backup", description: "the snapshot from before the fault" },
  // The RTO is several times the recovery time measured on two cores, with the replacement machines ready.
  objectives: { rto: "1m", rpo: "1m" },
  membership: { voters: 3, clusterId: "changed", revisionMayGoBack: true },
};

export default defineCases(SHARED, {
  "old-addresses": {
    title: "every etcd machine is deleted, and replacements at the same addresses reuse the saved certificates",
    proves:
      "that a snapshot and the saved certificates are enough to rebuild the cluster, and that existing clients trust it",
    cluster: etcd({ members: 3, authorityKey: "with-members" }),
    runbook: "runbook.md",
  },
  "new-addresses": {
    title: "every etcd machine is deleted, and replacements at new addresses get certificates from the saved CA",
    proves:
      "that a snapshot and the saved CA are enough to rebuild the cluster at new addresses, and that existing clients trust it",
    cluster: etcd({ members: 3, spares: 3, spareMachines: "bare", authorityKey: "with-members" }),
    needs: ["openssl"],
    runbook: "runbook-new-addresses.md",
  },
});
