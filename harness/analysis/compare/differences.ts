/** Finds the differences between two versions of a drill that need a reviewer's consent. */
import { compareSteps, type DescribedSteps } from "./commands.ts";
import { compareFields, STRICTER_PLAN, type Difference, type Fields } from "./fields.ts";

/** A drill with one of its runbooks, and that runbook's plan. */
export interface DescribedVariant extends DescribedSteps {
  readonly fields: Fields;
}

/** One version of a drill. */
export interface DrillDescription {
  readonly asWritten: DescribedVariant;
  /** Set if the drill expects a failure. */
  readonly corrected?: DescribedVariant | undefined;
  /** The digests of its files, such as drill.ts, without those of the runbook. */
  readonly files: Fields;
}

/** Lists every difference that is not known to be harmless. */
export function findDifferences(base: DrillDescription, head: DrillDescription): readonly Difference[] {
  const files = compareFields(base.files, head.files);
  // A changed drill.ts needs consent in any case, so the reviewer also sees the options that it makes stricter.
  const rules = files.length === 0 ? STRICTER_PLAN : [];
  const compareVariants = (before: DescribedVariant, after: DescribedVariant): readonly Difference[] => [
    ...compareFields(before.fields, after.fields, rules),
    ...compareSteps(before, after),
  ];

  // A change may adopt the corrected runbook, which is then compared with itself.
  const differences = [
    ...(head.corrected === undefined ? [] : compareVariants(base.asWritten, head.asWritten)),
    ...compareVariants(base.corrected ?? base.asWritten, head.corrected ?? head.asWritten),
    ...files,
  ];
  return [...new Map(differences.map((difference) => [JSON.stringify(difference), difference])).values()];
}
