/** Evaluates cluster probes. The drill and the judge share this code, so that they cannot disagree. */
import { plural } from "../core/index.ts";
import {
  entriesOf,
  HARNESS_STALLED,
  type ClusterProbeEntry,
  type EntryOf,
  type JudgementPlan,
  type Ledger,
  type LedgerEntry,
  type MemberView,
  type SteadyStatePlan,
  type UnsupportedFeatures,
} from "../ledger/index.ts";

export interface ClusterExpectation extends SteadyStatePlan {
  readonly nodes: readonly string[];
  readonly unsupported: UnsupportedFeatures;
}

/** Lists the health problems in a probe. A missing leader is one; other missing fields are ignored. */
export function clusterProblems(probe: ClusterProbeEntry, expected: ClusterExpectation): readonly string[] {
  const problems: string[] = [];
  const views = new Map(probe.views.map((view) => [view.node, view]));
  const replies: MemberView[] = [];
  for (const node of expected.nodes) {
    const view = views.get(node);
    if (view?.answered === true) replies.push(view);
    else
      problems.push(`${node} does not answer${view?.reason === null || view === undefined ? "" : `: ${view.reason}`}`);
  }
  for (const view of probe.views) {
    if (view.answered && !expected.nodes.includes(view.node)) problems.push(`${view.node} answers but is not a member`);
  }
  if (replies.length === 0) return problems;
  for (const view of replies) problems.push(...viewProblems(view, expected));
  const memberCount = Math.max(...replies.map((view) => view.members?.length ?? 0));
  if (memberCount > expected.nodes.length)
    problems.push(`${plural(memberCount - expected.nodes.length, "listed member")} without a node`);
  if (!allEqual(replies.map((view) => view.clusterId))) problems.push("members report different cluster ids");
  if (!allEqual(replies.map(listText))) problems.push("members have different member lists");
  if (!allEqual(replies.map((view) => view.leaderId))) problems.push("members name different leaders");
  const ids = replies.map((view) => view.memberId).filter((id) => id !== null);
  if (new Set(ids).size !== ids.length) problems.push("two nodes answer as the same member");
  if (compareHashes(replies).differ) problems.push("members hold different data (hashes of the same revision differ)");
  return problems;
}

/** Lists the fields that members did not report. Such a probe counts as neither healthy nor unhealthy. */
export function missingFields(probe: ClusterProbeEntry, { unsupported, nodes }: ClusterExpectation): readonly string[] {
  return probe.views.flatMap((view) => {
    if (!view.answered || !nodes.includes(view.node)) return [];
    const fieldNames = [
      ...(view.clusterId === null && unsupported["cluster-id"] === undefined ? ["its cluster id"] : []),
      ...(view.memberId === null ? ["its own id"] : []),
      ...(view.alarms === null && unsupported.alarms === undefined ? ["its alarms"] : []),
      ...(view.members === null ? ["its member list"] : []),
    ];
    return fieldNames.map((field) => `${view.node} does not report ${field}`);
  });
}

/** Whether the probe has comparable hashes from all of these nodes. */
export function hashesAreComparable(probe: ClusterProbeEntry, nodes: readonly string[]): boolean {
  return compareHashes(nodes.map((node) => viewOf(probe, node) ?? { stateHash: null })).comparable;
}

/** The status of one node's member in a probe. */
export function viewOf(probe: Pick<ClusterProbeEntry, "views"> | undefined, node: string): MemberView | undefined {
  return probe?.views.find((view) => view.node === node);
}

function viewProblems(view: MemberView, { unsupported, voters }: ClusterExpectation): readonly string[] {
  const { node, members } = view;
  const problems: string[] = [];
  // A member reports its leader together with its ids. If the ids are missing too, the status is just incomplete.
  const hasId = view.clusterId !== null || unsupported["cluster-id"] !== undefined;
  if (view.leaderId === null && hasId && view.memberId !== null) problems.push(`${node} has no leader`);
  if (view.alarms !== null && view.alarms.length > 0) problems.push(`${node} has alarms: ${view.alarms.join(", ")}`);
  if (members === null) return problems;
  if (members.length !== voters) problems.push(`${node} lists ${members.length} members, not ${voters}`);
  const learners = members.filter((member) => member.isLearner);
  if (learners.length > 0) problems.push(`${node} lists ${plural(learners.length, "learner")}`);
  const hasNames = unsupported["member-names"] === undefined;
  const neverStarted = members.filter((member) => hasNames && member.name === "");
  if (neverStarted.length > 0)
    problems.push(`${node} lists ${plural(neverStarted.length, "member")} that never started`);
  const ids = new Set(members.map((member) => member.memberId));
  if (ids.size !== members.length) problems.push(`${node} lists the same member id twice`);
  if (view.memberId !== null && !ids.has(view.memberId)) problems.push(`${node} is not in its own member list`);
  if (view.leaderId !== null && !ids.has(view.leaderId))
    problems.push(`the leader that ${node} names is not in its list`);
  return problems;
}

/** Compares the hashes that share a revision and compact revision, even if some members reported no hash. */
export function compareHashes(views: readonly Pick<MemberView, "stateHash">[]): {
  differ: boolean;
  comparable: boolean;
} {
  const hashes = views.flatMap(({ stateHash }) => stateHash ?? []);
  const groups = [...Map.groupBy(hashes, (hash) => `${hash.revision}/${hash.compactRevision}`).values()];
  return {
    differ: groups.some((group) => !allEqual(group.map(({ hash }) => hash))),
    comparable: groups.length <= 1 && hashes.length === views.length,
  };
}

function listText({ members }: MemberView): string | null {
  const lines = members?.map(({ memberId, name, peerUrls, clientUrls, isLearner }) =>
    JSON.stringify([memberId, name, peerUrls.toSorted(), clientUrls.toSorted(), isLearner]),
  );
  return lines?.sort().join("\n") ?? null;
}

/** Whether all non-null values are equal. */
function allEqual(values: readonly (string | null)[]): boolean {
  return new Set(values.filter((value) => value !== null)).size <= 1;
}

export type NodeInfo = Pick<EntryOf<"node">, "node" | "peerUrl" | "startsAs">;

export function nodeInfosOf(ledger: Ledger): readonly NodeInfo[] {
  return entriesOf(ledger, "node").filter(
    ({ node }, index, entries) => entries.findIndex((other) => other.node === node) === index,
  );
}

export function startingNodes(nodeInfos: readonly NodeInfo[]): readonly string[] {
  return nodeInfos.filter((info) => info.startsAs === "member").map((info) => info.node);
}

/** The nodes of the listed members, matched by peer URL or member id. Null if no node returned a member list. */
export function memberNodes(views: readonly MemberView[], nodeInfos: readonly NodeInfo[]): readonly string[] | null {
  const listedMembers = views.flatMap((view) => (view.answered ? (view.members ?? []) : []));
  if (listedMembers.length === 0) return null;
  const urls = new Set(listedMembers.flatMap((member) => member.peerUrls));
  const ids = new Set(listedMembers.map((member) => member.memberId));
  const ownIds = new Map(views.map((view) => [view.node, view.memberId]));
  return nodeInfos
    .filter(({ node, peerUrl }) => urls.has(peerUrl) || ids.has(ownIds.get(node) ?? ""))
    .map((info) => info.node);
}

// The functions below find times when the harness stalled, and so could have missed an outage between two probes.

export function isInconclusiveProbe(entry: LedgerEntry): boolean {
  return (
    (entry.kind === "service-probe" && entry.ok === null) ||
    (entry.kind === "cluster-probe" && entry.views.some((view) => view.reason === HARNESS_STALLED))
  );
}

export interface LoopLag {
  /** Null if no entry covers the span. */
  readonly maxMs: number | null;
  /** The longest stretch of the span that no entry covers. */
  readonly uncoveredMs: number;
}

export function loopLag(entries: readonly LedgerEntry[], loop: EntryOf<"loop-lag">["loop"], span: Span): LoopLag {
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

/** The longest delay between two probes, beyond their normal period. */
export interface ProbeGap {
  readonly longestMs: number;
  /** The node whose write probes had the gap, or null if the cluster probes had it. */
  readonly node: string | null;
}

/** Finds the longest gap between probes in the span. Ignores probes that a harness stall made invalid. */
export function longestProbeGap(
  entries: readonly LedgerEntry[],
  plan: Pick<JudgementPlan, "serviceProbe" | "clusterProbe">,
  span: Span & { readonly nodes: readonly string[] },
): ProbeGap {
  const probeTimes = new Map<string | null, number[]>([...span.nodes, null].map((node) => [node, []]));
  for (const entry of entries) {
    if (entry.kind !== "service-probe" && entry.kind !== "cluster-probe") continue;
    if (entry.sentAtMs < span.fromMs || entry.sentAtMs > span.untilMs || isInconclusiveProbe(entry)) continue;
    probeTimes.get(entry.kind === "service-probe" ? entry.node : null)?.push(entry.sentAtMs);
  }
  let longestGap: ProbeGap = { longestMs: 0, node: null };
  for (const [node, sentAtMs] of probeTimes) {
    const { periodMs } = node === null ? plan.clusterProbe : plan.serviceProbe;
    let lastProbeMs = span.fromMs;
    for (const nextMs of [...sentAtMs.sort((a, b) => a - b), span.untilMs]) {
      const gapMs = nextMs - lastProbeMs - periodMs;
      if (gapMs > longestGap.longestMs) longestGap = { longestMs: gapMs, node };
      lastProbeMs = nextMs;
    }
  }
  return longestGap;
}
