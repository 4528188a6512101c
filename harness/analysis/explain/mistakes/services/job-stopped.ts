import type { Difference } from "../../../changes/index.ts";
import { entriesOf, listHosts } from "../../../../ledger/index.ts";
import type { FailedRun } from "../../diagnosis.ts";
import { blameSideEffects, sideEffectsOf } from "../../facts/side-effects.ts";
import { membersOf } from "../../facts/members.ts";
import { maskingOf } from "../../facts/units.ts";
import type { Mistake } from "../mistake.ts";
import { SYSTEMCTL } from "../sources.ts";

export const jobStopped: Mistake = {
  id: "job-stopped",
  source: SYSTEMCTL,
  isSideEffect: true,

  find(run) {
    // Skip the member's own unit, which the mistake left-disabled covers.
    const sideEffects = sideEffectsOf(run, "unit-disabled", "unit-stopped", "job-lost").filter(({ name }) =>
      membersOf(run).every(({ before }) => name !== `${before?.process ?? run.program}.service`),
    );
    if (sideEffects.length === 0) return undefined;

    const sideEffectsByRemedy = Map.groupBy(sideEffects, (sideEffect) => remedyOf(run, sideEffect));
    const remedies = [...sideEffectsByRemedy].map(([remedy, group]) => {
      const nodes = group.flatMap(({ node }) => node ?? []);
      return `${remedy} on ${listHosts(run.ledger, nodes)}`;
    });

    return {
      ...blameSideEffects(sideEffects),
      action: "turned a unit or job off, and no step turned it on again.",
      fix: `at the end, ${remedies.join(", then ")}.`,
    };
  },
};

function remedyOf(run: FailedRun, { kind, name, node = "", path }: Difference): string {
  if (kind === "job-lost" || path !== undefined) return `put ${path ?? name} back as it was`;

  // A unit that was only enabled may be meant to run at boot, and at no other time.
  const before = entriesOf(run.ledger, "machine-state").find((state) => state.node === node && state.when === "before");
  const wasActive = before?.activeServices?.includes(name) === true || before?.activeTimers?.includes(name) === true;

  const verbs: string[] = [];
  if (maskingOf(run, node, name) !== undefined) verbs.push("unmask");
  if (kind === "unit-disabled") verbs.push("enable");
  if (kind === "unit-stopped" || wasActive) verbs.push("start");

  const commands = verbs.map((verb) => `systemctl ${verb} ${name}`);
  return `run ${commands.join("; ")}`;
}
