/** Finds the differences between two versions of a drill that need a reviewer's consent. */
import { compareFields, HARMLESS_IN_DRILL, type Difference, type Fields } from "./fields.ts";
import { compareSteps, type DescribedSteps } from "./plan-entries.ts";

/** A drill with one of its runbooks, and that runbook's plan. */
export interface DescribedVariant extends DescribedSteps {
  readonly fields: Fields;
}

/** One version of a drill. */
export interface DrillDescription {
  readonly asWritten: DescribedVariant;
  /** Set if the drill expects a failure. */
  readonly corrected?: DescribedVariant | undefined;
  /** The digests of its files, without those of the runbook. */
  readonly files: Fields;
}

/** Lists every difference that is not known to be harmless. */
export function findDifferences(base: DrillDescription, head: DrillDescription): readonly Difference[] {
  // A change may adopt the corrected runbook, which is then compared with itself.
  const differences = [
    ...(head.corrected === undefined ? [] : compareVariants(base.asWritten, head.asWritten)),
    ...compareVariants(base.corrected ?? base.asWritten, head.corrected ?? head.asWritten),
    ...compareFields(base.files, head.files),
  ];

  return [...new Map(differences.map((difference) => [JSON.stringify(difference), difference])).values()];
}

function compareVariants(base: DescribedVariant, head: DescribedVariant): readonly Difference[] {
  return [...compareFields(base.fields, head.fields, HARMLESS_IN_DRILL), ...compareSteps(base, head)];
}
