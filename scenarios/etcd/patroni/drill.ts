/** Patroni runs a PostgreSQL primary and a replica, and keeps its leader lock in etcd. Only etcd is damaged. */
import { defineCases, etcd, loseData, loseMajority } from "drillbook";
import { ORDERS } from "./application.ts";

export default defineCases(
  { cluster: etcd({ site: "site" }), application: ORDERS, clientPrefixes: ["/service/"] },
  {
    restore: {
      title: "the etcd below Patroni loses its data, and is restored from a snapshot",
      proves: "that PostgreSQL becomes read-only unless the restored cluster gets a new token",
      fault: loseData({ targets: "all" }),
      backup: "backup.sh",
      runbook: "same-token.md",
      objectives: { rto: "90s", rpo: "1h" },
      expected: {
        kind: "failed",
        findings: ["application-answers"],
        reason: "the restore keeps the cluster ID and resets the Raft term, so Patroni rejects every member as stale",
        docsHeading: "A restore with the old cluster token leaves PostgreSQL read-only",
        corrected: { runbook: "runbook.md" },
      },
    },
    "quorum-loss": {
      title: "the etcd below Patroni loses its quorum, and is rebuilt from the survivor",
      proves: "that Patroni accepts a cluster that was rebuilt with --force-new-cluster, and that no row is lost",
      fault: loseMajority({ survivor: "leader" }),
      runbook: "quorum-loss.md",
      objectives: { rto: "2m", rpo: "0s" },
      membership: { clusterId: "kept" },
    },
    "start-empty": {
      title: "the etcd below Patroni loses its quorum, and is replaced by an empty cluster",
      proves: "that Patroni writes its keys into an empty etcd with a new token, and that no row is lost",
      fault: loseMajority({ survivor: "leader" }),
      runbook: "start-empty.md",
      recoveryPoint: { kind: "nothing", description: "Patroni writes its keys again" },
      objectives: { rto: "2m", rpo: null },
      membership: { clusterId: "changed" },
    },
  },
);
