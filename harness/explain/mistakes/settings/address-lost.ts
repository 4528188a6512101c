import { blameHarms, harmsOf } from "../../facts/harms.ts";
import type { Mistake } from "../mistake.ts";
import { CONFIGURATION } from "../sources.ts";

export const addressLost: Mistake = {
  id: "address-lost",
  source: CONFIGURATION,
  isSideEffect: true,

  find(run) {
    const harms = harmsOf(run, "address-lost").filter(({ setting }) => setting?.endsWith("-urls"));
    if (harms[0] === undefined) return undefined;

    const { name, setting } = harms[0];
    return { ...blameHarms(harms), action: `left ${name} out of ${setting}.`, fix: `keep ${name} in ${setting}.` };
  },
};
