/** Turns the side effects that `configuration-kept` has found into a diagnosis. */
import { stepsOf, type Difference } from "../../changes/index.ts";
import type { Diagnosis, FailedRun } from "../diagnosis.ts";

/** Names each side effect once, for the first node that has it. */
export function blameSideEffects(
  sideEffects: readonly Difference[],
): Pick<Diagnosis, "sideEffects" | "steps" | "summary"> {
  const texts = [...Map.groupBy(sideEffects, ({ name }) => name).values()].map(([first]) => first?.text);
  return { summary: `${texts.join(". ")}.`, steps: stepsOf(sideEffects), sideEffects };
}

/** Only those whose steps are known, since a rule says what the runbook did. */
export function sideEffectsOf(run: FailedRun, ...kinds: readonly Difference["kind"][]): readonly Difference[] {
  return run.sideEffects.filter(({ kind, steps }) => kinds.includes(kind) && steps.length > 0);
}
