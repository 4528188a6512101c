import type { Difference } from "../../../changes/index.ts";
import { listOf } from "../../../../core/index.ts";
import { blameSideEffects, sideEffectsOf } from "../../facts/side-effects.ts";
import { membersOf } from "../../facts/members.ts";
import type { Mistake } from "../mistake.ts";
import { SYSTEMCTL } from "../sources.ts";

export const jobStopped: Mistake = {
  id: "job-stopped",
  source: SYSTEMCTL,
  isSideEffect: true,

  find(run) {
    // left-disabled has the member's own unit.
    const sideEffects = sideEffectsOf(run, "unit-disabled", "unit-stopped", "job-lost").filter(({ name }) =>
      membersOf(run).every(({ before }) => name !== `${before?.process ?? run.program}.service`),
    );
    if (sideEffects.length === 0) return undefined;

    const remedies = [...Map.groupBy(sideEffects, remedyFor)].map(
      ([remedy, group]) => `${remedy} on ${listOf(group.flatMap(({ node }) => node ?? []))}`,
    );
    return {
      ...blameSideEffects(sideEffects),
      action: "turned a unit or job off, and no step turned it on again.",
      fix: `at the end, ${remedies.join("; ")}.`,
    };
  },
};

function remedyFor({ kind, name, path }: Difference): string {
  if (kind === "job-lost" || path !== undefined) return `put ${path ?? name} back as it was`;
  return `run systemctl ${kind === "unit-stopped" ? "start" : "enable --now"} ${name}`;
}
