/** Runs the command checker on a plan's commands, and says how to fix each finding in the plan. */
import type { Diagnostic } from "../../core/index.ts";
import { checkSnippet } from "../check/check.ts";
import type { CommandRule } from "../check/rule-names.ts";
import type { Surroundings } from "../check/rule.ts";
import type { Snippet } from "../commands/snippet.ts";
import { callsIn } from "../commands/list-calls.ts";
import { isGivenSnapshot, isLeftToRun } from "./check-snapshots.ts";
import type { CommandInContext } from "./check-planned-command.ts";
import { UNANSWERED, type RunbookSource } from "./plan-file.ts";
import { REPLACE_COMMAND, type Question } from "./question.ts";
import { WORKSTATION_ROLE, type RunEnv } from "../run-env.ts";
import type { PlannedCommand } from "./planned-command.ts";
import { planScriptOf } from "./step-script.ts";
import { isTrackedFile } from "./working-directory.ts";

type Answer = Pick<Question, "fix" | "topic">;

const WITH_COMMAND: Answer = { topic: "command", fix: REPLACE_COMMAND };
const WITH_CHANGE: Answer = {
  topic: "command",
  fix: 'In the plan, set "run" to a non-interactive command that has the same effect.',
};

const ANSWERS: Readonly<Record<CommandRule, Answer>> = {
  "endless-command": {
    topic: "command",
    fix: 'In the plan, set "run" to a command that waits for the result you expect and then exits.',
  },
  "interactive-command": WITH_CHANGE,
  "unanswered-prompt": WITH_CHANGE,
  "missing-command": WITH_COMMAND,
  "snapshot-of-nothing": {
    topic: "answer",
    fix: 'If it is the backup, move its entry under "before", with "backup: true". If not, give it "skip" or "mayFail".',
  },
  "unsaved-snapshot": { topic: "answer", fix: 'Add { snapshot: PATH, on: MACHINE } under "before".' },
};

/** A command of the plan, as the checker takes it. */
export function snippetOf(planned: PlannedCommand, source: RunbookSource, env: RunEnv | null): Snippet {
  const { command: text, line, on, part, shells } = planned;
  const isMachineKnown = on !== null && on !== UNANSWERED && shells.length === 0;
  const isInContainer = shells.some((opener) => !["ssh", "sudo", "su"].includes(opener.split(" ")[0] ?? ""));

  // A later command may call a function that this one defines.
  const calls = callsIn({ text, line }).map((call) => ({ ...call, isReached: true }));
  const machine = isMachineKnown ? on : undefined;
  const isOnWorkstation = on === WORKSTATION_ROLE && !shells.some((opener) => opener.startsWith("ssh "));
  const isTracked = (path: string): boolean => isOnWorkstation && env !== null && isTrackedFile(path, source, env);
  const hasFile = (path: string): boolean => isTracked(path) || path === planScriptOf(planned, source)?.path;
  const isSnapshot = planned.entry.snapshot !== undefined;

  return {
    file: source.file,
    part,
    form: "markdown",
    machine,
    isInContainer,
    isSnapshot,
    mayFail: isLeftToRun(planned),
    hasFile,
    text,
    calls,
  };
}

/** The checker's questions and warnings about one command of the plan. */
export function checkCommand(
  inContext: CommandInContext,
  earlier: readonly Snippet[],
  env: RunEnv | null,
): readonly Question[] {
  const { location, planned, snippet, written } = inContext;
  // The steps before the fault come first.
  const hasPreparation = earlier[0]?.part === "preparation";
  const hasSnapshot = hasPreparation || (env !== null && isGivenSnapshot(inContext, env));
  const surroundings: Surroundings = { env, hosts: {}, hasSnapshot, hasAnswers: false };

  const providers = [...(env?.backupSnippets ?? []), ...earlier];
  const open = checkSnippet(snippet, providers, surroundings).filter((found) => !isAnswered(found, planned));
  const repeats = Map.groupBy(open, ({ rule, severity, subject }) => `${rule} ${severity} ${subject}`);
  const firsts = [...repeats.values()].flatMap((group) => group.slice(0, 1));

  return firsts.map((found) => {
    const answer = ANSWERS[found.rule];
    const line = planned.isOwnText ? found.line : location.line;
    const subject = answer.topic === "command" ? written : found.subject;
    return { ...found, ...location, ...answer, line, subject };
  });
}

function isAnswered({ rule }: Diagnostic<CommandRule>, planned: PlannedCommand): boolean {
  return (rule === "snapshot-of-nothing" || rule === "unsaved-snapshot") && isLeftToRun(planned);
}
