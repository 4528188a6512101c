import type { DrillDefinition } from "drillbook";

/** Fields for the drills that restore the backup which their runbook has taken. */
export const FROM_BACKUP = {
  objectives: { rto: "5m", rpo: "1h" },
} satisfies Partial<DrillDefinition>;
