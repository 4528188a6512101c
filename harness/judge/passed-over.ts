/** Judges the commands that failed before the runbook's first change, and after which the drill went on. */
import { hasRunbookChangedBy } from "../changes/index.ts";
import { listOf } from "../core/index.ts";
import { lastWordsOf } from "../explain/index.ts";
import type { StepEntry } from "../ledger/index.ts";
import { describeStateAt } from "./causes.ts";
import { failed, inconclusive, type CheckResult } from "./check.ts";
import { passedOverSteps, type Evidence } from "./evidence.ts";
import type { DrillResult, Finding } from "./result.ts";

/** The result of `every-step-ran`, if the drill has passed over a failure. */
export function judgePassedOver(evidence: Evidence): CheckResult | undefined {
  const steps = passedOverSteps(evidence);
  if (steps.length === 0) return undefined;

  // A running drill does not yet know of changes to keys and to an operator's objects.
  const afterChange = steps.filter(({ atMs }) => hasRunbookChangedBy(evidence.ledger, atMs));
  if (afterChange.length > 0) {
    return failed(`${placesOf(afterChange, evidence)} failed after the runbook's first change.`);
  }

  return inconclusive(`${placesOf(steps, evidence)} failed, and the plan does not allow that.`);
}

/** Says that the cluster has recovered without those commands, and how the plan allows that. Undefined unless all else holds. */
export function recoveryWithoutSteps(evidence: Evidence, findings: readonly Finding[]): string | undefined {
  const steps = passedOverSteps(evidence);
  const holds = ({ checkId, outcome }: Finding): boolean =>
    checkId === "every-step-ran" ? outcome === "inconclusive" : outcome === "passed" || outcome === "skipped";
  if (steps.length === 0 || !findings.every(holds)) return undefined;

  const planFile = evidence.ledger.header.runbook?.plan?.file;
  const edits = steps.flatMap(({ passedOver }) => {
    if (passedOver === undefined) return [];

    const { entry, isNew, planLine } = passedOver;
    return isNew ? `add ${entry} after ${planFile}:${planLine}` : `change ${planFile}:${planLine} to ${entry}`;
  });

  const fact = `The cluster recovered without ${placesOf(steps, evidence)}, which failed.`;
  return `${fact} If that is only a look at the outage, ${listOf(edits)}.`;
}

export function passedOverOf(
  evidence: Evidence,
  hasRecovered: boolean,
  troubles: DrillResult["troubles"] = [],
): Pick<DrillResult, "passedOver"> {
  const steps = passedOverSteps(evidence);
  const [first] = steps;
  if (first === undefined) return {};

  const words = lastWordsOf(first);
  const error = words === undefined ? `exit ${first.exitCode}` : `"${words}"`;
  const others = steps.filter(({ line }) => line !== first.line);
  const further = others.length === 0 ? "" : `, as it did after ${placesOf(others, evidence)}`;

  // The steps after it may have changed the state that made it fail.
  const state = troubles.length === 0 ? undefined : describeStateAt(evidence, first);
  const isPast = state !== undefined && troubles.every(({ summary }) => summary !== state);

  const sentences = [
    `First, ${placesOf([first], evidence)} failed on ${first.node} (${error}).`,
    ...(isPast ? [`The state at that line: ${state}`] : []),
    `The drill went on${further}.`,
  ];
  return { passedOver: { summary: sentences.join(" "), hasRecovered } };
}

function placesOf(steps: readonly StepEntry[], { ledger }: Evidence): string {
  return listOf(steps.map(({ line }) => `${ledger.header.runbook?.file}:${line}`));
}
