/** Asks how the team calls its script or playbook: where, and with which arguments and replies. */
import { parse } from "unbash";
import { withSeverity, type Diagnostic } from "../../core/index.ts";
import { noFault } from "../../drill/fault/index.ts";
import { defineDrill, runEnvOf } from "../../drill/phases/index.ts";
import {
  allItemsOf,
  checkCode,
  groupsNamedBy,
  machineNames,
  WORKSTATION_ROLE,
  type Code,
  type RunEnv,
} from "../../runbook/index.ts";
import { withinLimits } from "../../runner/load/within-limits.ts";
import { isCode, machinesOf, membersOf, type DrillChoice } from "./drill-module.ts";
import type { Interview } from "./interview.ts";
import type { Prompts } from "../read/prompts.ts";

/** The roles of a member that the fault does not hit. */
const SPARED_ROLES = ["survivor", "healthy"];

type RunbookPart = keyof RunEnv["roles"];

interface Context {
  readonly choice: DrillChoice;
  readonly part: RunbookPart;
  readonly env: RunEnv;
}

/** Completes the options of the backup and the runbook, if they are code. Without a terminal, it says which machine it takes. */
export async function chooseCalls(
  choice: DrillChoice,
  interview: Pick<Interview, "prompts" | "say">,
): Promise<DrillChoice> {
  const { backup, recovery } = choice;

  const complete = async (code: Code, part: RunbookPart): Promise<Code> => {
    const context = { choice, part, env: envOf(choice) };
    const proposed = withinLimits(code.file, () => proposeCall(code, context));
    if (interview.prompts !== undefined) return askAboutCall(proposed, interview.prompts, context);

    if (proposed.on !== undefined) {
      interview.say(`${code.file} runs on: ${proposed.on}. If you start it elsewhere, change "on" in drill.ts.`);
    }
    return proposed;
  };

  return {
    ...choice,
    backup: isCode(backup) ? await complete(backup, "preparation") : backup,
    recovery: recovery && (await complete(recovery, "recovery")),
  };
}

function envOf(choice: DrillChoice): RunEnv {
  const { disaster, machines, members, platform } = choice;

  // Those faults hit no member, and need an application that the user has yet to write.
  const fault = disaster.needsApplication ? noFault : disaster.fault;
  const drill = defineDrill({ title: disaster.title, cluster: platform.create(machines, members), fault });

  return { ...runEnvOf({ ...drill, id: disaster.name }), nodes: membersOf(choice) };
}

function proposeCall(code: Code, { choice, env, part }: Context): Code {
  if (code.form !== "script") return withProposedGroups(code);

  const [first = WORKSTATION_ROLE, second] = machinesOf(choice);
  const spared = second && SPARED_ROLES.find((role) => env.roles[part].includes(role));
  const on = spared ?? first;

  const { backup } = choice;
  const takesArgument = /\$\{?1\b/.test(code.text);
  const getsSnapshot = typeof backup === "object" && "snapshot" in backup && takesArgument;
  return { ...code, on, ...(getsSnapshot && { args: [backup.snapshot] }) };
}

/** Puts all members into each group that a playbook names. */
function withProposedGroups(code: Code): Code {
  if (code.form !== "playbook") return code;

  const groups = groupsNamedBy(allItemsOf(code)).filter(({ isMade, name }) => !isMade && name !== "localhost");
  if (groups.length === 0) return code;

  return { ...code, groups: Object.fromEntries(groups.map(({ name }) => [name, "each member"])) };
}

async function askAboutCall(proposed: Code, prompts: Prompts, context: Context): Promise<Code> {
  let code = await askWhere(proposed, prompts, context);
  if (code.form === "script") code = await askForArguments(code, prompts, context);

  const prompt = questionsAbout(code, context).find(({ rule }) => rule === "unanswered-prompt");
  return prompt === undefined ? code : askForReplies(prompt, code, prompts);
}

function questionsAbout(code: Code, { env, part }: Context): readonly Diagnostic[] {
  return withSeverity(
    withinLimits(code.file, () => checkCode(code, part, env)),
    "question",
  );
}

function choicesOf(values: readonly string[]): Parameters<Prompts["choose"]>[1] {
  return values.map((value) => ({ value, description: "" }));
}

async function askWhere(code: Code, prompts: Prompts, { choice, env, part }: Context): Promise<Code> {
  if (machinesOf(choice).length === 1) return code;

  const choices = choicesOf(machineNames(env, part));
  if (code.form === "script") {
    return { ...code, on: await prompts.choose(`Where do you start ${code.file}?`, choices, code.on) };
  }

  const noMachine = { value: "none", description: "the group is empty" };
  const groups: Record<string, string> = {};
  for (const [name, proposal] of Object.entries(code.groups ?? {})) {
    const question = `Which machines are in the group "${name}" of ${code.file}?`;
    const reply = await prompts.choose(question, [...choices, noMachine], proposal);
    groups[name] = reply === noMachine.value ? "" : reply;
  }
  return { ...code, groups };
}

async function askForArguments(code: Code, prompts: Prompts, context: Context): Promise<Code> {
  const findProblem = (reply: string): string | undefined => {
    const args = splitArguments(reply);
    if (args === undefined) return "Expected only arguments, with balanced quotes.";

    const questions = questionsAbout({ ...code, args }, context);
    return questions.find(({ rule }) => rule === "unknown-machine-in-variable")?.message;
  };

  const question = `Which arguments do you pass to ${code.file}? Type them as in a shell, or nothing if it takes none.`;
  const reply = await prompts.askUntilValid(question, "", findProblem);
  return { ...code, args: splitArguments(reply) ?? [] };
}

/** Removes quotes, but keeps variables and command substitutions. Undefined if the text is more than a list of words. */
function splitArguments(text: string): readonly string[] | undefined {
  const { commands, errors = [] } = parse(`script ${text}`);
  const [statement, second] = commands;
  if (errors.length > 0 || second !== undefined || statement?.command.type !== "Command") return undefined;

  const { args, redirects } = statement.command;
  return redirects.length > 0 ? undefined : args.map((word) => (word.type === "Word" ? word.value : word.text));
}

async function askForReplies({ file, line, message }: Diagnostic, code: Code, prompts: Prompts): Promise<Code> {
  const ask = (question: string): Promise<string> => prompts.askUntilValid(question, "", () => undefined);
  const answers: Record<string, string> = {};

  const sourceLine = file === code.file ? `\n  ${code.text.split("\n")[line - 1]?.trim()}` : "";
  let words = await ask(`${file}:${line}: ${message} Type a few words of the prompt that it shows.${sourceLine}`);
  while (words !== "") {
    answers[words] = await ask(`What do you reply to "${words}"?`);
    words = await ask(`If another prompt follows "${words}", type a few of its words. Otherwise, leave this empty.`);
  }
  return { ...code, answers };
}
