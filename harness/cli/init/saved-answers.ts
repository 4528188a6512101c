/** Keeps the answers that `init` needs before it can write anything, so that Ctrl-C loses none of them. */
import { hash } from "node:crypto";
import { readFileSync, rmSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { z } from "zod";
import { ownFolder, printableLines, tryOr } from "../../core/index.ts";
import type { Terminal } from "../../runner/terminal/index.ts";
import type { Prompts } from "../read/prompts.ts";

const ANSWERS = z.array(z.tuple([z.string(), z.string()]));

const CONTINUE = { value: "continue", description: "keep these answers" };
const RESTART = { value: "start again", description: "" };

export interface SavingPrompts extends Prompts {
  /** Call it once the answers are in the drill. */
  readonly forget: () => void;
}

/** @param runbook as the command line names it. */
export async function withSavedAnswers(prompts: Prompts, runbook: string, terminal: Terminal): Promise<SavingPrompts> {
  const file = join(ownFolder("cache"), `init-${hash("sha256", `${terminal.cwd}\0${runbook}`)}.json`);
  const answers = new Map(tryOr(() => ANSWERS.parse(JSON.parse(readFileSync(file, "utf8"))), []));

  if (answers.size > 0) {
    const lines = [...answers].map(([question, reply]) => `  ${question.split("\n")[0]} ${reply}`);
    terminal.stdout.write(printableLines(`Your earlier answers:\n${lines.join("\n")}\n`));

    const reply = await prompts.choose("Continue where you stopped?", [CONTINUE, RESTART], CONTINUE.value);
    if (reply === RESTART.value) answers.clear();
  }

  // Each is used only once, so that a question that comes again reaches the user.
  const unused = new Map(answers);

  const answer = async (
    question: string,
    isValid: (reply: string) => boolean,
    ask: () => Promise<string>,
  ): Promise<string> => {
    const saved = unused.get(question);
    unused.delete(question);
    if (saved !== undefined && isValid(saved)) return saved;

    const reply = await ask();
    answers.set(question, reply);
    writeFileSync(file, JSON.stringify([...answers]), { mode: 0o600 });
    return reply;
  };

  return {
    confirm: prompts.confirm,
    choose: async (question, choices, proposal) => {
      const isOffered = (reply: string): boolean => choices.some(({ value }) => value === reply);
      return answer(question, isOffered, () => prompts.choose(question, choices, proposal));
    },
    chooseSeveral: async (question, choices) => {
      const isOffered = (reply: string): boolean => choices.some(({ value }) => value === reply);
      const ask = async (): Promise<string> => (await prompts.chooseSeveral(question, choices)).join(" ");

      const replies = await answer(question, (saved) => saved.split(" ").every(isOffered), ask);
      return replies.split(" ");
    },
    askUntilValid: async (question, fallback, findProblem) => {
      const isValid = (reply: string): boolean => findProblem(reply) === undefined;
      return answer(question, isValid, () => prompts.askUntilValid(question, fallback, findProblem));
    },
    forget: () => rmSync(file, { force: true }),
  };
}
