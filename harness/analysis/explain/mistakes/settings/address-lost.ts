import { blameSideEffects, sideEffectsOf } from "../../facts/side-effects.ts";
import type { Mistake } from "../mistake.ts";
import { CONFIGURATION } from "../sources.ts";

export const addressLost: Mistake = {
  id: "address-lost",
  source: CONFIGURATION,
  isSideEffect: true,

  find(run) {
    // An advertised address that does not answer was added, and not left out.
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
