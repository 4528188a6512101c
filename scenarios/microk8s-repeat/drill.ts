/** The MicroK8s runbook is interrupted halfway and restarted from its first step, as the runbook itself recommends. */
import { allVariants, caseOfVariant, defineDrill, type Drill } from "../../harness/drill/index.ts";
import { fallBehind } from "../../harness/fault/fall-behind.ts";
import { goodAndBehindRoles } from "../../harness/cluster/index.ts";
import { MICROK8S_DRILL_DEFAULTS } from "../microk8s-runbook.ts";

const CHOICES = {
  /** The point at which the first attempt to follow the runbook is interrupted. */
  off: ["copy", "unpacked", "started"],
  /** Whether the second attempt reuses the first one's archive of the intact node's data, or creates a new one. */
  archive: ["first", "anew"],
} as const satisfies Drill["choices"];

export default allVariants(CHOICES).map((variant) =>
  defineDrill({
    ...MICROK8S_DRILL_DEFAULTS,
    case: caseOfVariant(variant),
    title: "a MicroK8s store is down, and the runbook is interrupted halfway and started again",
    proves: "that an interrupted attempt does not break the second one",
    fault: fallBehind({ behind: "a-follower", stopMode: "killed", othersStopMode: "killed", missed: "few" }),
    choices: CHOICES,
    variant,
    roles: goodAndBehindRoles("log"),
  }),
);
