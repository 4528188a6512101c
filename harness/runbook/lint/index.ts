/** Finds mistakes in a runbook's commands without running them. Only `init` and `read` may import it. */
export { dependsOnVersion, findEtcdCalls, type EtcdCall } from "./etcd-calls.ts";
export { lint } from "./lint.ts";
export { hintAtMissingFences } from "./missing-fences.ts";
export { findTypographicCharacters } from "./typography.ts";
export { whyNotDrillable } from "./other-platforms.ts";
export type { DrillFacts } from "../../analysis/explain/index.ts";
