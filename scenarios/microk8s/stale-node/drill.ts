/**
 * All three MicroK8s nodes are down and one has stale data. The runbook does not say how to pick the good node or what to do with old
 * files. Each interpretation is a case.
 */
import {
  caseOfVariant,
  defineDrill,
  fallBehind,
  goodAndBehindRoles,
  pairwiseVariants,
  type DeclaredDrill,
  type DrillDefinition,
} from "drillbook";
import { MICROK8S_DRILL_DEFAULTS } from "../shared.ts";

/** The decisions that the runbook leaves to the operator, and variants of the disaster. */
const CHOICES = {
  /** How the stale node (`behind`) and the two other nodes (`others`) were stopped. */
  behind: ["killed", "stopped"],
  others: ["crashed", "halted"],
  /** How much the stale node missed: a few writes, or several segments and a snapshot. */
  missed: ["few", "many"],
  /** Whether the operator picks the node to copy from by its file names or by the contents of its Raft log. */
  source: ["names", "log"],
  /** What the operator does with a node's old files that the copy of another node's data does not overwrite. */
  leftovers: ["stay", "removed", "emptied"],
  /** Whether the stale node is the second or the last node to start. */
  order: ["second", "last"],
} as const satisfies DeclaredDrill["choices"];

type StaleNodeVariant = { readonly [C in keyof typeof CHOICES]: (typeof CHOICES)[C][number] };

/**
 * Whether a case always has the same outcome. It does not if a killed node keeps its old segments after missing many
 * writes, because the two logs then mix differently in every run (docs/explanation/findings.md).
 */
function isDeterministic({ behind, leftovers, missed }: StaleNodeVariant): boolean {
  return !(behind === "killed" && missed === "many" && leftovers !== "emptied");
}

/** Whether the operator picks the stale node, whose file names look newest if only that node closed its segments. */
function picksStaleNode({ behind, missed, others, source }: StaleNodeVariant): boolean {
  return source === "names" && behind === "stopped" && others === "crashed" && missed === "few";
}

const EXPECTED_FAILURE = {
  kind: "failed",
  corrected: { runbook: "corrected.md", roles: goodAndBehindRoles("log") },
} as const;

const EXPECTED_DATA_LOSS = {
  ...EXPECTED_FAILURE,
  findings: ["acknowledged-writes-kept", "loss-within-objective"],
  mayAlsoFail: ["no-stale-values", "linearizable"],
} as const;

/** The expected outcome of the runbook as written; see docs/explanation/findings.md. */
function expectedOutcomeOf(variant: StaleNodeVariant): DeclaredDrill["expected"] {
  const { behind, leftovers, missed, order, others } = variant;
  if (picksStaleNode(variant)) {
    // The writes that the stale node missed survive if the other nodes keep the open Raft segments that hold them.
    if (leftovers !== "emptied" || order === "last") return { kind: "passed" };
    return {
      ...EXPECTED_DATA_LOSS,
      reason: "the file names make the stale node look newest, so its data overwrites one of the two good nodes",
      docsHeading: "The numbers in the names do not say how far a log goes",
    };
  }
  // The old segment only overlaps the copy if few writes were missed. Otherwise a newer snapshot supersedes it.
  if (behind === "stopped" && leftovers === "stay" && missed === "few")
    return {
      ...EXPECTED_FAILURE,
      findings: ["every-step-ran", "converged", "every-member-writes"],
      stopsAt: [`start-behind-${order}`],
      reason: "the copied log segments overlap the stale node's own, so that node cannot start",
      docsHeading: "Closed segments of two nodes do not go together",
    };
  // Stale entries win only if the stale node starts before a leader is elected and still has its open segments.
  // The copy does not overwrite those if it comes from a node that stopped cleanly.
  if (behind === "killed" && leftovers !== "emptied" && others === "halted" && order === "second")
    return {
      ...EXPECTED_DATA_LOSS,
      findings: ["acknowledged-writes-kept", "no-stale-values"],
      // The stale pages can corrupt the database. It then locks, during the runbook or seconds after it looks healthy.
      mayAlsoFail: [
        "every-step-ran",
        "converged",
        "every-member-writes",
        "loss-within-objective",
        "linearizable",
        "read-back-complete",
        "survives-rolling-restart",
      ],
      // Any step that waits for a node after quorum returns can hit the locked database.
      stopsAt: ["start-behind-second", "start-other", "verify-good", "verify-other", "verify-behind"],
      reason:
        "the stale node's leftover open segments are mistaken for the newest entries and replicated to the other nodes",
      docsHeading: "An open segment that stays is taken for the newest entries",
    };
  return { kind: "passed" };
}

function staleNodeCase(variant: StaleNodeVariant): DrillDefinition {
  return {
    ...MICROK8S_DRILL_DEFAULTS,
    case: caseOfVariant(variant),
    title: "a MicroK8s store is down, and one of three nodes has missed writes",
    proves: "that this interpretation of the runbook recovers every acknowledged write from the good node",
    fault: fallBehind({
      behind: "a-follower",
      stopMode: variant.behind,
      othersStopMode: variant.others === "crashed" ? "killed" : "stopped",
      missed: variant.missed,
    }),
    choices: CHOICES,
    variant,
    roles: goodAndBehindRoles(variant.source),
    expected: expectedOutcomeOf(variant),
  };
}

/** The variant in which stale Raft entries win. It always runs; the other variants are a pairwise sample. */
const STALE_ENTRIES_WIN_VARIANT: StaleNodeVariant = {
  behind: "killed",
  others: "halted",
  missed: "few",
  source: "log",
  leftovers: "stay",
  order: "second",
};

const deterministicVariants = pairwiseVariants(CHOICES, (variant) =>
  isDeterministic(variant as StaleNodeVariant),
) as readonly StaleNodeVariant[];
const variants = [
  STALE_ENTRIES_WIN_VARIANT,
  ...deterministicVariants.filter((candidate) => caseOfVariant(candidate) !== caseOfVariant(STALE_ENTRIES_WIN_VARIANT)),
];
export const CASES = variants.map(staleNodeCase);

export default CASES.map(defineDrill);
