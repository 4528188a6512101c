import { blameSideEffects, sideEffectsOf } from "../../facts/side-effects.ts";
import type { Mistake } from "../mistake.ts";
import { CONFIGURATION } from "../sources.ts";

export const addressLost: Mistake = {
  id: "address-lost",
  source: CONFIGURATION,
  isSideEffect: true,

  find(run) {
    // Only listen-* settings count. If an advertised address does not answer, the runbook added it rather than dropped
    // it.
    const sideEffects = sideEffectsOf(run, "address-lost").filter(({ setting }) => setting?.startsWith("listen-"));
    if (sideEffects[0] === undefined) return undefined;

    const { name, setting } = sideEffects[0];
    return {
      ...blameSideEffects(sideEffects),
      action: `left ${name} out of ${setting}.`,
      fix: `keep ${name} in ${setting}.`,
    };
  },
};
