import { listOf, unique } from "../../../../core/index.ts";
import { blameSideEffects, sideEffectsOf } from "../../facts/side-effects.ts";
import { membersOf, type MemberFacts } from "../../facts/members.ts";
import type { Mistake } from "../mistake.ts";
import { CONFIGURATION } from "../sources.ts";

/** Settings that other mistakes in the catalogue cover. */
const OTHER_SETTINGS = new Set(["force-new-cluster", "data-dir"]);

export const settingChanged: Mistake = {
  id: "setting-changed",
  source: CONFIGURATION,
  isSideEffect: true,

  find(run) {
    const sideEffects = sideEffectsOf(run, "setting").filter(({ name }) => !OTHER_SETTINGS.has(name));
    if (sideEffects.length === 0) return undefined;

    const remedies = [...Map.groupBy(sideEffects, ({ name }) => name)].map(([name, group]) => {
      const members = membersOf(run).filter((member) => group.some(({ node }) => node === member.node));
      return remedyOf(name, members);
    });

    return {
      ...blameSideEffects(sideEffects),
      action: "changed the settings.",
      fix: `${listOf(remedies)}.`,
    };
  },
};

function remedyOf(name: string, members: readonly MemberFacts[]): string {
  const oldStates = members.flatMap(({ before }) => before ?? []);
  if (oldStates.length === 0) return `set ${name} as on the other members`;

  const [oldValue, ...otherValues] = unique(oldStates.map(({ settings }) => settings[name]));
  // A URL has an address that only this run had.
  if (otherValues.length > 0 || (oldValue !== undefined && name.endsWith("-urls"))) return `keep ${name} as it was`;

  return oldValue === undefined ? `remove ${name}` : `keep ${name} at ${oldValue}`;
}
