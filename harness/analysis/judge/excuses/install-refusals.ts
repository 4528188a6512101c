/** Finds what the sandbox has refused a site's installer, by the same rules as for a runbook. */
import type { Ledger, StepEntry } from "../../../ledger/index.ts";
import { evidenceOf } from "../evidence.ts";
import { findRefusalAtStop } from "./interference.ts";
import { blockedDestinationsOf } from "./refused-attempts.ts";

/** What an installer did not get. */
export interface InstallRefusals {
  /** What its steps tried to reach, also if it went on. */
  readonly blockedDestinations: readonly string[];
  /** What was refused at the step that has stopped it, and the fix. */
  readonly advice: string | undefined;
}

/**
 * @param ledger has the installer's steps.
 * @param stop undefined if the installer has run to its end.
 */
export function refusalsOfInstall(ledger: Ledger, stop: StepEntry | undefined): InstallRefusals {
  const evidence = evidenceOf(ledger);
  const refusal = stop && findRefusalAtStop(evidence, stop);
  return { blockedDestinations: blockedDestinationsOf(evidence), advice: refusal?.text };
}
