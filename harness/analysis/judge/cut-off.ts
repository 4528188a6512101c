/**
 * Decides which failures count in a run that was cut off, for example by Ctrl-C, a crash or a full disk. The missing
 * entries could have cleared the runbook: a read that finds no key is harmless if a later step restores the backup.
 */
import { memoize } from "../../core/index.ts";
import { KUBERNETES_CHECK_IDS, PHASES, type CheckId, type Phase } from "../../ledger/index.ts";
import { inconclusive, type CheckResult } from "./check.ts";
import type { Evidence } from "./evidence.ts";
import { possibleDelayMs } from "./excuses/noise.ts";

/**
 * The exceptions: once this phase has begun, no later entry can undo a failure of these checks. Any other check can fail
 * only a run that has reached its end. fixtures/suites/verdicts/cut-off.integration.test.ts tests this table on the recordings.
 */
const FINAL_FROM_PHASE: Readonly<Partial<Record<Phase, readonly CheckId[]>>> = {
  preflight: [
    "backup-usable",
    "commands-known",
    "every-step-ran",
    "service-as-promised",
    // It only collects the results of other checks, to which this table has been applied.
    "second-cluster-unharmed",
  ],
  // The runbook has ended.
  convergence: ["roles-bound", "revision-monotonic", "no-duplicate-writes", "linearizable"],
  // The wait for the recovery has ended.
  "read-back": [
    "stayed-steady",
    "did-not-converge",
    "restart-does-not-suffice",
    "converged",
    "every-member-writes",
    ...KUBERNETES_CHECK_IDS,
    "workloads-ready",
    "application-answers",
    "membership-as-promised",
    "cluster-id-as-promised",
    "member-lists-agree",
    "member-names-unique",
    "no-learner",
    "no-alarm",
    "quota-as-promised",
  ],
  // The keys have been read from every member.
  watches: [
    "load-within-thresholds",
    "read-back-complete",
    "acknowledged-writes-kept",
    "no-stale-values",
    "transactions-atomic",
    "loss-within-objective",
    "members-agree",
  ],
  // The observers have looked at the recovered cluster. Each later attempt is recorded with its result.
  "rolling-restart": [
    "volumes-kept",
    "application-data-kept",
    "no-duplicate-rows",
    "configuration-kept",
    "watches-complete",
    "user-checks",
    "damage-repaired",
    "survives-rolling-restart",
    "restart-keeps-data",
    "no-fatal-log-line",
    "new-member-gets-data",
    "old-data-cannot-rejoin",
    "can-be-upgraded",
  ],
};

/** Makes a failure inconclusive if the run was cut off before the check had all its evidence. */
export function withoutPrematureFailure(evidence: Evidence, checkId: CheckId, result: CheckResult): CheckResult {
  if (result.outcome !== "failed" || isFailureFinal(evidence, checkId)) return result;

  return inconclusive("The run ended before Drillbook had all the evidence for this check.");
}

function isFailureFinal(evidence: Evidence, checkId: CheckId): boolean {
  if (!wasCutOff(evidence)) return true;
  if (checkId === "recovery-time-within-objective") return wasDownAfterRto(evidence);

  return phasesReached(evidence).some((phase) => FINAL_FROM_PHASE[phase]?.includes(checkId));
}

/** The teardown follows an error too, so it shows the end of a run only if there is none. */
const wasCutOff = memoize(({ all, ledger }: Evidence): boolean => {
  // The supervisor records its own errors after the worker's last entry.
  const first = ledger.entries.find(({ kind }) => kind === "run-error" || kind === "end");
  if (first !== undefined) return first.kind === "run-error";

  return all("phase").every(({ phase }) => phase !== "teardown");
});

/** The phase in which the run was cut off, and all that come before it. */
const phasesReached = memoize(({ all }: Evidence): readonly Phase[] => {
  const lastPhase = all("phase").findLast(({ phase }) => phase !== "teardown")?.phase ?? "preflight";
  return PHASES.slice(0, PHASES.indexOf(lastPhase) + 1);
});

/**
 * Without the end of the change log, the recovery seems to last until the runbook's end, even if that only checks the
 * cluster's health. A failed probe proves a missed RTO in any case.
 */
function wasDownAfterRto(evidence: Evidence): boolean {
  const { nodes, spec, timeline } = evidence;
  const faultAtMs = timeline.tookEffectAtMs ?? timeline.injectedAtMs ?? Infinity;
  const deadlineMs = faultAtMs + spec.objectives.rtoMs + possibleDelayMs(evidence);

  return evidence
    .inRecovery("service-probe")
    .some(({ node, ok, sentAtMs }) => ok === false && sentAtMs > deadlineMs && nodes.includes(node));
}
