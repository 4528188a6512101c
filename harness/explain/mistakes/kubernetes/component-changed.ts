import type { Difference } from "../../../changes/index.ts";
import { listOf, unique } from "../../../core/index.ts";
import { entriesOf } from "../../../ledger/index.ts";
import type { FailedRun } from "../../diagnosis.ts";
import { blameHarms, harmsOf } from "../../facts/harms.ts";
import type { Mistake } from "../mistake.ts";

export const componentChanged: Mistake = {
  id: "component-changed",
  source: "https://kubernetes.io/docs/tasks/administer-cluster/kubeadm/kubeadm-reconfigure/",
  isSideEffect: true,

  find(run) {
    const harms = harmsOf(run, "component-setting");
    if (harms.length === 0) return undefined;

    const remedies = unique(harms.map((harm) => remedyOf(run, harm)));
    return {
      ...blameHarms(harms),
      action: "changed the settings.",
      fix: `${listOf(remedies)}. If kubeadm writes that file, give it your --config.`,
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
