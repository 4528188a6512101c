/** Checks for problems that show only at a member's next start: a leftover flag, or data at odds with its Raft log. */
import { hostName, listHosts, type EntryOf } from "../../../ledger/index.ts";
import { healthAfterRestart, statusOf, type Span } from "../../measure/index.ts";
import { readErrorAfterRestart } from "../writes/application-audit.ts";
import { broken, failed, inconclusive, passed, FULL_RUNS, type Checks, type CheckResult } from "../check.ts";
import type { Evidence } from "../evidence.ts";
import { storeNameOf } from "../result/figures.ts";
import { excusableSpan } from "../excuses/noise.ts";
import { restartGapReason } from "../failure/gaps.ts";
import { judgeConfigurationKept } from "./configuration.ts";
import { phaseAtMs } from "./quiet-periods.ts";
import { findUnrestartedNodes, identityOf } from "./restarted-members.ts";

export const RESTART_CHECKS = {
  /** Checks each member's settings twice: as the runbook left them, and as loaded from disk at the next restart. */
  "configuration-kept": {
    proves:
      "The recovery had no side effect that the plan doesn't allow. Examples are an unsafe setting, an unreachable address, an exposed key, a disabled unit or job, a service that is down after the reboot, a deleted tracked file, an added CA or user, and a stray process.",
    reason:
      "A cluster can look healthy with a dangerous configuration. For example, a leftover `--force-new-cluster` removes all other members at the next start.",
    source: "https://etcd.io/docs/v3.6/op-guide/configuration/",
    needsOldCluster: true,
    appliesTo: FULL_RUNS,
    causes: ["survives-rolling-restart", "every-member-writes", "member-lists-agree", "quota-as-promised"],
    judge: judgeConfigurationKept,
  },

  /** Verifies the rolling restart from process events and probes, without trusting the code that performed it. */
  "survives-rolling-restart": {
    proves:
      "The same cluster became healthy again after each member's machine was rebooted in turn. Members in containers and StatefulSets are restarted instead. On kubeadm, the workers were rebooted too, and the pods and Services came back.",
    reason: "Some mistakes only show at the next start, such as a leftover flag or a data directory in /tmp.",
    source: "https://github.com/etcd-io/etcd/issues/14139",
    appliesTo: FULL_RUNS,
    // If this check fails, that explains why other checks have no data from after the restart.
    explainsGaps: ["restart-not-survived"],
    judge: judgeRollingRestart,
  },
} satisfies Partial<Checks>;

function judgeRollingRestart(evidence: Evidence): CheckResult {
  const { all, ledger, nodes } = evidence;
  const restarts = all("restart");
  const failures = describeRestartEvents(evidence, "failed");
  if (failures.length > 0) return restartFailure(evidence, failures);

  const unsteadyEntry = restarts.findLast((entry) => entry.event === "not-steady");
  if (unsteadyEntry !== undefined) return judgeUnsteadyRestart(evidence, unsteadyEntry.atMs);

  if (nodes.length === 0) return inconclusive("The run recorded no nodes.");
  if (restarts.length === 0) {
    return inconclusive("Drillbook did not run its restart test.", [], [restartGapReason(ledger)]);
  }

  const unrestartedNodes = findUnrestartedNodes(evidence);
  if (unrestartedNodes.length > 0) {
    return inconclusive(`The ledger does not show that ${listHosts(ledger, unrestartedNodes)} was restarted.`);
  }

  const postRestartHealth = healthAfterRestart(ledger);
  const steadyAgainAtMs = restarts.findLast((entry) => entry.event === "steady-again")?.atMs;
  if (steadyAgainAtMs === undefined || postRestartHealth === null) {
    return inconclusive("The ledger does not show whether the cluster became healthy after the restart.");
  }

  const { isSteadyLongEnough, steady, problems } = postRestartHealth.status;
  if (!isSteadyLongEnough) {
    const summary = "The run recorded a healthy cluster after the restart, but the probes do not confirm that.";
    return steady ? inconclusive(summary, problems) : broken(summary, problems);
  }

  const memberIdentities = identitiesAroundRestart(evidence, steadyAgainAtMs);
  if (memberIdentities === null || memberIdentities.some(({ oldId }) => oldId === null)) {
    return inconclusive("The members before the restart are not known.");
  }

  const summary = `Each member was ${restartMethod(evidence)}ed in turn, and the same cluster became healthy again with the same members.`;
  return failIfIdentityChanged(evidence, memberIdentities, []) ?? passed(summary);
}

/** Judges a restart after which the drill gave up waiting for steady state. */
function judgeUnsteadyRestart(evidence: Evidence, gaveUpAtMs: number): CheckResult {
  const postRestartHealth = healthAfterRestart(evidence.ledger);
  const ongoingProblems = postRestartHealth?.endProblems.ongoing ?? [];
  const events = describeRestartEvents(evidence, "not-steady");
  const details = [...ongoingProblems, ...events];

  const identities = identitiesAroundRestart(evidence, gaveUpAtMs) ?? [];
  const knownIdentities = identities.filter(({ newId, oldId }) => oldId !== null && newId !== null);
  const idFailure = failIfIdentityChanged(evidence, knownIdentities, details);
  if (idFailure !== null) return idFailure;
  if (ongoingProblems.length > 0) return restartFailure(evidence, details);

  const summary =
    "It is not known whether the cluster became healthy after the restart: no probe was failing when Drillbook stopped waiting.";
  const problems = postRestartHealth?.status.problems ?? ["the ledger does not show that a member was restarted"];

  return { ...inconclusive(summary, [...events, ...problems]), period: spanOfRestart(evidence) };
}

function spanOfRestart(evidence: Evidence): Span {
  return {
    fromMs: phaseAtMs(evidence, "rolling-restart") ?? 0,
    untilMs: evidence.all("restart").at(-1)?.atMs ?? 0,
  };
}

function describeRestartEvents({ all, ledger }: Evidence, event: EntryOf<"restart">["event"]): readonly string[] {
  return all("restart")
    .filter((restart) => restart.event === event)
    .map(({ detail, node }) => {
      const problem = detail || "no reason is recorded";
      if (node === null) return problem;

      const restart = `the restart of ${hostName(ledger, node)}`;
      return event === "failed" ? `${restart} failed: ${problem}` : `after ${restart}: ${problem}`;
    });
}

function restartMethod({ all }: Evidence): "reboot" | "restart" {
  return all("restart").some(({ isReboot }) => isReboot) ? "reboot" : "restart";
}

function restartFailure(evidence: Evidence, details: readonly string[]): CheckResult {
  const span = excusableSpan(evidence, spanOfRestart(evidence));
  const method = restartMethod(evidence);

  const { application } = evidence.spec;
  const clusterFailure = failed(`The cluster did not survive the ${method} of its members.`, details, span);
  if (application === undefined) return clusterFailure;

  const hasClusterFailed = evidence
    .all("restart")
    .some(({ event, node }) => event === "not-steady" || (event === "failed" && node !== null));
  if (hasClusterFailed) {
    const store = storeNameOf(evidence.ledger.header);
    return failed(`The ${store} cluster did not survive the ${method} of its members.`, details, span);
  }

  // The members are healthy, so Kubernetes' pods or Services have failed if the application answers.
  if (readErrorAfterRestart(evidence) === undefined) return clusterFailure;

  const summary = `The application ${application} has been down since the ${method}.`;
  return { ...failed(summary, details, span), failedPart: "application" };
}

interface IdsAroundRestart {
  readonly node: string;
  readonly oldId: string | null;
  readonly newId: string | null;
}

/** Returns each member's ids before the rolling restart and at `untilMs`. Null if either probe is missing. */
function identitiesAroundRestart(evidence: Evidence, untilMs: number): readonly IdsAroundRestart[] | null {
  const probeBefore = evidence.inRecovery("cluster-probe").at(-1);
  const probeAfter = evidence.all("cluster-probe").findLast((entry) => entry.atMs <= untilMs);
  if (probeBefore === undefined || probeAfter === undefined) return null;
  return evidence.nodes.map((node) => ({
    node,
    oldId: identityOf(statusOf(probeBefore, node), evidence),
    newId: identityOf(statusOf(probeAfter, node), evidence),
  }));
}

function failIfIdentityChanged(
  { ledger }: Evidence,
  members: readonly IdsAroundRestart[],
  details: readonly string[],
): CheckResult | null {
  const changes = members.flatMap(({ newId, node, oldId }) =>
    oldId === newId ? [] : [`${hostName(ledger, node)}: was ${oldId}, is ${newId}`],
  );
  return changes.length > 0
    ? failed("A member has a different member ID or cluster ID after its restart.", [...changes, ...details])
    : null;
}
