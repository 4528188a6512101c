/** Applies a plan to its runbook and its drill, and collects the open questions, before anything starts. */
import { unique, withSeverity } from "../../core/index.ts";
import { withoutComments } from "../commands/lines.ts";
import type { Snippet } from "../commands/snippet.ts";
import { isAddress } from "../markdown/hosts.ts";
import { checkCommand, snippetOf } from "./check-commands.ts";
import { checkEffects } from "./check-effects.ts";
import { checkApiHosts, mayMeanLoadBalancer } from "./check-load-balancer.ts";
import { checkLogin } from "./check-logins.ts";
import { checkMemberIds, checkReplacedMember } from "./check-members.ts";
import { checkPlannedCommand, type CommandInContext } from "./check-planned-command.ts";
import { checkSavedOutputs } from "./check-saved-outputs.ts";
import { checkRestore } from "./check-snapshots.ts";
import { checkValues } from "./check-values.ts";
import { quoteIn } from "./locate-entries.ts";
import { ownEntryOf } from "./may-fail.ts";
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
import { expandMachineNames, machineNames, WORKSTATION_ROLE, type RunEnv } from "../run-env.ts";
import { conditionOf, isInVariant } from "./steps.ts";
import { withSiteVariables, withValues } from "./values.ts";
import { checkWorkingDirectory } from "./working-directory.ts";

/**
 * Applies the plan to the runbook, and collects all open questions. Never throws.
 * @param env the drill's machines. If null, the checks that depend on them are left out.
 */
export function resolvePlan(given: RunbookSource, env: RunEnv | null): Plan {
  const source = withSiteVariables(given, env);
  const { entries, ...plan } = buildPlan(source);
  const plannedCommands = withValues(plan.plannedCommands, source, env);

  // Nothing is reported about a comment.
  const checked = plannedCommands.map((planned) => ({ ...planned, command: withoutComments(planned.command) }));
  const running = checked.filter(({ command, how }) => how !== "skipped" && !command.startsWith(UNANSWERED));

  const withoutEffect = [...checkEffects(entries, plan.plannedCommands, source)];
  const linesByEntry = linesByEntryOf(checked);
  const unanswered = unansweredIn(source.plan, [], { source, env, plannedCommands: checked, linesByEntry }).filter(
    ({ path }) => !withoutEffect.some((refusal) => refusal.path?.join() === path?.join()),
  );
  const found = [...unanswered, ...plan.questions, ...withoutEffect];
  found.push(...checkValues(plan.plannedCommands, source), ...checkWorkingDirectory(plannedCommands, source, env));

  if (env !== null) {
    found.push(...running.flatMap((planned) => unknownChoices(planned, env, locationIn(source, planned.path))));
  }

  const chosen = running.filter((planned) => isInVariant(planned, env));
  const writtenTexts = new Map(checked.map((planned, index) => [planned, plan.plannedCommands[index]?.command]));
  const snippets: Snippet[] = [];
  const chosenSnippets: Snippet[] = [];
  for (const [index, planned] of chosen.entries()) {
    const entryPath = planned.path;
    const snippet = snippetOf(planned, source, env);
    snippets.push(snippet);

    if (env !== null) found.push(...unknownMachines(planned, env, locationIn(source, entryPath)));

    // Drillbook's own snapshot needs nothing of the user's machines, but it makes a file.
    chosenSnippets.push(planned.entry.snapshot === undefined ? snippet : { ...snippet, mayFail: true });
    if (planned.entry.snapshot !== undefined) continue;

    const written = writtenTexts.get(planned) ?? "";
    const location = {
      ...locationIn(source, planned.planLine === undefined ? planned.line : planned.path),
      after: entryPath,
    };
    const inContext = { planned, snippet, location, written, source, earlier: chosen.slice(0, index) };
    const ofCommand = [
      ...checkPlannedCommand(inContext, env),
      ...checkCommand(inContext, snippets.slice(0, index), env),
    ];
    found.push(
      ...ofCommand.map((question) => withEntryInFix(question, inContext)),
      ...checkLogin(inContext, env),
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

/** Says which entry to change, if the question is shown at a line of the runbook. */
function withEntryInFix(question: Question, { planned, source }: CommandInContext): Question {
  const { fix, path, topic } = question;
  if (topic !== "command" || fix === undefined || path !== undefined) return question;

  const { entry, isNew, path: entryPath } = ownEntryOf(planned, source);
  const place = `${source.planFile}:${source.lineOf(entryPath)}`;
  const hint = isNew
    ? `For this command alone, add an entry with command: ${JSON.stringify(entry.command)} below ${place}.`
    : `Its entry is at ${place}.`;
  return { ...question, fix: `${fix} ${hint}` };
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
  const memberIds = new Set(questions.flatMap(({ rule, subject }) => (rule === "member-id" ? subject : [])));

  return questions.flatMap((question) => {
    const { rule, subject = "", topic } = question;
    if (topic === "value" && plan.values?.[subject] === UNANSWERED) return [];

    const isMemberId = memberIds.has(subject);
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

interface Context {
  readonly source: RunbookSource;
  readonly env: RunEnv | null;
  readonly plannedCommands: readonly PlannedCommand[];
  readonly linesByEntry: ReadonlyMap<string, readonly number[]>;
}

/** The lines of the runbook to which each entry applies, by its joined path. */
function linesByEntryOf(plannedCommands: readonly PlannedCommand[]): Context["linesByEntry"] {
  const linesByEntry = new Map<string, readonly number[]>();

  for (const { commandPath, line, path } of plannedCommands.filter(({ block }) => block > 0)) {
    const keys = commandPath === undefined ? [path.join()] : [path.join(), commandPath.join()];
    for (const key of keys) linesByEntry.set(key, [...(linesByEntry.get(key) ?? []), line]);
  }
  return linesByEntry;
}

/** Asks for each `?` in the plan. */
function unansweredIn(value: unknown, path: PlanPath, context: Context): readonly Question[] {
  if (typeof value !== "object" || value === null) return [];

  return Object.entries(value).flatMap(([key, field]) => {
    const fieldPath = [...path, Array.isArray(value) ? Number(key) : key];
    if (field !== UNANSWERED) return unansweredIn(field, fieldPath, context);

    const location = locationIn(context.source, fieldPath);
    const isFieldOfEntry = typeof path.at(-1) === "number";
    // This field has a question of its own, which shows the commands.
    if (isFieldOfEntry && key === "rootPrompt") return [];

    return isFieldOfEntry ? askForField(key, value, location, context) : askForKey(key, location, context);
  });
}

/** Asks for a `?` under `machines`, `skip`, `values` or `with`. */
function askForKey(name: string, location: QuestionLocation, { env, plannedCommands }: Context): readonly Question[] {
  const list = location.path?.[0];
  if (list === "skip") return [ask("unanswered-skip", location, { name })];

  if (list === "machines") {
    const ownCommands = plannedCommands.filter(({ block, entry }) => entry.on === name && block > 0);
    const lines = unique(ownCommands.map(({ line }) => line));
    const known = env === null ? [] : machineNames(env, "recovery");
    return [ask("unanswered-machine", location, { name, lines, known })];
  }

  // A value that only skipped text has needs no answer.
  const isUsed = plannedCommands.some(({ command, how }) => how !== "skipped" && command.includes(name));
  return isUsed || list !== "values" ? [ask("unanswered-value", location, { name })] : [];
}

function askForField(name: string, entry: Entry, location: QuestionLocation, context: Context): Question {
  const { env, linesByEntry, source } = context;
  const quote = quoteIn(entry) ?? entry.run ?? UNANSWERED;

  if (name === "snapshot") return ask("unanswered-backup-file", location);
  if (name === "run") return ask("unanswered-run", location, { quote });
  if (name !== "on") return ask("unanswered-field", location, { name });

  const part = location.path?.[0] === "before" ? "preparation" : "recovery";
  const ofPlan = Object.keys(source.plan.machines ?? {}).filter((words) => !isAddress(words));
  const known = env === null ? [] : unique([...machineNames(env, part), ...ofPlan]);
  if (entry.snapshot !== undefined) return ask("unanswered-backup-machines", location, { known });

  const lines = linesByEntry.get(location.path?.slice(0, 2).join() ?? "") ?? [];
  return ask("unanswered-on", location, { quote, lines, known });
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
