/** Pauses or kills members without touching their data. */
import { defineFault, type FaultDefinition, type Probe, type Fault } from "./define-fault.ts";
import { noWriteThrough, processesGone, processesPaused } from "./probes.ts";
import { killAll, signalAll, startAll } from "./steps.ts";
import { chooseTargets, effectOn, viewsOf, type ChosenTargets, type Targets } from "./targets.ts";

export interface ProcessFaultOptions {
  readonly targets: Targets;
  /** The fault is lifted after this duration. Null: permanent. */
  readonly lasts: { readonly forMs: number } | null;
}

/** Pauses the targets (SIGSTOP) to simulate a hang. Lifting resumes them. */
export function pause({ lasts, targets }: ProcessFaultOptions): Fault {
  return defineFault({
    id: "pause",
    effect: effectOn(targets, "processes paused (SIGSTOP)", lasts),
    choose: (context) => chooseTargets(targets, context),
    touches: ({ nodes }) => nodes.map(({ name, process }) => `${name}: pauses ${process} (SIGSTOP)`),
    inject: async ({ nodes }) => signalAll(nodes, "SIGSTOP"),
    lasts,
    lift: async ({ nodes }) => signalAll(nodes, "SIGCONT"),
    symptoms: { "target-processes-are-paused": processesPaused, ...noService(targets) },
  });
}

/** Kills the targets. Unlike a power loss, SIGKILL preserves the page cache. Lifting restarts them. */
export function kill({ lasts, targets }: ProcessFaultOptions): Fault {
  return defineFault({
    id: "kill",
    effect: effectOn(targets, "processes killed (SIGKILL)", lasts),
    choose: (context) => chooseTargets(targets, context),
    touches: ({ nodes }) => nodes.map(({ name, process }) => `${name}: kills ${process}`),
    inject: async ({ nodes }) => killAll(nodes),
    lasts,
    lift: async ({ nodes }) => startAll(nodes),
    symptoms: { "target-processes-are-gone": processesGone, ...noService(targets) },
  });
}

/** The targets do not answer; where they are a majority, the others take no write either. */
function noService(targets: Targets): FaultDefinition<ChosenTargets>["symptoms"] {
  return {
    "targets-do-not-answer": silent,
    ...(targets === "majority" && { "others-acknowledge-no-write": othersTakeNoWrite }),
  };
}

const silent: Probe<ChosenTargets> = async ({ nodes }, context) => {
  const views = await viewsOf(nodes, context);
  const told = views.map(({ answered, node, reason }) =>
    answered ? `${node} answers` : `${node} does not answer (${reason ?? ""})`,
  );
  return { seen: views.every(({ answered }) => !answered), detail: told.join(", ") };
};

const othersTakeNoWrite: Probe<ChosenTargets> = async ({ nodes }, context) => {
  const other = context.cluster.nodes.find((node) => !nodes.includes(node));
  if (other === undefined) return { seen: null, detail: "no other member is there" };
  return noWriteThrough(other, context, `a write through ${other.name}`);
};
