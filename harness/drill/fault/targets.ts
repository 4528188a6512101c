/** Resolves selectors such as `leader` to nodes just before the injection. If several match, the run's seed picks one. */
import { z } from "zod";
import type { Cluster } from "../../sandbox/cluster/index.ts";
import { DrillError, formatMs, type Random, type RunContext } from "../../core/index.ts";
import type { MemberStatus } from "../../ledger/index.ts";
import { nodeNamed, type ClusterNode } from "../../sandbox/store/index.ts";
import {
  TARGET_SELECTORS,
  type ChosenTargets,
  type FaultContext,
  type FaultPlatform,
  type SingleTarget,
  type Targets,
  type TargetSelector,
} from "./fault.ts";

const namesSchema = z.array(z.string()).min(1);
export const TARGETS_SCHEMA = z.union([z.enum(TARGET_SELECTORS), z.strictObject({ nodes: namesSchema })]);
export const ONE_NODE_SCHEMA = z.strictObject({ nodes: namesSchema.max(1) });
export const SINGLE_TARGET_SCHEMA = z.union([z.enum(["one", "leader", "a-follower"]), ONE_NODE_SCHEMA]);

/** Whether a selector picks members by who leads. */
export function refersToLeader(selector: unknown): boolean {
  return ["leader", "a-follower", "followers", "stalest"].includes(selector as string);
}

/** How many members the fault does not hit. */
export function countSpared(targets: Targets, { memberNames }: FaultPlatform): number {
  if (typeof targets === "object") return memberNames.filter((name) => !targets.nodes.includes(name)).length;

  return memberNames.length - countOf(targets, memberNames.length);
}

/** Whether the members that the fault does not hit are a majority. */
export function leavesQuorum(targets: Targets, platform: FaultPlatform): boolean {
  return countSpared(targets, platform) > platform.memberNames.length / 2;
}

/** Whether some members remain without the targets, but too few for a quorum. */
export function leavesMinority(targets: Targets, platform: FaultPlatform): boolean {
  return countSpared(targets, platform) > 0 && !leavesQuorum(targets, platform);
}

/** How many of the members the targets are. */
export function extentOf(targets: Targets, platform: FaultPlatform): "all" | "majority" | "minority" {
  if (leavesQuorum(targets, platform)) return "minority";
  return leavesMinority(targets, platform) ? "majority" : "all";
}

function countOf(selector: TargetSelector, members: number): number {
  const majority = Math.floor(members / 2) + 1;
  const counts = { one: 1, leader: 1, "a-follower": 1, followers: members - 1, minority: members - majority, majority };

  return selector === "all" ? members : counts[selector];
}

/** The one node that a fault hits, for faults that hit exactly one. */
export interface ChosenTarget extends ChosenTargets {
  readonly node: ClusterNode;
}

/** What is needed to choose the nodes that a fault hits. */
export interface TargetContext extends Pick<FaultContext, "statuses"> {
  /** As in `FaultContext`. @internal */
  readonly chosenMember?: string | undefined;
  readonly cluster: Pick<Cluster, "nodes" | "workers">;
  readonly run: Pick<RunContext, "random">;
}

/** Describes for the report which members a fault hits, what it does to them, and for how long. */
export function effectOf(
  targets: Targets,
  effect: string,
  temporary: { readonly forMs: number } | null = null,
): string {
  const duration = temporary === null ? "" : `, for ${formatMs(temporary.forMs)}`;
  const subject = typeof targets === "string" ? `${targets} of the members` : describeTargets(targets);

  return `${subject}: ${effect}${duration}`;
}

/** Formats the members that a fault hits for messages: a selector such as `leader`, or their names. */
export function describeTargets(targets: Targets): string {
  return typeof targets === "string" ? targets : targets.nodes.join(", ");
}

/**
 * Resolves a selector or node names to nodes. A selector matches only members that respond, never spare machines.
 * @throws DrillError `harness` if nothing matches or a named node does not exist.
 */
export function chooseTargets(targets: Targets, context: TargetContext): ChosenTargets {
  const { chosenMember, cluster, run, statuses } = context;
  const { nodes, workers = [] } = cluster;
  if (typeof targets !== "string") {
    return {
      nodes: targets.nodes.map((name) => nodeNamed([...nodes, ...workers], name)),
      rationale: `${describeTargets(targets)}, by name`,
      isByName: true,
    };
  }

  if (targets === "one" && chosenMember !== undefined) {
    return { nodes: [nodeNamed(nodes, chosenMember)], rationale: "one, as requested" };
  }

  const members = statuses
    .filter((status) => status.answered && status.memberId !== null)
    .toSorted((a, b) => (a.node < b.node ? -1 : 1));

  const { count, candidates } = candidatesOf(targets, members);
  if (count < 1 || candidates.length < count) {
    throw new DrillError("harness", "fault", `${targets} matches no member: ${members.length} members answer`);
  }

  const pickedStatuses = new Set(shuffle(candidates, run.random.fork("targets")).slice(0, count));
  const names = candidates.filter((status) => pickedStatuses.has(status)).map(({ node }) => node);
  const seedNote = candidates.length > count ? ", which the seed chose" : "";
  const rationale = `${targets}${seedNote}`;

  const selection = { nodes: names.map((name) => nodeNamed(nodes, name)), rationale };
  const [node] = selection.nodes;
  const isChosenByRole = node !== undefined && (targets === "leader" || targets === "a-follower");

  return isChosenByRole ? { ...selection, role: { node, selector: targets } } : selection;
}

/** Resolves a selector to a single node. @throws DrillError `harness` unless exactly one node matches. */
export function chooseTarget(target: SingleTarget, context: TargetContext): ChosenTarget {
  const selection = chooseTargets(target, context);
  const [node] = selection.nodes;
  if (node !== undefined && selection.nodes.length === 1) return { ...selection, node };

  const message = `expected one target, got ${selection.nodes.length} (${describeTargets(target)})`;
  throw new DrillError("harness", "fault", message);
}

const STATUS_TIMEOUT_MS = 1000;

/** Queries each node's current status. */
export async function statusesOf(
  nodes: readonly ClusterNode[],
  { cluster }: Pick<FaultContext, "cluster">,
  options: Partial<Parameters<Cluster["status"]>[1]> = {},
): Promise<readonly MemberStatus[]> {
  return Promise.all(nodes.map(async ({ name }) => cluster.status(name, { timeoutMs: STATUS_TIMEOUT_MS, ...options })));
}

/** Checks that the node to hit is still the leader, or still a follower. @throws DrillError `environment` if not. */
export async function assertRoleUnchanged({ role }: ChosenTargets, { cluster }: FaultContext): Promise<void> {
  if (role === undefined) return;

  const { node, selector } = role;
  const status = await cluster.status(node.name, { timeoutMs: STATUS_TIMEOUT_MS });
  if (status.answered && claimsLeadership(status) === (selector === "leader")) return;

  const message = `${node.name} was chosen as ${selector} but its role changed before the injection; nothing was touched. Run the drill again.`;
  throw new DrillError("environment", "fault", message);
}

/** Whether the member reports itself as leader. */
export function claimsLeadership({ answered, leaderId, memberId }: MemberStatus): boolean {
  return answered && memberId !== null && memberId === leaderId;
}

/**
 * Returns how long an election or a leader's step-down may take: two election timeouts, plus `marginMs` for a slow
 * host.
 */
export function maxElectionMs({ electionTimeoutMs = 1000 }: FaultContext, marginMs: number): number {
  return 2 * electionTimeoutMs + marginMs;
}

/** Returns the members that match the selector, and how many of them to pick. */
function candidatesOf(selector: TargetSelector, members: readonly MemberStatus[]) {
  if (selector === "leader" || selector === "a-follower" || selector === "followers") {
    const leader = agreedLeader(members);
    const candidates = selector === "leader" ? [leader] : members.filter((status) => status !== leader);

    return { count: countOf(selector, members.length), candidates };
  }

  return { count: countOf(selector, members.length), candidates: members };
}

/** The leader that all members agree on. */
function agreedLeader(members: readonly MemberStatus[]): MemberStatus {
  const leader = members.find(claimsLeadership);
  if (leader !== undefined && members.every(({ leaderId }) => leaderId === leader.leaderId)) return leader;

  const reportedLeaders = members.map(({ leaderId, node }) => `${node}: ${leaderId ?? "no leader"}`).join(", ");
  const message = `the members do not agree on one leader (${reportedLeaders}); arm the fault in steady state`;
  throw new DrillError("harness", "fault", message);
}

/** Seeded Fisher-Yates shuffle. */
export function shuffle<T>(items: readonly T[], random: Random): readonly T[] {
  const result = [...items];
  for (let index = result.length - 1; index > 0; index--) {
    const swapIndex = random.integer(index + 1);
    const swapped = result[swapIndex] as T;
    result[swapIndex] = result[index] as T;
    result[index] = swapped;
  }

  return result;
}
