/** What a second start from the top did, after `--interrupt` had stopped the runbook. */
import { plural } from "../core/index.ts";
import type { StepEntry } from "../ledger/index.ts";
import { inconclusive, passed, proven, type CheckResult } from "./check.ts";
import { isFailedStep, type Evidence } from "./evidence.ts";
import { pointOf } from "./recovery-point.ts";
import type { Finding, Interruption } from "./result.ts";

/** The step at which the second start ended with an error. */
export function secondStartStop({ all }: Evidence): StepEntry | undefined {
  return all("step").find((step) => step.again === true && isFailedStep(step));
}

/** Judges the check `second-start-harmless`. */
export function judgeSecondStart(evidence: Evidence): CheckResult {
  const { all, ledger, timeline, audit } = evidence;
  const [copies] = all("copies");
  if (copies === undefined) return inconclusive("The runbook was not started a second time.");
  const stop = secondStartStop(evidence);
  const ending = stop
    ? `The second start ${stop.status === "timed-out" ? "times out" : "stops"} at ${placeOf(stop)}`
    : "The second start ends without an error";
  const point = pointOf(ledger, timeline, audit.histories);
  // Without a stop, the members were asked. A compaction may drop a value that a later write has replaced.
  const candidates =
    stop === undefined && audit.complete ? audit.lost.map(({ write }) => write) : audit.histories.writes;
  const mustSurvive = new Set(
    candidates
      .filter((write) => write.outcome === "acknowledged" && !point.isAfter(write))
      .filter(
        (write) =>
          audit.histories.byKey.get(write.key)?.writes.findLast(({ outcome }) => outcome !== "refused") === write,
      )
      .map(({ id }) => id),
  );
  const losses = copies.destroyed
    .map((group) => ({ ...group, count: group.operations.filter((id) => mustSurvive.has(id)).length }))
    .filter(({ count }) => count > 0)
    .sort((a, b) => b.count - a.count);
  const [worst] = losses;
  if (worst !== undefined) {
    const describe = ({ count, goneAtMs, seenAtMs }: typeof worst): string => {
      const steps = all("step").filter(
        ({ again, endMs, startMs, unit }) =>
          again && unit !== 0 && (startMs ?? Infinity) < goneAtMs && (endMs ?? 0) > seenAtMs,
      );
      const places = [...new Set(steps.map(placeOf))].join(" or ").replace(/^line/, "Line");
      return `${places || "The interruption or the second start"} destroys the last copy of ${plural(count, "acknowledged write")}.`;
    };
    const doubts = [...copies.unread, ...(point.isKnown ? [] : ["the recovery point is not known"])];
    if (doubts.length === 0) return proven(`${describe(worst)} ${ending}.`, losses.slice(1).map(describe));
    return inconclusive(`${ending}. ${plural(worst.count, "write")} may have no copy left, but ${doubts[0]}.`, doubts);
  }
  if (stop === undefined) return passed(`${ending}.`);
  if (stop.planLine !== undefined) return inconclusive(`${ending}, but that command is the plan's own.`);
  if (copies.found === 0)
    return inconclusive(`${ending}. Drillbook cannot read the clients' writes in the machines' files.`);
  return passed(`${ending}, and destroys no last copy.`);
}

/** Sums up an interrupted run. Undefined for any other. */
export function interruptionOf(
  evidence: Evidence,
  findings: readonly Finding[],
  isPassed: boolean,
): Interruption | undefined {
  const unit = evidence.plan.checks.find((plan) => plan.id === "second-start-harmless")?.afterUnit;
  const own = findings.find(({ checkId }) => checkId === "second-start-harmless");
  if (unit === undefined || own === undefined) return undefined;
  const steps = evidence.all("step").filter((step) => step.part === "recovery" && !step.again && step.startMs !== null);
  const last = steps
    .filter((step) => step.unit === steps.at(-1)?.unit)
    .sort((a, b) => (a.number ?? 0) - (b.number ?? 0));
  // A block ends with its last line. The last line that a top-level command runs may be anywhere.
  const step = last.at(last[0]?.number === undefined ? -1 : 0);
  const after = { unit, after: step === undefined ? "no step" : placeOf(step) };
  if (own.outcome === "failed") return { ...after, secondStart: "loses data", summary: own.summary };
  const failure = findings.find(({ outcome }) => outcome === "failed");
  if (failure !== undefined && evidence.all("copies").length > 0 && secondStartStop(evidence) === undefined)
    return {
      ...after,
      secondStart: "fails a check",
      summary: `The second start ends without an error, but ${failure.checkId} fails: ${failure.summary}`,
    };
  if (!isPassed) return { ...after, secondStart: "not known", summary: own.summary };
  return { ...after, secondStart: secondStartStop(evidence) ? "stops without harm" : "recovers", summary: own.summary };
}

function placeOf({ file, line }: StepEntry): string {
  return file === undefined ? `line ${line}` : `${file}:${line}`;
}
