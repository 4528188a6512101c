/**
 * After permanent quorum loss, a vendor's runbook forces a new cluster from the survivor and grows it to three. Data loss depends on
 * the survivor: none for the leader, little for a follower, more for a lagging one.
 */
import { defineCases, type DrillDefinition } from "../../harness/drill/index.ts";
import { loseMajority } from "../../harness/fault/lose-majority.ts";
import { etcd, leaderAndReplacements } from "../../harness/cluster/index.ts";

const SHARED: Partial<DrillDefinition> = {
  cluster: etcd({ members: 3 }),
  controls: { recoveryOnly: { kind: "harmless", stopsAt: "confirm-no-leader", roles: leaderAndReplacements } },
};

/** Twice the recovery time measured on two cores, which includes two graceful stops and two joins (docs/findings.md). */
const RTO = "2m";

export default defineCases(SHARED, {
  leader: {
    title: "etcd loses its majority for good, and the leader is left",
    proves: "that the runbook rebuilds the cluster from the leader without losing an acknowledged write",
    fault: loseMajority({ survivor: "leader" }),
    recoveryPoint: { kind: "survivor-commit", description: "what the leader had committed: all that was acknowledged" },
    objectives: { rto: RTO, rpo: "0s" },
    membership: { voters: 3, clusterId: "kept", revisionMayGoBack: false },
  },
  follower: {
    title: "etcd loses its majority for good, and a follower is left",
    proves: "that the runbook rebuilds the cluster from a follower and loses no more than what it had not heard of",
    fault: loseMajority({ survivor: "a-follower" }),
    recoveryPoint: {
      kind: "survivor-commit",
      description: "what the follower knew to be committed when it was diagnosed",
    },
    // The RPO allows a small loss, because a surviving follower can lack the last committed writes.
    objectives: { rto: RTO, rpo: "1s" },
    membership: { voters: 3, clusterId: "kept", revisionMayGoBack: true },
  },
  stalest: {
    title: "etcd loses its majority for good, and a follower is left that had hung for some seconds before",
    proves:
      "that the runbook rebuilds the cluster from a member that lags, and that what is lost is only what was acknowledged while it hung",
    fault: loseMajority({ survivor: "stalest" }),
    recoveryPoint: {
      kind: "survivor-commit",
      description: "what the member that had hung knew to be committed when it was diagnosed",
    },
    // The RPO allows for the writes that the survivor missed while it was paused: 700 log entries, or 3 to 7 s.
    objectives: { rto: RTO, rpo: "10s" },
    membership: { voters: 3, clusterId: "kept", revisionMayGoBack: true },
    // Delay the alert, so that the resumed member can catch up and answer the probes before the runbook stops it.
    settings: { unavailableForMs: 6000 },
  },
});
