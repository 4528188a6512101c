/** Answers a question of `init` from a flag, from the user, or from the runbook. Otherwise it stays unresolved. */
import { badInput, printableLines, unknownName } from "../../core/index.ts";
import type { Outline, Proposal } from "../../runbook/draft/index.ts";
import { withinLimits } from "../../runner/load/within-limits.ts";
import type { Terminal } from "../../runner/terminal/index.ts";
import { formatChoices, type Choice, type Prompts } from "./prompts.ts";
import type { OutlinedRunbook } from "../read/outline.ts";

const MAX_QUOTE_LENGTH = 100;
const NO_PROPOSAL: Proposal<string> = { lines: [] };

interface Question {
  /** What the answer is called, such as `Platform`. */
  readonly label: string;
  readonly text: string;
  /** What the answer follows on the command line, such as `--platform`, or `FILE#` without a blank. */
  readonly flag: string;
  /** The flag's value. */
  readonly given: string | undefined;
  readonly choices: readonly Choice[];
  /** Without it, only the flag or the user can answer. */
  readonly propose?: (outline: Outline) => Proposal<string>;
  /** What to do if no choice fits. */
  readonly otherwise?: string;
}

/** A question whose answer is typed. */
interface TextQuestion extends Pick<Question, "flag" | "given" | "label" | "text"> {
  /** Returns the message for an answer that is refused. */
  readonly findProblem: (answer: string) => string | undefined;
}

export class Interview {
  readonly prompts: Prompts | undefined;
  readonly #runbook: OutlinedRunbook;
  readonly #terminal: Terminal;

  constructor(runbook: OutlinedRunbook, terminal: Terminal, prompts: Prompts | undefined) {
    this.prompts = prompts;
    this.#runbook = runbook;
    this.#terminal = terminal;
  }

  /** @returns undefined if it stays open. @throws DrillError `usage` if the flag's value is none of the choices. */
  async settle(question: Question): Promise<string | undefined> {
    const { choices, flag, given, label, otherwise, propose, text } = question;
    if (given !== undefined) return this.#takeFlag(given, question);

    const { lines, value } = withinLimits(this.#runbook.file, () => propose?.(this.#runbook.outline) ?? NO_PROPOSAL);
    const proposal = choices.find((choice) => choice.value === value);
    const evidence = lines.map((line) => this.#quote(line));
    if (value !== undefined && proposal === undefined) {
      evidence.push(`  Your runbook doesn't seem to match any of these choices. ${otherwise ?? ""}`);
    }

    if (this.prompts !== undefined) {
      return this.prompts.choose([text, ...evidence].join("\n"), choices, proposal?.value);
    }

    if (proposal === undefined) {
      this.say(`${label}: unresolved. ${text}`, ...evidence, ...listAnswers(question));
    } else {
      this.say(`${label}: ${proposal.value} (${proposal.description}). Use ${flag} to change this.`, ...evidence);
    }
    return proposal?.value;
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

  #quote(line: number): string {
    const { code, file, outline } = this.#runbook;

    // A task's first line has only its name.
    const task = code?.form === "playbook" ? outline.commands.find((command) => command.line === line) : undefined;
    const text = (task ?? outline.lines[line - 1])?.text.trim() ?? "";
    return `  ${file}:${line}: ${text.length > MAX_QUOTE_LENGTH ? `${text.slice(0, MAX_QUOTE_LENGTH)}…` : text}`;
  }
}

/** Lists each choice as it is typed on the command line, below the name of its group. */
function listAnswers({ choices, flag }: Question): readonly string[] {
  const prefix = flag.endsWith("#") ? flag : `${flag} `;

  return [...Map.groupBy(choices, ({ group }) => group)].flatMap(([group, groupChoices]) => {
    const lines = formatChoices(groupChoices).map((choice) => `    ${prefix}${choice}`);
    return group === undefined ? lines : [`  ${group}:`, ...lines];
  });
}
