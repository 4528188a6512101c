/** Words the causes of a failure, and its members in trouble. */
import { listOf } from "../core/index.ts";
import type { Cause, DrillResult, Place } from "../judge/index.ts";
import type { FailedStep } from "./steps.ts";

/** For each group of members. result.json has the rest. */
const MAX_DIFFERENCES = 5;

/** The sentence that opens the advice. Empty if the failed step says it all. */
export function stateOf({ causes = [], troubles = [] }: DrillResult, failedStep: FailedStep | null): string {
  const [cause] = causes;
  if (cause === undefined) return troubles.find(({ quote }) => quote !== null)?.summary ?? "";

  const blamesFailedStep = cause.places.some(({ file, line }) => `${file}:${line}` === failedStep?.at);
  return cause.mistake === null && blamesFailedStep ? "" : cause.summary;
}

/** The lines below the summary: what each cause's steps did with its fix, and how the members in trouble differ. */
export function adviceOf(result: DrillResult, headline: string): readonly string[] {
  const { causes = [], troubles = [] } = result;
  const lines = causes.flatMap(describeCause);
  const said = new Set([headline, ...causes.slice(1).map(({ summary }) => summary)]);

  for (const { differences, quote, summary } of troubles) {
    if (quote === null && causes.length > 0) continue;
    if (!said.has(summary)) lines.push(summary);
    // Beside a fix, the other differences would only distract.
    if (causes.some(({ fix }) => fix !== null)) continue;

    const changes = differences.map(({ action, places }) => `${describePlaces(places)} ${action}.`);
    const newChanges = changes.filter((change) => !lines.includes(change)).slice(0, MAX_DIFFERENCES);
    lines.push(...newChanges.map((change) => `Since the fault: ${change}`));
  }
  return lines;
}

function describeCause({ action, fix, places, summary }: Cause, index: number): readonly string[] {
  const blame = `${describePlaces(places)} ${action}`;
  const line = index === 0 ? blame : `Also: ${summary} ${blame}`;
  return fix === null ? [line] : [line, `Fix: ${fix}`];
}

function describePlaces(places: readonly Place[]): string {
  return places.length === 0 ? "The runbook" : listOf(places.map(describePlace));
}

function describePlace({ calledAt, file, line }: Place): string {
  return calledAt === undefined ? `${file}:${line}` : `${file}:${line} (called at line ${calledAt})`;
}
