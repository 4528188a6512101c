import { formatMs } from "../../../core/index.ts";
import { entriesOf, type StepEntry } from "../../../ledger/index.ts";
import { recoveredAtMsOf } from "../../measure/index.ts";
import type { Diagnosis, FailedRun } from "../diagnosis.ts";

/** Blames a missed RTO on the line that took most of the time, if one did. */
export function tooSlow({ ledger, summaryOf, timeline }: FailedRun): Diagnosis | undefined {
  const { injectedAtMs } = timeline;
  const endMs = recoveredAtMsOf(timeline);
  const summary = summaryOf("recovery-time-within-objective");
  if (injectedAtMs === null || endMs === null || summary === undefined) return undefined;

  const steps = entriesOf(ledger, "step").filter(({ part }) => part === "recovery");

  for (const stepsOfLine of Map.groupBy(steps, ({ file, line }) => `${file}:${line}`).values()) {
    const durationMs = timeCoveredBy(stepsOfLine, endMs);
    if (durationMs <= (endMs - injectedAtMs) / 2) continue;

    return {
      summary,
      steps: stepsOfLine,
      action: `took ${formatMs(durationMs)}.`,
    };
  }
  return undefined;
}

function timeCoveredBy(steps: readonly StepEntry[], untilMs: number): number {
  let coveredUntilMs = 0;
  let totalMs = 0;

  for (const { endMs, startMs } of steps) {
    if (startMs === null || endMs === null) continue;

    totalMs += Math.max(0, Math.min(endMs, untilMs) - Math.max(startMs, coveredUntilMs));
    coveredUntilMs = Math.max(coveredUntilMs, endMs);
  }
  return totalMs;
}
