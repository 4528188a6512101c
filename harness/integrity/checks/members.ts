/** Checks of what members say of their cluster once the recovery is over: who is in it, and how it is set up. */
import type {
  ClusterProbeEntry,
  ListedMember,
  MemberView,
  NodeEntry,
  UnsupportedFeatures,
} from "../../ledger/index.ts";
import { failed, inconclusive, passed, THE_END, type Checks } from "../check.ts";
import { pick, type Evidence } from "../evidence.ts";
import { gapOfMember, tookNoWrite } from "../gaps.ts";
import { notHeard, quietStretches } from "./quiet-looks.ts";

/** A wrong word of one member is enough. */
export const MEMBERS: Checks<
  | "membership-as-promised"
  | "cluster-id-as-promised"
  | "same-list-from-every-member"
  | "no-learner"
  | "no-alarm"
  | "quota-as-promised"
> = {
  /** Judged by the last look at the cluster before the read-back. */
  "membership-as-promised": {
    proves: "After the recovery every member lists the promised voters and nobody else, with their nodes' addresses.",
    because:
      "A lost member stays in the list and counts for the quorum until it is removed, and a member with a wrong address breaks others or the clients that take their endpoints from the list.",
    source: "https://etcd.io/docs/v3.6/op-guide/runtime-configuration/",
    judges: THE_END,
    parameters: ({ membership }) => ({ voters: membership.voters }),
    judge: (evidence, { voters }) => {
      const { recovery, timeline, all, unsupported, ledger, nodes, places } = evidence;
      const { injectedAtMs, runbookStartedAtMs, runbookEndedAtMs } = timeline;
      if (injectedAtMs === null) return inconclusive("No fault was injected.");
      // While the runbook is being followed, or convergence is awaited, members may still be on their way.
      if (!recovery.waitEnded || (runbookStartedAtMs !== null && runbookEndedAtMs === null))
        return inconclusive("The record ends before the recovery was decided.");
      const fromMs = runbookEndedAtMs ?? injectedAtMs;
      const probe = pick(recovery.watched, "cluster-probe").findLast((entry) => entry.sentAtMs >= fromMs);
      if (probe === undefined) return inconclusive("Nobody looked at the cluster after the runbook.");
      const areOnRecord = probe.views.every(({ node }) => places.some((place) => place.node === node));
      const answers = probe.views.filter((view) => view.answered);
      const flaws = answers.flatMap((view) => {
        const listed = view.members?.filter((member) => !member.isLearner).length ?? voters;
        return [
          ...(listed === voters ? [] : [`${view.node} lists ${listed} voters, not ${voters}`]),
          // What is listed is compared with the nodes: that is proof only when all of them are on record.
          ...(areOnRecord ? addressFlaws(view, all("node"), unsupported) : []),
        ];
      });
      if (flaws.length > 0) return failed(`The members are not those that the runbook promises: ${flaws[0]}.`, flaws);
      if (nodes.length === 0 || !areOnRecord) return inconclusive("Not every node is on record.");
      const silent = nodes.filter((node) => answers.every((view) => view.node !== node || view.members === null));
      if (silent.length === 0) return passed(`Every member lists ${voters} voters with their nodes' addresses.`);
      const span = { fromMs: probe.sentAtMs, untilMs: probe.atMs };
      return inconclusive(
        `${silent.join(", ")} did not tell the member list.`,
        [],
        silent.map((node) => gapOfMember(ledger, "after-convergence", tookNoWrite(ledger, node, span))),
      );
    },
  },

  /** The id of before is the one on which all members agreed. A runbook of the user's own may make a new cluster: that is told, and no failure. */
  "cluster-id-as-promised": {
    proves:
      "After the recovery and after the restart every member tells the cluster id of before, or another one, as the runbook promises.",
    because:
      "A restore from a snapshot makes a new logical cluster with ids of its own, so that no old member can talk to it; a member that is forced on its own data keeps them.",
    source: "https://etcd.io/docs/v3.6/op-guide/recovery/",
    judges: THE_END,
    parameters: ({ membership }) => ({ clusterId: membership.clusterId }),
    needs: "cluster-id",
    judge: (evidence, promise) => {
      const before = agreedOn(
        evidence.startingNodes.flatMap((node) => lastView(evidence, node) ?? []).map((view) => view.clusterId),
      );
      const told = quietStretches(evidence).flatMap(({ when, looks }) =>
        (looks.at(-1)?.views ?? []).flatMap((view) => (view.clusterId === null ? [] : [{ ...view, when }])),
      );
      const ids = new Set(told.map(({ clusterId }) => clusterId));
      const isOwnRunbook = promise.clusterId === "any" || (evidence.plan.runbookKind === "given" && ids.size === 1);
      const promised = isOwnRunbook ? (ids.has(before) ? "kept" : "changed") : promise.clusterId;
      const wrong = told.flatMap(({ clusterId, node, when }) =>
        before === null || (clusterId === before) === (promised === "kept")
          ? []
          : [`${when}: ${node} was in cluster ${before} and is in ${clusterId}; it should have been ${promised}`],
      );
      if (wrong.length > 0) return failed("The cluster id is not what the runbook promises.", wrong);
      if (evidence.timeline.injectedAtMs === null) return inconclusive("No fault was injected.");
      if (before === null) return inconclusive("The cluster id before the fault is not known.");
      return (
        notHeard(evidence, (view) => view.clusterId !== null) ??
        passed(`The cluster id was ${promised}, as every member tells.`)
      );
    },
  },

  /** Two members that differ in one look of a quiet stretch prove it: nobody changes the list then. */
  "same-list-from-every-member": {
    proves:
      "In every look between convergence and the end of the drill all members told the same ids, names and peer addresses.",
    because:
      "In a corner case `--force-new-cluster` left other members in the list; members that list each other differently count different quorums.",
    source: "https://github.com/etcd-io/etcd/pull/20071",
    judges: THE_END,
    judge: (evidence) => {
      const different = seenQuietly(evidence, ({ views }) => {
        const lists = Map.groupBy(
          views.filter((view) => view.members !== null),
          (view) => listText(view.members ?? []),
        );
        const told = [...lists].map(([list, by]) => `${by.map(({ node }) => node).join(", ")}: ${list}`);
        return told.length <= 1 ? [] : [told.join("; ")];
      });
      if (different.length > 0) return failed("Members tell different lists of members.", different);
      return (
        notHeard(evidence, (view) => view.members !== null) ??
        passed("All members told the same ids, names and peer addresses after the recovery and after the restart.")
      );
    },
  },

  "no-learner": {
    proves: "Between convergence and the end of the drill no member listed a learner, and every member was asked.",
    because:
      "A new member may join as a learner, which has no vote and serves no writes; it does not count for the quorum until somebody promotes it.",
    source: "https://etcd.io/docs/v3.6/op-guide/runtime-configuration/",
    judges: THE_END,
    judge: (evidence) => {
      const learners = seenQuietly(evidence, ({ views }) =>
        views.flatMap(({ node, members }) =>
          (members ?? []).flatMap(({ isLearner, memberId, name }) =>
            isLearner ? [`${node} lists ${name || memberId} as a learner`] : [],
          ),
        ),
      );
      if (learners.length > 0)
        return failed("A member is still a learner: it has no vote until somebody promotes it.", learners);
      return (
        notHeard(evidence, (view) => view.members !== null) ??
        passed("No member listed a learner after the recovery or after the restart.")
      );
    },
  },

  /**
   * One that was seen once, after steady state had returned, is a violation: an alarm stands until somebody disarms it.
   * What a member only complains of, such as having no leader for a moment, is none: the names of alarms are words in capitals.
   */
  "no-alarm": {
    proves: "Between convergence and the end of the drill no member told of an alarm, and every member was asked.",
    because:
      "An alarm such as NOSPACE is raised for the whole cluster, which then takes reads and deletes only, until somebody disarms it.",
    source: "https://etcd.io/docs/v3.6/op-guide/maintenance/",
    judges: THE_END,
    needs: "alarms",
    judge: (evidence) => {
      const alarms = seenQuietly(evidence, ({ views }) =>
        views.flatMap(({ node, alarms: told }) =>
          (told ?? []).filter((one) => /^[A-Z][A-Z_]*$/.test(one)).map((one) => `${node} tells of ${one}`),
        ),
      );
      if (alarms.length > 0) return failed("The recovered cluster has an alarm.", alarms);
      return (
        notHeard(evidence, (view) => view.alarms !== null) ??
        passed("No member told of an alarm after the recovery or after the restart.")
      );
    },
  },

  /** Compared node by node, a member on a new node with what all had before: the runbook starts members anew, and a flag that it forgets gives them the default. */
  "quota-as-promised": {
    proves:
      "After the recovery and after the restart every node's member tells the database quota of before the fault, or a higher one where the runbook raises it.",
    because:
      "The space quota is a flag of each member (2 GB unless given): one that is started anew without it raises an alarm for the whole cluster far earlier.",
    source: "https://etcd.io/docs/v3.6/op-guide/maintenance/",
    judges: THE_END,
    parameters: ({ membership }) => ({ quota: membership.quota ?? "kept" }),
    needs: "quota",
    judge: (evidence, { quota }) => {
      const { nodes, startingNodes, timeline } = evidence;
      const quotaBefore = (node: string): string | null => lastView(evidence, node)?.quotaBytes ?? null;
      const before = new Map(
        nodes.map((node) => [
          node,
          startingNodes.includes(node) ? quotaBefore(node) : agreedOn(startingNodes.map(quotaBefore)),
        ]),
      );
      const changed = quietStretches(evidence).flatMap(({ when, looks }) =>
        nodes.flatMap((node) => {
          const was = before.get(node) ?? null;
          const is = looks.at(-1)?.views.find((view) => view.node === node)?.quotaBytes ?? null;
          if (was === null || is === null || (quota === "kept" ? was === is : BigInt(is) > BigInt(was))) return [];
          return [`${when}: ${node} had ${was} bytes and has ${is}`];
        }),
      );
      if (changed.length > 0)
        return failed(
          quota === "kept" ? "A member has another quota than before the fault." : "A member's quota was not raised.",
          changed,
        );
      if (timeline.injectedAtMs === null) return inconclusive("No fault was injected.");
      const unknown = nodes.filter((node) => (before.get(node) ?? null) === null);
      if (unknown.length > 0) return inconclusive(`The quota of ${unknown.join(", ")} before the fault is not known.`);
      const what = quota === "kept" ? "the quota that they had" : "a higher quota than they had";
      return (
        notHeard(evidence, (view) => view.quotaBytes !== null) ??
        passed(`All ${nodes.length} members have ${what} before the fault.`)
      );
    },
  },
};

/** What a node's member told in the last look before the injection. */
function lastView({ all, timeline }: Evidence, node: string): MemberView | undefined {
  return all("cluster-probe")
    .findLast(({ atMs }) => atMs <= (timeline.injectedAtMs ?? -Infinity))
    ?.views.find((view) => view.node === node);
}

/** What all told; null when they did not agree or one did not tell. */
function agreedOn(told: readonly (string | null)[]): string | null {
  return new Set(told).size === 1 ? (told[0] ?? null) : null;
}

/** What is seen in the looks of both quiet stretches, each once. */
function seenQuietly(evidence: Evidence, seen: (look: ClusterProbeEntry) => readonly string[]): readonly string[] {
  const all = quietStretches(evidence).flatMap(({ when, looks }) =>
    looks.flatMap((look) => seen(look).map((what) => `${when}: ${what}`)),
  );
  return [...new Set(all)];
}

function addressFlaws(
  view: MemberView,
  nodes: readonly NodeEntry[],
  unsupported: UnsupportedFeatures,
): readonly string[] {
  const flaws: string[] = [];
  const { node, members } = view;
  if (members === null) return flaws;
  const listed = members.map((member) =>
    member.peerUrls.length === 1 ? (member.peerUrls[0] ?? "") : member.peerUrls.join(" "),
  );
  for (const [index, url] of listed.entries()) {
    const name = members[index]?.name ?? "";
    const promised = nodes.find((entry) => entry.peerUrl === url);
    if (promised === undefined)
      flaws.push(`${node} lists member ${name} at "${url}", which is the peer address of no node`);
    else if (listed.indexOf(url) !== index) flaws.push(`${node} lists two members at ${url}`);
    if (promised !== undefined && unsupported["member-names"] === undefined)
      flaws.push(...ownWordFlaws(node, members[index], promised));
  }
  const own = members.find((member) => member.memberId === view.memberId);
  const ownUrl = nodes.find((entry) => entry.node === node)?.peerUrl;
  if (own !== undefined && !own.peerUrls.includes(ownUrl ?? "")) flaws.push(`${node} is not listed at its own address`);
  return flaws;
}

/**
 * A client that takes its endpoints from the member list (`--endpoints` synced, `etcdctl --cluster`) goes where the member
 * says that it is: one that advertises localhost or another node breaks that client, though its peers find it.
 */
function ownWordFlaws(by: string, member: ListedMember | undefined, promised: NodeEntry): readonly string[] {
  if (member === undefined || (member.clientUrls.length === 1 && member.clientUrls[0] === promised.clientUrl))
    return [];
  return [
    `${by} lists ${promised.node} with the client URLs "${member.clientUrls.join(" ")}", not ${promised.clientUrl}`,
  ];
}

function listText(members: readonly ListedMember[]): string {
  return members
    .map(({ memberId, name, peerUrls }) => `${memberId} ${name} at ${peerUrls.toSorted().join(" ")}`)
    .sort()
    .join(", ");
}
