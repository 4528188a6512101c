/** Judges `old-data-cannot-rejoin`: what happened when lost members returned with their data from before the fault. */
import { unique } from "../../../core/index.ts";
import type { ClusterProbeEntry, MemberStatus, OldDataEntry } from "../../../ledger/index.ts";
import { statusOf } from "../../measure/index.ts";
import { failed, inconclusive, passed, skipped, type CheckResult } from "../check.ts";
import type { Evidence } from "../evidence.ts";
import { restartGapReason } from "../failure/gaps.ts";
import { quietPeriods } from "./quiet-periods.ts";

export function judgeOldData(evidence: Evidence): CheckResult {
  const { all, hostOf, nodes } = evidence;
  const entries = all("old-data");
  const [firstEntry] = entries;
  if (firstEntry === undefined) {
    return inconclusive(
      "Drillbook did not test whether a lost member can rejoin with its old data.",
      [],
      [restartGapReason(evidence.ledger)],
    );
  }
  if (firstEntry.event === "none") return skipped(`Rejoining with old data was not tested: ${firstEntry.detail}.`);

  const baselineProbe = quietPeriods(evidence).at(-1)?.probes.at(-1);
  const revived = unique(entries.flatMap(({ event, node }) => (event === "in-use" ? [] : (node ?? []))));
  const sideEffect = unique(oldDataSideEffects(evidence, revived, baselineProbe));
  if (sideEffect.length > 0) {
    return failed("A member with old data became active again or disrupted the others.", sideEffect);
  }

  const errors = entries.flatMap(({ detail, event, node }) =>
    event === "failed" ? [`${hostOf(node ?? "")}: ${detail}`] : [],
  );
  if (errors.length > 0) return inconclusive(`Rejoining with old data could not be tested: ${errors.join("; ")}.`);

  const stillStartingNodes = revived.filter(
    (node) => entries.findLast((entry) => entry.node === node)?.event === "starting",
  );
  if (stillStartingNodes.length > 0 || baselineProbe === undefined) {
    return inconclusive("The test of rejoining with old data did not finish.", stillStartingNodes.map(hostOf));
  }

  const otherNodes = nodes.filter((node) => !revived.includes(node));
  const silentNodes = otherNodes.filter((node) => !statusOf(all("old-data-probe").at(-1), node)?.members);
  if (revived.length > 0 && (silentNodes.length > 0 || otherNodes.length === 0)) {
    return inconclusive("Not every other member answered the last probe.", silentNodes.map(hostOf));
  }

  const starts = all("process").filter(({ event }) => event === "started");
  const didStart = ({ atMs, node, process }: OldDataEntry): boolean =>
    starts.some((start) => start.atMs >= atMs && start.node === node && start.process === process);
  if (!entries.filter(({ event }) => event === "starting").every(didStart)) {
    return inconclusive("The ledger does not show that a process was started with the old data.");
  }

  const results = entries.filter(({ event }) => event !== "starting").map((entry) => judgeOldMember(evidence, entry));
  const undecidedResults = results.filter(({ outcome }) => outcome !== "passed");
  return undecidedResults.length > 0
    ? inconclusive(undecidedResults.map(({ summary }) => summary).join(" "))
    : passed(`${results.map(({ summary }) => summary).join(" ")} The other members were not affected.`);
}

function judgeOldMember(evidence: Evidence, oldData: OldDataEntry): CheckResult {
  const { all, hostOf, nodes } = evidence;
  const { event, node, refusals, isRunning } = oldData;
  const host = hostOf(node ?? "");

  if (event === "nothing-to-start") return passed(`On ${host} no old member was left to start, so it cannot rejoin.`);
  if (event === "in-use") {
    return nodes.includes(node ?? "")
      ? passed(`${host} was in use again, as one of the recovered members.`)
      : inconclusive(`On ${host} a process was already running that is not a listed member.`);
  }

  const subject = `The old member on ${host}`;
  if (refusals.length > 0) {
    if (isRunning === false || all("old-data").filter((entry) => entry.isRunning).length === 1) {
      return passed(`${subject} was refused, as its log shows.`);
    }
    return inconclusive(
      `${subject} was refused by one member, but still runs, and may form a majority with other old members.`,
    );
  }

  // Older releases of etcd crash at a message for their successor before any peer can refuse them.
  if (oldData.hasCrashedAtMessage && isRunning === false && isUnlisted(evidence, node ?? "")) {
    return passed(`${subject} is no longer a member, and crashed at a message for its successor.`);
  }

  const probe = all("old-data-probe").at(-1);
  const write = probe?.attempts.find((entry) => entry.node === node)?.write;
  // A refused write counts only if the member was running and responding, since a closed port refuses writes too.
  if (statusOf(probe, node ?? "")?.answered && isRunning && write === "refused") {
    return passed(`${subject} did not rejoin: it ran and refused a write.`);
  }
  return inconclusive(
    `${subject} did not rejoin, but logged no refusal, so it is not known whether the cluster would refuse it.`,
  );
}

/** Whether no member list has the id that the node's member had before the fault. */
function isUnlisted(evidence: Evidence, node: string): boolean {
  const oldId = firstMemberIdOf(evidence, node);
  const statuses = evidence.all("old-data-probe").at(-1)?.statuses ?? [];
  const listedIds = statuses.flatMap(({ members }) => members ?? []).map(({ memberId }) => memberId);

  return oldId !== undefined && listedIds.length > 0 && !listedIds.includes(oldId);
}

/** Describes the harm done by lost members restarted on pre-fault data. `before` is the last probe before that. */
function* oldDataSideEffects(
  evidence: Evidence,
  revived: readonly string[],
  before?: ClusterProbeEntry,
): Generator<string> {
  const { all, hostOf } = evidence;

  for (const { attempts, statuses } of all("old-data-probe")) {
    for (const { node, read, write } of attempts) {
      if (write === "acknowledged") yield `a write through ${hostOf(node)} was acknowledged`;
      if (read === "acknowledged") yield `a read through ${hostOf(node)} was answered`;
    }

    const otherStatuses = [...statuses, ...(before?.statuses ?? [])].filter(({ node }) => !revived.includes(node));
    for (const status of statuses) {
      if (revived.includes(status.node)) {
        yield* describeRejoinOrSplitBrain(status, otherStatuses, evidence);
        continue;
      }

      const previous = statusOf(before, status.node) ?? status;
      yield* describeMemberChanges(hostOf(status.node), status, previous);

      const oldLeader = revived.find((node) => hasElected(status, previous, firstMemberIdOf(evidence, node)));
      if (oldLeader !== undefined) {
        yield `${hostOf(status.node)} has elected the old member on ${hostOf(oldLeader)} as its leader`;
      }
    }
  }
}

/** The id that the node's member had before the fault. */
function firstMemberIdOf({ all }: Evidence, node: string): string | undefined {
  const ids = all("cluster-probe")
    .values()
    .map((probe) => statusOf(probe, node)?.memberId ?? undefined);
  return ids.find((id) => id !== undefined);
}

/**
 * An old member with a higher Raft term can win an election, and yet never answer a client. In the previous term, the
 * id may still be that of the recovered member that it has replaced.
 */
function hasElected({ leaderId, term }: MemberStatus, previous: MemberStatus, memberId: string | undefined): boolean {
  return leaderId === memberId && term !== previous.term;
}

/** Reports a lost member, restarted on pre-fault data, that has a leader: it rejoined or formed its own cluster. */
function describeRejoinOrSplitBrain(
  revivedStatus: MemberStatus,
  otherStatuses: readonly MemberStatus[],
  { hostOf, unsupported }: Evidence,
): string[] {
  const { clusterId, leaderId, memberId, node } = revivedStatus;
  const supportsClusterId = unsupported["cluster-id"] === undefined;
  if ((supportsClusterId && clusterId === null) || leaderId === null || memberId === null) return [];

  const isInLiveMemberList = otherStatuses.some(
    (status) => status.members?.some((member) => member.memberId === memberId) === true,
  );
  const isSameCluster = !supportsClusterId || otherStatuses.some((status) => status.clusterId === clusterId);
  const leaderClause = `with a leader, ${leaderId}`;
  if (isInLiveMemberList && isSameCluster) {
    const cluster = supportsClusterId ? `the cluster ${clusterId}` : "the cluster";
    return [`${hostOf(node)} is the listed member ${memberId} of ${cluster}, ${leaderClause}`];
  }

  const idClause = supportsClusterId ? ` with the id ${clusterId}` : "";
  return [`${hostOf(node)} is the member ${memberId} of a separate cluster${idClause}, ${leaderClause}`];
}

function* describeMemberChanges(host: string, status: MemberStatus, previous: MemberStatus): Generator<string> {
  if (status.clusterId !== null && previous.clusterId !== null && status.clusterId !== previous.clusterId) {
    yield `${host} was in cluster ${previous.clusterId} and is in ${status.clusterId}`;
  }

  const oldIds = previous.members?.map((member) => member.memberId).sort();
  const newIds = status.members?.map((member) => member.memberId).sort();
  if (oldIds && newIds && oldIds.join() !== newIds.join()) {
    yield `${host} listed ${oldIds.join(", ")} and lists ${newIds.join(", ")}`;
  }
  if (status.revision !== null && previous.revision !== null && BigInt(status.revision) < BigInt(previous.revision)) {
    yield `the revision of ${host} rolled back from ${previous.revision} to ${status.revision}`;
  }
}
