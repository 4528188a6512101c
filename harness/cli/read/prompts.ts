/** Asks the user. Text from a runbook is made printable first. */
import type { Writable } from "node:stream";
import { confirm, isCancel, multiselect, select, text } from "@clack/prompts";
import { DrillError, exitCodeOf, printable, printableLines } from "../../core/index.ts";
import type { Terminal } from "../../runner/terminal/index.ts";

export interface Choice {
  readonly value: string;
  readonly description: string;
  /** If the choices have groups, the user picks the group first. */
  readonly group?: string;
}

/** Each throws CancelledError at Ctrl-C or Escape. */
export interface Prompts {
  readonly choose: (question: string, choices: readonly Choice[], proposal?: string) => Promise<string>;
  /** Returns at least one value. */
  readonly chooseSeveral: (question: string, choices: readonly Choice[]) => Promise<readonly string[]>;
  /** `findProblem` returns the message for a reply that is refused. An empty reply stands for `fallback`. */
  readonly askUntilValid: (
    question: string,
    fallback: string,
    findProblem: (reply: string) => string | undefined,
  ) => Promise<string>;
  readonly confirm: (question: string) => Promise<boolean>;
}

/** Thrown if the user cancels a prompt or interrupts the editor. */
export class CancelledError extends Error {}

/**
 * Runs a command that prompts.
 * @param howToContinue what to print if the user cancels it.
 * @returns its exit code, or that of an interruption.
 */
export async function untilCancelled(
  command: () => Promise<number>,
  { stdout }: Terminal,
  howToContinue: string,
): Promise<number> {
  try {
    return await command();
  } catch (error) {
    if (!(error instanceof CancelledError)) throw error;

    stdout.write(`\n${printableLines(howToContinue)}\n`);
    return exitCodeOf("interrupted");
  }
}

/** Turns a check that throws a usage error into the message for a prompt. */
export function problemOf(check: () => unknown): string | undefined {
  try {
    check();
    return undefined;
  } catch (error) {
    if (error instanceof DrillError && error.code === "usage") return error.message;
    throw error;
  }
}

const NO_CHOICE = { value: "", label: "(choose one)" };
const BACK = { value: "(back)", description: "" };

/** Undefined if nobody sits at the terminal. */
export function promptsFor({ stdout }: Terminal): Prompts | undefined {
  if (stdout.isTTY !== true || !process.stdin.isTTY) return undefined;
  const output = stdout as Writable;

  const chooseFromList: Prompts["choose"] = async (question, choices, proposal) => {
    const options = optionsOf(choices);
    // Without a proposal, Enter alone must not choose anything.
    if (proposal === undefined) options.unshift(NO_CHOICE);

    const initialValue = proposal ?? NO_CHOICE.value;
    const reply = replyOf(await select({ message: printableLines(question), options, initialValue, output }));
    return reply === NO_CHOICE.value ? chooseFromList(question, choices) : reply;
  };

  const choose: Prompts["choose"] = async (question, choices, proposal) => {
    const groups = Map.groupBy(choices, ({ group = "" }) => group);
    if (groups.size <= 1) return chooseFromList(question, choices, proposal);

    const groupChoices = [...groups.keys()].map((value) => ({ value, description: "" }));
    const group = await chooseFromList(question, groupChoices);
    const reply = await chooseFromList(`${group}:`, [...(groups.get(group) ?? []), BACK]);
    return reply === BACK.value ? choose(question, choices) : reply;
  };

  const askUntilValid: Prompts["askUntilValid"] = async (question, fallback, findProblem) => {
    const withFallback = (reply = ""): string => reply.trim() || fallback;
    const validate = (reply?: string): string | undefined => {
      const problem = findProblem(withFallback(reply));
      return problem && printableLines(problem);
    };

    const message = printableLines(question);
    const reply = await text({ message, placeholder: printable(fallback), defaultValue: fallback, validate, output });
    return withFallback(replyOf(reply));
  };

  return {
    choose,
    chooseSeveral: async (question, choices) =>
      replyOf(await multiselect({ message: printableLines(question), options: optionsOf(choices), output })),
    askUntilValid,
    confirm: async (message) => replyOf(await confirm({ message, initialValue: false, output })),
  };
}

/** One line for each choice, in two columns. */
export function formatChoices(choices: readonly Choice[]): readonly string[] {
  const width = Math.max(...choices.map(({ value }) => value.length));
  return choices.map(({ description, value }) => `${value.padEnd(width)}  ${description}`.trimEnd());
}

function optionsOf(choices: readonly Choice[]): { value: string; label: string }[] {
  const labels = formatChoices(choices);
  return choices.map(({ value }, index) => ({ value, label: printable(labels[index] ?? "") }));
}

function replyOf<Reply>(reply: Reply): Exclude<Reply, symbol> {
  if (isCancel(reply)) throw new CancelledError();
  return reply as Exclude<Reply, symbol>;
}
