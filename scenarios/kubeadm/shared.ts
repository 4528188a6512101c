import type { DrillDefinition } from "drillbook";

/** Fields for the drills that restore the backup which their runbook has taken. */
export const FROM_BACKUP = {
  objectives: { rto: "5m", rpo: "1h" },
} satisfies Partial<DrillDefinition>;

/** Lets the control without a runbook end once it has waited as long as the recovery took. */
export const SHORT_CONTROL = { settings: { convergeWithinMs: 30_000 } } satisfies Partial<DrillDefinition>;

/** For a runbook that is known to fail. A sound one may need the default waits, so give `corrected` its own `settings`. */
export const SHORT_WAITS = {
  settings: { kubernetesWithinMs: 60_000, convergeWithinMs: 60_000 },
} satisfies Partial<DrillDefinition>;
