import { removalOf, stepsAt, stepsOf } from "../../../changes/index.ts";
import { listOf } from "../../../../core/index.ts";
import { entriesOf, KUBERNETES_CHECK_IDS, listHosts } from "../../../../ledger/index.ts";
import type { Diagnosis, FailedRun } from "../../diagnosis.ts";
import { stoppedAtOutage } from "../../facts/cluster.ts";
import { membersOf, originalMembers } from "../../facts/members.ts";
import type { Mistake } from "../mistake.ts";
import { KUBERNETES } from "../sources.ts";

const MANIFESTS = "/etc/kubernetes/manifests";

export const leftStopped: Mistake = {
  id: "left-stopped",
  source: KUBERNETES,

  find(run) {
    // After a failed step, a later one might have started it.
    const hasEnded =
      run.failedStep === undefined || (stoppedAtOutage(run) && membersOf(run).every(({ isServing }) => isServing));
    if (!hasEnded || !run.hasFailed("converged", "every-step-ran", ...KUBERNETES_CHECK_IDS)) return undefined;

    return stoppedKubelet(run) ?? missingManifests(run);
  },
};

function stoppedKubelet(run: FailedRun): Diagnosis | undefined {
  const { ledger } = run;
  const changes = entriesOf(ledger, "unit-change").filter(({ unit }) => unit === "kubelet.service");
  const lastByNode = new Map(changes.map((change) => [change.node, change]));

  // The kubelet of a control plane that has left the cluster must stay down.
  const formerMembers = originalMembers(run).filter(({ node }) => !run.nodes.includes(node));
  const stops = [...lastByNode.values()]
    .filter(({ event }) => event === "stopped")
    .filter(({ node }) => formerMembers.every((member) => member.node !== node));
  const steps = stops.flatMap(({ changedAtMs, node }) => stepsAt(ledger, { node, atMs: changedAtMs }));
  if (steps.length === 0) return undefined;

  return {
    summary: `The kubelet is left stopped on ${listHosts(run.ledger, stops)}.`,
    steps,
    action: "stopped the component, and no step started it again.",
    fix: `run systemctl start kubelet on ${listHosts(run.ledger, stops)}.`,
  };
}

function missingManifests(run: FailedRun): Diagnosis | undefined {
  const removals = run.nodes.flatMap((node) =>
    ["etcd", "kube-apiserver", "kube-controller-manager", "kube-scheduler"].flatMap(
      (pod) => removalOf(run, { node, path: `${MANIFESTS}/${pod}.yaml` }) ?? [],
    ),
  );
  if (removals.length === 0) return undefined;

  const files = listOf(removals.map(({ from, path }) => (from ?? path).replace(`${MANIFESTS}/`, "")));
  return {
    summary: `Kubernetes' control plane on ${listHosts(run.ledger, removals)} lacks ${files} in ${MANIFESTS}.`,
    steps: stepsOf(removals),
    action: `removed ${files}, and no step undid that.`,
    fix: `put ${files} back into ${MANIFESTS}.`,
  };
}
