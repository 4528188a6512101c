/** Checks the membership and the settings that members report after the recovery. */
import { lastKnownStatus, suitsLoneMember, type KnownStatus } from "../../changes/index.ts";
import { formatBytes, isLoopbackUrl, plural, unique } from "../../../core/index.ts";
import { listHosts, type MemberStatus } from "../../../ledger/index.ts";
import { statusOf, nodeEntriesAt } from "../../measure/index.ts";
import {
  failed,
  inconclusive,
  inconclusiveDueTo,
  notRecoveredResult,
  passed,
  FULL_RUNS,
  type Checks,
  type CheckResult,
} from "../check.ts";
import type { Evidence } from "../evidence.ts";
import { memberGapCause, readBackGap, allWritesFailed } from "../failure/gaps.ts";
import { quietPeriods } from "./quiet-periods.ts";

/** The membership checks. Each one fails if even a single member reports a wrong status. */
export const MEMBER_CHECKS = {
  /** Checks the member list that each member reported last after the recovery, before the keys are read back. */
  "membership-as-promised": {
    proves: "After the recovery, every member lists exactly the expected voting members, with the correct addresses.",
    reason:
      "A lost member counts towards the quorum until you remove it. A wrong address in the member list breaks the peers and clients that use it.",
    source: "https://etcd.io/docs/v3.6/op-guide/runtime-configuration/",
    appliesTo: FULL_RUNS,
    parameters: ({ membership }) => ({ voters: membership.voters }),
    judge: (evidence, { voters }) => {
      const { hostOf, recovery, timeline, ledger, nodes, nodeInfos } = evidence;
      const { injectedAtMs, runbookStartedAtMs, runbookEndedAtMs } = timeline;
      if (injectedAtMs === null) return inconclusive("No fault was injected.");
      // Members may still be joining until the harness stops waiting for the cluster to recover.
      if (!recovery.waitCompleted || (runbookStartedAtMs !== null && runbookEndedAtMs === null)) {
        return inconclusive("The run ended before Drillbook could tell whether the cluster had recovered.");
      }

      const fromMs = runbookEndedAtMs ?? injectedAtMs;
      const probe = evidence.inRecovery("cluster-probe").findLast((entry) => entry.sentAtMs >= fromMs);
      if (probe === undefined) return inconclusive("No cluster probe ran after the runbook.");

      const allNodesKnown = probe.statuses.every(({ node }) => nodeInfos.some((info) => info.node === node));
      const replies = probe.statuses.filter((status) => status.answered);
      const problems = replies.flatMap((status) => {
        const voterCount = status.members?.filter((member) => !member.isLearner).length ?? voters;
        const countProblems =
          voterCount === voters ? [] : [`${hostOf(status.node)} lists ${plural(voterCount, "voter")}, not ${voters}`];
        // Check the addresses only if the ledger lists all nodes. Otherwise an unknown address may be valid.
        return allNodesKnown ? [...countProblems, ...addressProblems(status, evidence)] : countProblems;
      });

      if (problems.length > 0) {
        const failure = failed(`The member list is not as expected: ${problems[0]}.`, problems);
        const isOnlyResized = replies.every((status) => listsOnlyVoters(status, replies.length, evidence));
        return isOnlyResized ? { ...failure, allowedBy: { members: replies.length } } : failure;
      }
      if (nodes.length === 0 || !allNodesKnown) return inconclusive("The run did not record every node.");

      const silentNodes = nodes.filter((node) =>
        replies.every((status) => status.node !== node || status.members === null),
      );
      const loopbackUrl = replies.flatMap((status) => toleratedUrlOf(status, evidence) ?? []).find(isLoopbackUrl);
      if (silentNodes.length === 0 && loopbackUrl !== undefined) {
        return {
          ...passed("The cluster's only member lists no other members."),
          notes: wasListedBeforeFault(loopbackUrl, evidence) ? [] : [describeLoopback(loopbackUrl)],
        };
      }
      if (silentNodes.length === 0) return passed(`Every member lists ${voters} voters with their nodes' addresses.`);

      const span = { fromMs: probe.sentAtMs, untilMs: probe.atMs };
      const gaps = silentNodes.map((node) =>
        memberGapCause(ledger, "after-convergence", allWritesFailed(ledger, node, span)),
      );
      return inconclusive(`${listHosts(ledger, silentNodes)} did not report the member list.`, [], gaps);
    },
  },

  /** Without a promise, the check only reports whether the id has changed. */
  "cluster-id-as-promised": {
    proves:
      "After the recovery and after the reboot, every member reports the old cluster ID or a new one, whichever the plan specifies.",
    reason:
      "A snapshot restore can give the cluster a new ID, which keeps old members out. `--force-new-cluster` keeps the old ID.",
    source: "https://etcd.io/docs/v3.6/op-guide/recovery/",
    needsOldCluster: true,
    appliesTo: FULL_RUNS,
    parameters: ({ membership }) => ({ clusterId: membership.clusterId }),
    needs: "cluster-id",
    judge: (evidence, expectation) => {
      const oldStatuses = evidence.startingNodes.map((node) => statusBeforeFault(evidence, node));
      const oldId = commonValue(oldStatuses.map((status) => status.clusterId));
      const statuses = quietPeriods(evidence).flatMap(({ when, probes }) =>
        (probes.at(-1)?.statuses ?? []).flatMap((status) => (status.clusterId === null ? [] : [{ ...status, when }])),
      );

      const fateOf = (clusterId: string | null) => (clusterId === oldId ? "kept" : "changed");
      const observedFate = statuses.some(({ clusterId }) => clusterId === oldId) ? "kept" : "changed";
      const keptOrChanged = expectation.clusterId === "any" ? observedFate : expectation.clusterId;

      const mismatches = statuses
        .filter(({ clusterId }) => oldId !== null && fateOf(clusterId) !== keptOrChanged)
        .map(
          ({ clusterId, node, when }) =>
            `${when}: ${evidence.hostOf(node)} was in cluster ${oldId} and is in ${clusterId}; it should have been ${keptOrChanged}`,
        );
      if (mismatches.length > 0) {
        return failed(
          expectation.clusterId === "any"
            ? "The members report more than one cluster id."
            : "The cluster id is not what the drill expects.",
          mismatches,
        );
      }
      if (evidence.timeline.injectedAtMs === null) return inconclusive("No fault was injected.");
      if (oldId === null) return inconclusive("The cluster id before the fault is not known.");

      return passIfReported(evidence, "clusterId", `The cluster id was ${keptOrChanged}, as every member reports.`);
    },
  },

  /** Fails if member lists differ in even one probe, since no membership change is in progress after the recovery. */
  "member-lists-agree": {
    proves: "After the recovery, all members always reported the same member IDs, names and peer addresses.",
    reason:
      "Members with different member lists disagree about what makes a quorum. A bug in `--force-new-cluster` has caused this.",
    source: "https://github.com/etcd-io/etcd/pull/20071",
    appliesTo: FULL_RUNS,
    judge: (evidence) => {
      const mismatches = quietPeriodProblems(evidence, (statuses) => {
        const replies = statuses.filter((status) => status.members !== null);
        const repliesByMemberList = Map.groupBy(replies, memberListText);
        const listTexts = [...repliesByMemberList].map(
          ([list, reporters]) => `${listHosts(evidence.ledger, reporters)}: ${list}`,
        );
        return listTexts.length <= 1 ? [] : [listTexts.join("; ")];
      });

      if (mismatches.length > 0) return failed("Members report different member lists.", mismatches);

      const summary =
        "All members reported the same ids, names and peer addresses after the recovery and after the restart.";
      return passIfReported(evidence, "members", summary);
    },
  },

  "member-names-unique": {
    proves: "After the recovery no two members have the same name.",
    reason:
      "A copied configuration can give two members one name. The cluster runs, but `--initial-cluster` merges members of the same name, so the next member cannot join.",
    source: "https://etcd.io/docs/v3.6/op-guide/clustering/",
    needs: "member-names",
    judge: ({ inRecovery, recovery, timeline }) => {
      if (!recovery.waitCompleted) {
        return inconclusive("The run ended before Drillbook could tell whether the cluster had recovered.");
      }

      const statuses = inRecovery("cluster-probe").flatMap((probe) => probe.statuses);
      const members = statuses.findLast((status) => status.members !== null)?.members ?? [];
      // A member has no name until its first start.
      const names = members.map(({ name }) => name).filter((name) => name !== "");
      const duplicates = unique(names.filter((name, index) => names.indexOf(name) !== index));
      if (names.length > 0 && duplicates.length === 0) return passed("Every member has a unique name.");

      // If the cluster never recovered, the list may still have both a lost member and its replacement.
      if (duplicates.length === 0 || timeline.steadyAgainSinceMs === null) return notRecoveredResult();
      return failed(`Several members are named ${duplicates.join(", ")}. Give each member its own --name.`);
    },
  },

  "no-learner": {
    proves: "After the recovery, no member was still a learner.",
    reason: "A learner doesn't vote or serve writes, so it adds no fault tolerance until you promote it.",
    source: "https://etcd.io/docs/v3.6/op-guide/runtime-configuration/",
    appliesTo: FULL_RUNS,
    judge: (evidence) => {
      const describeLearners = ({ node, members }: MemberStatus): string[] =>
        (members ?? []).flatMap((member) =>
          member.isLearner ? `${evidence.hostOf(node)} lists ${member.name || member.memberId} as a learner` : [],
        );
      const learnerMessages = quietPeriodProblems(evidence, (statuses) => statuses.flatMap(describeLearners));
      if (learnerMessages.length > 0) {
        return failed("A member is still a learner: it has no vote until somebody promotes it.", learnerMessages);
      }

      return passIfReported(evidence, "members", "No member listed a learner after the recovery or after the restart.");
    },
  },

  /** Counts only real alarms (upper-case, like NOSPACE), not other status errors such as a brief leader loss. */
  "no-alarm": {
    proves: "After the recovery, no member reported an alarm.",
    reason:
      "An alarm affects the whole cluster until you disarm it. For example, NOSPACE allows only reads and deletes.",
    source: "https://etcd.io/docs/v3.6/op-guide/maintenance/",
    appliesTo: FULL_RUNS,
    needs: "alarms",
    judge: (evidence) => {
      const describeAlarms = ({ node, alarms }: MemberStatus): string[] =>
        (alarms ?? [])
          .filter((alarm) => /^[A-Z][A-Z_]*$/.test(alarm))
          .map((alarm) => `${evidence.hostOf(node)} reports ${alarm}`);
      const alarms = quietPeriodProblems(evidence, (statuses) => statuses.flatMap(describeAlarms));
      if (alarms.length > 0) return failed("The cluster has an alarm.", alarms);
      return passIfReported(evidence, "alarms", "No member reported an alarm after the recovery or after the restart.");
    },
  },

  /** Compares each node's backend quota with its pre-fault value, or for a new node with the original members'. */
  "quota-as-promised": {
    proves:
      "After the recovery and after the reboot, every member has its original database quota, or a higher one if the plan says that the runbook raises it.",
    reason:
      "Each member has its own quota, 2 GB by default. A member that restarts without your higher quota can raise an alarm for the whole cluster.",
    source: "https://etcd.io/docs/v3.6/op-guide/maintenance/",
    appliesTo: FULL_RUNS,
    parameters: ({ membership }) => ({ quota: membership.quota ?? "kept" }),
    needs: "quota",
    judge: (evidence, { quota }) => {
      const { hostOf, ledger, nodes, startingNodes, timeline } = evidence;
      const quotaBefore = (node: string): string | null => statusBeforeFault(evidence, node).quotaBytes;
      const baselineQuota = (node: string): string | null =>
        startingNodes.includes(node) ? quotaBefore(node) : commonValue(startingNodes.map(quotaBefore));

      const mismatches = quietPeriods(evidence).flatMap(({ when, probes }) =>
        nodes.flatMap((node) => {
          const oldQuota = baselineQuota(node);
          const newQuota = statusOf(probes.at(-1), node)?.quotaBytes ?? null;
          if (oldQuota === null || newQuota === null) return [];

          const isRaised = BigInt(newQuota) > BigInt(oldQuota);
          const isAsPromised = quota === "kept" ? oldQuota === newQuota : isRaised;
          return isAsPromised ? [] : [{ isRaised, newQuota, node, oldQuota, when }];
        }),
      );

      const [first] = mismatches;
      if (first !== undefined) {
        const details = mismatches.map(
          ({ newQuota, node, oldQuota, when }) => `${when}: ${hostOf(node)} had ${oldQuota} bytes and has ${newQuota}`,
        );
        if (quota === "raised") return failed("A member's quota was not raised.", details);

        const alike = unique(mismatches.filter(({ newQuota }) => newQuota === first.newQuota).map(({ node }) => node));
        const sizes = `from ${formatBytes(Number(first.oldQuota))} to ${formatBytes(Number(first.newQuota))}`;
        const failure = failed(`The quota of ${listHosts(ledger, alike)} changed ${sizes}.`, details);
        const isRaisedEverywhere = first.isRaised && alike.length === nodes.length;
        return isRaisedEverywhere ? { ...failure, allowedBy: { quota: "raised" } } : failure;
      }
      if (timeline.injectedAtMs === null) return inconclusive("No fault was injected.");

      const nodesWithoutBaseline = nodes.filter((node) => baselineQuota(node) === null);
      if (nodesWithoutBaseline.length > 0) {
        return inconclusive(`The quota of ${listHosts(ledger, nodesWithoutBaseline)} before the fault is not known.`);
      }

      const text = quota === "kept" ? "the same quota as" : "a higher quota than";
      return passIfReported(evidence, "quotaBytes", `Every member has ${text} before the fault.`);
    },
  },
} satisfies Partial<Checks>;

/** Whether the member lists this many voters, each at its node's address, and nobody else. */
function listsOnlyVoters(status: MemberStatus, count: number, evidence: Evidence): boolean {
  const hasOnlyVoters = status.members?.length === count && status.members.every(({ isLearner }) => !isLearner);
  return hasOnlyVoters && [...addressProblems(status, evidence)].length === 0;
}

/** The last values that the node's member reported before the fault. */
function statusBeforeFault({ ledger, timeline }: Evidence, node: string): KnownStatus {
  return lastKnownStatus(ledger, node, timeline.injectedAtMs ?? -Infinity);
}

/** Returns the value if all values are equal. Null if they differ or one is missing. */
function commonValue(values: readonly (string | null)[]): string | null {
  return new Set(values).size === 1 ? (values[0] ?? null) : null;
}

function quietPeriodProblems(
  evidence: Evidence,
  findProblems: (statuses: readonly MemberStatus[]) => string[],
): string[] {
  return quietPeriods(evidence).flatMap(({ when, probes }) =>
    unique(probes.flatMap(({ statuses }) => findProblems(statuses))).map((text) => `${when}: ${text}`),
  );
}

/** Passes only if every member reported the field, both after the recovery and after the rolling restart. */
function passIfReported(evidence: Evidence, field: keyof MemberStatus, summary: string): CheckResult {
  const { hostOf, ledger, nodes, timeline } = evidence;
  if (timeline.injectedAtMs === null) return inconclusive("No fault was injected.");
  if (nodes.length === 0) return inconclusive("The run recorded no nodes.");

  const dataGaps = quietPeriods(evidence).flatMap(({ pass, probes, when }) => {
    const probe = probes.at(-1);
    if (probe === undefined) return [{ description: `${when}: no cluster probe ran`, gap: readBackGap(ledger, pass) }];
    const silentNodes = nodes.filter((node) => (statusOf(probe, node)?.[field] ?? null) === null);
    return silentNodes.map((node) => ({
      description: `${when}: ${hostOf(node)} did not report it in the last probe`,
      gap: memberGapCause(ledger, pass, allWritesFailed(ledger, node, { fromMs: probe.sentAtMs, untilMs: probe.atMs })),
    }));
  });

  return dataGaps.length === 0
    ? passed(summary)
    : inconclusiveDueTo("Some members' status after the recovery or the restart is not known.", dataGaps);
}

/** The peer URL of the only member, if it differs from its node's and does no harm. */
function toleratedUrlOf({ members }: MemberStatus, evidence: Evidence): string | undefined {
  const peerUrl = members?.length === 1 ? members[0]?.peerUrls.join(" ") : undefined;
  return peerUrl !== undefined && suitsLoneMember(evidence, peerUrl) ? peerUrl : undefined;
}

/** The site's own settings may put a single member on loopback. No restore is to blame then. */
function wasListedBeforeFault(peerUrl: string, evidence: Evidence): boolean {
  const members = evidence.nodes.flatMap((node) => statusBeforeFault(evidence, node).members ?? []);
  return members.some(({ peerUrls }) => peerUrls.includes(peerUrl));
}

function describeLoopback(peerUrl: string): string {
  const fix = "restore with its --name, --initial-advertise-peer-urls and --initial-cluster";
  return `the only member lists itself at ${peerUrl}, where a second one could not reach it. Fix: ${fix}`;
}

function* addressProblems(status: MemberStatus, evidence: Evidence): Generator<string> {
  const { memberId, members, node } = status;
  const { hostOf, ledger, unsupported } = evidence;
  const host = hostOf(node);
  const toleratedUrl = toleratedUrlOf(status, evidence);
  const nodes = nodeEntriesAt(ledger, Infinity).map((entry) =>
    toleratedUrl !== undefined && entry.node === node ? { ...entry, peerUrl: toleratedUrl } : entry,
  );
  const seenPeerUrls = new Set<string>();
  for (const { clientUrls, name, peerUrls } of members ?? []) {
    const peerUrl = peerUrls.join(" ");
    const clientUrl = clientUrls.join(" ");
    const nodeEntry = nodes.find((entry) => entry.peerUrl === peerUrl);
    if (nodeEntry === undefined) {
      yield `${host} lists member ${name} at "${peerUrl}", but no node has that peer address`;
    } else if (seenPeerUrls.has(peerUrl)) {
      yield `${host} lists two members at ${peerUrl}`;
    }

    seenPeerUrls.add(peerUrl);
    if (nodeEntry === undefined || unsupported["member-names"] !== undefined) continue;

    // A wrong client URL breaks clients that take their endpoints from the list, such as `etcdctl --cluster`.
    const isUnchanged = clientUrl === clientUrlsBeforeFault(evidence, nodeEntry.node)?.join(" ");
    if (!isUnchanged && !leadToNode(clientUrls, nodeEntry.clientUrl)) {
      const listed = clientUrl === "" ? "no client URL" : `the client URLs "${clientUrl}"`;
      yield `${host} lists ${hostOf(nodeEntry.node)} with ${listed} instead of ${nodeEntry.clientUrl}`;
    }
  }

  const selfInMemberList = members?.find((member) => member.memberId === memberId);
  const ownUrl = nodes.find((entry) => entry.node === node)?.peerUrl;
  if (selfInMemberList !== undefined && !selfInMemberList.peerUrls.includes(ownUrl ?? "")) {
    yield `${host} is not listed at its own address`;
  }
}

function clientUrlsBeforeFault(evidence: Evidence, node: string): readonly string[] | undefined {
  const status = statusBeforeFault(evidence, node);
  return status.members?.find(({ memberId }) => memberId === status.memberId)?.clientUrls;
}

/** A member may advertise further ports of its node, such as etcd's former 4001. */
function leadToNode(clientUrls: readonly string[], nodeUrl: string): boolean {
  const nodeHost = URL.parse(nodeUrl)?.hostname;
  return clientUrls.includes(nodeUrl) && clientUrls.every((url) => URL.parse(url)?.hostname === nodeHost);
}

function memberListText({ members }: MemberStatus): string {
  return (members ?? [])
    .map(({ memberId, name, peerUrls }) => `${memberId} ${name} at ${peerUrls.toSorted().join(" ")}`)
    .sort()
    .join(", ");
}
