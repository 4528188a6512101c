/** What each form of runbook gives the checker, and what the checker gives each rule. */
import type { Snippet } from "../commands/snippet.ts";
import type { RunEnv } from "../run-env.ts";
import type { CommandDiagnostic } from "./rule-names.ts";

/** What holds for all snippets of a runbook. */
export interface Surroundings {
  /** Null without a drill. */
  readonly env: RunEnv | null;
  /** Further names and addresses, each with its machine. */
  readonly hosts: Readonly<Record<string, string>>;
  /** Whether the recovery may find a snapshot that it has not saved itself. */
  readonly hasSnapshot: boolean;
  /** Whether the drill replies to prompts. */
  readonly hasAnswers: boolean;
}

/** All that a rule knows besides the call. */
export interface RuleContext extends Surroundings {
  readonly env: RunEnv;
  readonly snippet: Snippet;
  /** The earlier snippets, and this one. They may provide what the machines lack. */
  readonly snippets: readonly Snippet[];
}

/** The diagnostics of a rule, to which the checker adds the call's source location. */
export type Hits = Iterable<Omit<CommandDiagnostic, "file" | "line">>;

/** What is certain to stop the runbook is a question. Anything else is a warning. */
export function severityOf(isCertain: boolean): "question" | "warning" {
  return isCertain ? "question" : "warning";
}
