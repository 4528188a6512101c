/** Pauses or kills members, or their whole nodes. */
import type { ClusterNode } from "../cluster/index.ts";
import { defineFault, type Fault, type Probe } from "./define-fault.ts";
import { REPLY_TIMEOUT_MS, onEveryNode, othersAcknowledgeNoWrite, processesGone, processesPaused } from "./probes.ts";
import { killAll, signalAll, startAll } from "./steps.ts";
import { chooseTargets, effectOf, type Targets } from "./targets.ts";

export interface ProcessFaultOptions {
  readonly targets: Targets;
  /** The fault is lifted after this duration. Null: permanent. */
  readonly temporary: { readonly forMs: number } | null;
}

/** Pauses the members in `targets` (SIGSTOP) to simulate a hang. They resume when the fault ends. */
export function pause({ temporary, targets }: ProcessFaultOptions): Fault {
  return defineFault({
    id: "pause",
    effect: effectOf(targets, "processes paused (SIGSTOP)", temporary),
    choose: (context) => chooseTargets(targets, context),
    blastRadius: ({ nodes }) => nodes.map(({ name, process }) => `${name}: pauses ${process} (SIGSTOP)`),
    inject: async ({ nodes }) => signalAll(nodes, "SIGSTOP"),
    temporary,
    lift: async ({ nodes }) => signalAll(nodes, "SIGCONT"),
    symptoms: { "target-processes-are-paused": processesPaused, ...outageSymptoms(targets) },
  });
}

/** Kills the members in `targets` and restarts them when the fault ends. SIGKILL leaves the page cache intact. */
export function kill({ temporary, targets }: ProcessFaultOptions): Fault {
  return defineFault({
    id: "kill",
    effect: effectOf(targets, "processes killed (SIGKILL)", temporary),
    choose: (context) => chooseTargets(targets, context),
    blastRadius: ({ nodes }) => nodes.map(({ name, process }) => `${name}: kills ${process}`),
    inject: async ({ nodes }) => killAll(nodes),
    temporary,
    lift: async ({ nodes }) => startAll(nodes),
    symptoms: { "target-processes-are-gone": processesGone, ...outageSymptoms(targets) },
  });
}

/**
 * Powers off or freezes the nodes that `targets` selects, with all their processes. They return when the fault ends.
 * This works only on the nodes of a kind (Kubernetes in Docker) cluster.
 */
export function stopNodes({
  temporary,
  state,
  targets,
}: ProcessFaultOptions & { readonly state: "off" | "paused" }): Fault {
  const effect = state === "off" ? "nodes killed" : "nodes frozen";
  const setPower = async (nodes: readonly ClusterNode[], powerState: typeof state | "on"): Promise<unknown> =>
    Promise.all(nodes.map(async ({ machine }) => machine.setPower?.(powerState, "fault")));
  return defineFault({
    id: `nodes-${state}`,
    effect: effectOf(targets, effect, temporary),
    choose: (context) => chooseTargets(targets, context),
    blastRadius: ({ nodes }) =>
      nodes.map(({ name }) => `${name}: ${state === "off" ? "kills" : "freezes"} all its processes`),
    inject: async ({ nodes }) => setPower(nodes, state),
    temporary,
    lift: async ({ nodes }) => setPower(nodes, "on"),
    symptoms: { ...(state === "off" && { "target-processes-are-gone": processesGone }), ...outageSymptoms(targets) },
  });
}

/** Deletes the nodes that `targets` selects, with their disks. Nothing replaces them. */
export function deleteNodes({ targets }: Pick<ProcessFaultOptions, "targets">): Fault {
  return defineFault({
    id: "delete-nodes",
    effect: effectOf(targets, "nodes deleted with their disks"),
    noRestartReason: "the nodes are gone",
    hasSlowSymptoms: true,
    choose: (context) => chooseTargets(targets, context),
    blastRadius: ({ nodes }) => nodes.map(({ name }) => `${name}: deletes the node with its disk`),
    inject: async ({ nodes }) => Promise.all(nodes.map(async ({ machine }) => machine.deleteMachine("fault"))),
    symptoms: { "target-processes-are-gone": processesGone, ...outageSymptoms(targets) },
  });
}

/** Probes that confirm an outage: `targets` do not respond and, if they are a majority, writes fail everywhere. */
function outageSymptoms(targets: Targets): Readonly<Record<string, Probe>> {
  return {
    "targets-do-not-answer": probeUnresponsive,
    ...(targets === "majority" && { "others-acknowledge-no-write": othersAcknowledgeNoWrite }),
  };
}

const probeUnresponsive = onEveryNode(async ({ name }, { cluster }) => {
  const { answered, reason } = await cluster.status(name, { timeoutMs: REPLY_TIMEOUT_MS });
  return { seen: !answered, detail: answered ? "answers" : `does not answer (${reason ?? ""})` };
});
