/**
 * All three MicroK8s nodes are down and one has a corrupt file. The runbook copies a good node's data, but does not say what to do with the
 * existing files. Each interpretation is a case.
 */
import {
  caseOfVariant,
  damagedWhileDown,
  defineDrill,
  goodAndBehindRoles,
  pairwiseVariants,
  type DeclaredDrill,
  type DrillDefinition,
} from "drillbook";
import { MICROK8S_DRILL_DEFAULTS } from "../shared.ts";

/** Variants of the fault and of the runbook. */
const CHOICES = {
  /** Which file is damaged, and how. */
  damage: [
    "last-closed-segment-byte",
    "snapshot-byte",
    "open-segment-byte",
    "last-closed-segment-missing",
    "open-segment-truncated",
  ],
  /** What the operator does with a node's old files that the copy of an intact node's data does not overwrite. */
  leftovers: ["stay", "removed", "emptied"],
  /** Whether the damaged node is the second or the last node to start. */
  order: ["second", "last"],
} as const satisfies DeclaredDrill["choices"];

type CorruptNodeVariant = { readonly [C in keyof typeof CHOICES]: (typeof CHOICES)[C][number] };

function damagesOpenSegment({ damage }: CorruptNodeVariant): boolean {
  return damage.startsWith("open-segment");
}

/** Why leftover segments or snapshots keep the damaged node from starting, and the heading in docs/explanation/findings.md. */
function failureReason({ damage }: CorruptNodeVariant): { readonly reason: string; readonly docsHeading: string } {
  return damage === "snapshot-byte"
    ? {
        reason:
          "the damaged snapshot stays next to the copied one, and the node loads the damaged one because it is newer",
        docsHeading: "A damaged snapshot that stays is the one that is read",
      }
    : {
        reason: "the copied log segments overlap the damaged node's own, so that node cannot start",
        docsHeading: "Closed segments of two nodes do not go together",
      };
}

/** The expected outcome of the runbook as written; see docs/explanation/findings.md. */
function expectedOutcomeOf(variant: CorruptNodeVariant): DeclaredDrill["expected"] {
  // Open segments have the same names on all nodes, so the copy overwrites the damaged one.
  if (variant.leftovers !== "stay" || damagesOpenSegment(variant)) return { kind: "passed" };
  return {
    kind: "failed",
    findings: ["every-step-ran", "converged", "every-member-writes"],
    stopsAt: [`start-behind-${variant.order}`],
    ...failureReason(variant),
    corrected: { runbook: "../stale-node/corrected.md" },
  };
}

const variants = pairwiseVariants(CHOICES) as readonly CorruptNodeVariant[];
export const CASES = variants.map((variant): DrillDefinition => ({
  ...MICROK8S_DRILL_DEFAULTS,
  case: caseOfVariant(variant),
  title: "a MicroK8s store is down, and a file of one of three nodes is damaged",
  proves: "that this interpretation of the runbook recovers every acknowledged write from a good node",
  fault: damagedWhileDown({
    // The runbook copies a good node's files over the damaged node's. Pick the node where that least likely helps.
    target: variant.damage.startsWith("last-closed") ? "leader" : "a-follower",
    damage: variant.damage,
    // Make sure that copying the good node's data does not repair the damage by chance.
    survivesCopy: variant.leftovers === "stay" && !damagesOpenSegment(variant),
  }),
  runbook: "../stale-node/runbook.md",
  choices: CHOICES,
  variant,
  roles: goodAndBehindRoles("log"),
  expected: expectedOutcomeOf(variant),
}));

export default CASES.map(defineDrill);
