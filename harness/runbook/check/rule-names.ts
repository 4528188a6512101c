import type { Diagnostic } from "../../core/index.ts";

/** The rules of the checker. Each form of runbook says how the user answers them. */
export type CommandRule =
  | "endless-command"
  | "interactive-command"
  | "unanswered-prompt"
  | "missing-command"
  | "snapshot-of-nothing"
  | "unsaved-snapshot";

/** What the checker has found in one call. */
export type CommandDiagnostic = Diagnostic<CommandRule>;
