import { listOf, unique } from "../../../core/index.ts";
import { blameHarms, harmsOf } from "../../facts/harms.ts";
import type { Mistake } from "../mistake.ts";
import { KUBEADM_CERTIFICATES } from "../sources.ts";

export const secretOnWorker: Mistake = {
  id: "secret-on-worker",
  source: KUBEADM_CERTIFICATES,
  isSideEffect: true,

  find(run) {
    const harms = harmsOf(run, "secret-on-worker");
    if (harms.length === 0) return undefined;

    const paths = unique(harms.map(({ name }) => name));
    const nodes = unique(harms.flatMap(({ node }) => node ?? []));
    return {
      ...blameHarms(harms),
      action: "copied the control plane's secrets to a worker.",
      fix: `once the kubelet has a certificate of its own, remove ${listOf(paths)} on ${listOf(nodes)}.`,
    };
  },
};
