/** Preconditions of every verdict: the cluster was healthy, the fault happened, and the harness did not interfere. */
import { formatMs, plural } from "../../../core/index.ts";
import { isFirstOfRequest, listHosts, type LedgerEntry, type ProcessEntry } from "../../../ledger/index.ts";
import { loopLag, replayPreFaultProbes, undisturbedUntilMs, warmUpStartOf } from "../../measure/index.ts";
import { broken, ALL_RUN_KINDS, inconclusive, passed, skipped, type Checks, type CheckResult } from "../check.ts";
import type { Evidence } from "../evidence.ts";
import { spanAfterFault, spanBeforeFault } from "../excuses/noise.ts";
import { confirmFault } from "../fault-proof.ts";
import { describeMissingOperations } from "../writes/key-histories.ts";
import { mayDiscardLatestWrites } from "../writes/recovery-point.ts";

const VERDICT_RULES_URL = "docs/explanation/verdicts.md#the-rules";

export const PRECONDITION_CHECKS = {
  "steady-before-fault": {
    proves: "When the fault was injected, the cluster was healthy and every member accepted writes.",
    reason: "If the cluster was already unhealthy, you can't tell what the fault broke.",
    source: "https://principlesofchaos.org/",
    appliesTo: ALL_RUN_KINDS,
    judge: (evidence) => {
      const { ledger, timeline, spec } = evidence;
      if (timeline.injectedAtMs === null) return inconclusive("No fault was injected.");

      const { status, wasSteady } = replayPreFaultProbes(ledger);
      if (!status.steady) {
        if (status.sawFailedProbe) {
          const summary = "The cluster was not healthy when the fault was injected.";
          return { ...inconclusive(summary, status.problems), period: spanBeforeFault(evidence) };
        }

        return inconclusive(
          "It is not known whether the cluster was healthy when the fault was injected.",
          status.problems,
        );
      }

      const minSteadyTime = formatMs(spec.holdForMs);
      return wasSteady
        ? passed(`The cluster had been healthy for ${minSteadyTime} or more before the fault.`)
        : inconclusive(`The cluster had not been healthy for ${minSteadyTime} before the fault.`, status.problems);
    },
  },

  "workload-adequate": {
    proves:
      "The clients made enough acknowledged writes between the backup and the fault, and the record of their requests is complete and consistent.",
    reason: "A result of zero data loss means nothing if there were too few writes to lose.",
    source: VERDICT_RULES_URL,
    needsOldCluster: true,
    appliesTo: ALL_RUN_KINDS,
    judge: (evidence) => checkWorkloadLedger(evidence) ?? checkLateReplies(evidence) ?? checkWorkloadVolume(evidence),
  },

  "fault-confirmed": {
    proves: "Every symptom of the fault was absent before the injection, and present before the runbook started.",
    reason: "A fault can report success without breaking anything, so an independent probe must confirm it.",
    source: VERDICT_RULES_URL,
    appliesTo: ["none", "no-recovery", "restart-only"],
    parameters: ({ symptoms }) => ({ symptoms }),
    judge: (evidence, { symptoms }) => {
      const { hasEarlySymptom, proof, unproven: problems } = confirmFault(evidence);
      if (proof === "confirmed") {
        return passed(
          `The probes saw the fault's ${plural(symptoms.length, "symptom")} after the injection, but not before.`,
        );
      }
      if (proof === "inconclusive") {
        const result = inconclusive("The probes did not see enough to confirm the fault.", problems);
        return { ...result, period: { ...spanAfterFault(evidence), fromMs: spanBeforeFault(evidence).fromMs } };
      }

      const summary = hasEarlySymptom
        ? "Before the injection, the cluster already showed a symptom of the fault."
        : "The fault was injected, but its symptoms did not appear.";
      return { ...inconclusive(summary, problems), period: spanBeforeFault(evidence) };
    },
  },

  /** Restarts by Docker's restart policy are allowed, because they are part of the cluster's own behaviour. */
  "no-interference": {
    proves:
      "During the recovery, only the runbook and the fault started or stopped cluster processes. Automatic container restarts are reported separately.",
    reason: "If Drillbook itself restarted a member, an incomplete runbook could appear to work.",
    source: VERDICT_RULES_URL,
    appliesTo: ALL_RUN_KINDS,
    judge: judgeInterference,
  },

  "no-leftovers": {
    proves: "The run left no process, directory, cgroup or container behind on the host.",
    reason: "A leftover process or directory can change the result of the next run.",
    source: VERDICT_RULES_URL,
    appliesTo: ALL_RUN_KINDS,
    judge: ({ all }) => {
      const leftoverAudits = all("residue");
      const leftovers = leftoverAudits.flatMap((entry) => [...entry.processes, ...entry.folders]);
      if (leftoverAudits.length === 0) {
        return inconclusive("Drillbook did not check the host for leftover processes and directories.");
      }
      if (leftoverAudits.some((entry) => !entry.audited)) {
        return skipped("The cluster was kept on request, so leftovers were not audited.", leftovers);
      }

      return leftovers.length > 0
        ? broken(`The run left ${plural(leftovers.length, "resource")} behind on the host.`, leftovers)
        : passed("The run left nothing behind on the host.");
    },
  },
} satisfies Partial<Checks>;

function judgeInterference(evidence: Evidence): CheckResult {
  const { all, hostOf, inRecovery, spec, recovery, timeline } = evidence;
  if (timeline.injectedAtMs === null) return inconclusive("No fault was injected.");
  if (all("process").length === 0) return inconclusive("The run recorded no processes.");

  const processEvents = inRecovery("process").filter(({ event }) => event !== "exited");
  const autoRestarts = processEvents.filter(({ actor, event }) => event === "started" && actor === null);
  const processActions = processEvents.filter((entry) => !autoRestarts.includes(entry));

  // The harness (actor `control`) may start members only in the run that tries a restart instead of the runbook.
  const allowedActors = new Set(["runbook", "fault"]);
  if (spec.control.kind === "restart-only") allowedActors.add("control");

  const forbiddenActions = processActions.filter(({ actor }) => !allowedActors.has(actor ?? ""));
  const interference = [...forbiddenActions, ...strayFaultActions(recovery.entriesDuringWait)].map((action) =>
    describeAction(action, hostOf),
  );
  if (interference.length > 0) {
    return broken(
      `Drillbook itself acted on the cluster ${plural(interference.length, "time")} during the recovery.`,
      interference,
    );
  }

  const unexplainedChanges = findUnexplainedChanges(evidence, processActions);
  if (unexplainedChanges.length > 0) {
    return inconclusive("The cluster changed in a way that no recorded action explains.", unexplainedChanges);
  }
  if (!recovery.waitCompleted) {
    return inconclusive("The run ended before Drillbook could tell whether the cluster had recovered.");
  }

  const runbookActionCount = processActions.filter((entry) => entry.actor === "runbook").length;
  return passWithoutInterference(evidence, runbookActionCount, autoRestarts);
}

function findUnexplainedChanges(
  { all, hostOf, recovery, timeline }: Evidence,
  processActions: readonly ProcessEntry[],
): readonly string[] {
  const fromMs = timeline.runbookStartedAtMs ?? Infinity;
  // A slow unit, a timer or a background job acts for the runbook after its end.
  const hasLeftWork = all("left-pending").some(({ work }) => work.length > 0);
  const untilMs = hasLeftWork ? Infinity : (timeline.runbookEndedAtMs ?? Infinity) + DOCKER_EVENT_DELAY_MS;

  // Find actions that are attributed to the runbook although it was not running. Their real cause is unknown.
  const actionsOutsideRunbook = processActions.filter(
    (action) => action.actor === "runbook" && (action.atMs < fromMs || requestTimeOf(action, processActions) > untilMs),
  );

  // Include the members that ran before the fault, or an API server's exit would count as its member's.
  const memberProcesses = new Set(all("log-scan").map(({ process }) => process));
  const earlierEvents = all("process").filter(
    (entry) => memberProcesses.has(entry.process) && entry.atMs < (recovery.entriesDuringWait[0]?.atMs ?? 0),
  );
  return [
    ...actionsOutsideRunbook.map((action) => `${describeAction(action, hostOf)}, while no runbook was being followed`),
    ...findRepliesWithoutProcess([...earlierEvents, ...recovery.entriesDuringWait], hostOf),
  ];
}

/** How soon systemd starts a service again once the stop of a restart has ended. */
const RESTART_DELAY_MS = 2000;

/** After `systemctl restart --no-block`, a slow stop and the start that follows it outlast the step. */
function requestTimeOf({ atMs, node, process }: ProcessEntry, actions: readonly ProcessEntry[]): number {
  const stop = actions
    .filter((action) => action.node === node && action.process === process && action.event === "signalled")
    .findLast((action) => action.atMs <= atMs && atMs - action.atMs <= RESTART_DELAY_MS);
  return stop?.requestedAtMs ?? atMs;
}

function passWithoutInterference(
  { ledger, timeline }: Evidence,
  runbookActionCount: number,
  autoRestarts: readonly ProcessEntry[],
): CheckResult {
  const autoRestartNote =
    autoRestarts.length === 0 ? "" : `; a process was restarted automatically ${plural(autoRestarts.length, "time")}`;
  const summary = `The runbook started or stopped processes ${plural(runbookActionCount, "time")} during the recovery, and Drillbook never did${autoRestartNote}.`;

  // On kind the kubelet starts every member, also when the runbook has asked for it.
  const isOnKind = ledger.header.environment.programs.some(({ name }) => name === "kind");
  const isSelfHealed =
    !isOnKind && autoRestarts.length > 0 && runbookActionCount === 0 && timeline.runbookStartedAtMs !== null;
  if (!isSelfHealed) return passed(summary);

  return {
    ...passed(summary),
    allowed: `The runbook did not start any member: ${listHosts(ledger, autoRestarts)} restarted automatically.`,
  };
}

/** How long after its timeout a reply may still arrive, on top of event-loop lag. A later reply suggests a retry. */
const DEADLINE_TOLERANCE_MS = 100;

function checkWorkloadLedger({ audit, ledger }: Evidence): CheckResult | null {
  const [countMismatch] = describeMissingOperations(ledger);
  if (countMismatch !== undefined) return broken(countMismatch);
  return audit.violations.length > 0
    ? broken(
        `The record of Drillbook's test clients is inconsistent in ${plural(audit.violations.length, "place")}.`,
        audit.violations,
      )
    : null;
}

/** Looks for replies that came long after the timeout, which means that the client retried or ignored its deadline. */
function checkLateReplies({ all, hostOf, spec }: Evidence): CheckResult | null {
  const { timeoutMs } = spec.workload;
  const lags = all("loop-lag");
  for (const entry of all("operation")) {
    const lateMs = entry.atMs - entry.sentAtMs - timeoutMs;
    if (entry.outcome !== "acknowledged" || lateMs <= DEADLINE_TOLERANCE_MS) continue;

    const { maxMs, unmeasuredMs } = loopLag(lags, "drill", { fromMs: entry.sentAtMs + timeoutMs, untilMs: entry.atMs });
    if (maxMs === null || unmeasuredMs > DEADLINE_TOLERANCE_MS || lateMs <= 2 * maxMs + DEADLINE_TOLERANCE_MS) continue;
    return inconclusive(
      `A request to ${hostOf(entry.node)} was acknowledged ${formatMs(lateMs)} after its timeout of ${formatMs(timeoutMs)}, although Drillbook stalled for at most ${formatMs(maxMs)}: it was retried, or its timeout is not enforced.`,
      [`operation ${entry.id} of ${entry.key}`],
    );
  }

  return null;
}

function checkWorkloadVolume(evidence: Evidence): CheckResult {
  const { audit, all, ledger, spec, timeline } = evidence;
  const faultAtMs = undisturbedUntilMs(timeline);
  const { acknowledgedWrites, lastWriteWithinMs } = spec.workload.minimum;
  const [workloadEnd] = all("workload-stopped");
  if (faultAtMs === null) return inconclusive("No fault was injected.");
  if (workloadEnd === undefined) {
    return inconclusive("Drillbook's test clients did not stop cleanly, so their request count is missing.");
  }
  if (audit.totals.acknowledged === 0) return inconclusive("No write was acknowledged.");
  if (workloadEnd.skippedTicks > 0) {
    return inconclusive(
      `Drillbook's test clients could not send ${workloadEnd.skippedTicks} of their scheduled requests.`,
    );
  }

  // Count each transaction once, as the workload's schedule does.
  const writes = all("operation").filter(
    (entry) => entry.op !== "get" && entry.outcome === "acknowledged" && isFirstOfRequest(entry),
  );
  const fromMs = warmUpStartOf(ledger) ?? 0;
  const warmUpWrites = writes.filter(({ atMs }) => atMs >= fromMs && atMs <= faultAtMs);
  const period = spanBeforeFault(evidence);

  const countText = `${warmUpWrites.length} writes were acknowledged in the warm-up`;
  if (warmUpWrites.length < acknowledgedWrites) {
    return { ...inconclusive(`Only ${countText}; ${acknowledgedWrites} are needed before the fault.`), period };
  }

  const idleMs = faultAtMs - warmUpWrites.reduce((latestMs, { atMs }) => Math.max(latestMs, atMs), fromMs);
  if (idleMs > lastWriteWithinMs && !mayLoseLastWrites(evidence, idleMs)) {
    const summary = `No write was acknowledged in the last ${formatMs(idleMs)} before the fault; the limit is ${formatMs(lastWriteWithinMs)}.`;
    return { ...inconclusive(summary), period };
  }

  return passed(`${countText}, the last one ${formatMs(idleMs)} before the fault.`);
}

/** Whether the drill allows the loss of every write of the last `durationMs` before the fault. */
function mayLoseLastWrites({ spec }: Evidence, durationMs: number): boolean {
  return mayDiscardLatestWrites(spec) && durationMs <= (spec.objectives.rpoMs ?? Infinity);
}

/** Finds starts and signals that the fault issued while it was being neither injected nor lifted. */
function strayFaultActions(entries: readonly LedgerEntry[]): readonly ProcessEntry[] {
  const strayActions: ProcessEntry[] = [];
  let isInjectingOrLifting = true;
  for (const entry of entries) {
    if (entry.kind === "fault") isInjectingOrLifting = entry.event === "injecting" || entry.event === "lifting";
    const isFaultAction = entry.kind === "process" && entry.event !== "exited" && entry.actor === "fault";
    if (isFaultAction && !isInjectingOrLifting) strayActions.push(entry);
  }

  return strayActions;
}

/** How long after a step has ended Docker may still report a container start that the step caused. */
const DOCKER_EVENT_DELAY_MS = 5000;

function describeAction({ atMs, event, node, process }: ProcessEntry, hostOf: Evidence["hostOf"]): string {
  return `${hostOf(node)}: ${process} ${event} at ${atMs.toFixed(0)} ms`;
}

/** Finds nodes that answered a probe while the ledger shows no running process there. */
export function findRepliesWithoutProcess(
  entries: readonly LedgerEntry[],
  hostOf: Evidence["hostOf"],
): readonly string[] {
  const pidsByNode = new Map<string, Set<number>>();
  const exitedAtMsByNode = new Map<string, number>();
  const messages = new Map<string, string>();
  for (const entry of entries) {
    if (entry.kind === "process") {
      const pids = pidsByNode.get(entry.node) ?? new Set<number>();
      pidsByNode.set(entry.node, pids);
      if (entry.event === "started") pids.add(entry.pid);
      if (entry.event === "exited") pids.delete(entry.pid);
      if (pids.size > 0) exitedAtMsByNode.delete(entry.node);
      else if (entry.event === "exited") exitedAtMsByNode.set(entry.node, entry.atMs);
    }
    if (entry.kind !== "cluster-probe") continue;

    for (const { node, answered } of entry.statuses) {
      const exitedAtMs = exitedAtMsByNode.get(node);
      if (!answered || exitedAtMs === undefined || entry.sentAtMs <= exitedAtMs || messages.has(node)) continue;

      const host = hostOf(node);
      const exit = formatMs(exitedAtMs);
      const answer = formatMs(entry.atMs);
      messages.set(node, `${host} exited ${exit} into the run, yet answered at ${answer} with no restart recorded`);
    }
  }

  return [...messages.values()];
}
