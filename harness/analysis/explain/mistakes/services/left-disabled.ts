import { changesOn } from "../../../changes/index.ts";
import { unique } from "../../../../core/index.ts";
import { entriesOf, hostName, listHosts } from "../../../../ledger/index.ts";
import { membersOf, stepsThatStarted } from "../../facts/members.ts";
import { maskingOf } from "../../facts/units.ts";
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

    const summary = `${run.program} on ${hostName(ledger, state.node)} did not start after a reboot.`;
    const sideEffects = run.sideEffects.filter(({ name }) => name === `${service}.service`);

    // The reboots end at the first member that stays down, but the service may be disabled on others too.
    const disabledNodes = unique([state.node, ...sideEffects.flatMap((sideEffect) => sideEffect.node ?? [])]);
    const hosts = listHosts(ledger, disabledNodes);

    // systemd cannot enable a unit whose file a step has removed.
    const hasUnitFile = sideEffects.every(({ path }) => path === undefined);
    const masking = maskingOf(run, state.node, `${service}.service`);
    const unmask = masking === undefined ? "" : `systemctl unmask ${service}; `;
    const fix = hasUnitFile ? `run ${unmask}systemctl enable ${service} on ${hosts}.` : undefined;

    if (masking !== undefined) {
      return {
        summary,
        steps: masking.steps,
        action: "masked the service, and no step unmasked it.",
        fix,
        sideEffects,
      };
    }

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
