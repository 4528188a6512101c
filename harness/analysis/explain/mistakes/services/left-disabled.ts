import { changesOn } from "../../../changes/index.ts";
import { listOf, unique } from "../../../../core/index.ts";
import { entriesOf } from "../../../../ledger/index.ts";
import { membersOf, stepsThatStarted } from "../../facts/members.ts";
import type { Mistake } from "../mistake.ts";
import { SYSTEMCTL } from "../sources.ts";

export const leftDisabled: Mistake = {
  id: "left-disabled",
  source: SYSTEMCTL,

  find(run) {
    const { ledger } = run;
    const { node, notStartedAtBoot: service } =
      entriesOf(ledger, "restart").find(({ notStartedAtBoot }) => notStartedAtBoot) ?? {};
    const state = entriesOf(ledger, "machine-state").findLast((entry) => entry.node === node);
    if (state === undefined || state.enabledUnits.includes(`${service}.service`)) return undefined;

    const summary = `${run.program} on ${node} did not start after a reboot.`;
    const sideEffects = run.sideEffects.filter(({ name }) => name === `${service}.service`);

    // The reboots end at the first member that stays down, but the service may be disabled on others too.
    const disabledNodes = unique([state.node, ...sideEffects.flatMap((sideEffect) => sideEffect.node ?? [])]);
    const fix = `run systemctl enable ${service} on ${listOf(disabledNodes)}.`;

    const removal = changesOn(run, state.node).findLast(({ path }) => path.endsWith(`.wants/${service}.service`));
    if (removal) {
      return {
        summary,
        steps: removal.steps,
        action: "disabled the service, and no step enabled it again.",
        fix,
        sideEffects,
      };
    }

    const start = membersOf(run).find((member) => member.node === node)?.start;
    return {
      summary,
      steps: start ? stepsThatStarted(run, start) : [],
      action: "started the service, and left it disabled.",
      fix,
      sideEffects,
    };
  },
};
