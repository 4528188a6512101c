/** Fields that several scenarios share. */
import { dqlite, loseMachines, type DrillDefinition } from "drillbook";

/** Fields for drills in which three dqlite members recover without a runbook. */
export const SELF_HEALING_DQLITE = {
  cluster: dqlite({ members: 3 }),
  runbook: null,
  membership: { clusterId: "kept" },
} satisfies Partial<DrillDefinition>;

/** Settings for `--controls`: do not try the runbook on a healthy cluster, since it needs a failed member. */
export const FAILED_MEMBER_CONTROLS = {
  selfHealing: null,
  recoveryOnly: { kind: "not-applicable", reason: "a healthy cluster has no failed member to run the runbook on" },
} satisfies DrillDefinition["controls"];

/** Shared by drills that delete every machine. */
export const ALL_MACHINES_LOST = {
  fault: loseMachines({ targets: "all" }),
  controls: { recoveryOnly: { kind: "harmless", stopsAt: "confirm-nobody-answers" } },
} satisfies Partial<DrillDefinition>;

/** Settings for `--controls` in defragmentation drills, where the fault causes no outage. */
export const DEFRAGMENTATION_CONTROLS = {
  selfHealing: "fragmentation causes no outage; it only makes the database file larger",
  recoveryOnly: {
    kind: "not-applicable",
    reason: "the runbook expects the file to shrink, and a new cluster has no free pages",
  },
} satisfies DrillDefinition["controls"];
