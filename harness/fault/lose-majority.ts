/** Sudden, permanent loss of a majority: either its data is gone or its machines stay off. */
import { join } from "node:path";
import { DrillError } from "../core/index.ts";
import { leaderAndReplacements, survivorAndReplacements, type ClusterNode } from "../system/index.ts";
import {
  defineFault,
  type Fault,
  type FaultContext,
  type FaultDefinition,
  type Observation,
  type ProbeContext,
} from "./define-fault.ts";
import {
  ANSWERS_WITHIN_MS,
  eventually,
  isThere,
  notAcknowledged,
  noWriteThrough,
  PROBE_KEY,
  processesGone,
} from "./probes.ts";
import { killAll } from "./steps.ts";
import { chooseTarget, electedWithinMs, membersOf, type ChosenTargets } from "./targets.ts";

export interface LoseMajorityOptions {
  /**
   * The surviving member, by its role when the fault is armed. `stalest` is a follower that is paused first and misses some
   * writes.
   */
  readonly survivor: "leader" | "a-follower" | "stalest";
}

const SURVIVES: Readonly<Record<LoseMajorityOptions["survivor"], string>> = {
  leader: "the leader survives",
  "a-follower": "a follower survives",
  stalest: "a follower survives, which hung before and lacks what was acknowledged meanwhile",
};

/** Kills a majority of the members, the survivor not among them, and destroys their data. */
export function loseMajority({ survivor: word }: LoseMajorityOptions): Fault {
  const isStalest = word === "stalest";
  const noQuorum = withoutQuorum(isStalest ? STEPS_DOWN_AFTER_HANGING_LATE_MS : STEPS_DOWN_LATE_MS);
  const fault = defineFault<LostWithData>({
    id: "lose-majority-for-good",
    effect: `a majority of the members is killed and its data destroyed; ${SURVIVES[word]}`,
    choose: async (context) => {
      const lost = majorityWithout(isStalest ? "a-follower" : word, context);
      const { first, survivor } = lost;
      const configuration = await first.machine.readFile(first.configuration);
      return { ...lost, configuration, behind: isStalest ? leftBehind(survivor, first, context) : null };
    },
    touches: ({ behind, first, nodes, survivor }) => [
      ...nodes.map((node) => {
        const then = node === first ? " (a copy is kept, to check that old data cannot rejoin)" : "";
        return `${node.name}: kills ${node.process}, deletes /${node.dataDir}${then}`;
      }),
      ...(behind === null ? [] : [`${survivor.name}: stops ${survivor.process} (SIGSTOP) until the others are gone`]),
    ],
    // Only moved aside, since drill/old-data.ts restores it at the end.
    oldData: ({ configuration, first: { name } }) => ({
      kind: "set-aside",
      node: name,
      setAsideAs: AWAY,
      configuration,
    }),
    inject: async ({ behind, first, nodes }) => {
      await behind?.hang();
      await killAll(nodes);
      await behind?.goOn();
      await Promise.all(
        nodes.map(async (node) => {
          const { dataDir, machine } = node;
          return node === first ? machine.setAside(dataDir, AWAY) : machine.remove(dataDir);
        }),
      );
    },
    symptoms: {
      ...noQuorum,
      "data-folders-are-gone": async ({ nodes }) => {
        const folders = nodes.map(folderOf);
        const left = folders.filter(isThere);
        return left.length === 0
          ? { seen: true, detail: `none of ${folders.join(", ")} is there` }
          : { seen: false, detail: `still there: ${left.join(", ")}` };
      },
      ...(isStalest && {
        "survivor-lacks-what-was-acknowledged": async (lost, context) => {
          // Entries can still arrive until it has lost its leader.
          await noQuorum["survivor-has-no-leader"]?.(lost, context);
          return lost.behind?.look(context.when) ?? { seen: null, detail: "" };
        },
      }),
    },
  });
  const recoveryPoint = { kind: "survivor-commit", description: "what the survivor had committed" } as const;
  return {
    ...fault,
    drillDefaults: { roles: survivorAndReplacements, detection: { kind: "no-member-serves" }, recoveryPoint },
    ...(word === "leader" && { foreseenRoles: leaderAndReplacements }),
  };
}

/**
 * Kills a majority and keeps its disks. Unlike a power loss, SIGKILL preserves the page cache. The members cannot start until
 * the old-data phase (drill/old-data.ts).
 */
export function majorityGoesDark({ survivor }: { readonly survivor: "leader" | "a-follower" }): Fault {
  return defineFault<LostMajority>({
    id: "majority-goes-dark",
    effect: `a majority of the machines goes dark with their disks as they are, and comes back when all is over; ${survivor === "leader" ? "the leader" : "a follower"} is left`,
    nothingToStart: "what stopped is on dark machines, where nobody can start it",
    choose: (context) => majorityWithout(survivor, context),
    touches: ({ nodes }) =>
      nodes.map(
        ({ name, process }) => `${name}: kills ${process}, which comes back with its data at the end of the drill`,
      ),
    oldData: ({ nodes }) => ({ kind: "in-place", nodes: nodes.map(({ name }) => name) }),
    inject: async ({ nodes }) => killAll(nodes),
    symptoms: { ...withoutQuorum(STEPS_DOWN_LATE_MS), "target-processes-are-gone": processesGone },
  });
}

const AWAY = "lost-data";

interface LostMajority extends ChosenTargets {
  readonly survivor: ClusterNode;
  readonly first: ClusterNode;
}

interface LostWithData extends LostMajority {
  /** Of the first one, when the fault was armed. */
  readonly configuration: string;
  /** Null unless the survivor must be stale. */
  readonly behind: LeftBehind | null;
}

/**
 * The first members, except the survivor, whose loss breaks quorum.
 * @throws DrillError `harness` for a single-member cluster.
 */
function majorityWithout(word: "leader" | "a-follower", context: FaultContext): LostMajority {
  const { node: survivor, role } = chooseTarget(word, context);
  const members = membersOf(context.cluster);
  const quorum = Math.floor(members.length / 2) + 1;
  const nodes = members.filter((node) => node !== survivor).slice(0, members.length - quorum + 1);
  const [first] = nodes;
  if (first === undefined)
    throw new DrillError("harness", "fault", "of one member none can be lost and one survive; use two or more");
  return {
    nodes,
    first,
    survivor,
    role,
    chosen: `the ${word === "leader" ? word : "follower"} ${survivor.name} is left`,
  };
}

/**
 * A leader checks its quorum once per election timeout, so it steps down within two (go.etcd.io/raft v3.6.0, raft.go,
 * tickHeartbeat and MsgCheckQuorum). The wait must end before the alert at three, because the runbook stops the survivor.
 */
const STEPS_DOWN_LATE_MS = 400;
/** A paused survivor drains its backlog first. Its drill alerts later. */
const STEPS_DOWN_AFTER_HANGING_LATE_MS = 2400;
const VIEW_TIMEOUT_MS = 500;

function withoutQuorum(lateMs: number): FaultDefinition<LostMajority>["symptoms"] {
  return {
    "survivor-has-no-leader": async ({ survivor }, context) =>
      eventually(context, electedWithinMs(context, lateMs), async () => leaderless(survivor, context)),
    "survivor-answers-no-linearizable-read": async ({ survivor }, { cluster }) => {
      await using client = cluster.openClient(survivor.name, { timeoutMs: ANSWERS_WITHIN_MS });
      return notAcknowledged(await client.get(PROBE_KEY), "a read");
    },
    "survivor-acknowledges-no-write": async ({ survivor }, context) => noWriteThrough(survivor, context),
  };
}

async function leaderless({ name }: ClusterNode, { cluster }: ProbeContext): Promise<Observation> {
  const { answered, leaderId, memberId, reason } = await cluster.view(name, { timeoutMs: VIEW_TIMEOUT_MS });
  if (!answered || memberId === null)
    return { seen: null, detail: `${name} does not answer (${reason ?? "in part only"})` };
  if (leaderId === null) return { seen: true, detail: `${name} answers and knows of no leader` };
  return { seen: false, detail: `${name} names ${leaderId} as its leader` };
}

function folderOf({ dataDir, machine }: ClusterNode): string {
  return join(machine.disk, dataDir);
}

// A stale survivor: paused while the other members keep acknowledging writes.

/**
 * Must exceed the 512 messages that can wait in the paused member's sockets (`maxInflightMsgs` in server/etcdserver/raft.go). A
 * much larger backlog would stall it for seconds.
 */
const LAG_ENTRIES = 700n;

/** Takes 3 s with the workload, 7 s with probes only. */
const HANGS_AT_MOST_MS = 30_000;

/** Outside the workload's keys. */
const KEY = "drillbook/witness/left-behind";

const POLL_MS = 50;

interface LeftBehind {
  /** Pauses the survivor until it lags far enough. */
  hang(): Promise<void>;
  goOn(): Promise<void>;
  /** Before: whether it lacks what is written now. After: whether it lacks what was acknowledged while it hung. */
  look(when: "before" | "after"): Promise<Observation>;
}

/** Changes nothing yet. `other` is a member that keeps running. */
export function leftBehind(
  { machine, name, process }: ClusterNode,
  other: ClusterNode,
  { cluster, run }: Pick<FaultContext, "cluster" | "run">,
): LeftBehind {
  const { clock, runId, signal } = run;
  let acknowledged: string | null = null;
  const write = async (value: string): Promise<void> => {
    await using client = cluster.openClient(other.name, { timeoutMs: ANSWERS_WITHIN_MS });
    const { outcome, revision } = await client.put(KEY, `${runId}/${value}`);
    if (outcome === "acknowledged") acknowledged = revision;
  };
  return {
    hang: async () => {
      await machine.signal(process, "SIGSTOP", "fault");
      const untilMs = clock.nowMs() + HANGS_AT_MOST_MS;
      for (let from: bigint | null = null; clock.nowMs() < untilMs; await clock.sleep(POLL_MS, signal)) {
        const { appliedIndex } = await cluster.view(other.name, { timeoutMs: ANSWERS_WITHIN_MS });
        // A failed query is neither progress nor a baseline.
        if (appliedIndex === null) continue;
        from ??= BigInt(appliedIndex);
        if (BigInt(appliedIndex) - from >= LAG_ENTRIES) break;
      }
      await write("while it hangs");
    },
    goOn: async () => machine.signal(process, "SIGCONT", "fault"),
    look: async (when) => {
      if (when === "before") await write(when);
      if (acknowledged === null) return { seen: null, detail: `nothing was acknowledged through ${other.name}` };
      // Before the fault the write arrives shortly. Afterwards there is no leader to send it.
      for (const untilMs = clock.nowMs() + (when === "before" ? ANSWERS_WITHIN_MS : 0); ;) {
        const { revision } = await cluster.view(name, { timeoutMs: ANSWERS_WITHIN_MS });
        const has = revision !== null && BigInt(revision) >= BigInt(acknowledged);
        const detail = `revision ${acknowledged} was acknowledged through ${other.name}; ${name} is at ${revision ?? "none that it tells"}`;
        if (has || clock.nowMs() >= untilMs) return { seen: revision === null ? null : !has, detail };
        await clock.sleep(POLL_MS, signal);
      }
    },
  };
}
