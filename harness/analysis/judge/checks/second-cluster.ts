/** Checks that the drill did not affect a bystander cluster, such as a separate etcd for Kubernetes events. */
import { lastKnownStatus, type KnownStatus } from "../../changes/index.ts";
import { formatMs, worstOutcome, plural } from "../../../core/index.ts";
import type { CheckSpec, ServiceProbeEntry } from "../../../ledger/index.ts";
import { secondClusterLedger, type Span } from "../../measure/index.ts";
import { spanAfterFault } from "../excuses/noise.ts";
import { applyExcuses } from "../outcome.ts";
import { broken, failed, inconclusive, passed, proven, FULL_RUNS, type Checks, type CheckResult } from "../check.ts";
import { evidenceOf, type Evidence } from "../evidence.ts";

const SECOND_CLUSTER_DATA_CHECKS: readonly CheckSpec[] = [
  { id: "workload-adequate" },
  { id: "acknowledged-writes-kept" },
  { id: "no-stale-values" },
  { id: "no-duplicate-writes" },
  { id: "transactions-atomic" },
  { id: "revision-monotonic", mayGoBack: false },
];

/** Fails if a bystander cluster, which the drill should leave alone, lost data or changed members in any way. */
export const SECOND_CLUSTER_CHECKS = {
  "second-cluster-unharmed": {
    proves:
      "The second cluster stayed available, and kept its acknowledged writes, ID, members and revision order. Its watches and restarts are not checked.",
    reason:
      "Some control planes store events in a separate etcd cluster, so an operator can run the recovery on the wrong one.",
    source: "https://kubernetes.io/docs/setup/best-practices/cluster-large/#etcd-storage",
    appliesTo: FULL_RUNS,
    parameters: ({ secondCluster }) => secondCluster,
    judge: (evidence, spec, { apply }) => {
      const clusterEvidence = evidenceOf(secondClusterLedger(evidence.ledger, spec));
      if (clusterEvidence.timeline.injectedAtMs === null) return inconclusive("No fault was injected.");
      if (clusterEvidence.all("cluster-probe").length === 0) return inconclusive(`No probe checked ${spec.cluster}.`);

      const precondition = apply({ id: "steady-before-fault" }, clusterEvidence);
      if (precondition.outcome !== "passed") {
        return { ...precondition, summary: `the cluster ${spec.cluster}: ${precondition.summary}` };
      }

      const idChanges = identityChanges(clusterEvidence);
      const outage = longestOutage(clusterEvidence);
      const results = [
        ...SECOND_CLUSTER_DATA_CHECKS.map((checkSpec) => apply(checkSpec, clusterEvidence)),
        idChanges.length > 0 ? failed("Its cluster ID or its members changed.", idChanges) : passed(""),
        applyExcuses(
          evidence,
          spec.id,
          judgeUptime(clusterEvidence, outage, spec.noServiceForMs, spanAfterFault(evidence)),
        ),
      ];
      const outageText = formatMs(outage.highMs, "up");

      const overallOutcome = worstOutcome(results.map(({ outcome }) => (outcome === "skipped" ? "passed" : outcome)));
      if (overallOutcome === "passed") {
        return passed(
          `The cluster ${spec.cluster} was not affected: all ${clusterEvidence.audit.totals.acknowledged} acknowledged writes are present, its ID and members are unchanged, and writes never paused for more than ${outageText}.`,
        );
      }

      const worstResults = results.filter(({ outcome }) => outcome === overallOutcome);
      const [summary, ...otherSummaries] = worstResults.map((problem) => problem.summary);
      const events = evidence
        .all("second-cluster")
        .flatMap((entry) => (entry.cluster === spec.cluster ? entry.entry : []));
      const runbookActions = events.filter(
        (event) => event.kind === "process" && event.actor === "runbook" && event.event !== "exited",
      );

      const details = [
        ...otherSummaries,
        `the runbook started or stopped its processes ${plural(runbookActions.length, "time")}`,
        `writes paused for up to ${outageText}`,
        ...worstResults.flatMap((problem) => problem.details),
      ];
      if (overallOutcome === "failed") return proven(`the cluster ${spec.cluster} was affected: ${summary}`, details);
      if (overallOutcome === "broken") return broken(`the cluster ${spec.cluster}: ${summary}`, details);

      // Copy the first result's fields, which say whether an overloaded host has excused it.
      return { ...worstResults[0], ...inconclusive(`the cluster ${spec.cluster}: ${summary}`, details) };
    },
  },
} satisfies Partial<Checks>;

function judgeUptime(clusterEvidence: Evidence, outage: Outage, limitMs: number, waitSpan: Span): CheckResult {
  const { status, waitCompleted, endProblems } = clusterEvidence.recovery;
  const ongoingProblems = endProblems?.ongoing ?? [];
  if (outage.lowMs > limitMs) {
    return failed(`No member acknowledged a write for ${formatMs(outage.lowMs, "down")} or more.`, [], waitSpan);
  }
  if (ongoingProblems.length > 0) return failed("It was not healthy at the end.", ongoingProblems, waitSpan);
  if (outage.highMs > limitMs) {
    return inconclusive(`For ${formatMs(outage.highMs)} it is not known whether any member was available.`);
  }

  return waitCompleted && status?.steady === true
    ? passed("")
    : inconclusive("It is not known whether it was healthy at the end.", status?.problems ?? []);
}

/** Compares each member's identity with the last known one before the fault. Missing values are ignored. */
function identityChanges({ all, hostOf, ledger, nodeInfos, timeline }: Evidence): readonly string[] {
  const faultAtMs = timeline.injectedAtMs ?? 0;
  const before = new Map(nodeInfos.map(({ node }) => [node, lastKnownStatus(ledger, node, faultAtMs)]));
  const changes = new Set<string>();
  for (const status of all("cluster-probe").flatMap(({ atMs, statuses }) => (atMs < faultAtMs ? [] : statuses))) {
    const oldIdentity = identityOf(before.get(status.node) ?? status);
    for (const [field, current] of Object.entries(identityOf(status))) {
      const previous = oldIdentity[field] ?? current;
      if (current !== null && current !== previous) {
        changes.add(`${hostOf(status.node)}: its ${field} was ${previous} and became ${current}`);
      }
    }
  }

  return [...changes];
}

function identityOf({ clusterId, memberId, members }: KnownStatus): Record<string, string | null> {
  const memberTexts = members?.map(
    (member) => `${member.memberId} at ${member.peerUrls.join(" ")}${member.isLearner ? " (learner)" : ""}`,
  );
  return { "cluster id": clusterId, "member id": memberId, "member list": memberTexts?.sort().join(", ") ?? null };
}

interface Outage {
  /** The lower bound of the outage: how long all members are known to have failed. */
  readonly lowMs: number;
  /** The upper bound of the outage: the longest time between two acknowledged writes. */
  readonly highMs: number;
}

function longestOutage({ recovery, timeline: { injectedAtMs }, nodes, startingNodes }: Evidence): Outage {
  const probes = recovery.entriesDuringWait.filter((entry) => entry.kind === "service-probe");
  const ackTimesMs = probes.filter(({ ok }) => ok === true).map(({ atMs }) => atMs);
  const failedProbes = probes.filter(({ ok }) => ok === false);
  const lastProbeAtMs = probes.reduce((latestMs, { atMs }) => Math.max(latestMs, atMs), injectedAtMs ?? 0);
  const ackGapEndTimesMs = [...ackTimesMs, lastProbeAtMs].sort((a, b) => a - b);
  const members = [...new Set([...nodes, ...startingNodes])];

  let lowMs = 0;
  let highMs = 0;
  let fromMs = injectedAtMs ?? 0;
  for (const untilMs of ackGapEndTimesMs) {
    highMs = Math.max(highMs, untilMs - fromMs);
    if (untilMs - fromMs > lowMs) {
      const failedInGap = failedProbes.filter(({ sentAtMs }) => sentAtMs >= fromMs && sentAtMs <= untilMs);
      const allFailedForMs = Math.min(untilMs - fromMs, ...members.map((node) => failureSpanMs(failedInGap, node)));
      lowMs = Math.max(lowMs, allFailedForMs);
    }
    fromMs = untilMs;
  }

  return { lowMs, highMs };
}

function failureSpanMs(probes: readonly ServiceProbeEntry[], node: string): number {
  const sendTimesMs = probes.filter((probe) => probe.node === node).map(({ sentAtMs }) => sentAtMs);
  return sendTimesMs.length === 0 ? 0 : Math.max(...sendTimesMs) - Math.min(...sendTimesMs);
}
