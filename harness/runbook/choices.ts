/** Validates each step's `if=CHOICE:VALUE` against the drill's `choices`. A mistyped step would silently never run. */
import type { Choices } from "../ledger/index.ts";
import { stepsOf, type Runbook, type RunbookProblem } from "./runbook.ts";

/**
 * Reports steps whose `if=CHOICE:VALUE` uses a choice or value that the drill does not declare.
 * @param choices the decisions that the drill leaves to the operator, with their possible values, or null.
 */
export function unknownChoiceProblems(
  runbook: Pick<Runbook, "blocks" | "file">,
  choices: Choices | null,
): readonly RunbookProblem[] {
  const declaredChoices = new Map(Object.entries(choices ?? {}));
  return stepsOf(runbook).flatMap(({ id, line, onlyIf }): readonly RunbookProblem[] => {
    if (onlyIf === null) return [];
    const { choice } = onlyIf;
    const declaredValues = declaredChoices.get(choice);
    const unknownValue = onlyIf.values.find((value) => declaredValues?.includes(value) !== true);
    if (unknownValue === undefined) return [];
    const message =
      declaredValues === undefined
        ? `step "${id}" depends on the choice "${choice}", which the scenario does not declare${declaredChoices.size === 0 ? "" : ` (it declares ${[...declaredChoices.keys()].join(", ")})`}`
        : `step "${id}" depends on ${choice}:${unknownValue}, and the scenario knows ${declaredValues.join(", ")} for ${choice}`;
    return [{ code: "unknown-choice", file: runbook.file, line, message }];
  });
}
