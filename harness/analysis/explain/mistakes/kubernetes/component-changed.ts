import type { Difference } from "../../../changes/index.ts";
import { listOf, unique } from "../../../../core/index.ts";
import { entriesOf } from "../../../../ledger/index.ts";
import type { FailedRun } from "../../diagnosis.ts";
import { blameSideEffects, sideEffectsOf } from "../../facts/side-effects.ts";
import type { Mistake } from "../mistake.ts";

export const componentChanged: Mistake = {
  id: "component-changed",
  source: "https://kubernetes.io/docs/tasks/administer-cluster/kubeadm/kubeadm-reconfigure/",
  isSideEffect: true,

  find(run) {
    const sideEffects = sideEffectsOf(run, "component-setting");
    if (sideEffects.length === 0) return undefined;

    const remedies = unique(sideEffects.map((sideEffect) => remedyOf(run, sideEffect)));
    return {
      ...blameSideEffects(sideEffects),
      action: "changed the settings.",
      fix: `${listOf(remedies)}.`,
    };
  },
};

function remedyOf({ ledger }: FailedRun, { name, node, path }: Difference): string {
  const before = entriesOf(ledger, "component-settings").find(
    (entry) => entry.when === "before" && entry.node === node && entry.path === path,
  );

  const oldValue = before?.settings[name];
  return oldValue === undefined ? `remove ${name} from ${path}` : `keep ${name} at ${oldValue} in ${path}`;
}
