/** Sudden, permanent loss of a majority: either its data is gone or its machines stay off. */
import { join } from "node:path";
import { DrillError } from "../core/index.ts";
import { leaderAndReplacements, survivorAndReplacements, type ClusterNode } from "../system/index.ts";
import {
  defineFault,
  type FaultDefinition,
  type Observation,
  type ProbeContext,
  type FaultContext,
  type Fault,
} from "./define-fault.ts";
import { leftBehind, type LeftBehind } from "./left-behind.ts";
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
        const then = node === first ? " (which comes back at the end of the drill)" : "";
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
