/** Simulates an operator who removes a hung member, believing it dead. The member then resumes. */
import type { Fault, SingleTarget } from "drillbook";
import {
  chooseTarget,
  defineFault,
  memberIdOf,
  processesGone,
  removeMember,
  signalAll,
  waitForExit,
} from "drillbook/extend";

const STATUS_TIMEOUT_MS = 1000;

/** Removes a member while it is paused (SIGSTOP), then resumes it. Targeting a follower avoids an election. */
export function removePausedMember({ targets }: { readonly targets: SingleTarget }): Fault {
  return defineFault({
    id: "remove-paused-member",
    effect: `a member is paused (SIGSTOP), removed from the cluster, and resumed (SIGCONT)`,
    choose: (context) => {
      const selection = chooseTarget(targets, context);
      return { ...selection, memberId: memberIdOf(selection.node.name, context) };
    },
    blastRadius: ({ node: { name, process } }) => [
      { node: name, effect: `pauses ${process}, removes it from the member list, resumes it` },
    ],
    inject: async ({ memberId, node }, context) => {
      await signalAll([node], "SIGSTOP");
      await removeMember(node, memberId, context);
      await signalAll([node], "SIGCONT");

      // Ignore a timeout here: if the member keeps running, a symptom probe reports that.
      await waitForExit(node, context.run);
    },
    symptoms: {
      "others-do-not-list-the-target": async ({ memberId, node }, context) => {
        const others = context.cluster.nodes.filter((peer) => peer !== node);
        const statuses = await Promise.all(
          others.map(async ({ name }) => context.cluster.status(name, { timeoutMs: STATUS_TIMEOUT_MS })),
        );

        const memberLists = statuses.flatMap(({ members }) => (members === null ? [] : [members]));
        if (memberLists.length < others.length) {
          return { seen: null, detail: "not every other member returned its member list" };
        }

        const count = memberLists.filter((list) => list.some((member) => member.memberId === memberId)).length;
        return { seen: count === 0, detail: `${count} of ${memberLists.length} others list ${node.name}` };
      },
      "target-process-is-gone": processesGone,
    },
  });
}
