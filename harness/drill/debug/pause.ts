/** The messages between a paused drill and the user: why it paused, and what to do next. */
import type { InterventionChoice } from "../../ledger/index.ts";

/** Its texts have passed the run's filter. */
export interface Pause {
  readonly runId: string;
  readonly reason: "failed-step" | "failed-checks" | "failed-drill" | "failed-install" | "practice";
  /** The cause so far, the alert, or why an edited runbook cannot be executed. */
  readonly message: string;
  readonly choices: readonly InterventionChoice[];
  /** The machines that have a shell. That of a failed step is first. */
  readonly machines: readonly string[];
  /** The user's names for those machines that have one. Default: none. */
  readonly hostNames?: Readonly<Record<string, string>>;
  /** What the user may edit before continuing. */
  readonly files: readonly string[];
}

/** Asks the user. Rejects once the signal aborts. */
export type InterventionHandler = (pause: Pause, signal: AbortSignal) => Promise<InterventionChoice>;
