/** A PostgreSQL in the cluster loses its data. A dump brings it back, and a snapshot of etcd does not. */
import { defineCases, deleteNamespace, kind, loseVolume, withBucket } from "drillbook";
import { FROM_BACKUP } from "../shared.ts";
import { ORDERS, ORDERS_ARE_PAID } from "./application.ts";

export default defineCases(
  { ...FROM_BACKUP, cluster: withBucket(kind({ workers: 0, manifests: ["orders.yaml"] })), application: ORDERS },
  {
    "volume-lost": {
      title: "a database loses its volume, and is restored from a dump",
      proves: "that pg_restore brings back every row from before the dump",
      fault: loseVolume("orders/data"),
      verify: [ORDERS_ARE_PAID],
    },
    "etcd-restore": {
      title: "somebody deletes a database's namespace, and etcd is restored",
      proves: "that a restore of etcd brings back the claim and the pod, and that only a dump brings back the rows",
      fault: deleteNamespace("orders"),
      runbook: "../restore/runbook.md",
      // The drill waits this long for the missing rows.
      objectives: { rto: "3m", rpo: "1h" },
      expected: {
        kind: "failed",
        findings: ["application-data-kept"],
        reason: "the volume is deleted with its claim, and an etcd snapshot does not contain the volume's files",
        docsHeading: "An etcd restore does not bring back the data on your volumes",
        corrected: { runbook: "with-etcd.md" },
      },
    },
  },
);
