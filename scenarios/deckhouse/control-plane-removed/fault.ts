/** Shrinks a control plane to one node in the order that Deckhouse documents: labels, then static pods, then etcd members. */
import { survivorAndReplacements, type Fault } from "drillbook";
import {
  chooseTarget,
  chooseTargets,
  defineFault,
  eventually,
  injectionError,
  memberIdOf,
  othersAcknowledgeNoWrite,
  processesGone,
  removeMember,
  waitForExit,
} from "drillbook/extend";

const CONTROL_PLANE_LABEL = "node-role.kubernetes.io/control-plane";

/** The timeout for each wait. It is twice the 30 s that the kubelet gives a pod to stop. */
const TIMEOUT_MS = 60_000;

/**
 * Removes the followers' control planes one by one. Stopping the last one breaks quorum, so its member stays in the
 * member list, and the leader accepts no writes.
 */
export function removeControlPlanes(): Fault {
  return defineFault({
    id: "remove-control-planes",
    effect: "all control planes but one are removed; the last etcd pod stops before its member is removed",
    noRestartReason: "the stopped pods have no manifests",
    hasSlowSymptoms: true,
    drillDefaults: { roles: survivorAndReplacements, detection: { kind: "no-member-serves" } },
    choose: (context) => ({
      ...chooseTargets("followers", context),
      leader: chooseTarget("leader", context).node,
    }),
    blastRadius: ({ nodes }) =>
      nodes.map(({ name }) => ({ node: name, effect: "removes its label and its static pods" })),
    inject: async ({ leader, nodes }, context) => {
      for (const node of nodes) {
        const { name, process } = node;
        await leader.run(`kubectl --server=https://${leader.address}:6443 label node ${name} ${CONTROL_PLANE_LABEL}-`);
        await node.run("rm /etc/kubernetes/manifests/*.yaml");
        if (!(await waitForExit(node, context.run, TIMEOUT_MS))) {
          throw injectionError(`the kubelet on ${name} did not stop ${process}`);
        }

        // Stop the API server directly: with open watches, it would use all of its 30 s grace period.
        await node.run("crictl ps --quiet --name kube-apiserver | xargs -r crictl stop");
        if (node !== nodes.at(-1)) {
          await removeMember(node, memberIdOf(name, context), context, leader);
        }
      }
    },
    symptoms: {
      "target-processes-are-gone": processesGone,
      "one-node-has-the-label": async ({ leader }) => {
        // With resourceVersion=0 the API server answers from its cache, even without a quorum.
        const path = `/api/v1/nodes?resourceVersion=0&labelSelector=${CONTROL_PLANE_LABEL}`;
        const command = `kubectl --server=https://${leader.address}:6443 get --raw '${path}' | jq '.items | length'`;
        const count = (await leader.run(command)).trim();

        return { seen: /^\d+$/.test(count) ? count === "1" : null, detail: `nodes with the label: ${count}` };
      },
      "two-members-are-listed": async ({ leader }, { cluster }) => {
        const { members } = await cluster.status(leader.name, { timeoutMs: TIMEOUT_MS });
        return { seen: members && members.length === 2, detail: `${leader.name} lists ${members?.length} members` };
      },
      "survivor-acknowledges-no-write": async (targets, context) =>
        eventually(context, TIMEOUT_MS, async () => othersAcknowledgeNoWrite(targets, context)),
    },
  });
}
