/**
 * What the members say of the cluster: on which nodes they are, which may be others than at the start, and what is wrong. No flaw
 * means: they are one cluster, complete and agreed. Live waiting and judging both ask here, so that they cannot differ. Pure.
 */
import {
  HARNESS_STOOD_STILL,
  type ClusterProbeEntry,
  type JudgementPlan,
  type LedgerEntry,
  type ListedMember,
  type LoopLagEntry,
  type MemberView,
  type NodeEntry,
  type ProcessorWaitEntry,
  type SteadyStatePlan,
  type UnsupportedFeatures,
} from "../ledger/index.ts";

/** What the members must be. */
export interface ClusterExpectation extends SteadyStatePlan {
  /** The nodes of the members, as these list them (`memberNodes`). */
  readonly nodes: readonly string[];
  /** What no member of this store tells. */
  readonly unsupported: UnsupportedFeatures;
}

/**
 * Everything that a cluster probe shows to be wrong, one sentence each. What a member that answers left out is not among
 * it (see `notTold`); that it knows of no leader is. A hash that is absent or not comparable is no flaw, and no proof either.
 */
export function clusterFlaws(probe: ClusterProbeEntry, expected: ClusterExpectation): readonly string[] {
  const flaws: string[] = [];
  const views = new Map(probe.views.map((view) => [view.node, view]));
  const answers: MemberView[] = [];
  for (const node of expected.nodes) {
    const view = views.get(node);
    if (view?.answered === true) answers.push(view);
    else flaws.push(`${node} does not answer${view?.reason === null || view === undefined ? "" : `: ${view.reason}`}`);
  }
  for (const view of probe.views) {
    if (view.answered && !expected.nodes.includes(view.node)) flaws.push(`${view.node} answers and is no member`);
  }
  const [first] = answers;
  if (first === undefined) return flaws;
  for (const view of answers) flaws.push(...viewFlaws(view, expected));
  const listed = Math.max(...answers.map((view) => view.members?.length ?? 0));
  if (listed > expected.nodes.length) flaws.push(`${listed - expected.nodes.length} listed member(s) are on no node`);
  if (!same(answers.map((view) => view.clusterId))) flaws.push("members report different cluster ids");
  if (!same(answers.map((view) => (view.members === null ? null : listText(view.members))))) {
    flaws.push("members have different member lists");
  }
  if (!same(answers.map((view) => view.leaderId))) flaws.push("members name different leaders");
  const ids = answers.map((view) => view.memberId).filter((id) => id !== null);
  if (new Set(ids).size !== ids.length) flaws.push("two nodes answer as the same member");
  flaws.push(...hashFlaws(answers));
  return flaws;
}

/**
 * What the members that answered left out, one sentence each. A look with any of it is not good, since it does not show
 * that all is well; and it is not bad, since it shows nothing to be wrong.
 */
export function notTold(
  probe: ClusterProbeEntry,
  { unsupported, nodes }: Pick<ClusterExpectation, "unsupported" | "nodes">,
): readonly string[] {
  return probe.views.flatMap((view) => {
    if (!view.answered || !nodes.includes(view.node)) return [];
    const missing = [
      ...(view.clusterId === null && unsupported["cluster-id"] === undefined ? ["its cluster id"] : []),
      ...(view.memberId === null ? ["its own id"] : []),
      ...(view.alarms === null && unsupported.alarms === undefined ? ["its alarms"] : []),
      ...(view.members === null ? ["its member list"] : []),
    ];
    return missing.map((what) => `${view.node} does not tell ${what}`);
  });
}

/** Whether all nodes gave hashes of the same revision with the same compact revision: only then are they evidence. */
export function hashesAreComparable(probe: ClusterProbeEntry, nodes: readonly string[]): boolean {
  const grounds = nodes.map((node) => groundOf(probe.views.find((view) => view.node === node)));
  return grounds.every((ground) => ground !== null && ground === grounds[0]);
}

/** What is wrong with what one member says by itself. */
function viewFlaws(view: MemberView, { unsupported, voters }: ClusterExpectation): readonly string[] {
  const { node, members } = view;
  const flaws: string[] = [];
  // A leader is told in one answer with the ids: where these are missing, so may the leader be.
  const hasId = view.clusterId !== null || unsupported["cluster-id"] !== undefined;
  if (view.leaderId === null && hasId && view.memberId !== null) flaws.push(`${node} knows of no leader`);
  if (view.alarms !== null && view.alarms.length > 0) flaws.push(`${node} has alarms: ${view.alarms.join(", ")}`);
  if (members === null) return flaws;
  if (members.length !== voters) flaws.push(`${node} lists ${members.length} members, not ${voters}`);
  const learners = members.filter((member) => member.isLearner);
  if (learners.length > 0) flaws.push(`${node} lists ${learners.length} learner(s)`);
  const isNamed = unsupported["member-names"] === undefined;
  const unstarted = members.filter((member) => isNamed && member.name === "");
  if (unstarted.length > 0) flaws.push(`${node} lists ${unstarted.length} member(s) that never started`);
  const ids = new Set(members.map((member) => member.memberId));
  if (ids.size !== members.length) flaws.push(`${node} lists the same member id twice`);
  if (view.memberId !== null && !ids.has(view.memberId)) flaws.push(`${node} is not in its own member list`);
  if (view.leaderId !== null && !ids.has(view.leaderId)) flaws.push(`the leader that ${node} names is not in its list`);
  return flaws;
}

/** Comparable hashes must be equal; each pair counts, also when a third member's is missing. */
function hashFlaws(views: readonly MemberView[]): readonly string[] {
  const byGround = new Map<string, Set<string>>();
  for (const view of views) {
    const ground = groundOf(view);
    if (ground === null || view.stateHash === null) continue;
    byGround.set(ground, (byGround.get(ground) ?? new Set<string>()).add(view.stateHash.hash));
  }
  return [...byGround.values()].some((hashes) => hashes.size > 1)
    ? ["members hold different data (hashes of the same revision differ)"]
    : [];
}

function groundOf(view: MemberView | undefined): string | null {
  const hash = view?.stateHash ?? null;
  return hash === null ? null : `${hash.revision}/${hash.compactRevision}`;
}

function listText(members: readonly ListedMember[]): string {
  const lines = members.map((member) =>
    JSON.stringify([
      member.memberId,
      member.name,
      member.peerUrls.toSorted(),
      member.clientUrls.toSorted(),
      member.isLearner,
    ]),
  );
  return lines.sort().join("\n");
}

/** Whether all are equal. What a member did not say is no difference. */
function same(values: readonly (string | null)[]): boolean {
  return new Set(values.filter((value) => value !== null)).size <= 1;
}

/** A node, where its member is listed, and whether it had one at the start. */
export type NodePlace = Pick<NodeEntry, "node" | "peerUrl" | "startsAs">;

/** The nodes on record, in the order in which they were made. */
export function nodePlaces(entries: readonly LedgerEntry[]): readonly NodePlace[] {
  const places = new Map<string, NodePlace>();
  for (const entry of entries) if (entry.kind === "node" && !places.has(entry.node)) places.set(entry.node, entry);
  return [...places.values()];
}

/** The nodes that had a member at the start. */
export function startingNodes(places: readonly NodePlace[]): readonly string[] {
  return places.filter((place) => place.startsAs === "member").map((place) => place.node);
}

/**
 * The nodes of all members that anybody lists: by the peer URL, or because the node's own member says that it is one of the
 * list (a wrong URL in the list must not take a member out of judgement). Null when nobody told a list.
 */
export function memberNodes(views: readonly MemberView[], places: readonly NodePlace[]): readonly string[] | null {
  const listed = views.flatMap((view) => (view.answered ? (view.members ?? []) : []));
  if (listed.length === 0) return null;
  const urls = new Set(listed.flatMap((member) => member.peerUrls));
  const ids = new Set(listed.map((member) => member.memberId));
  const ownIds = new Map(views.map((view) => [view.node, view.memberId]));
  return places
    .filter(({ node, peerUrl }) => urls.has(peerUrl) || ids.has(ownIds.get(node) ?? ""))
    .map((place) => place.node);
}

/** The members' nodes by the last look that told a list; those of the start where none did. */
export function memberNodesAfter(looks: readonly ClusterProbeEntry[], places: readonly NodePlace[]): readonly string[] {
  for (const look of looks.toReversed()) {
    const nodes = provesNothing(look) ? null : memberNodes(look.views, places);
    if (nodes !== null) return nodes;
  }
  return startingNodes(places);
}

// Where the harness could not see well: its own loops were late, the members waited for processors, or no probe looked.
//
// A recovery interval is true by construction, however late the loops were: its low end is when a probe was sent that failed, its high end
// when an answer was seen, and a standstill between the two only widens it. What a standstill can hide is a relapse between two looks.

/** Whether the harness's own standstill is all that a probe shows. */
export function provesNothing(entry: LedgerEntry): boolean {
  return (
    (entry.kind === "service-probe" && entry.ok === null) ||
    (entry.kind === "cluster-probe" && entry.views.some((view) => view.reason === HARNESS_STOOD_STILL))
  );
}

/** The lag over a span of the run's clock. */
export interface LoopLag {
  /** The longest; null when there is no entry for any of the span. */
  readonly maxMs: number | null;
  /** The longest stretch of the span that no entry covers. */
  readonly uncoveredMs: number;
}

/** The lag of a loop between two instants. */
export function loopLag(
  entries: readonly LedgerEntry[],
  loop: LoopLagEntry["loop"],
  span: { readonly fromMs: number; readonly untilMs: number },
): LoopLag {
  const { fromMs, untilMs } = span;
  let maxMs: number | null = null;
  let coveredUntilMs = fromMs;
  let uncoveredMs = 0;
  for (const entry of entries) {
    if (entry.kind !== "loop-lag" || entry.loop !== loop || entry.atMs < fromMs || entry.sinceMs > untilMs) continue;
    maxMs = Math.max(maxMs ?? 0, entry.maxLagMs);
    uncoveredMs = Math.max(uncoveredMs, entry.sinceMs - coveredUntilMs);
    coveredUntilMs = Math.max(coveredUntilMs, entry.atMs);
  }
  return { maxMs, uncoveredMs: Math.max(uncoveredMs, untilMs - coveredUntilMs) };
}

/** A stretch of the run's clock. */
export interface Span {
  readonly fromMs: number;
  readonly untilMs: number;
}

/**
 * How long a thread of a member that was ready to run waited for a processor: the mean of the worst second within a span. Null when nobody measured
 * then, or no member was found in the whole run.
 */
export function processorWaitMs(entries: readonly ProcessorWaitEntry[], { fromMs, untilMs }: Span): number | null {
  if (entries.every(({ turns }) => turns === 0)) return null;
  const waitsMs = entries
    .filter(({ atMs, sinceMs }) => atMs >= fromMs && sinceMs <= untilMs)
    .map(({ turns, waitedMs }) => waitedMs / Math.max(1, turns));
  return waitsMs.length === 0 ? null : Math.max(...waitsMs);
}

/** The longest stretch in which a stream of probes did not look, beyond the period at which it is meant to. */
export interface Unwatched {
  readonly longestMs: number;
  /** Whose stream it was: a node, or null for the looks at the whole cluster. */
  readonly node: string | null;
}

/** The longest such stretch of any stream between two instants. Probes that prove nothing are no looks. */
export function longestUnwatched(
  entries: readonly LedgerEntry[],
  plan: Pick<JudgementPlan, "serviceProbe" | "clusterProbe">,
  span: { readonly nodes: readonly string[]; readonly fromMs: number; readonly untilMs: number },
): Unwatched {
  const looks = new Map<string | null, number[]>([...span.nodes, null].map((node) => [node, []]));
  for (const entry of entries) {
    if (entry.kind !== "service-probe" && entry.kind !== "cluster-probe") continue;
    if (entry.sentAtMs < span.fromMs || entry.sentAtMs > span.untilMs || provesNothing(entry)) continue;
    looks.get(entry.kind === "service-probe" ? entry.node : null)?.push(entry.sentAtMs);
  }
  let longest: Unwatched = { longestMs: 0, node: null };
  for (const [node, sentAtMs] of looks) {
    const { periodMs } = node === null ? plan.clusterProbe : plan.serviceProbe;
    let lookedAtMs = span.fromMs;
    for (const nextMs of [...sentAtMs.sort((a, b) => a - b), span.untilMs]) {
      const missedMs = nextMs - lookedAtMs - periodMs;
      if (missedMs > longest.longestMs) longest = { longestMs: missedMs, node };
      lookedAtMs = nextMs;
    }
  }
  return longest;
}
