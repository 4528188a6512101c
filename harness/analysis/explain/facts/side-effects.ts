/** Turns the side effects that `configuration-kept` has found into a diagnosis. */
import { stepsOf, type Difference } from "../../changes/index.ts";
import type { Diagnosis, FailedRun } from "../diagnosis.ts";

/** Names each side effect once, for the first node that has it. The summary has the first, and the background the others. */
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

/** Only those whose steps are known, since a rule says what the runbook did. */
export function sideEffectsOf(run: FailedRun, ...kinds: readonly Difference["kind"][]): readonly Difference[] {
  return run.sideEffects.filter(({ kind, steps }) => kinds.includes(kind) && steps.length > 0);
}
