/**
 * Two of three MicroK8s machines are replaced at the same addresses. The runbook claims that one good node is enough,
 * but the new machines also need files that the runbook leaves out of its copy of that node's data.
 */
import {
  allVariants,
  caseOfVariant,
  defineDrill,
  goodAndNewRoles,
  loseMachines,
  numberedNodeRoles,
  type DeclaredDrill,
  type DrillDefinition,
} from "drillbook";
import { MICROK8S_DRILL_DEFAULTS } from "../shared.ts";

const CHOICES = {
  /** Whether a new machine gets only the surviving node's data, or also the old machine's saved files. */
  files: ["copied", "kept"],
} as const satisfies DeclaredDrill["choices"];

const EXPECTED_FAILURE: DeclaredDrill["expected"] = {
  kind: "failed",
  findings: ["every-step-ran", "converged", "every-member-writes"],
  stopsAt: ["start-1"],
  reason: "the new machines have new member ids that the copied log does not list, so there is no quorum",
  docsHeading: "An archive of the store makes no member of a new machine",
  corrected: { runbook: "corrected.md" },
};

export const CASES = allVariants(CHOICES).map((variant): DrillDefinition => {
  const keepsOldMachineFiles = variant["files"] === "kept";
  return {
    ...MICROK8S_DRILL_DEFAULTS,
    case: caseOfVariant(variant),
    title: "two of three MicroK8s machines are lost and replaced at the same addresses",
    proves:
      "that the runbook rebuilds a three-node cluster from the surviving node without losing an acknowledged write",
    // Destroy the followers, so that the leader survives with every acknowledged write.
    fault: loseMachines({ targets: "followers" }),
    choices: CHOICES,
    variant,
    preparation: keepsOldMachineFiles ? numberedNodeRoles : null,
    roles: goodAndNewRoles,
    expected: keepsOldMachineFiles ? { kind: "passed" } : EXPECTED_FAILURE,
  };
});

export default CASES.map(defineDrill);
