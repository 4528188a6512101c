/** Checks of the control runs, which show that a pass of the drill is meaningful. */
import { formatMs } from "../../core/index.ts";
import type { CheckId, LedgerEntry, PhaseEntry, ProcessEntry } from "../../ledger/index.ts";
import { endsTheWait, longestUnwatched, steadyWhileWaiting, type Recovery } from "../../measure/index.ts";
import { waitAfterFault } from "../blame.ts";
import { broken, failed, inconclusive, passed, type Checks, type Judged } from "../check.ts";
import { couldNotRun, whereStopped, type Evidence } from "../evidence.ts";
import type { Finding } from "../result.ts";
import { isBeyondRpo } from "./data.ts";

export const CONTROL_CHECKS: Checks<
  "stayed-steady" | "did-not-converge" | "restart-does-not-suffice" | "harm-as-expected"
> = {
  /** If the cluster falters without a fault, the harness or the host disturbs it. */
  "stayed-steady": {
    proves:
      "With no fault injected no probe was bad, a whole hold was seen, and no alert was raised, for as long as it was watched.",
    because: "An experiment compares with a control group: what falters without any fault cannot be put down to one.",
    source: "https://principlesofchaos.org/",
    judges: ["no-fault"],
    judge: (evidence) => {
      const { ledger, nodes, plan, recovery, timeline } = evidence;
      const { injectedAtMs } = timeline;
      const { status, waitEnded } = recovery;
      const during = waitAfterFault(evidence);
      if (status === null || injectedAtMs === null) return inconclusive("The control did not come to its beginning.");
      const fault = evidence.all("fault").find((entry) => entry.targets.length > 0 || entry.fault !== "none");
      if (fault !== undefined) return broken(`A fault was injected: ${fault.fault} on ${fault.targets.join(", ")}.`);
      if (timeline.detectedAtMs !== null) return failed("An alert was raised although nothing was broken.", [], during);
      // Without an end, the window would include the rolling restart.
      if (!waitEnded && recovery.watched.some(isLaterEvent))
        return inconclusive("It is not on record when the watch ended.");
      if (status.sawBad || status.relapses > 0)
        return failed("The cluster did not stay steady although nothing was broken.", status.lastFlaws, during);
      if (timeline.firstFailureAtMs !== null) {
        const summary = `With nothing broken, an operation was not acknowledged, ${formatMs(timeline.firstFailureAtMs - injectedAtMs)} after the watch began.`;
        return onlyWritesUnanswered(evidence) ? inconclusive(summary) : failed(summary, [], during);
      }
      if (!waitEnded || !status.holdComplete) return inconclusive("It was not watched for a whole hold.", status.wrong);
      const { longestMs } = longestUnwatched(ledger.entries, plan, { nodes, ...during });
      if (longestMs > MAX_PROBE_GAP_MS)
        return inconclusive(`Nobody looked for ${formatMs(longestMs)}, in which it could have faltered.`);
      return passed(
        `Nothing was broken, no probe was bad, no operation failed, and no alert was raised; nobody looked away for more than ${formatMs(longestMs, "up")}.`,
      );
    },
  },

  /** A cluster that heals by itself makes every runbook look good. */
  "did-not-converge": {
    proves:
      "With the fault injected and nobody following the runbook, the cluster did not converge for at least as long as the recovery was seen to take.",
    because:
      "Without a control that leaves the procedure out, a cluster that heals by itself makes every procedure look good.",
    source: "https://principlesofchaos.org/",
    judges: ["no-recovery"],
    parameters: ({ selfHealing }) => ({ selfHealing }),
    judge: (evidence, { selfHealing }) => {
      const { all, recovery, timeline } = evidence;
      if (recovery.status === null) return inconclusive("No fault was injected.");
      if (all("runbook").some((one) => one.part === "recovery"))
        return inconclusive("Somebody began with the runbook.");
      const converged = everConverged(evidence);
      const took = describeDowntime(recovery);
      if (selfHealing === null)
        return converged
          ? failed(`The cluster recovered with nobody acting, ${took}. So the runbook cannot be credited.`)
          : stayedDown(evidence, timeline.injectedAtMs ?? 0);
      if (converged) return passed(`It healed by itself, as expected (${selfHealing}): ${took}.`);
      return recovery.waitEnded && (recovery.wrongAtEnd?.standing.length ?? 0) > 0
        ? failed(
            `It did not heal by itself, as the scenario declares (${selfHealing}).`,
            recovery.wrongAtEnd?.standing,
            waitAfterFault(evidence),
          )
        : inconclusive("It is not known whether it would have healed by itself.");
    },
  },

  /**
   * If a plain restart recovers everything, the drill does not test the runbook. A missing unanswered write leaves this
   * undecided (law 6).
   */
  "restart-does-not-suffice": {
    proves:
      "With everything started again that had stopped, and nothing else done, the cluster did not converge, or had lost more than the runbook may lose.",
    because:
      "etcd recovers by itself when a majority comes back with its data, so a drill in which a restart is enough says nothing about its runbook.",
    source: "https://etcd.io/docs/v3.6/op-guide/failures/",
    judges: ["restart-only"],
    judge: (evidence) => {
      const { account, recovery } = evidence;
      if (recovery.status === null) return inconclusive("No fault was injected.");
      const starts = firstStarts(evidence);
      if (starts.missing.length > 0 || starts.lastMs === null)
        return inconclusive(
          "Not everything that had stopped was started: the control did not do what it is for.",
          starts.missing.map((node) => `${node} was not started`),
        );
      if (!everConverged(evidence)) return stayedDown(evidence, starts.lastMs);
      const took = describeDowntime(recovery);
      const isDown = seenDownAt(evidence);
      // Writes sent while all members were down are not losses.
      const lost = account.lost.filter(({ write }) => !isDown(write.sentAtMs));
      // A restart may lose as much as the runbook may.
      if (isBeyondRpo(lost, evidence) || lost.some((one) => !isBeyondPoint(evidence, one.write.revision)))
        return passed(`It recovered after a restart alone, but with ${lost.length} acknowledged writes lost.`);
      if (!account.complete || account.lost.length > lost.length)
        return inconclusive(`It recovered after a restart alone, ${took}; what it lost is not known.`);
      const gone = account.unknownLost.filter((write) => !isDown(write.sentAtMs)).length;
      if (gone > 0)
        return inconclusive(
          `It recovered after a restart alone, ${took}; ${gone} of the writes that got no reply may have been lost.`,
        );
      return failed(
        `It recovered after a restart alone, ${took}, with ${lost.length} acknowledged writes lost, which the objective allows. So this drill does not show that the runbook is needed.`,
      );
    },
  },

  /** Unexpected harm and expected harm that does not occur both fail: either misleads the runbook's reader. */
  "harm-as-expected": {
    proves: "The runbook, followed on a healthy cluster, does the harm that the scenario declares, and no other.",
    because:
      "Recovery procedures such as a forced new cluster are meant for clusters that have lost their quorum, and harm those that have not.",
    source: "https://etcd.io/docs/v3.6/op-guide/recovery/",
    judges: ["recovery-only"],
    // A runbook that stops because it is not needed does no harm.
    parameters: ({ harm }, checksOf) => (harm === null ? null : { expected: harm, checks: checksOf("harm") }),
    judge: (evidence, { expected, checks }, others) => {
      const stop = stopOf(evidence);
      if (typeof stop !== "string" && stop !== null) return stop;
      const judged = checks.map((plan) => ({ id: plan.id, ...others.apply(plan, evidence) }));
      const told = judged
        .filter(({ outcome }) => outcome !== "passed")
        .map(({ id, outcome, summary }) => `${id}: ${outcome}: ${summary}`);
      const harm = harmOf(judged, evidence);
      const harmful = expected.kind === "harmful" ? expected.findings : [];
      const unexpected = harm.filter((id) => !harmful.includes(id));
      if (unexpected.length > 0)
        return failed(`The runbook does harm that is not expected: ${unexpected.join(", ")}.`, told);
      if (stop !== expected.stopsAt)
        return failed(
          `The runbook ${describeProgress(stop)}, and the scenario says that it ${describeProgress(expected.stopsAt)}.`,
          told,
        );
      const open = judged.filter(({ outcome }) => !["passed", "failed", "skipped"].includes(outcome));
      const spared = harmful.filter(
        (id) => !harm.includes(id) && judged.some((one) => one.id === id && one.outcome === "passed"),
      );
      const certain = spared.filter(
        (id) => evidence.account.totals.unknown === 0 || others.checks[id].restsOnReplies !== true,
      );
      if (certain.length > 0) return failed(`Expected harm did not occur: ${certain.join(", ")}.`, told);
      if (open.some(({ outcome }) => outcome === "broken"))
        return broken("The harness failed while the runbook was followed.", told);
      if (spared.length > 0)
        return inconclusive(`It is not known whether expected harm occurred: ${spared.join(", ")}.`, told);
      if (open.length > 0)
        return inconclusive(
          `It is not known what else the runbook does: ${open.map(({ id }) => id).join(", ")}.`,
          told,
        );
      const cost = `it ${describeProgress(stop)}; ${evidence.account.lost.length} acknowledged writes lost; ${describeDowntime(evidence.recovery)}`;
      return expected.kind === "harmless"
        ? passed(`The runbook does a healthy cluster no harm: ${cost}.`)
        : passed(`The runbook harms a healthy cluster as expected (${harm.join(", ")}): ${cost}.`, told);
    },
  },
};

/** Unanswered writes alone prove no harm (law 6). Unanswered reads, refusals and failed probes do. */
function onlyWritesUnanswered({ all, recovery, timeline }: Evidence): boolean {
  const fromMs = timeline.injectedAtMs ?? 0;
  const untilMs = fromMs + (recovery.watchedForMs ?? 0);
  const watched = ({ sentAtMs }: { readonly sentAtMs: number }): boolean => sentAtMs >= fromMs && sentAtMs <= untilMs;
  return (
    !all("service-probe").some((one) => watched(one) && one.ok === false) &&
    all("operation").every(
      (one) => !watched(one) || one.outcome === "acknowledged" || (one.op !== "get" && one.outcome === "unknown"),
    )
  );
}

/** Below the probe timeout, so a hiccup this short would not count as a failure. */
const MAX_PROBE_GAP_MS = 1000;

function isLaterEvent(entry: LedgerEntry): boolean {
  return (
    ["workload-stopped", "marker", "read-back", "read-back-end", "restart", "old-data"].includes(entry.kind) ||
    (entry.kind === "process" && entry.actor === "harness")
  );
}

/** When the control had started all stopped nodes, and which ones it never started. */
function firstStarts({ all, startingNodes, timeline }: Evidence): {
  readonly lastMs: number | null;
  readonly missing: readonly string[];
} {
  const { injectedAtMs } = timeline;
  const processes = all("process");
  const byControl = processes.filter((entry) => entry.event === "started" && entry.actor === "control");
  const beganMs = byControl[0]?.atMs ?? Infinity;
  const stopped = startingNodes.filter((node) => {
    const last = processes.findLast(
      (entry) => entry.node === node && entry.atMs < beganMs && entry.event !== "signalled",
    );
    return last?.event === "exited" && last.atMs >= (injectedAtMs ?? 0);
  });
  const turnMs = all("phase").find(({ phase }) => phase === "runbook")?.atMs;
  if (byControl.length === 0 && turnMs !== undefined && ranUntilTheWaitEnded(startingNodes, processes, all("phase")))
    return { missing: [], lastMs: turnMs };
  const first = new Map(byControl.toReversed().map((entry) => [entry.node, entry.atMs]));
  return {
    missing: stopped.filter((node) => !first.has(node)),
    lastMs: first.size === 0 ? null : Math.max(...first.values()),
  };
}

function ranUntilTheWaitEnded(
  nodes: readonly string[],
  processes: readonly ProcessEntry[],
  phases: readonly PhaseEntry[],
): boolean {
  const endMs = phases.find((entry) => endsTheWait(entry))?.atMs ?? -Infinity;
  const last = (node: string): ProcessEntry | undefined =>
    processes.findLast((entry) => entry.node === node && entry.event !== "signalled" && entry.atMs <= endMs);
  return nodes.length > 0 && nodes.every((node) => last(node)?.event === "started");
}

function isBeyondPoint({ account, plan }: Evidence, revision: string | null): boolean {
  if (plan.recoveryPoint.kind === "nothing") return true;
  const point = account.recoveryPointRevision ?? null;
  return point !== null && revision !== null && BigInt(revision) > BigInt(point);
}

/** On a healthy cluster every lost write is harm, regardless of the recovery point. */
function harmOf(
  judged: readonly { readonly id: CheckId; readonly outcome: Finding["outcome"] }[],
  { account }: Evidence,
): readonly CheckId[] {
  const harm = judged.filter(({ outcome }) => outcome === "failed").map(({ id }) => id);
  const lost: CheckId = "acknowledged-writes-kept";
  return account.lost.length > 0 && !harm.includes(lost) ? [...harm, lost] : harm;
}

/** A timeout or a missing command is not a deliberate stop. */
function stopOf(evidence: Evidence): string | null | Judged {
  const stop = whereStopped(evidence);
  if (!stop.known) return inconclusive(stop.because);
  if (stop.at === null) return null;
  const { exitCode, id, status } = stop.at;
  if (status === "ran" && !couldNotRun(stop.at)) return id;
  return inconclusive(`The runbook's step ${id} did not come to a decision: ${status}, exit ${exitCode}.`);
}

function describeProgress(stop: string | null): string {
  return stop === null ? "was followed to its end" : `stopped at its step ${stop}`;
}

/** Whether every member's latest usable probe had failed at that time. */
function seenDownAt({ all, startingNodes, timeline }: Evidence): (atMs: number) => boolean {
  const { injectedAtMs } = timeline;
  if (injectedAtMs === null) return () => false;
  const probes = all("service-probe")
    .filter((one) => one.ok !== null && one.sentAtMs >= injectedAtMs)
    .toSorted((a, b) => a.sentAtMs - b.sentAtMs);
  const down = new Set<string>();
  const changes: { readonly fromMs: number; readonly isDown: boolean }[] = [];
  for (const { node, ok, sentAtMs } of probes) {
    if (ok === true) down.delete(node);
    else down.add(node);
    changes.push({ fromMs: sentAtMs, isDown: startingNodes.every((one) => down.has(one)) });
  }
  return (atMs) => changes.findLast(({ fromMs }) => fromMs <= atMs)?.isDown ?? false;
}

/** Also true if steady state was lost again. */
function everConverged({ ledger, timeline }: Evidence): boolean {
  return timeline.steadyAgainSinceMs !== null || steadyWhileWaiting(ledger)?.heldOnce === true;
}

/**
 * Passes only if probes still failed after a long enough wait without gaps. `sinceMs` is the last recovery attempt, or
 * the injection.
 */
function stayedDown(evidence: Evidence, sinceMs: number): Judged {
  const { ledger, nodes, plan, recovery } = evidence;
  const { control } = plan;
  const { watchedForMs, wrongAtEnd } = recovery;
  if (!("waitMs" in control) || watchedForMs === null || wrongAtEnd === null)
    return inconclusive("It is not known how long this control had to wait.");
  if (!recovery.waitEnded) return inconclusive("The wait was cut short.");
  const { fromMs, untilMs } = waitAfterFault(evidence);
  const waitedMs = untilMs - sinceMs;
  const needed = `${formatMs(control.waitMs, "up")} are needed: ${control.waitBecause}`;
  if (waitedMs < control.waitMs)
    return inconclusive(`It was awaited for ${formatMs(waitedMs, "down")} only; ${needed}.`);
  const { longestMs } = longestUnwatched(ledger.entries, plan, { nodes, fromMs, untilMs });
  // The cluster could have converged during a gap in the probes.
  if (longestMs > plan.holdForMs / 2)
    return inconclusive(`Nobody looked for ${formatMs(longestMs)}, in which it could have converged.`);
  if (wrongAtEnd.standing.length === 0) return inconclusive("No probe stood bad at the end of the wait.");
  return passed(`The cluster did not converge within ${formatMs(waitedMs, "down")}; ${needed}.`, [], {
    fromMs: sinceMs,
    untilMs,
  });
}

function describeDowntime({ recoveryTimeMs: { low, high } }: Pick<Recovery, "recoveryTimeMs">): string {
  if (high !== null) return `steady again ${formatMs(high, "up")} after the injection`;
  return low === null ? "never down" : `not steady again for at least ${formatMs(low, "down")}`;
}
