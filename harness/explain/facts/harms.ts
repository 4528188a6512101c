/** Turns the harm that `configuration-kept` has found into a diagnosis. */
import { stepsOf, type Difference } from "../../changes/index.ts";
import type { Diagnosis, FailedRun } from "../diagnosis.ts";

/** Names each harm once, for the first node that has it. */
export function blameHarms(harms: readonly Difference[]): Pick<Diagnosis, "harms" | "steps" | "summary"> {
  const texts = [...Map.groupBy(harms, ({ name }) => name).values()].map(([first]) => first?.text);
  return { summary: `${texts.join(". ")}.`, steps: stepsOf(harms), harms };
}

/** Without steps, a cause would only repeat the check's finding. */
export function harmsOf(run: FailedRun, ...kinds: readonly Difference["kind"][]): readonly Difference[] {
  return run.harms.filter(({ kind, steps }) => kinds.includes(kind) && steps.length > 0);
}
