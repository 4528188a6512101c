/** The data of one of three etcd members is damaged; the runbook removes the data and replaces the member. */
import { defineDrill, type DrillDefinition } from "../../harness/drill/index.ts";
import { damageData, type DamageKind } from "../../harness/fault/damage-data.ts";
import { etcd, leaderAsFailed } from "../../harness/cluster/index.ts";

function corrupt(name: string, how: DamageKind, what: string): DrillDefinition {
  return {
    cluster: etcd({ members: 3 }),
    // The RTO is four times the recovery time measured on two busy cores.
    objectives: { rto: "90s", rpo: "0s" },
    membership: { clusterId: "kept" },
    case: name,
    title: `one of three etcd members has ${what}`,
    proves: `that the runbook replaces a member with ${what} while the others serve, and loses no acknowledged write`,
    fault: damageData({ target: "one", how }),
    controls: { recoveryOnly: { kind: "harmless", stopsAt: "confirm-failed", roles: leaderAsFailed } },
  };
}

const drills: readonly DrillDefinition[] = [
  corrupt("changed-value", "changed-value", "a changed value in its database"),
  corrupt("damaged-wal", "damaged-wal", "a damaged write-ahead log"),
  corrupt("truncated-snapshot", "truncated-database", "a truncated database"),
  corrupt("missing-file", "missing-wal", "a missing write-ahead log"),
];
export default drills.map(defineDrill);
