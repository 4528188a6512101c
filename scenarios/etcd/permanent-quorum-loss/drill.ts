/** Most or all etcd members lose their disks. The runbook wipes every member and rebuilds the cluster from one. */
import { defineCases, etcd, loseDisks, numberedNodeRoles, type DrillDefinition } from "drillbook";

const SHARED: Partial<DrillDefinition> = {
  cluster: etcd({ members: 3 }),
  roles: numberedNodeRoles,
  detection: { kind: "no-member-serves" },
  controls: { recoveryOnly: { kind: "harmless", stopsAt: "confirm-no-leader" } },
  membership: { voters: 3, clusterId: "changed", revisionMayGoBack: true },
};

/** Four times the recovery time measured on two cores, which includes two member joins and a graceful stop. */
const RTO = "160s";

const LOSE_MAJORITY_OF_DISKS = loseDisks({ targets: "majority" });
const LOSE_ALL_DISKS = loseDisks({ targets: "all" });

/** Shared by the drills that follow the vendor's runbook as written, which uses no backup and loses all data. */
const RECREATED_EMPTY: Partial<DrillDefinition> = {
  recoveryPoint: { kind: "nothing", description: "the runbook wipes every member and starts an empty cluster" },
  objectives: { rto: RTO, rpo: null },
};

/** Fields for the cases that restore a backup on the first member before it starts, as the vendor's sidecar does. */
const RESTORED_FROM_BACKUP: Partial<DrillDefinition> = {
  runbook: "runbook-with-backup.md",
  recoveryPoint: { kind: "backup", description: "the backup from before the fault" },
  objectives: { rto: RTO, rpo: "1m" },
};

export default defineCases(SHARED, {
  "majority-lost": {
    ...RECREATED_EMPTY,
    title: "two of three etcd members lose their disks, and the cluster is recreated empty",
    proves:
      "that the runbook creates a working three-member cluster but loses all data, even what the third member still had",
    fault: LOSE_MAJORITY_OF_DISKS,
  },
  "majority-lost-with-backup": {
    ...RESTORED_FROM_BACKUP,
    title: "two of three etcd members lose their disks, and the cluster is recreated from a backup",
    proves: "that the runbook restores a three-member cluster from the backup, and loses only later writes",
    fault: LOSE_MAJORITY_OF_DISKS,
  },
  "all-lost": {
    ...RECREATED_EMPTY,
    title: "all etcd members lose their disks, and the cluster is recreated empty",
    proves: "that the runbook creates a working three-member cluster when no member has any data left",
    fault: LOSE_ALL_DISKS,
  },
  "all-lost-with-backup": {
    ...RESTORED_FROM_BACKUP,
    title: "all etcd members lose their disks, and the cluster is recreated from a backup",
    proves: "that the runbook restores a three-member cluster from the backup when no member has any data left",
    fault: LOSE_ALL_DISKS,
  },
});
