/** The MicroK8s runbook is interrupted halfway and restarted from its first step, as the runbook itself recommends. */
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

const CHOICES = {
  /** The point at which the first attempt to follow the runbook is interrupted. */
  off: ["copy", "unpacked", "started"],
  /** Whether the second attempt reuses the first one's archive of the intact node's data, or creates a new one. */
  archive: ["first", "anew"],
} as const satisfies DeclaredDrill["choices"];

export const CASES = allVariants(CHOICES).map((variant): DrillDefinition => ({
  ...MICROK8S_DRILL_DEFAULTS,
  case: caseOfVariant(variant),
  title: "a MicroK8s store is down, and the runbook is interrupted halfway and started again",
  proves: "that an interrupted attempt does not break the second one",
  fault: fallBehind({ behind: "a-follower", stopMode: "killed", othersStopMode: "killed", missed: "few" }),
  choices: CHOICES,
  variant,
  roles: goodAndBehindRoles("log"),
}));

export default CASES.map(defineDrill);
