/** Checks that the cluster serves clients again, through every member. */
import { formatMs, plural } from "../../core/index.ts";
import type { LoadThreshold, PromisedService } from "../../ledger/index.ts";
import { LOAD_PHASES, measureLoad, parseThreshold, type LoadPhaseName, type Span } from "../../measure/index.ts";
import { spanAfterFault } from "../blame.ts";
import {
  ALL_RUN_KINDS,
  failed,
  inconclusive,
  notRecoveredResult,
  passed,
  proven,
  skipped,
  FULL_RUNS,
  type Checks,
} from "../check.ts";
import type { Evidence } from "../evidence.ts";
import { memberGapCause, readBackGap, allWritesFailed } from "../gaps.ts";
import { quietPeriods } from "./quiet-periods.ts";

/** The hold, i.e. the time for which the cluster must stay steady, has to span at least this many probes. */
const MIN_PROBES_PER_HOLD = 3;

/** How far back to look for "cluster ID mismatch" in the logs. Affected members log it at shorter intervals. */
const MISMATCH_LOOKBACK_MS = 10_000;

export const SERVICE_CHECKS = {
  /** Fails only if probes failed near the end of the wait for recovery. Too few probes or an abort is inconclusive. */
  converged: {
    proves: "After the runbook had last acted, steady state held without a break for the whole hold.",
    reason:
      "A recovery is over when the same measurable steady state as before holds again, not when a command exits with 0.",
    source: "https://principlesofchaos.org/",
    appliesTo: ["none", "harm"],
    causes: ["every-member-writes", "recovery-time-within-objective"],
    explainsGaps: ["never-steady-again", "never-restarted", "member-unwell"],
    judge: (evidence) => {
      const { plan, recovery, timeline } = evidence;
      const { laterOutages, status, endProblems } = recovery;
      const holdText = formatMs(plan.holdForMs);
      if (status === null || endProblems === null) return inconclusive("No fault was injected.");
      if (timeline.steadyAgainSinceMs !== null) {
        const minHoldMs = MIN_PROBES_PER_HOLD * Math.max(plan.serviceProbe.periodMs, plan.clusterProbe.periodMs);
        return plan.holdForMs < minHoldMs
          ? inconclusive(
              `The hold of ${holdText} is too short to prove anything: ${MIN_PROBES_PER_HOLD} cluster probes need ${formatMs(minHoldMs)}.`,
            )
          : passed(
              `Steady state held for ${holdText}${laterOutages === 0 ? "" : ` after ${plural(laterOutages, "relapse")}`}.`,
            );
      }
      const reachedConvergencePhase = evidence.inRecovery("phase").some((entry) => entry.phase === "convergence");
      if (!recovery.waitCompleted || !reachedConvergencePhase) {
        return inconclusive("The wait for convergence was cut short.", status.problems);
      }
      if (endProblems.late.length > 0) {
        const ongoingProblems = [...describeMembersOfOtherClusters(evidence), ...endProblems.ongoing];
        const [mainProblem = `it was not steady for ${holdText} by the end of the wait`] = ongoingProblems;
        const details = ongoingProblems.length > 0 ? ongoingProblems : endProblems.late;
        return failed(`The cluster did not recover: ${mainProblem}.`, details, spanAfterFault(evidence));
      }
      const whenClause = status.sawFailedProbe ? " towards the end of the wait" : "";
      return inconclusive(
        `The probes saw nothing wrong${whenClause}, but not enough for a whole hold.`,
        status.problems,
      );
    },
  },

  /** Verifies a runbook's claim about how many members can fail. */
  "service-as-promised": {
    proves:
      "After each loss, the remaining members gave the promised service: reads and writes, local reads only, or none.",
    reason:
      "A cluster works as long as a majority of its members does; adding a member to an odd-sized cluster raises the quorum but not the failure tolerance.",
    source: "https://etcd.io/docs/v3.6/faq/#what-is-failure-tolerance",
    parameters: ({ service }) => (service === null ? null : { promised: service }),
    judge: (evidence, { promised }) => {
      const findings = promised.flatMap((serviceLevel) => [...checkServiceLevel(evidence, serviceLevel)]);
      const [wrongReplies = [], failures = [], unmeasured = []] = ["wrong", "unanswered", "unknown"].map((wantedKind) =>
        findings.flatMap(([kind, text]) => (kind === wantedKind ? text : [])),
      );
      const summary = "The remaining members did not give the promised service.";
      if (wrongReplies.length > 0) return proven(summary, [...wrongReplies, ...failures]);
      if (failures.length > 0) return failed(summary, failures, spanAfterFault(evidence));
      if (unmeasured.length > 0 || promised.length === 0) {
        return inconclusive("The remaining service was not measured after every loss.", unmeasured);
      }
      return passed(`As promised: ${promised.map(({ lost, service }) => `${lost} lost ${service}`).join(", ")}.`);
    },
  },

  /** A k6 threshold that already failed before the fault does not count against the recovery. */
  "load-within-thresholds": {
    proves: "After the recovery the user's own load (k6) met every threshold of its script.",
    reason:
      "A threshold is a pass criterion for one metric of a load test, such as the 95th percentile of its latency.",
    source: "https://grafana.com/docs/k6/latest/using-k6/thresholds/",
    appliesTo: ALL_RUN_KINDS,
    parameters: ({ load }) => load,
    judge: (evidence, { thresholds }) => {
      if (thresholds.length === 0) return skipped("The script declares no thresholds; its load is only shown.");
      const fromMs = evidence.timeline.steadyAgainSinceMs;
      if (fromMs === null) return notRecoveredResult();
      const results = evaluateThresholds(evidence, thresholds);
      const details = results.map(({ text }) => text);
      const regressions = results.filter(({ after, before }) => after === "broken" && before === "held");
      const formatThresholds = (selectedResults: readonly ThresholdResult[]): string =>
        selectedResults.map(({ shortText }) => shortText).join("; ");
      if (regressions.length > 0) {
        return failed(`Broken after the recovery: ${formatThresholds(regressions)}.`, details, {
          fromMs,
          untilMs: evidence.all("load-ended").at(-1)?.atMs ?? Infinity,
        });
      }
      const uncertainties = results.filter(({ after }) => after !== "held").map(whyThresholdUndecided);
      const k6Errors = evidence.all("load-ended").filter((entry) => entry.exitCode !== 0 && entry.stderrTail !== "");
      details.push(...k6Errors.map((error) => `k6 ended with ${error.exitCode ?? "a signal"}: ${error.stderrTail}`));
      return uncertainties.length > 0
        ? inconclusive(`Not decided: ${uncertainties.join("; ")}.`, details)
        : passed(`After the recovery the load met all its thresholds: ${formatThresholds(results)}.`);
    },
  },

  /**
   * Catches a member that fails after the recovery. Failed probes count only if they go on for at least one probe
   * timeout, because a shorter outage may be just an election.
   */
  "every-member-writes": {
    proves:
      "After convergence had been decided, and again after the restart, each member itself kept acknowledging writes, and its process did not exit.",
    reason:
      "With stacked etcd each API server talks to the member on its own node only: a member that takes no writes is an outage of that API server, however well the cluster is as a whole.",
    source: "https://kubernetes.io/docs/setup/production-environment/tools/kubeadm/ha-topology/",
    appliesTo: FULL_RUNS,
    judge: (evidence) => {
      const { ledger, nodes, timeline } = evidence;
      if (timeline.injectedAtMs === null) return inconclusive("No fault was injected.");
      const results = quietPeriods(evidence).flatMap((period) =>
        nodes.map((node) => ({ node, ...period, ...judgeNodeWrites(evidence, node, period) })),
      );
      const describe = ({ node, detail, when }: (typeof results)[number]): string => `${when}: ${node}: ${detail}`;
      const failures = results.filter(({ verdict }) => verdict === "ended" || verdict === "none");
      const [firstFailure] = failures;
      if (firstFailure !== undefined) {
        return failed(
          `${[...new Set(failures.map(({ node }) => node))].join(", ")} took no more writes after the recovery.`,
          failures.map(describe),
          // If a process exited, the failure counts even on an overloaded host, because load does not make a process
          // exit.
          failures.some(({ verdict }) => verdict === "ended") ? undefined : firstFailure,
        );
      }
      const undecidedResults = results.filter(({ verdict }) => verdict === "unknown");
      if (undecidedResults.length === 0 && nodes.length > 0) {
        return passed(`Each of ${nodes.length} members acknowledged writes after the recovery and after the restart.`);
      }
      const gaps = undecidedResults.map(({ node, pass, ...span }) =>
        span.fromMs === Infinity
          ? readBackGap(ledger, pass)
          : memberGapCause(ledger, pass, allWritesFailed(ledger, node, span)),
      );
      return inconclusive("It is not known whether every member takes writes.", undecidedResults.map(describe), gaps);
    },
  },
} satisfies Partial<Checks>;

/** Compares the replies of the surviving members, or of all nodes if none survives, with the promised service. */
function* checkServiceLevel(
  { all, nodes }: Evidence,
  { lost, service }: PromisedService,
): Generator<["wrong" | "unanswered" | "unknown", string]> {
  const [begin, end] = all("measurement-window").filter((entry) => entry.lost.length === lost);
  if (begin?.event !== "begins" || end?.event !== "ends") {
    yield ["unknown", `${lost} lost: this period is not recorded`];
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
      const subject = `${lost} lost (${end.lost.join(", ")}), promised ${service}: ${label} through ${node}`;
      if (failures > 0 && mustSucceed) {
        yield ["unanswered", `${subject} failed ${failures} times of ${failures + successCount}`];
      } else if (successCount > 0 && !mustSucceed) {
        yield ["wrong", `${subject} were answered ${successCount} times`];
      } else if (successCount + failures === 0) {
        yield ["unknown", `${subject} are not recorded`];
      }
    }
  }
}

type ThresholdResult = ReturnType<typeof evaluateThresholds>[number];

function evaluateThresholds({ ledger, timeline }: Evidence, thresholds: readonly LoadThreshold[]) {
  const loadByPhase = measureLoad(ledger.entries, timeline);
  return thresholds.map(({ expression, metric }) => {
    const parsedThreshold = parseThreshold(expression);
    const valueIn = (phase: LoadPhaseName): number | null =>
      parsedThreshold?.valueIn(metric, loadByPhase[phase]) ?? null;
    const thresholdStateIn = (phase: LoadPhaseName): "held" | "broken" | "unknown" => {
      const value = valueIn(phase);
      if (parsedThreshold === null || loadByPhase[phase].metrics.size === 0) return "unknown";
      if (value !== null) return parsedThreshold.isMet(value) ? "held" : "broken";
      // As in k6, a metric without samples passes, unless it had samples before the fault.
      return phase === "after" && valueIn("before") !== null ? "unknown" : "held";
    };
    const formatValue = (phase: LoadPhaseName): string => formatMeasurement(valueIn(phase));
    const threshold = `${metric} ${expression}`;
    return {
      before: thresholdStateIn("before"),
      after: thresholdStateIn("after"),
      threshold,
      shortText: `${threshold} (measured ${formatValue("after")})`,
      text: `${threshold}: ${LOAD_PHASES.map((phase) => `${phase} ${formatValue(phase)}`).join(", ")}`,
    };
  });
}

function whyThresholdUndecided({ after, before, threshold }: ThresholdResult): string {
  if (after === "unknown") return `${threshold} has no measurement after the recovery`;
  return before === "broken"
    ? `${threshold} was broken before the fault already`
    : `${threshold} is broken after the recovery, and has no measurement from before the fault`;
}

function formatMeasurement(value: number | null): string {
  return value === null ? "nothing" : String(Number(value.toPrecision(4)));
}

interface NodeWriteResult {
  readonly verdict: "some" | "none" | "ended" | "unknown";
  readonly detail: string;
}

function judgeNodeWrites({ all, plan }: Evidence, node: string, { fromMs, untilMs }: Span): NodeWriteResult {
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
    return { verdict: "ended", detail: `${exit.process} ended by itself with ${exitText}` };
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
  return { verdict: failingForMs >= plan.serviceProbe.timeoutMs ? "none" : "unknown", detail: message };
}

/** Describes the members that belong to another cluster, judging by the cluster id mismatches logged most recently. */
function describeMembersOfOtherClusters({ inRecovery, recovery }: Evidence): readonly string[] {
  const sinceMs = (recovery.entriesDuringWait.at(-1)?.atMs ?? 0) - MISMATCH_LOOKBACK_MS;
  const mismatches = inRecovery("cluster-id-mismatch").filter(({ atMs }) => atMs >= sinceMs);
  const clusterIdByNode = new Map(mismatches.map(({ clusterId, node }) => [node, clusterId]));
  const nodeGroups = [...Map.groupBy(clusterIdByNode.keys(), (node) => clusterIdByNode.get(node)).values()];
  const [mainCluster = [], ...strays] = nodeGroups.map((nodes) => nodes.sort()).sort((a, b) => b.length - a.length);
  return strays.map((nodes) => `${nodes.join(" and ")} belongs to another cluster than ${mainCluster.join(" and ")}`);
}
