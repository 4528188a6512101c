import { listOf, unique } from "../../../../core/index.ts";
import { listHosts } from "../../../../ledger/index.ts";
import { blameSideEffects, sideEffectsOf } from "../../facts/side-effects.ts";
import type { Mistake } from "../mistake.ts";
import { KUBEADM_CERTIFICATES } from "../sources.ts";

export const secretOnWorker: Mistake = {
  id: "secret-on-worker",
  source: KUBEADM_CERTIFICATES,
  isSideEffect: true,

  find(run) {
    const sideEffects = sideEffectsOf(run, "secret-on-worker");
    if (sideEffects.length === 0) return undefined;

    const paths = unique(sideEffects.map(({ name }) => name));
    const nodes = unique(sideEffects.flatMap(({ node }) => node ?? []));
    return {
      ...blameSideEffects(sideEffects),
      action: "copied the control plane's secrets to a worker.",
      fix: `once the kubelet has a certificate of its own, remove ${listOf(paths)} on ${listHosts(run.ledger, nodes)}.`,
    };
  },
};
