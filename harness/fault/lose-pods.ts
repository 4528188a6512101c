/** Deletes members' pods and volumes through the Kubernetes API. */
import { defineFault, type Fault } from "./define-fault.ts";
import { eventually, onEveryNode, REPLY_TIMEOUT_MS } from "./probes.ts";
import { onWorkstation } from "./steps.ts";
import { chooseTargets, effectOf, type Targets } from "./targets.ts";

/** How long a deleted member may still answer. Its pod's grace period is 10 s. */
const DELETION_TIMEOUT_MS = 20_000;

/** Deletes the pods in `targets` and their volume claims. The StatefulSet starts each pod again, on an empty volume. */
export function losePods({ targets }: { readonly targets: Targets }): Fault {
  return defineFault({
    id: "lose-pods",
    effect: effectOf(targets, "pods and volume claims deleted"),
    noRestartReason: "the kubelet starts the containers again by itself",
    choose: async (context) => {
      const chosen = chooseTargets(targets, context);
      const pvcNames = chosen.nodes.map(({ name }) => `data-${name}`).join(" ");
      const listPvcsCommand = `kubectl get pvc ${pvcNames} --ignore-not-found --output=custom-columns=:metadata.uid`;
      const uids = (await onWorkstation(context, listPvcsCommand, DELETION_TIMEOUT_MS)).match(/\S+/g) ?? [];
      return { ...chosen, listPvcsCommand, uids };
    },
    blastRadius: ({ nodes }) => nodes.map(({ name }) => `${name}: deletes the pod and the claim data-${name}`),
    inject: async ({ nodes }) => Promise.all(nodes.map(async ({ machine }) => machine.deleteMachine("fault"))),
    symptoms: {
      "target-claims-are-gone": async ({ listPvcsCommand, uids }, context) =>
        eventually(context, 3 * DELETION_TIMEOUT_MS, async () => {
          const pvcListOutput = await onWorkstation(context, listPvcsCommand, DELETION_TIMEOUT_MS);
          const leftoverUids = uids.filter((uid) => pvcListOutput.includes(uid));
          return { seen: leftoverUids.length === 0, detail: `${leftoverUids.length} of ${uids.length} claims remain` };
        }),
      "targets-do-not-answer": onEveryNode(async ({ name }, context) =>
        eventually(context, DELETION_TIMEOUT_MS, async () => {
          const { answered, reason } = await context.cluster.status(name, { timeoutMs: 3 * REPLY_TIMEOUT_MS });
          return { seen: !answered, detail: reason ?? "answers" };
        }),
      ),
    },
    hasSlowSymptoms: true,
  });
}
