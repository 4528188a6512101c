/** Sudden, permanent loss of a majority: either its data is gone or its machines stay off. */
import { z } from "zod";
import { DrillError, waitUntil } from "../core/index.ts";
import { initialMembersOf, leaderAndReplacements, type ClusterNode } from "../store/index.ts";
import { defineFault } from "./define-fault.ts";
import { ONE_SURVIVOR } from "./drill-defaults.ts";
import { faultType } from "./fault-type.ts";
import type {
  ChosenTargets,
  ClusterRun,
  FaultContext,
  Observation,
  Probe,
  ProbeContext,
  SingleTarget,
} from "./fault.ts";
import {
  dataFoldersGone,
  eventually,
  observeNotAcknowledged,
  PROBE_KEY,
  processesGone,
  rejectsWrites,
  REPLY_TIMEOUT_MS,
  replyTimeoutOf,
} from "./probes.ts";
import { destroyData, killAll } from "./steps.ts";
import { chooseTarget, describeTargets, maxElectionMs, ONE_NODE_SCHEMA, SINGLE_TARGET_SCHEMA } from "./targets.ts";

export interface LoseMajorityOptions {
  /** The member that survives. `stalest` is a follower that is paused first, so that it misses some writes. */
  readonly survivor: SingleTarget | "stalest";
}

const SURVIVOR_SCHEMA = z.union([z.enum(["one", "leader", "a-follower", "stalest"]), ONE_NODE_SCHEMA]);
const SURVIVOR_LABELS = { one: "one member", leader: "the leader", "a-follower": "a follower" };

function describeSurvivor(survivor: SingleTarget): string {
  return typeof survivor === "string" ? SURVIVOR_LABELS[survivor] : describeTargets(survivor);
}

/** Kills a majority of the members and destroys their data. The chosen survivor keeps running. */
export const loseMajority = faultType(
  "loseMajority",
  { requires: ["etcd", "services"], options: { survivor: SURVIVOR_SCHEMA } },
  ({ survivor: selector }: LoseMajorityOptions, platform) => {
    const isStalest = selector === "stalest";
    const spared = isStalest ? "a-follower" : selector;
    const lagNote = isStalest ? ", which hung before and lacks what was acknowledged meanwhile" : "";
    const quorumSymptoms = quorumLossSymptoms(isStalest ? PAUSED_STEP_DOWN_MARGIN_MS : STEP_DOWN_MARGIN_MS);
    const recoveryPoint = { kind: "survivor-commit", description: "what the survivor had committed" } as const;
    return defineFault<MajorityTargetsWithConfig>({
      id: "quorum-loss",
      effect: `a majority of the members is killed and its data destroyed; ${describeSurvivor(spared)} survives${lagNote}`,
      choose: async (context) => {
        const targets = chooseMajority(spared, context);
        const { first, survivor } = targets;
        const configuration = first.machine.disk.readText(first.configuration);
        return { ...targets, configuration, lagControl: isStalest ? survivorLagSteps(survivor, first, context) : null };
      },
      blastRadius: ({ lagControl, first, nodes, survivor }) => [
        ...nodes.map((node) => {
          const copyNote = node === first ? " (a copy is kept, to check that old data cannot rejoin)" : "";
          return `${node.name}: kills ${node.process}, deletes ${node.dataDir}${copyNote}`;
        }),
        ...(lagControl === null
          ? []
          : [`${survivor.name}: stops ${survivor.process} (SIGSTOP) until the others are gone`]),
      ],
      // One lost member's data is moved aside, not deleted, so that the drill can later test that it cannot rejoin.
      oldData: ({ configuration, first: { name } }) => ({
        kind: "set-aside",
        node: name,
        setAsideAs: LOST_DATA_FOLDER,
        configuration,
      }),
      inject: async ({ lagControl, first, nodes }) => {
        await lagControl?.pause();
        await killAll(nodes);
        await lagControl?.resume();
        await Promise.all(
          nodes.map(async (node) => destroyData(node, platform, node === first ? LOST_DATA_FOLDER : undefined)),
        );
      },
      symptoms: {
        ...quorumSymptoms,
        "data-folders-are-gone": dataFoldersGone,
        ...(isStalest && {
          "survivor-lags": async (targets, context) => {
            // Wait until the survivor has no leader, because it can still receive entries before that.
            await quorumSymptoms["survivor-has-no-leader"]?.(targets, context);
            return targets.lagControl?.observe(context.when) ?? { seen: null, detail: "" };
          },
        }),
      },
      drillDefaults: { ...ONE_SURVIVOR, recoveryPoint },
      ...(selector === "leader" && { predictedRoles: leaderAndReplacements }),
    });
  },
);

/**
 * Kills a majority and keeps its disks. Unlike a power loss, SIGKILL preserves the page cache. The members stay off
 * until drill/old-data.ts starts them after the recovery.
 */
export const powerOffMajority = faultType(
  "powerOffMajority",
  { requires: ["etcd", "services"], options: { survivor: SINGLE_TARGET_SCHEMA } },
  ({ survivor }: { readonly survivor: SingleTarget }) =>
    defineFault<MajorityTargets>({
      id: "power-off",
      effect: `a majority of the machines goes offline with intact disks and returns at the end of the drill; ${describeSurvivor(survivor)} is left`,
      noRestartReason: "the stopped members are on unreachable machines",
      drillDefaults: ONE_SURVIVOR,
      choose: (context) => chooseMajority(survivor, context),
      blastRadius: ({ nodes }) =>
        nodes.map(
          ({ name, process }) => `${name}: kills ${process}, which comes back with its data at the end of the drill`,
        ),
      oldData: ({ nodes }) => ({ kind: "in-place", nodes: nodes.map(({ name }) => name) }),
      inject: async ({ nodes }) => killAll(nodes),
      symptoms: { ...quorumLossSymptoms(STEP_DOWN_MARGIN_MS), "target-processes-are-gone": processesGone },
    }),
);

const LOST_DATA_FOLDER = "lost-data";

interface MajorityTargets extends ChosenTargets {
  readonly survivor: ClusterNode;
  readonly first: ClusterNode;
}

interface MajorityTargetsWithConfig extends MajorityTargets {
  /** The configuration of `first` before the fault. `first` is the lost member that is restarted after the recovery. */
  readonly configuration: string;
  /** The steps that make the survivor fall behind. Null unless the survivor must be stale. */
  readonly lagControl: SurvivorLagSteps | null;
}

/**
 * Chooses the survivor, and just enough other members that their loss breaks quorum.
 * @throws DrillError `harness` for a single-member cluster.
 */
function chooseMajority(selector: SingleTarget, context: FaultContext): MajorityTargets {
  const { node: survivor, ...selection } = chooseTarget(selector, context);
  const members = initialMembersOf(context.cluster);
  const quorum = Math.floor(members.length / 2) + 1;
  const nodes = members.filter((node) => node !== survivor).slice(0, members.length - quorum + 1);
  const [first] = nodes;
  if (first === undefined) {
    throw new DrillError("harness", "fault", "a single member leaves no survivor; use two or more");
  }

  const targets = { ...selection, nodes, first, survivor };
  if (selection.role === undefined)
    return { ...targets, rationale: `${survivor.name} is left (${selection.rationale})` };

  const role = selector === "leader" ? "leader" : "follower";
  return { ...targets, rationale: `the ${role} ${survivor.name} is left` };
}

/**
 * Extra time for the surviving leader to step down, on top of two election timeouts (go.etcd.io/raft v3.6.0, raft.go,
 * MsgCheckQuorum). It must be short, because the runbook starts after three election timeouts without service, and then
 * stops the survivor.
 */
const STEP_DOWN_MARGIN_MS = 400;
/** Extra time to step down for a survivor that was paused and must process its backlog first. */
const PAUSED_STEP_DOWN_MARGIN_MS = 2400;
const STATUS_TIMEOUT_MS = 500;

function quorumLossSymptoms(marginMs: number): Readonly<Record<string, Probe<MajorityTargets>>> {
  return {
    "survivor-has-no-leader": async ({ survivor }, context) =>
      eventually(context, maxElectionMs(context, marginMs), async () => probeNoLeader(survivor, context)),
    "survivor-answers-no-linearizable-read": async ({ survivor }, { cluster, when }) => {
      await using client = cluster.openClient(survivor.name, replyTimeoutOf(when));
      return observeNotAcknowledged(await client.get(PROBE_KEY), "a read");
    },
    "survivor-acknowledges-no-write": async ({ survivor }, context) => rejectsWrites(survivor, context),
  };
}

async function probeNoLeader({ name }: ClusterNode, { cluster }: ProbeContext): Promise<Observation> {
  const { answered, leaderId, memberId, reason } = await cluster.status(name, { timeoutMs: STATUS_TIMEOUT_MS });
  if (!answered || memberId === null) {
    return { seen: null, detail: `${name} does not answer (${reason ?? "in part only"})` };
  }
  if (leaderId === null) return { seen: true, detail: `${name} answers and has no leader` };
  return { seen: false, detail: `${name} names ${leaderId} as its leader` };
}

/**
 * How many entries the paused survivor must fall behind. This is more than the 512 messages that can wait in its
 * sockets (`maxInflightMsgs` in server/etcdserver/raft.go), but not so many that it stalls for seconds.
 */
const MIN_LAG_ENTRIES = 700n;

/** How long the survivor may be paused. It falls far enough behind in 3 s with the workload, or 7 s without it. */
const MAX_PAUSE_MS = 30_000;

/** The key that shows whether the survivor is behind. The workload does not use it. */
const LAG_PROBE_KEY = "drillbook/witness/left-behind";

interface SurvivorLagSteps {
  /** Pauses the survivor until it lags far enough. */
  pause(): Promise<void>;
  resume(): Promise<void>;
  /** Whether the survivor lacks a test write. Before the fault, writes one now; after it, uses that from `pause`. */
  observe(when: ProbeContext["when"]): Promise<Observation>;
}

/** Returns the steps that make the survivor lag behind `runningPeer`. Nothing happens until they are called. */
export function survivorLagSteps(
  { machine, name, process }: ClusterNode,
  runningPeer: ClusterNode,
  { cluster, run }: ClusterRun,
): SurvivorLagSteps {
  let ackedRevision: string | null = null;
  const writeThroughPeer = async (value: string): Promise<void> => {
    await using client = cluster.openClient(runningPeer.name, { timeoutMs: REPLY_TIMEOUT_MS });
    const { outcome, revision } = await client.put(LAG_PROBE_KEY, `${run.runId}/${value}`);
    if (outcome === "acknowledged") ackedRevision = revision;
  };
  return {
    pause: async () => {
      await machine.signal(process, "SIGSTOP", "fault");
      let appliedIndexAtPause: bigint | undefined;
      await waitUntil(run, MAX_PAUSE_MS, async () => {
        const { appliedIndex } = await cluster.status(runningPeer.name, { timeoutMs: REPLY_TIMEOUT_MS });
        // The status query failed; try again at the next poll.
        if (appliedIndex === null) return false;
        appliedIndexAtPause ??= BigInt(appliedIndex);
        return BigInt(appliedIndex) - appliedIndexAtPause >= MIN_LAG_ENTRIES;
      });
      await writeThroughPeer("while it hangs");
    },
    resume: async () => machine.signal(process, "SIGCONT", "fault"),
    observe: async (when) => {
      if (when === "before") await writeThroughPeer(when);
      if (ackedRevision === null) return { seen: null, detail: `nothing was acknowledged through ${runningPeer.name}` };
      const targetRevision = BigInt(ackedRevision);
      let revision = null as string | null;
      // Before the fault, wait for the write to replicate. After the fault there is no leader, so waiting is pointless.
      const hasCaughtUp = await waitUntil(run, when === "before" ? REPLY_TIMEOUT_MS : 0, async () => {
        ({ revision } = await cluster.status(name, { timeoutMs: REPLY_TIMEOUT_MS }));
        return revision !== null && BigInt(revision) >= targetRevision;
      });
      const detail = `${runningPeer.name} acknowledged revision ${targetRevision}; ${name} is at ${revision ?? "an unknown one"}`;
      return { seen: revision === null ? null : !hasCaughtUp, detail };
    },
  };
}
