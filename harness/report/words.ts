/** Phrases and number formats that all reports share. */
import type { Outcome } from "../core/index.ts";
import type { RecoveryTime, TimeSpent } from "../integrity/index.ts";
import { NOT_MEASURED, seconds, secondsNumber } from "./numbers.ts";

/** Said wherever a recovery time is shown. */
export const MACHINE_TIME = "Machine time: the time that people need to react is not included.";

/** What each outcome means. */
export const OUTCOME_MEANING: Readonly<Record<Outcome | "skipped", string>> = {
  passed: "Every check passed.",
  failed: "A check failed, or an objective was missed.",
  broken: "Drillbook or its environment failed, so this says nothing about the runbook.",
  interrupted: "The run was stopped early, so this says nothing about the runbook.",
  inconclusive: "There is not enough evidence for a verdict.",
  skipped: "Not checked.",
};

/** How the whole length of a run, or of several, was spent, the largest share first. */
export function timeSpentOn({ runbook, cluster, waits, harness }: TimeSpent): string {
  const whole = runbook + cluster + waits + harness;
  const shares: readonly (readonly [string, number])[] = [
    ["steps of the runbook", runbook],
    ["waiting for the cluster", cluster],
    ["waits (warm-up, alert, holds)", waits],
    ["Drillbook itself", harness],
  ];
  return shares
    .toSorted((a, b) => b[1] - a[1])
    .map(([what, ms]) => `${what} ${seconds(ms)} (${whole === 0 ? 0 : Math.round((100 * ms) / whole)} %)`)
    .join(", ");
}

/** The recovery time as a number: an interval (low end rounded down, high end up), "more than X", or that there is none. */
export function recoveryTime({ censored, high, low }: RecoveryTime): string {
  if (censored || high === null) return low === null ? NOT_MEASURED : `more than ${seconds(low, "down")}`;
  return low === null ? `at most ${seconds(high, "up")}` : `${secondsNumber(low, "down")} to ${seconds(high, "up")}`;
}

/** Adds a missing capital and full stop. */
export function sentence(text: string): string {
  const trimmed = text.trim();
  const capital = trimmed.slice(0, 1).toUpperCase() + trimmed.slice(1);
  return /[.!?]$/.test(capital) ? capital : `${capital}.`;
}
