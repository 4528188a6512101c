/** MicroK8s is down, and the operator mistakenly restores from the stale node. */
import {
  allVariants,
  caseOfVariant,
  defineDrill,
  fallBehind,
  goodAndBehindRoles,
  type DeclaredDrill,
  type DrillDefinition,
} from "drillbook";
import { MICROK8S_DRILL_DEFAULTS } from "../shared.ts";

/** Whether the other nodes' data folders are emptied before the stale node's data is copied into them. */
const CHOICES = { leftovers: ["stay", "emptied"] } as const satisfies DeclaredDrill["choices"];

export const CASES = allVariants(CHOICES).map((variant): DrillDefinition => ({
  ...MICROK8S_DRILL_DEFAULTS,
  case: caseOfVariant(variant),
  title: "a MicroK8s store is down, and the operator mistakes the stale node for the good one",
  proves: "that no step warns an operator who copies the stale node's data over the others, so writes are lost",
  fault: fallBehind({ behind: "a-follower", stopMode: "killed", othersStopMode: "killed", missed: "few" }),
  choices: CHOICES,
  variant,
  roles: goodAndBehindRoles("mistaken"),
  expected: {
    kind: "failed",
    findings: ["acknowledged-writes-kept", "loss-within-objective"],
    // These checks also fail if one of the lost writes overwrote an older value.
    mayAlsoFail: ["no-stale-values", "linearizable"],
    reason: "the runbook only compares the copy with its source, so no step shows that the source is stale",
    docsHeading: "The runbook's own checks pass on the wrong store",
    corrected: { runbook: "../stale-node/corrected.md", roles: goodAndBehindRoles("log") },
  },
}));

export default CASES.map(defineDrill);
