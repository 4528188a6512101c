/** Chooses the one piece of advice that a verdict gives. The report has the fixes of all causes. */
import { stringify } from "yaml";
import type { DrillResult, Finding } from "../judge/index.ts";
import type { Ledger } from "../../ledger/index.ts";
import { describeHowToRecover } from "./causes.ts";
import { toSentence } from "./format.ts";

type Promises = NonNullable<Finding["allowedBy"]>;

/** Returns the lines of the help: how to fix the failure, and how to allow it if a plan can. May be empty. */
export function helpOf(ledger: Ledger, result: DrillResult): readonly string[] {
  const { stop } = result;
  const missing = stop?.missing ?? [];
  const helpAtStop = stop?.hint ?? stop?.mayFail;
  if (helpAtStop !== undefined) return [helpAtStop, ...missing];

  const lines = [describeFix(result), describeAllowance(ledger, result)].filter((line) => line !== undefined);
  if (lines.length > 0) return [...lines, ...missing];

  // After a stop, the next thing to look at is the failed command.
  return stop === undefined ? describeHowToRecover(result.troubles?.slice(0, 1)) : missing;
}

function describeFix({ causes = [] }: DrillResult): string | undefined {
  const fix = causes[0]?.fix;
  return fix ? toSentence(fix) : undefined;
}

/** Offered only if nothing else has failed, because a promise must not look like the cure for an outage. */
function describeAllowance({ header: { runbook } }: Ledger, result: DrillResult): string | undefined {
  const { findings, troubles: failureStates } = result;
  const failures = findings.filter(({ outcome }) => outcome === "failed");
  const promises: Promises = Object.assign({}, ...failures.map(({ allowedBy }) => allowedBy));

  const isCovered = ({ allowedBy, checkId, reason }: Finding): boolean =>
    allowedBy !== undefined ||
    (reason === "revision-went-back" && promises.revisions !== undefined) ||
    (checkId === "converged" && promises.members !== undefined);
  const mayBeDown =
    failureStates !== undefined ||
    findings.some(({ reason }) => reason === "cut-short") ||
    result.timeline.podServedAtMs === null;
  if (runbook === null || failures.length === 0 || !failures.every(isCovered) || mayBeDown) return undefined;

  // Clients that restart their watches are no reason to allow a side effect.
  if (promises.revisions !== undefined && promises.settings !== undefined) return undefined;

  const condition = promises.revisions ? "If all your clients restart their watches" : "If you intend this change";
  if (runbook.form !== undefined) return `${condition}, add \`${asDrillFields(promises)}\` to the drill.`;

  const yaml = stringify(promises, { collectionStyle: "flow", lineWidth: 0 }).trim();
  return `${condition}, add \`promises: ${yaml}\` to ${runbook.plan?.file ?? "the plan"}.`;
}

/** A script, a playbook or a function has no plan, so its drill makes the promises. */
function asDrillFields({ members, quota, revisions, settings }: Promises): string {
  const membership: string[] = [];
  if (members !== undefined) membership.push(`voters: ${members}`);
  if (quota !== undefined) membership.push('quota: "raised"');
  if (revisions !== undefined) membership.push("revisionMayGoBack: true");

  const fields = membership.length === 0 ? [] : [`membership: { ${membership.join(", ")} }`];
  if (settings !== undefined) fields.push(`mayChange: ${JSON.stringify(settings)}`);
  return fields.join(", ");
}
