/** Evaluates cluster probes. The drill and the judge share this code, so that they cannot disagree. */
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

export interface ClusterExpectation extends SteadyStatePlan {
  readonly nodes: readonly string[];
  readonly unsupported: UnsupportedFeatures;
}

/** A missing leader is a flaw. Other missing fields and incomparable hashes are not. */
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

/** A probe with missing fields is neither good nor bad. */
export function missingFields(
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

/** Hashes are comparable only at the same revision and compact revision. */
export function hashesAreComparable(probe: ClusterProbeEntry, nodes: readonly string[]): boolean {
  const grounds = nodes.map((node) => hashRevisions(probe.views.find((view) => view.node === node)));
  return grounds.every((ground) => ground !== null && ground === grounds[0]);
}

function viewFlaws(view: MemberView, { unsupported, voters }: ClusterExpectation): readonly string[] {
  const { node, members } = view;
  const flaws: string[] = [];
  // The leader comes in the same reply as the ids, so it can be missing with them.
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

/** Compares pairs, so that one missing hash cannot hide a mismatch. */
function hashFlaws(views: readonly MemberView[]): readonly string[] {
  const byGround = new Map<string, Set<string>>();
  for (const view of views) {
    const ground = hashRevisions(view);
    if (ground === null || view.stateHash === null) continue;
    byGround.set(ground, (byGround.get(ground) ?? new Set<string>()).add(view.stateHash.hash));
  }
  return [...byGround.values()].some((hashes) => hashes.size > 1)
    ? ["members hold different data (hashes of the same revision differ)"]
    : [];
}

function hashRevisions(view: MemberView | undefined): string | null {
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

/** Ignores missing values. */
function same(values: readonly (string | null)[]): boolean {
  return new Set(values.filter((value) => value !== null)).size <= 1;
}

export type NodePlace = Pick<NodeEntry, "node" | "peerUrl" | "startsAs">;

export function nodePlaces(entries: readonly LedgerEntry[]): readonly NodePlace[] {
  const places = new Map<string, NodePlace>();
  for (const entry of entries) if (entry.kind === "node" && !places.has(entry.node)) places.set(entry.node, entry);
  return [...places.values()];
}

export function startingNodes(places: readonly NodePlace[]): readonly string[] {
  return places.filter((place) => place.startsAs === "member").map((place) => place.node);
}

/** Matches by peer URL or member id, so that a wrong URL cannot hide a member. Null without a member list. */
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

/** Falls back to the starting nodes. */
export function memberNodesAfter(looks: readonly ClusterProbeEntry[], places: readonly NodePlace[]): readonly string[] {
  for (const look of looks.toReversed()) {
    const nodes = provesNothing(look) ? null : memberNodes(look.views, places);
    if (nodes !== null) return nodes;
  }
  return startingNodes(places);
}

// Blind spots: a harness stall only widens the recovery interval, but it can hide a relapse between two probes.

export function provesNothing(entry: LedgerEntry): boolean {
  return (
    (entry.kind === "service-probe" && entry.ok === null) ||
    (entry.kind === "cluster-probe" && entry.views.some((view) => view.reason === HARNESS_STOOD_STILL))
  );
}

export interface LoopLag {
  /** Null if no entry covers the span. */
  readonly maxMs: number | null;
  /** The longest stretch of the span that no entry covers. */
  readonly uncoveredMs: number;
}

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

export interface Span {
  readonly fromMs: number;
  readonly untilMs: number;
}

/** The members' mean run-queue wait in the worst second of the span; null if not measured. */
export function processorWaitMs(entries: readonly ProcessorWaitEntry[], { fromMs, untilMs }: Span): number | null {
  if (entries.every(({ turns }) => turns === 0)) return null;
  const waitsMs = entries
    .filter(({ atMs, sinceMs }) => atMs >= fromMs && sinceMs <= untilMs)
    .map(({ turns, waitedMs }) => waitedMs / Math.max(1, turns));
  return waitsMs.length === 0 ? null : Math.max(...waitsMs);
}

/** The longest gap between probes, minus their period. */
export interface Unwatched {
  readonly longestMs: number;
  /** Null for cluster probes. */
  readonly node: string | null;
}

/** Probes during a harness stall count as gaps. */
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
