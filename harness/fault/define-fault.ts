/**
 * Makes a fault of what is special about it: whom it hits, what it does to them, and the symptoms that prove it. What all
 * have in common is here: the record, the check right before the injection, and probing before and after it.
 * runbook/ must not import this folder: a runbook may not know the fault (law 8).
 */
import { messageOf, type RunContext } from "../core/index.ts";
import type { FaultEntry, LedgerFeed, MemberView, Recorder, RecoveryPointPlan } from "../ledger/index.ts";
import type { Capability } from "../substrate/index.ts";
import type { Cluster, RoleBinder } from "../system/index.ts";
import { assertStillFits, type ChosenTargets } from "./targets.ts";

/** What is broken on purpose. */
export interface Fault {
  readonly id: string;
  /** One sentence: what is broken, for the report. */
  readonly effect: string;
  /** What must be seen after the injection and must not be seen before it. */
  readonly symptoms: readonly string[];
  /** What the substrate must be able to do for it; left out: nothing that not every one can. Without it the drill is skipped. */
  readonly needs?: readonly Capability[];
  /** Why nobody can start what it stops, so that the control restart-only has nothing to do. Left out: somebody can. */
  readonly nothingToStart?: string;
  /** The nodes that it names, to be checked before the cluster starts. */
  readonly nodes?: readonly string[];
  /** Its symptoms may take longer than the alert. The runbook waits for them, since it would remove them. */
  readonly hasSlowSymptoms?: boolean;
  /** What a drill of this fault has, unless it says otherwise. */
  readonly drillDefaults?: {
    readonly roles: RoleBinder;
    readonly detection: { readonly kind: "no-member-serves" };
    readonly recoveryPoint: RecoveryPointPlan;
  };
  /** The roles that nodes will have after it, for a backup that is made on one of them. Left out: the seed decides. */
  readonly foreseenRoles?: RoleBinder;
  /**
   * Resolves targets from what the members say now, takes responsibility, breaks nothing.
   * @throws DrillError `harness` when the targets cannot be resolved (e.g. there is no leader).
   */
  arm(context: FaultContext): Promise<ArmedFault>;
}

/** What a fault has to work with. */
export interface FaultContext {
  readonly cluster: Cluster;
  /** See System; left out: etcd's default. */
  readonly electionTimeoutMs?: number;
  readonly run: RunContext;
  readonly recorder: Recorder;
  /** What goes on record meanwhile, for a fault that has to meet an instant; left out: nobody writes but the fault. */
  readonly feed?: LedgerFeed;
  /** A fresh view of each node. */
  readonly views: readonly MemberView[];
}

/** A fault that may be injected. Disposing takes back what would outlast the drill. */
export interface ArmedFault extends AsyncDisposable {
  readonly targets: readonly string[];
  /** All that it may touch, one line each; printed before it is injected. */
  readonly touches: readonly string[];
  /** What it leaves of lost members when it is injected, for the last phase of the drill; null: nothing. */
  readonly oldData: OldData | null;
  /** How long it lasts; null: for good. */
  readonly lasts: Lasting | null;
  /** Records `injecting` (flushed) before the first touch and `injected` after the last. */
  inject(): Promise<void>;
  /** Probes for each symptom once and records what was seen. Never throws for that. */
  observe(when: "before" | "after"): Promise<void>;
}

/** A fault that ends by itself: the drill ends it at its time, as the scenario declares. That is not the harness healing. */
export interface Lasting {
  /** Counted from when the injection was over. */
  readonly forMs: number;
  /** Ends it. Records `lifting` (flushed) before the first touch and `lifted` after the last. Called once. */
  lift(): Promise<void>;
}

/** What the last phase of the drill brings back (drill/old-data.ts), when the recovery has been judged. */
export type OldData = SetAsideData | DataInPlace;

/** The data of one lost member, out of everybody's reach until the drill brings it back, and how it used to be started. */
export interface SetAsideData {
  readonly kind: "set-aside";
  readonly node: string;
  /** The name that it was set aside under (`Node.setAside`). */
  readonly setAsideAs: string;
  /** What its configuration was when the fault was armed. */
  readonly configuration: string;
}

/**
 * Machines that are dark: until the last phase nobody can start anything on them. Then all of them start at once what their
 * units say, with the data that they have, as machines do whose power comes back.
 */
export interface DataInPlace {
  readonly kind: "in-place";
  readonly nodes: readonly string[];
}

/** What was seen of a symptom, and in words. Null: nobody could look. */
export interface Observation {
  readonly seen: boolean | null;
  readonly detail: string;
}

export interface ProbeContext extends FaultContext {
  readonly when: "before" | "after";
}

/** Looks for one symptom. It shares nothing with the injector but the names (law 3), and may throw when it cannot look. */
export type Probe<T> = (targets: T, context: ProbeContext) => Promise<Observation>;

export interface FaultDefinition<T extends ChosenTargets> extends Pick<
  Fault,
  "id" | "effect" | "needs" | "nothingToStart"
> {
  /** Chooses the nodes that are hit, with whatever else the injection and the probes must know. Breaks nothing. */
  readonly choose: (context: FaultContext) => T | Promise<T>;
  /** All that it may touch, one line each; printed before the injection. */
  readonly touches: (targets: T) => readonly string[];
  /** Waits for the instant at which it can be injected. Left out: any will do. */
  readonly ready?: (targets: T, context: FaultContext) => Promise<unknown>;
  readonly inject: (targets: T, context: FaultContext) => Promise<unknown>;
  /** After this it ends by itself, by `lift`. Null, or left out: it is for good. */
  readonly lasts?: { readonly forMs: number } | null;
  readonly lift?: (targets: T) => Promise<unknown>;
  /** It is lifted when the drill ends, too, however early: what it changes is outside of the machines. */
  readonly liftedAtExit?: boolean;
  readonly oldData?: (targets: T) => OldData;
  /** Each is absent before the injection and there after it. */
  readonly symptoms: Readonly<Record<string, Probe<T>>>;
}

export function defineFault<T extends ChosenTargets>(fault: FaultDefinition<T>): Fault {
  const { effect, id, needs, nothingToStart, symptoms } = fault;
  return {
    id,
    effect,
    symptoms: Object.keys(symptoms),
    ...(needs && { needs }),
    ...(nothingToStart !== undefined && { nothingToStart }),
    arm: async (context) => arm(fault, await fault.choose(context), context),
  };
}

function arm<T extends ChosenTargets>(fault: FaultDefinition<T>, chosen: T, context: FaultContext): ArmedFault {
  const { recorder, run } = context;
  const { id, inject, lasts = null, lift, liftedAtExit = false, oldData, ready, symptoms } = fault;
  const targets = chosen.nodes.map(({ name }) => name);
  const touches = fault.touches(chosen);
  const record = (event: FaultEntry["event"]): void => {
    const atMs = run.clock.nowMs();
    recorder.record({ kind: "fault", atMs, event, fault: id, targets, chosen: chosen.chosen, blastRadius: touches });
    if (event === "injecting" || event === "lifting") recorder.flush();
  };
  const observe = async (symptom: string, probe: Probe<T>, probing: ProbeContext): Promise<void> => {
    const sentAtMs = run.clock.nowMs();
    const observation = await observed(async () => probe(chosen, probing));
    const { when } = probing;
    recorder.record({ kind: "witness", atMs: run.clock.nowMs(), sentAtMs, when, symptom: symptom, ...observation });
  };
  record("armed");
  return {
    targets,
    touches,
    oldData: oldData?.(chosen) ?? null,
    inject: async () => {
      await assertStillFits(chosen, context);
      await ready?.(chosen, context);
      record("injecting");
      await inject(chosen, context);
      record("injected");
    },
    lasts: lasts && {
      forMs: lasts.forMs,
      lift: async () => {
        record("lifting");
        await lift?.(chosen);
        record("lifted");
      },
    },
    observe: async (when) => {
      const probing = { ...context, when };
      await Promise.all(Object.entries(symptoms).map(async ([name, probe]) => observe(name, probe, probing)));
    },
    [Symbol.asyncDispose]: async () => void (liftedAtExit && (await lift?.(chosen))),
  };
}

async function observed(probe: () => Promise<Observation>): Promise<Observation> {
  try {
    return await probe();
  } catch (error) {
    return { seen: null, detail: `could not look: ${messageOf(error)}` };
  }
}

/** The fault of the controls that break nothing: it marks the instant at which a fault would have been injected. */
export const noFault: Fault = defineFault({
  id: "none",
  effect: "nothing is broken",
  choose: () => ({ nodes: [], chosen: "nobody" }),
  touches: () => [],
  inject: async () => Promise.resolve(),
  symptoms: {},
});
