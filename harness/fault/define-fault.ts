/**
 * `defineFault`: builds a fault from its targets, injection and symptoms. runbook/ must not import this folder, so that
 * a runbook cannot know which fault was injected.
 */
import { z } from "zod";
import { PLATFORM_FEATURES, type Cluster, type PlatformFeature } from "../cluster/index.ts";
import { messageOf, parseInput, type OptionSchemas, type RunContext } from "../core/index.ts";
import type {
  FaultEntry,
  LedgerFeed,
  MemberStatus,
  Recorder,
  RecoveryPointPlan,
  WitnessEntry,
} from "../ledger/index.ts";
import { CAPABILITIES, type Capability } from "../machine/index.ts";
import type { RoleBinder } from "../store/index.ts";
import {
  assertRoleUnchanged,
  chooseTargets,
  refersToLeader,
  TARGETS_SCHEMA,
  type ChosenTargets,
  type Targets,
} from "./targets.ts";

/** A way to break the cluster, with the symptoms that confirm that the fault took effect. */
export interface Fault {
  /** Reports show it, e.g. `quorum-loss`. */
  readonly id: string;
  /** The function that made it, for messages. Default: `id`. */
  readonly name?: string;
  /** What the platform must offer. A drill on another platform is refused when it is loaded. Default: nothing. */
  readonly requires?: readonly PlatformFeature[];
  /** Returns the fault as it works on this platform. Default: it works the same everywhere. */
  on?(platform: FaultPlatform): Fault;
  /** One sentence: what is broken, for the report. */
  readonly effect: string;
  /** The names of the fault's observable effects. Each must be absent before the injection and present after it. */
  readonly symptoms: readonly string[];
  /** Whether the fault leaves damage that does not stop the cluster from serving. It is probed after the recovery. */
  readonly hasDamageProbe?: boolean;
  /** The capabilities that the test environment must have, or else the drill is skipped. Default: none. */
  readonly needs?: readonly Capability[];
  /** Why the stopped members cannot simply be restarted, if so. `--controls` then skips its `restart-only` run. */
  readonly noRestartReason?: string;
  /** The nodes that the fault hits, if the user chose them by name. They are validated before the cluster starts. */
  readonly nodes?: readonly string[];
  /** Makes the runbook wait until all symptoms are confirmed. Set it if they can appear after the outage alert. */
  readonly hasSlowSymptoms?: boolean;
  /** Set if the injection takes a while to cause an outage. The recovery time then counts from the first failure. */
  readonly isGradual?: boolean;
  /** Set if it matters which member leads. The seed then chooses etcd's leader. Default: it follows from the targets. */
  readonly dependsOnLeader?: boolean;
  /** Defaults for drills that use this fault. */
  readonly drillDefaults?: {
    readonly roles: RoleBinder;
    readonly detection: { readonly kind: "no-member-serves" } | { readonly kind: "none"; readonly reason: string };
    readonly recoveryPoint?: RecoveryPointPlan;
  };
  /** Predicts roles such as `survivor` before the fault, so that a backup runs on the right node. */
  readonly predictedRoles?: RoleBinder;
  /**
   * Chooses the nodes to hit (the targets) from the current cluster state. Changes nothing.
   * @throws DrillError `harness` when the targets cannot be resolved (e.g. there is no leader).
   */
  arm(context: FaultContext): Promise<ArmedFault>;
}

/** What a fault may know about its platform. */
export interface FaultPlatform {
  readonly features: readonly PlatformFeature[];
  readonly memberNames: readonly string[];
}

/** The cluster and run that a fault acts on. */
export interface FaultContext {
  readonly cluster: Cluster;
  /** The cluster's election timeout. Default: etcd's 1 s. */
  readonly electionTimeoutMs?: number;
  readonly run: RunContext;
  readonly recorder: Recorder;
  /** A feed of new ledger entries, for timing the injection. Omitted if no workload is running. */
  readonly feed?: LedgerFeed;
  /** The current status of each node. */
  readonly statuses: readonly MemberStatus[];
}

export type ClusterRun = Pick<FaultContext, "cluster" | "run">;

/** A fault whose nodes are chosen, ready to inject. Disposing it undoes changes that would outlive the drill. */
export interface ArmedFault extends AsyncDisposable {
  readonly targets: readonly string[];
  /** Affected resources, one per line, printed before the injection. */
  readonly blastRadius: readonly string[];
  /** The data of lost members, if any. The drill later restarts those members, to check that they are rejected. */
  readonly oldData: OldData | null;
  /** How long the fault lasts and how to end it. Null for a permanent fault. */
  readonly temporary: TemporaryFault | null;
  /** Injects the fault. Records `injecting` in the ledger before the first change, and `injected` after the last. */
  inject(): Promise<void>;
  /** Probes the symptoms, or the damage if `when` is `recovered`. Records each result or error, and does not throw. */
  observe(when: ProbeContext["when"]): Promise<void>;
}

/** A fault that ends after a set time. */
export interface TemporaryFault {
  /** Duration, measured from the end of the injection. */
  readonly forMs: number;
  /** Ends the fault. Call it once. Records `lifting` before the first change, and `lifted` after the last. */
  lift(): Promise<void>;
}

/** The data of lost members. After the recovery, drill/old-data.ts restarts those members on this data. */
export type OldData = SetAsideData | DataInPlace;

/** A lost member's data and configuration, hidden until the drill restarts that member after the recovery. */
export interface SetAsideData {
  readonly kind: "set-aside";
  readonly node: string;
  /** The name under which the data was moved aside (see `Node.setAside`). */
  readonly setAsideAs: string;
  /** The member's configuration before the fault. */
  readonly configuration: string;
}

/** Machines that stay powered off until after the recovery, then boot together with their old data. */
export interface DataInPlace {
  readonly kind: "in-place";
  readonly nodes: readonly string[];
}

/** A probe's result. `seen` says whether the symptom is present, and is null if the probe could not tell. */
export interface Observation {
  readonly seen: boolean | null;
  readonly detail: string;
}

export interface ProbeContext extends FaultContext {
  readonly when: WitnessEntry["when"];
}

/** Checks for one symptom without relying on the code that injected the fault. May throw if the check cannot run. */
export type Probe<T = Pick<ChosenTargets, "nodes">> = (targets: T, context: ProbeContext) => Promise<Observation>;

/** A probe that may also just say whether the symptom is present. */
export type Symptom<T = ChosenTargets> = (targets: T, context: ProbeContext) => Promise<Observation | boolean>;

/** The input of `defineFault`. `T` is what `choose` returns. */
export interface FaultDefinition<T extends ChosenTargets = ChosenTargets> extends Omit<
  Fault,
  "arm" | "hasDamageProbe" | "name" | "nodes" | "on" | "symptoms"
> {
  /** The members to hit. Give either this or `choose`. */
  readonly targets?: Targets;
  /** Chooses the target nodes, and gathers any state that the injection and the probes need. Must not break anything. */
  readonly choose?: (context: FaultContext) => T | Promise<T>;
  /** Affected resources, one per line, printed before the injection. Default: `effect` for each target. */
  readonly blastRadius?: (targets: T) => readonly string[];
  /** Waits for the right moment to inject. Default: no wait. */
  readonly waitToInject?: (targets: T, context: FaultContext) => Promise<unknown>;
  /** Breaks the cluster. If it throws, the run is broken. */
  readonly inject: (targets: T, context: FaultContext) => Promise<unknown>;
  /** How long the fault lasts before `lift` ends it. Default: the fault is permanent. */
  readonly temporary?: { readonly forMs: number } | null;
  /** Ends a temporary fault. */
  readonly lift?: (targets: T) => Promise<unknown>;
  /** If true, teardown also calls `lift`. Needed for changes that would outlive the machines. */
  readonly liftOnDispose?: boolean;
  readonly oldData?: (targets: T) => OldData;
  /** Probes by symptom name. Each symptom must be absent before the injection and present after it. */
  readonly symptoms: Readonly<Record<string, Symptom<T>>>;
  /** Looks for damage that the runbook must repair even though the cluster looks healthy. Default: none. */
  readonly damage?: Symptom<T> | undefined;
}

const callback = z.custom((value) => typeof value === "function", "expected a function.");
const text = z.string().min(1);
const DEFINITION_SCHEMA = z
  .strictObject({
    id: text.regex(/^[a-z\d]+(-[a-z\d]+)*$/, "expected a name such as wal-loss."),
    effect: text,
    targets: TARGETS_SCHEMA,
    requires: z.array(z.enum(Object.keys(PLATFORM_FEATURES))),
    needs: z.array(z.enum(CAPABILITIES)),
    symptoms: z.record(text, callback),
    temporary: z.strictObject({ forMs: z.number().positive() }).nullable(),
    ...{ choose: callback, blastRadius: callback, waitToInject: callback, inject: callback, lift: callback },
    ...{ oldData: callback, damage: callback, predictedRoles: callback, drillDefaults: z.looseObject({}) },
    ...{ isGradual: z.boolean(), dependsOnLeader: z.boolean() },
    ...{ noRestartReason: text, hasSlowSymptoms: z.boolean(), liftOnDispose: z.boolean() },
  } satisfies OptionSchemas<FaultDefinition>)
  .partial()
  .required({ id: true, effect: true, inject: true, symptoms: true })
  .refine(
    ({ choose, targets }) => (choose === undefined) !== (targets === undefined),
    "expected either targets or choose.",
  )
  .refine(({ damage, symptoms }) => damage !== undefined || Object.keys(symptoms).length > 0, {
    path: ["symptoms"],
    error: "a fault needs a symptom that proves it.",
  })
  .refine(({ lift, temporary }) => !temporary || lift !== undefined, "a temporary fault needs lift.");

/**
 * Declares a fault. Each of its `symptoms` must be absent before `inject` and present after it, or the drill cannot
 * pass. A probe must look for itself, and not rely on what `inject` did. See docs/how-to/add-a-fault.md.
 * @throws DrillError `usage` for an unknown field or a wrong value.
 */
export function defineFault<T extends ChosenTargets = ChosenTargets>(fault: FaultDefinition<T>): Fault {
  parseInput("defineFault", DEFINITION_SCHEMA, fault);
  return createFault(fault);
}

function createFault<T extends ChosenTargets>(fault: FaultDefinition<T>): Fault {
  const { targets = "all", choose = (context) => chooseTargets(targets, context) as T } = fault;
  // Damage is a symptom too, or a probe that never sees any would pass every runbook.
  const symptoms = { ...fault.symptoms, ...(fault.damage && { damage: fault.damage }) };
  const arm: Fault["arm"] = async (context) => armFault({ ...fault, symptoms }, await choose(context), context);
  const nodes = typeof targets === "object" && { nodes: targets.nodes };
  return {
    ...(refersToLeader(targets) && { dependsOnLeader: true }),
    ...fault,
    ...nodes,
    symptoms: Object.keys(symptoms),
    hasDamageProbe: "damage" in symptoms,
    arm,
  };
}

function armFault<T extends ChosenTargets>(fault: FaultDefinition<T>, selection: T, context: FaultContext): ArmedFault {
  const { cluster, recorder, run } = context;
  const { damage, id, inject, temporary = null, lift, liftOnDispose = false, oldData, waitToInject, symptoms } = fault;
  /** Services that a shell starts or stops meanwhile are recorded as the fault's doing, not the runbook's. */
  const act = async (action: () => Promise<unknown> | undefined): Promise<void> => {
    await using attribution = new AsyncDisposableStack();
    for (const { machine } of cluster.nodes) attribution.use(machine.attributeShellsTo?.("fault"));
    await action();
  };
  const targets = selection.nodes.map(({ name }) => name);
  const blastRadius = fault.blastRadius?.(selection) ?? targets.map((name) => `${name}: ${fault.effect}`);
  const recordEvent = (event: FaultEntry["event"]): void => {
    const atMs = run.clock.nowMs();
    const fields = { fault: id, targets, rationale: selection.rationale, blastRadius };
    recorder.record({ kind: "fault", atMs, event, ...fields, ...(fault.isGradual === true && { isGradual: true }) });
    if (event === "injecting" || event === "lifting") recorder.flush();
  };
  const observe = async (symptom: string, probe: Symptom<T>, probeContext: ProbeContext): Promise<void> => {
    const sentAtMs = run.clock.nowMs();
    const observation = await Promise.try(probe, selection, probeContext).then(toObservation, observationOfProbeError);
    const { when } = probeContext;
    recorder.record({ kind: "witness", atMs: run.clock.nowMs(), sentAtMs, when, symptom, ...observation });
  };
  recordEvent("armed");
  return {
    targets,
    blastRadius,
    oldData: oldData?.(selection) ?? null,
    inject: async () => {
      await assertRoleUnchanged(selection, context);
      await waitToInject?.(selection, context);
      recordEvent("injecting");
      await act(async () => inject(selection, context));
      recordEvent("injected");
    },
    temporary: temporary && {
      forMs: temporary.forMs,
      lift: async () => {
        recordEvent("lifting");
        await act(async () => lift?.(selection));
        recordEvent("lifted");
      },
    },
    observe: async (when) => {
      const probeContext = { ...context, when };
      const probes = Object.entries(when === "recovered" ? { damage } : symptoms);
      await Promise.all(probes.map(async ([name, probe]) => probe && observe(name, probe, probeContext)));
    },
    [Symbol.asyncDispose]: async () => void (liftOnDispose && (await lift?.(selection))),
  };
}

/** Anything but a boolean or an observation proves nothing. */
export function toObservation(result: Observation | boolean): Observation {
  if (typeof result === "boolean") return { seen: result, detail: result ? "present" : "absent" };
  const isValid = [true, false, null].includes(result?.seen) && typeof result.detail === "string";
  return isValid
    ? { seen: result.seen, detail: result.detail }
    : { seen: null, detail: "the probe returned no boolean" };
}

function observationOfProbeError(error: unknown): Observation {
  return { seen: null, detail: `the probe failed: ${messageOf(error)}` };
}

/** A no-op fault for control runs that leave the cluster unbroken. It only records the injection time. */
export const noFault: Fault = createFault({
  id: "none",
  effect: "nothing is broken",
  choose: () => ({ nodes: [], rationale: "nobody" }),
  inject: async () => Promise.resolve(),
  symptoms: {},
});
