/** Velero's file system backup brings a PostgreSQL back, unless its volume is of the type hostPath. */
import { defineCases, deleteNamespace, kind, loseCluster, withBucket, type Platform } from "drillbook";
import { ORDERS } from "../postgres/application.ts";
import { FROM_BACKUP } from "../shared.ts";

const IMAGES = ["velero/velero:v1.18.3", "velero/velero-plugin-for-aws:v1.14.3"];

function clusterWith(volumeType: "hostPath" | "local"): Platform {
  return withBucket(kind({ workers: 0, manifests: ["../postgres/orders.yaml"], images: IMAGES, volumeType }));
}

export default defineCases(
  { ...FROM_BACKUP, cluster: clusterWith("local"), application: ORDERS },
  {
    "namespace-deleted": {
      title: "somebody deletes a database's namespace, and Velero restores it",
      proves: "that Velero brings back the objects, and every row from before the backup",
      fault: deleteNamespace("orders"),
      runbook: "same-cluster.plan.yaml",
    },
    "cluster-lost": {
      title: "the cluster is lost, and Velero restores a database into a new one",
      proves: "that the bucket alone is enough to bring the database back",
      fault: loseCluster(),
    },
    "host-path": {
      title: "Velero restores a database that uses a hostPath volume",
      proves: "that a backup and a restore can both report Completed but leave the database empty",
      cluster: clusterWith("hostPath"),
      fault: deleteNamespace("orders"),
      runbook: "same-cluster.plan.yaml",
      // The drill waits this long for the missing rows.
      objectives: { rto: "3m", rpo: "1h" },
      expected: {
        kind: "failed",
        findings: ["application-data-kept"],
        reason: "Velero's file system backup skips hostPath volumes, with only a warning",
        docsHeading: "Velero reports Completed, but the database is empty",
        corrected: { runbook: "with-dump.md" },
      },
    },
  },
);
