/** All etcd machines are deleted. The cluster is rebuilt on new machines from one machine's backup. */
import { backedUpAndNewRoles, defineCases, etcd, type DrillDefinition } from "drillbook";
import { ALL_MACHINES_LOST } from "../../shared.ts";

const SHARED: Partial<DrillDefinition> = {
  cluster: etcd({ members: 3, spares: 3 }),
  ...ALL_MACHINES_LOST,
  preparation: backedUpAndNewRoles,
  recoveryPoint: { kind: "backup", description: "one machine's backup from before the fault" },
  // The RTO is four times the recovery time measured on two cores, including 3 member joins and 4 graceful stops.
  objectives: { rto: "4m", rpo: "1m" },
  membership: { voters: 3, clusterId: "kept", revisionMayGoBack: true },
};

export default defineCases(SHARED, {
  "forced-once": {
    title: "every etcd machine is deleted, and the cluster is rebuilt from one machine's backup",
    proves: "that the backup of one running machine is enough to rebuild the cluster with all the data in that backup",
    runbook: "runbook.md",
  },
  "forced-twice": {
    title: "every etcd machine is deleted, and the new cluster loses quorum again during the rebuild",
    proves: "that it is safe to force a new cluster a second time after adding a member that never starts",
    runbook: "runbook-forced-twice.md",
  },
});
