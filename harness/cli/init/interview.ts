/** Answers a question of `init` from a flag, from the user, or with its default. Otherwise it stays unresolved. */
import { badInput, printableLines, unknownName } from "../../core/index.ts";
import type { Terminal } from "../../runner/terminal/index.ts";
import { formatChoices, type Choice, type Prompts } from "../read/prompts.ts";

interface Question {
  /** What the answer is called, such as `Platform`. */
  readonly label: string;
  readonly text: string;
  /** What the answer follows on the command line, such as `--platform`. */
  readonly flag: string;
  /** The flag's value. */
  readonly given: string | undefined;
  readonly choices: readonly Choice[];
  /** The default, and where it comes from. Without it, only the flag or the user can answer. */
  readonly fallback?: { readonly value: string; readonly origin: string } | undefined;
}

/** A question whose answer is typed. */
interface TextQuestion extends Pick<Question, "flag" | "given" | "label" | "text"> {
  /** Returns the message for an answer that is refused. */
  readonly findProblem: (answer: string) => string | undefined;
}

export class Interview {
  readonly prompts: Prompts | undefined;
  readonly #terminal: Terminal;

  constructor(terminal: Terminal, prompts: Prompts | undefined) {
    this.prompts = prompts;
    this.#terminal = terminal;
  }

  /** @returns undefined if it stays open. @throws DrillError `usage` if the flag's value is none of the choices. */
  async settle(question: Question): Promise<string | undefined> {
    const { choices, fallback, flag, given, label, text } = question;
    if (given !== undefined) return this.#takeFlag(given, question);
    if (this.prompts !== undefined) return this.prompts.choose(text, choices, fallback?.value);

    if (fallback === undefined) {
      this.say(`${label}: unresolved. ${text}`, ...listAnswers(question));
    } else {
      this.say(`${label}: ${fallback.value}, ${fallback.origin}. Use ${flag} to change this.`);
    }
    return fallback?.value;
  }

  /** Asks for one or more of the choices. @returns undefined if it stays open. */
  async settleSeveral(question: Omit<Question, "fallback" | "given">): Promise<readonly string[] | undefined> {
    const { choices, flag, label, text } = question;

    if (this.prompts === undefined) {
      this.say(`${label}: unresolved. ${text} You can repeat ${flag}.`, ...listAnswers(question));
    }
    return this.prompts?.chooseSeveral(`${text} Select with Space, then press Enter.`, choices);
  }

  /** @returns undefined if it stays open. @throws DrillError `usage` if the flag's value is refused. */
  async settleText({ findProblem, flag, given, label, text }: TextQuestion): Promise<string | undefined> {
    if (given !== undefined) {
      const problem = findProblem(given);
      if (problem !== undefined) throw badInput(`${flag}: ${problem}`);

      this.say(`${label}: ${given}.`);
      return given;
    }

    if (this.prompts === undefined) this.say(`${label}: unresolved. ${text} Answer with ${flag}.`);
    return this.prompts?.askUntilValid(text, "", findProblem);
  }

  say(...lines: readonly string[]): void {
    this.#terminal.stdout.write(`${printableLines(lines.join("\n"))}\n`);
  }

  #takeFlag(given: string, { choices, flag, label }: Question): string {
    const choice = choices.find(({ value }) => value === given);
    if (choice === undefined) {
      const known = choices.map(({ value }) => value);
      throw badInput(`${flag}: ${unknownName("value", given, known)}`);
    }

    this.say(`${label}: ${given} (${choice.description}).`);
    return given;
  }
}

/** Lists each choice as it is typed on the command line, below the name of its group. */
function listAnswers({ choices, flag }: Pick<Question, "choices" | "flag">): readonly string[] {
  return [...Map.groupBy(choices, ({ group }) => group)].flatMap(([group, groupChoices]) => {
    const lines = formatChoices(groupChoices).map((choice) => `    ${flag} ${choice}`);
    return group === undefined ? lines : [`  ${group}:`, ...lines];
  });
}
