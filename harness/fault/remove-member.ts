/** Simulates an operator who removes a hung member, believing it dead. The member then resumes. */
import { DrillError } from "../core/index.ts";
import type { ClusterNode } from "../cluster/index.ts";
import { defineFault, type FaultContext, type Fault } from "./define-fault.ts";
import { processesGone } from "./probes.ts";
import { runOn, waitForExit } from "./steps.ts";
import { chooseTarget, describeTargets, statusesOf, type SingleTarget } from "./targets.ts";

/** Removes a member while it is paused (SIGSTOP), then resumes it. Targeting a follower avoids an election. */
export function removePausedMember({ target }: { readonly target: SingleTarget }): Fault {
  return defineFault({
    id: "remove-paused-member",
    effect: `${describeTargets(target)} of the members is paused (SIGSTOP), removed from the cluster, and resumed (SIGCONT)`,
    choose: (context) => {
      const selection = chooseTarget(target, context);
      return { ...selection, memberId: memberIdOf(selection.node.name, context) };
    },
    blastRadius: ({ node: { name, process } }) => [
      `${name}: pauses ${process}, removes it from the member list, resumes it`,
    ],
    inject: async ({ memberId, node }, context) => {
      await node.machine.signal(node.process, "SIGSTOP", "fault");
      await removeMember(node, memberId, context);
      await node.machine.signal(node.process, "SIGCONT", "fault");
      // Ignore a timeout here: if the member keeps running, a symptom probe reports that.
      await waitForExit(node, context.run);
    },
    symptoms: {
      "others-do-not-list-the-target": async ({ memberId, node }, context) => {
        const others = context.cluster.nodes.filter((peer) => peer !== node);
        const statuses = await statusesOf(others, context);
        const memberLists = statuses.flatMap(({ members }) => (members === null ? [] : [members]));
        if (memberLists.length < others.length)
          return { seen: null, detail: "not every other member returned its member list" };
        const count = memberLists.filter((list) => list.some((member) => member.memberId === memberId)).length;
        return { seen: count === 0, detail: `${count} of ${memberLists.length} others list ${node.name}` };
      },
      "target-process-is-gone": processesGone,
    },
  });
}

/** Returns the node's member id. @throws DrillError `harness` if the node reports none. */
export function memberIdOf(node: string, { statuses }: Pick<FaultContext, "statuses">): string {
  const memberId = statuses.find((status) => status.node === node)?.memberId ?? null;
  if (memberId !== null) return memberId;
  throw new DrillError("harness", "fault", `${node} has no member to remove; arm the fault in steady state`);
}

/** How long to retry the removal. etcd rejects it until the remaining members have been connected for 5 s. */
const REMOVE_WITHIN_MS = 15_000;

/**
 * Runs `etcdctl member remove` on the given machine. Retries while etcd reports the cluster as unhealthy, which it does
 * for the first seconds after a start.
 * @throws DrillError `environment` on timeout or any other error.
 */
export async function removeMember(
  node: ClusterNode,
  memberId: string,
  context: FaultContext,
  commandMachine = context.cluster.workstation,
): Promise<void> {
  const endpoints = context.cluster.nodes.filter((peer) => peer !== node).map((peer) => peer.clientUrl);
  const removeCommand = `ETCDCTL_ENDPOINTS=${endpoints.join(",")} etcdctl member remove ${BigInt(memberId).toString(16)} 2>&1`;
  const failUnlessUnhealthyCluster = 'echo "$said" | grep -q "unhealthy cluster" || { echo "$said"; false; }';
  const script = `until said=$(${removeCommand}); do\n${failUnlessUnhealthyCluster}\nsleep 0.2\ndone`;
  await runOn(commandMachine, script, { signal: context.run.signal, timeoutMs: REMOVE_WITHIN_MS });
}
