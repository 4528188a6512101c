/** Checks that the cluster serves clients again, through every member. */
import { formatMs, plural } from "../../../core/index.ts";
import { listHosts, type PromisedService } from "../../../ledger/index.ts";
import { nodesWithNewCa, type ProblemsAtEnd, type Span } from "../../measure/index.ts";
import { excusableSpan, excusableSpanOfWait, spanAfterFault } from "../excuses/noise.ts";
import { describeMembersOfOtherClusters, hasWrongMembers } from "../excuses/wrong-members.ts";
import {
  ALL_RUN_KINDS,
  failed,
  inconclusive,
  passed,
  proven,
  FULL_RUNS,
  type CheckResult,
  type Checks,
} from "../check.ts";
import { stopOf, type Evidence } from "../evidence.ts";
import { memberGapCause, readBackGap, allWritesFailed } from "../failure/gaps.ts";
import { cutShortResult } from "./grace.ts";
import { judgeLoadThresholds } from "./load-thresholds.ts";
import { quietPeriods } from "./quiet-periods.ts";

/** The hold, i.e. the time for which the cluster must stay steady, has to span at least this many probes. */
const MIN_PROBES_PER_HOLD = 3;

export const SERVICE_CHECKS = {
  /** Fails only if probes failed near the end of the wait for recovery. Too few probes or an abort is inconclusive. */
  converged: {
    proves:
      "After the runbook's last change, the cluster became healthy and stayed healthy for the required time (`holdForMs`).",
    reason: "Every command can exit with code 0 while the cluster is still down.",
    source: "https://principlesofchaos.org/",
    appliesTo: ["none", "harm"],
    causes: ["every-member-writes", "application-answers", "recovery-time-within-objective"],
    explainsGaps: ["never-steady-again", "never-restarted", "member-unwell"],
    judge: (evidence) => {
      const { spec, recovery, timeline } = evidence;
      const { laterOutages, status, endProblems } = recovery;
      const holdText = formatMs(spec.holdForMs);
      if (status === null || endProblems === null) return inconclusive("No fault was injected.");
      if (timeline.steadyAgainSinceMs !== null) {
        const minHoldMs = MIN_PROBES_PER_HOLD * Math.max(spec.serviceProbe.periodMs, spec.clusterProbe.periodMs);
        if (spec.holdForMs < minHoldMs) {
          return inconclusive(
            `The hold period (holdForMs) of ${holdText} is too short to confirm a recovery: ${MIN_PROBES_PER_HOLD} cluster probes need ${formatMs(minHoldMs)}.`,
          );
        }

        const relapseClause = laterOutages === 0 ? "" : ` after ${plural(laterOutages, "further outage")}`;
        return passed(`The cluster stayed healthy for ${holdText}${relapseClause}.`);
      }

      const reachedConvergencePhase = evidence.inRecovery("phase").some((entry) => entry.phase === "convergence");
      if (!recovery.waitCompleted || !reachedConvergencePhase) {
        return inconclusive("The run ended while Drillbook was waiting for the cluster to recover.", status.problems);
      }
      if (endProblems.ongoing.length === 0 && hasEndedAtStop(evidence)) {
        return inconclusive("The runbook stopped, so Drillbook did not wait for the cluster to recover.");
      }
      if (endProblems.late.length > 0) return judgeUnsteadyEnd(evidence, endProblems);

      const whenClause = status.sawFailedProbe ? " towards the end of the wait" : "";
      const summary = `The probes saw nothing wrong${whenClause}, but did not observe the cluster for long enough to confirm a recovery.`;
      return { ...inconclusive(summary, status.problems), period: spanAfterFault(evidence) };
    },
  },

  /** Verifies a runbook's claim about how many members can fail. */
  "service-as-promised": {
    proves:
      "After each member was lost, the remaining members provided the expected service: reads and writes, local reads only, or none.",
    reason: "A cluster should accept writes while a majority of its members is running, and reject them otherwise.",
    source: "https://etcd.io/docs/v3.6/faq/#what-is-failure-tolerance",
    parameters: ({ service }) => (service === null ? null : { promised: service }),
    judge: (evidence, { promised }) => {
      const findings = promised.flatMap((serviceLevel) => [...checkServiceLevel(evidence, serviceLevel)]);
      const textsOf = (kind: ServiceFinding["kind"]): string[] =>
        findings.filter((finding) => finding.kind === kind).map(({ text }) => text);
      const wrongReplies = textsOf("wrong");
      const failures = textsOf("unanswered");
      const unmeasured = textsOf("unknown");

      const summary = "The remaining members did not provide the expected level of service.";
      if (wrongReplies.length > 0) return proven(summary, [...wrongReplies, ...failures]);
      if (failures.length > 0) return failed(summary, failures, spanAfterFault(evidence));
      if (unmeasured.length > 0 || promised.length === 0) {
        return inconclusive("The remaining service was not measured after every loss.", unmeasured);
      }

      return passed(
        `The service was as expected: ${promised.map(({ lost, service }) => `${service} with ${lost} lost`).join(", ")}.`,
      );
    },
  },

  /** A k6 threshold that already failed before the fault does not count against the recovery. */
  "load-within-thresholds": {
    proves: "After the recovery, your k6 script met all of its thresholds.",
    reason: "A recovered cluster can be healthy, but too slow for your workload.",
    source: "https://grafana.com/docs/k6/latest/using-k6/thresholds/",
    appliesTo: ALL_RUN_KINDS,
    parameters: ({ load }) => load,
    judge: judgeLoadThresholds,
  },

  /**
   * Catches a member that fails after the recovery. Failed probes count only if they go on for at least one probe
   * timeout, because a shorter outage may be just an election.
   */
  "every-member-writes": {
    proves: "Every member kept running and accepting writes, both after the recovery and after the reboot.",
    reason:
      "With stacked etcd, each API server uses only the member on its own node. If that member rejects writes, so does that API server.",
    source: "https://kubernetes.io/docs/setup/production-environment/tools/kubeadm/ha-topology/",
    appliesTo: FULL_RUNS,
    judge: (evidence) => {
      const { hostOf, ledger, nodes, timeline } = evidence;
      if (timeline.injectedAtMs === null) return inconclusive("No fault was injected.");

      const results = quietPeriods(evidence).flatMap((period) =>
        nodes.map((node) => ({ node, ...period, ...judgeNodeWrites(evidence, node, period) })),
      );
      const describe = ({ node, detail, when }: (typeof results)[number]): string =>
        `${when}: ${hostOf(node)}: ${detail}`;
      const failures = results.filter(({ verdict }) => verdict === "ended" || verdict === "none");
      const [firstFailure] = failures;
      if (firstFailure !== undefined) {
        const failedHosts = listHosts(ledger, failures);
        // An exit counts even on an overloaded host, because load does not make a process exit.
        const hasExited = failures.some(({ verdict }) => verdict === "ended");
        const hasRecovered = timeline.steadyAgainSinceMs !== null;
        const wait = evidence.spec.control.kind === "no-fault" ? "watching" : "waiting for a recovery";
        const summary = hasRecovered
          ? `${failedHosts} stopped accepting writes after the recovery.`
          : `${failedHosts} did not accept writes when Drillbook stopped ${wait}.`;
        const details = failures.map(describe);
        if (hasExited) return failed(summary, details);

        const observation = {
          atMs: firstFailure.fromMs,
          problem: `${hostOf(firstFailure.node)} accepts no writes`,
          details,
        };
        const cutShort = hasRecovered ? undefined : cutShortResult(evidence, observation);
        return cutShort ?? failed(summary, details, excusableSpan(evidence, firstFailure));
      }

      const undecidedResults = results.filter(({ verdict }) => verdict === "unknown");
      if (undecidedResults.length === 0 && nodes.length > 0) {
        return passed("Every member acknowledged writes after the recovery and after the restart.");
      }

      const gaps = undecidedResults.map(({ node, pass, ...span }) =>
        span.fromMs === Infinity
          ? readBackGap(ledger, pass)
          : memberGapCause(ledger, pass, allWritesFailed(ledger, node, span)),
      );

      return inconclusive("It is not known whether every member accepts writes.", undecidedResults.map(describe), gaps);
    },
  },
} satisfies Partial<Checks>;

/** Whether the drill ended so soon after a failed step that no cluster could have completed its hold. */
function hasEndedAtStop(evidence: Evidence): boolean {
  const stop = stopOf(evidence);
  return stop !== undefined && spanAfterFault(evidence).untilMs - stop.atMs < evidence.spec.holdForMs;
}

interface ServiceFinding {
  readonly kind: "wrong" | "unanswered" | "unknown";
  readonly text: string;
}

/** Compares the replies of the surviving members, or of all nodes if none survives, with the promised service. */
function* checkServiceLevel(evidence: Evidence, { lost, service }: PromisedService): Generator<ServiceFinding> {
  const { all, hostOf, nodes } = evidence;
  const [begin, end] = all("measurement-window").filter((entry) => entry.lost.length === lost);
  if (begin?.event !== "begins" || end?.event !== "ends") {
    yield { kind: "unknown", text: `${lost} lost: this period is not recorded` };
    return;
  }

  const { linearizable = [], local = [] } = Object.groupBy(all("service-read"), ({ read }) => read);
  const requestKinds = [
    { label: "writes", mustSucceed: service === "writable", probes: all("service-probe") },
    { label: "linearizable reads", mustSucceed: service === "writable", probes: linearizable },
    { label: "local reads", mustSucceed: service !== "down", probes: local },
  ];

  for (const node of nodes.filter((name) => service === "down" || !end.lost.includes(name))) {
    for (const { label, mustSucceed, probes } of requestKinds) {
      const requests = probes.filter(
        (probe) => probe.node === node && probe.sentAtMs >= begin.atMs && probe.sentAtMs <= end.atMs,
      );
      // Ignore replies that arrived after this measurement window ended.
      const successCount = requests.filter((request) => request.ok === true && request.atMs <= end.atMs).length;

      // If requests must succeed, ignore failures after the window: the member may have been killed by then.
      const failures = requests.filter(
        (request) => request.ok === false && (!mustSucceed || request.atMs <= end.atMs),
      ).length;
      const subject = `${lost} lost (${end.lost.map(hostOf).join(", ")}), expected ${service}: ${label} through ${hostOf(node)}`;
      if (failures > 0 && mustSucceed) {
        yield { kind: "unanswered", text: `${subject} failed ${failures} times of ${failures + successCount}` };
      } else if (successCount > 0 && !mustSucceed) {
        yield { kind: "wrong", text: `${subject} were answered ${successCount} times` };
      } else if (successCount + failures === 0) {
        yield { kind: "unknown", text: `${subject} are not recorded` };
      }
    }
  }
}

interface NodeWriteResult {
  readonly verdict: "some" | "none" | "ended" | "unknown";
  readonly detail: string;
}

function judgeNodeWrites({ all, spec }: Evidence, node: string, { fromMs, untilMs }: Span): NodeWriteResult {
  if (fromMs === Infinity) {
    const detail = "its writes were not checked, because Drillbook had not confirmed a healthy cluster";
    return { verdict: "unknown", detail };
  }

  const exit = all("process").find(
    (entry) =>
      entry.node === node &&
      entry.event === "exited" &&
      entry.actor === null &&
      entry.atMs >= fromMs &&
      entry.atMs <= untilMs,
  );

  if (exit !== undefined) {
    const exitText = exit.signal === null ? `exit code ${exit.exitCode ?? "unknown"}` : `signal ${exit.signal}`;
    return { verdict: "ended", detail: `${exit.process} exited unexpectedly with ${exitText}` };
  }

  // Ignore probes that were still in flight when the period ended.
  const completedProbes = all("service-probe")
    .filter((probe) => probe.node === node && probe.sentAtMs >= fromMs && probe.atMs < untilMs)
    .toSorted((a, b) => a.sentAtMs - b.sentAtMs);
  const probesToLastResult = completedProbes.slice(0, completedProbes.findLastIndex((probe) => probe.ok !== null) + 1);
  const lastProbe = probesToLastResult.at(-1);
  if (lastProbe === undefined) return { verdict: "unknown", detail: "no probe gave a result" };
  if (lastProbe.ok === true) return { verdict: "some", detail: "" };

  // A probe with an unknown result may have succeeded, so count only the failures after it.
  const failureStreak = probesToLastResult.slice(probesToLastResult.findLastIndex((probe) => probe.ok !== false) + 1);
  const failingForMs = lastProbe.sentAtMs - (failureStreak[0]?.sentAtMs ?? lastProbe.sentAtMs);
  const message = `none of the last ${failureStreak.length} writes in ${formatMs(failingForMs)} was acknowledged (${lastProbe.reason ?? "no reason is recorded"})`;
  return { verdict: failingForMs >= spec.serviceProbe.timeoutMs ? "none" : "unknown", detail: message };
}

function judgeUnsteadyEnd(evidence: Evidence, { late, nodesWithoutWrites, ongoing }: ProblemsAtEnd): CheckResult {
  const strays = describeMembersOfOtherClusters(evidence);
  const ongoingProblems = [...strays, ...ongoing];
  const details = ongoingProblems.length > 0 ? ongoingProblems : late;
  const ongoingProblem = strays[0] ?? describeOutage(nodesWithoutWrites, evidence) ?? ongoingProblems[0];
  const hold = formatMs(evidence.spec.holdForMs);

  const reason = ongoingProblem ?? `it had not stayed healthy for ${hold} when Drillbook stopped waiting`;
  const summary = `The cluster did not recover: ${reason}.`;
  if (hasWrongMembers(evidence)) return failed(summary, details);

  const wait = spanAfterFault(evidence);
  const problem = ongoingProblem ?? `the cluster had not yet been healthy for ${hold}`;
  const cutShort = cutShortResult(evidence, { atMs: wait.untilMs, problem, details });
  return cutShort ?? failed(summary, details, excusableSpanOfWait(evidence, wait));
}

function describeOutage(nodesWithoutWrites: readonly string[], { ledger, nodes }: Evidence): string | undefined {
  if (nodesWithoutWrites.length === 0) return undefined;

  const refusingNodes = nodesWithNewCa(ledger);
  if (refusingNodes.length > 0) {
    return `the Kubernetes API on ${listHosts(ledger, refusingNodes)} is up, but does not accept the old CA's certificate`;
  }

  const hosts = listHosts(ledger, nodesWithoutWrites);
  if (nodesWithoutWrites.length === 1) return `${hosts} accepts no writes`;

  const areAllDown = nodes.every((node) => nodesWithoutWrites.includes(node));
  return areAllDown ? "no member accepts writes" : `${hosts} accept no writes`;
}
