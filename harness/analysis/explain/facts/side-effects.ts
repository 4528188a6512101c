/** Turns the side effects that `configuration-kept` has found into a diagnosis. */
import { stepsOf, type Difference } from "../../changes/index.ts";
import type { Diagnosis, FailedRun } from "../diagnosis.ts";

/**
 * Builds a diagnosis from side effects, naming each once, for the first node that has it. The first side effect goes
 * into the summary, and the others into the background.
 */
export function blameSideEffects(
  sideEffects: readonly Difference[],
): Pick<Diagnosis, "background" | "sideEffects" | "steps" | "summary"> {
  const firstOfEachName = [...Map.groupBy(sideEffects, ({ name }) => name).values()].flatMap((same) =>
    same.slice(0, 1),
  );
  const [summary = "", ...others] = firstOfEachName.map(({ text }) => `${text}.`);
  const background = others.length > 0 ? others.join(" ") : undefined;

  return { summary, background, steps: stepsOf(sideEffects), sideEffects };
}

/**
 * The side effects of these kinds that can be attributed to a step, because a diagnosis must say what the runbook did.
 */
export function sideEffectsOf(run: FailedRun, ...kinds: readonly Difference["kind"][]): readonly Difference[] {
  return run.sideEffects.filter(({ kind, steps }) => kinds.includes(kind) && steps.length > 0);
}
