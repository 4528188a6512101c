/** Applies a plan to its runbook and its drill, and collects the open questions, before anything starts. */
import { unique, withSeverity } from "../../core/index.ts";
import type { Snippet } from "../commands/snippet.ts";
import { checkCommand, snippetOf } from "./check-commands.ts";
import { checkApiHosts, mayMeanLoadBalancer } from "./check-load-balancer.ts";
import { checkLocations } from "./check-locations.ts";
import { checkMemberIds, checkReplacedMember } from "./check-members.ts";
import { checkPlannedCommand } from "./check-planned-command.ts";
import { checkSavedOutputs } from "./check-saved-outputs.ts";
import { checkRestore } from "./check-snapshots.ts";
import { unansweredMayFailsIn } from "./may-fail.ts";
import { UNANSWERED, type Entry, type PlanPath, type RunbookSource } from "./plan-file.ts";
import { buildPlan, type Plan } from "./plan.ts";
import {
  ask,
  locationIn,
  MAP_TO_LOAD_BALANCER,
  SAVE_OUTPUT,
  USE_LOAD_BALANCER,
  type QuestionLocation,
  type Question,
} from "./question.ts";
import type { PlannedCommand } from "./planned-command.ts";
import { WORKSTATION_ROLE } from "../runbook.ts";
import { conditionOf, isInVariant } from "./steps.ts";
import { expandMachineNames, machineNames, withSiteVariables, withValues, type RunEnv } from "./values.ts";

/**
 * Applies the plan to the runbook, and collects all open questions. Never throws.
 * @param env the drill's machines. If null, the checks that depend on them are left out.
 */
export function resolvePlan(given: RunbookSource, env: RunEnv | null): Plan {
  const source = withSiteVariables(given, env);
  const plan = buildPlan(source);
  const plannedCommands = withValues(plan.plannedCommands, source, env);
  const found = [
    ...unansweredIn(source.plan, [], source, plannedCommands),
    ...unansweredDiagnostics(plannedCommands, source),
    ...plan.questions,
    ...checkLocations(plan.plannedCommands, source, env),
  ];

  const running = plannedCommands.filter(({ command, how }) => how !== "skipped" && !command.startsWith(UNANSWERED));
  if (env !== null) {
    found.push(
      ...running.flatMap((planned) => unknownChoices(planned, env, locationIn(source, planned.path.slice(0, 2)))),
    );
  }

  const chosen = running.filter((planned) => isInVariant(planned, env));
  const snippets: Snippet[] = [];
  const chosenSnippets: Snippet[] = [];
  for (const [index, planned] of chosen.entries()) {
    const entryPath = planned.path.slice(0, 2);
    const snippet = snippetOf(planned, source, env);
    snippets.push(snippet);

    if (env !== null) found.push(...unknownMachines(planned, env, locationIn(source, entryPath)));

    // Drillbook's own snapshot needs nothing of the user's machines, but it makes a file.
    chosenSnippets.push(planned.entry.snapshot === undefined ? snippet : { ...snippet, mayFail: true });
    if (planned.entry.snapshot !== undefined) continue;

    const written = plan.plannedCommands[plannedCommands.indexOf(planned)]?.command ?? "";
    const location = {
      ...locationIn(source, planned.planLine === undefined ? planned.line : planned.path),
      after: entryPath,
    };
    const inContext = { planned, snippet, location, written, source, earlier: chosen.slice(0, index) };
    found.push(
      ...checkPlannedCommand(inContext, env),
      ...checkCommand(inContext, snippets.slice(0, index), env),
      ...checkRestore(inContext, env),
      ...checkSavedOutputs(inContext, env),
      ...checkApiHosts(inContext, env),
      ...checkMemberIds(inContext),
      ...checkReplacedMember(inContext, env),
    );
  }

  const open = withOneQuestionPerValue(withoutDuplicates(found), source);
  const questions = withSeverity(open, "question").map((question) => withSuggestedAnswer(question, chosen, env));
  if (questions.length === 0 && !running.some(({ part }) => part === "recovery")) {
    questions.push(ask("no-steps", locationIn(source, 1)));
  }

  // A warning needs no answer.
  const warnings = withSeverity(open, "warning").map((warning) => ({ ...warning, fix: undefined }));
  return { ...plan, plannedCommands, questions, warnings, snippets: chosenSnippets };
}

/** Words in the name of a value that usually exists only once a command has printed it. */
const PRINTED_VALUE = /token|hash|cert\w*.key|printed|output/i;

/** Mentions the load balancer or `saveOutput` in a question that it may answer. */
function withSuggestedAnswer(
  question: Question,
  plannedCommands: readonly PlannedCommand[],
  env: RunEnv | null,
): Question {
  const { fix, rule, subject = "" } = question;
  const isAboutValue = ["unanswered-value", "placeholder", "unset-variable"].includes(rule);
  if (!isAboutValue && rule !== "unanswered-machine") return question;

  const suggest = (answer: string): Question => ({ ...question, fix: fix === undefined ? answer : `${fix} ${answer}` });
  if (mayMeanLoadBalancer(subject, plannedCommands, env)) {
    return suggest(isAboutValue ? USE_LOAD_BALANCER : MAP_TO_LOAD_BALANCER);
  }

  const hasEarlierCommand = plannedCommands.findIndex(({ command }) => command.includes(subject)) > 0;
  return isAboutValue && hasEarlierCommand && PRINTED_VALUE.test(subject) ? suggest(SAVE_OUTPUT) : question;
}

/** A `?` under `values` is a question already. For a member id, it takes the wording that says why it is there. */
function withOneQuestionPerValue(questions: readonly Question[], { plan }: RunbookSource): readonly Question[] {
  return questions.flatMap((question) => {
    const { rule, subject = "", topic } = question;
    if (topic === "value" && plan.values?.[subject] === UNANSWERED) return [];

    const isMemberId = questions.some((other) => other.rule === "member-id" && other.subject === subject);
    return rule === "unanswered-value" && isMemberId ? ask("member-id", question, { subject }) : question;
  });
}

function withoutDuplicates(questions: readonly Question[]): readonly Question[] {
  const groups = Map.groupBy(questions, (question) => {
    // One answer holds for every line that has the machine, value or variable.
    const hasOneAnswer = ["machine", "value", "variable"].includes(question.topic);
    return JSON.stringify(hasOneAnswer ? [question.rule, question.subject] : { ...question, after: undefined });
  });
  return [...groups.values()].flatMap((duplicates) => duplicates.slice(0, 1));
}

/** One question stands for every `mayFail: "?"`. */
function unansweredDiagnostics(plannedCommands: readonly PlannedCommand[], source: RunbookSource): readonly Question[] {
  const [path] = unansweredMayFailsIn(source.plan);
  if (path === undefined) return [];

  const lines = unique(plannedCommands.filter(({ entry }) => entry.mayFail === UNANSWERED).map(({ line }) => line));
  return [ask("unanswered-may-fail", locationIn(source, path), { lines })];
}

/** Asks for each other `?` in the plan. */
function unansweredIn(
  value: unknown,
  path: PlanPath,
  source: RunbookSource,
  plannedCommands: readonly PlannedCommand[],
): readonly Question[] {
  if (typeof value !== "object" || value === null) return [];

  return Object.entries(value).flatMap(([key, field]) => {
    if (key === "mayFail") return [];

    const fieldPath = [...path, Array.isArray(value) ? Number(key) : key];
    return field === UNANSWERED
      ? askForField(key, value, locationIn(source, fieldPath), plannedCommands)
      : unansweredIn(field, fieldPath, source, plannedCommands);
  });
}

/** Names the first line of each block that runs there. */
function askForMachine(name: string, location: QuestionLocation, plannedCommands: readonly PlannedCommand[]): Question {
  const ownCommands = plannedCommands.filter(({ block, entry }) => entry.on === name && block > 0);
  return ask("unanswered-machine", location, { name, lines: unique(ownCommands.map(({ line }) => line)) });
}

function askForField(
  key: string,
  entry: Entry,
  location: QuestionLocation,
  plannedCommands: readonly PlannedCommand[],
): Question {
  const list = location.path?.[0];
  if (list === "machines") return askForMachine(key, location, plannedCommands);
  if (list === "values") return ask("unanswered-value", location, { name: key });
  if (list === "skip") return ask("unanswered-skip", location, { name: key });
  if (list === "before" && entry.snapshot !== undefined) {
    return ask(key === "on" ? "unanswered-backup-machines" : "unanswered-backup-file", location);
  }

  const quote = entry.command ?? entry.block ?? entry.text ?? entry.run ?? UNANSWERED;
  if (key !== "on") return ask("unanswered-run", location, { quote });

  const entryPath = location.path?.slice(0, 2).join();
  const ownCommands = plannedCommands.filter(({ commandPath, path }) =>
    [path.join(), commandPath?.join()].includes(entryPath),
  );
  const lines = ownCommands.filter(({ block }) => block > 0).map(({ line }) => line);
  return ask("unanswered-on", { ...location, runbookLine: lines[0] }, { quote, lines });
}

function unknownChoices(
  { entry }: PlannedCommand,
  { choices = {} }: RunEnv,
  location: QuestionLocation,
): readonly Question[] {
  const condition = conditionOf(entry);
  if (condition === null) return [];

  const known = Object.entries(choices).flatMap(([choice, values]) => values.map((value) => `${choice}:${value}`));
  const names = condition.values.map((value) => `${condition.choice}:${value}`);
  return names.filter((name) => !known.includes(name)).map((name) => ask("unknown-choice", location, { name, known }));
}

function unknownMachines({ on, part }: PlannedCommand, env: RunEnv, location: QuestionLocation): readonly Question[] {
  const rule = part === "preparation" ? "unknown-machine-before-fault" : "unknown-machine";
  const known = machineNames(env, part);
  const names = expandMachineNames(on ?? WORKSTATION_ROLE, env);
  return names.filter((name) => !known.includes(name)).map((name) => ask(rule, location, { name, known }));
}
