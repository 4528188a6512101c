import { areEffectsKnown, restoresKubernetes } from "../commands.ts";
import type { Mistake } from "../mistake.ts";
import { missingBumpIn } from "../restore/bump-support.ts";
import { KUBERNETES } from "../sources.ts";

export const kubeletsNotRestarted: Mistake = {
  id: "kubelets-not-restarted",
  source: KUBERNETES,

  note(command) {
    if (!restoresKubernetes(command) || command.text.includes("--bump-revision")) return undefined;
    if (/start kubelet|\breboot\b/.test(command.after) || !areEffectsKnown(command.later)) return undefined;

    const version = command.drill?.etcdVersion;
    const bump = version && missingBumpIn(version) ? "upgrade etcd's tools and restore" : "restore";
    return {
      severity: "note",
      message: "No command restarts the kubelets, so they start no pods.",
      fix: `Restart them on all nodes, or ${bump} with a revision bump, which kube-proxy and CoreDNS also need.`,
    };
  },
};
