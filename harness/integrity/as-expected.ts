/**
 * Whether a run came out as its scenario declares: exactly the expected findings failed, the runbook stopped where it is declared to,
 * and whatever else is undecided is so because of them. Pure, and beside the true outcome, which it does not change.
 */
import { worstOutcome, type Outcome } from "../core/index.ts";
import type { ExpectedFailurePlan, ExpectedPlan, StepEntry } from "../ledger/index.ts";
import { CHECKS } from "./checks/index.ts";
import type { Gap } from "./gaps.ts";
import type { ExpectedResult, Finding } from "./result.ts";
import type { Reason } from "./verdict.ts";
import { couldNotRun, type Stop } from "./evidence.ts";

/** What is known of the run. */
export interface JudgedRun {
  readonly findings: readonly Finding[];
  /** What keeps an undecided finding so; none where nobody can say. */
  readonly gapsOf: (finding: Finding) => readonly Gap[];
  /** Why the outcome is worse than the findings say; with any of them nothing is proven to be as expected. */
  readonly reasons: readonly Reason[];
  /** Where the runbook stopped. */
  readonly stop: Stop;
}

/**
 * Compares a run with the expected failure; null where a pass is declared.
 *
 * - `false`: another check failed, or one that is expected to fail passed, or the runbook stopped at another step.
 * - `null`: not decided. A runbook whose stop is not known may have stopped elsewhere, and a check that is undecided for a reason of its own may hide a failure that nobody declared.
 */
export function asExpected(
  expected: ExpectedPlan,
  { findings, gapsOf, reasons, stop }: JudgedRun,
): ExpectedResult | null {
  if (expected.kind === "passed") return null;
  const expectsFailure = ({ checkId }: Finding): boolean => expected.findings.includes(checkId);
  const mayFail = (one: Finding): boolean => expectsFailure(one) || expected.alsoPossible.includes(one.checkId);
  const failed = findings.filter(({ outcome }) => outcome === "failed");
  const expectedFailures = failed.filter(mayFail);
  const isSound = reasons.length === 0;

  const unexpected = failed.filter((one) => !mayFail(one));
  const stale = isSound ? findings.filter((one) => expectsFailure(one) && one.outcome === "passed") : [];
  const undecided = findings.filter((one) => !decides(one) && one.outcome !== "skipped");
  const leftOpen = undecided.filter(
    (one) => one.outcome === "inconclusive" && !expectsFailure(one) && leaveOpen(expectedFailures, gapsOf(one)),
  );
  const unexplained = undecided.filter((one) => !leftOpen.includes(one));
  const elsewhere = isSound ? stopFlaws(expected, stop, findings) : { wrong: [], unknown: [] };
  const unproven = expected.findings.filter((id) => !findings.some((one) => one.checkId === id && decides(one)));

  const wrong = [
    ...unexpected.map((one) => `${one.checkId} failed, which is not expected: ${one.summary}`),
    ...stale.map((one) => `${one.checkId} is expected to fail, and passed: the declaration is stale.`),
    ...elsewhere.wrong,
  ];
  const unknown = [
    ...reasons.map(({ text }) => text),
    ...elsewhere.unknown,
    ...unexplained.map(
      (one) => `${one.checkId} is ${one.outcome}, and no expected failure explains that: ${one.summary}`,
    ),
    ...unproven
      .filter((id) => !unexplained.some((one) => one.checkId === id))
      .map((id) => `${id} is expected to fail, and was not judged.`),
  ];
  const { findings: expectedToFail, because, story } = expected;
  const verdict = wrong.length > 0 ? false : unknown.length > 0 ? null : true;
  return {
    findings: expectedToFail,
    because,
    story,
    asExpected: verdict,
    countsAs:
      verdict === true
        ? "passed"
        : verdict === false
          ? "failed"
          : worstOutcome(["inconclusive", ...reasons.map(({ outcome }) => outcome), ...unexplained.map(outcomeOf)]),
    leftOpen: leftOpen.map(({ checkId }) => checkId),
    why: verdict === true ? [exactly(failed, stop)] : [...wrong, ...unknown],
  };
}

function decides({ outcome }: Finding): boolean {
  return outcome === "failed" || outcome === "passed";
}

/** A check that was skipped is not undecided, so it is not here. */
function outcomeOf({ outcome }: Finding): Outcome {
  return outcome === "skipped" ? "inconclusive" : outcome;
}

function exactly(failed: readonly Finding[], stop: Stop): string {
  const at = didStop(failed) && stop.known && stop.at !== null ? ` The runbook stops at ${stop.at.id}.` : "";
  return `Exactly what is expected failed: ${failed.map(({ checkId }) => checkId).join(", ")}.${at}`;
}

/** How the stop speaks against the declaration, and what keeps it from being known; both empty where the runbook stopped as expected. */
interface StopFlaws {
  readonly wrong: readonly string[];
  readonly unknown: readonly string[];
}

const NONE: StopFlaws = { wrong: [], unknown: [] };

/** Whether the runbook stopped, as its finding says. */
function didStop(findings: readonly Finding[]): boolean {
  return findings.some(({ checkId, outcome }) => checkId === "every-step-ran" && outcome === "failed");
}

/** Compares the step at which the runbook stopped with those that are declared; where none is declared, the stop is an undeclared failure already. */
function stopFlaws({ stopsAt }: ExpectedFailurePlan, stop: Stop, findings: readonly Finding[]): StopFlaws {
  if (stopsAt === null || !didStop(findings)) return NONE;
  if (!stop.known) return { ...NONE, unknown: [stop.because] };
  const said = `and the scenario says that it stops at ${stopsAt.join(" or ")}.`;
  if (stop.at === null) return { ...NONE, wrong: [`The runbook is followed to its end, ${said}`] };
  const { id } = stop.at;
  if (!stopsAt.includes(id)) return { ...NONE, wrong: [`The runbook stops at ${id} (${how(stop.at)}), ${said}`] };
  if (!couldNotRun(stop.at)) return NONE;
  const why = `The runbook's step ${id} could not be run (${how(stop.at)}), so that it is not known where the runbook stops.`;
  return { ...NONE, unknown: [why] };
}

function how({ exitCode, status }: StepEntry): string {
  return exitCode === null && status !== "ran" ? status : `${status}, exit ${exitCode}`;
}

// Which undecided checks a failure explains. The drill goes on only as far as the cluster does: where steady state does not return, no member
// is restarted and nothing is looked at after that, and a member that is down tells nothing. A failure explains only that. A check that is
// undecided for any other reason too may hide a loss that nobody declared, and stays unexplained.

/** Whether these failures explain every gap of an undecided check. One that names none is undecided for another reason. */
export function leaveOpen(failures: readonly Finding[], gaps: readonly Gap[]): boolean {
  const explained = new Set(failures.flatMap(({ checkId }) => CHECKS[checkId].explains ?? []));
  return gaps.length > 0 && gaps.every((gap) => explained.has(gap));
}
