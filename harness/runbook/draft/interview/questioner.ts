/** Asks the user about a plan. Every answer is tried on a copy first, so that only answers that work are accepted. */
import type { Document } from "yaml";
import { DrillError } from "../../../core/index.ts";
import { parsePlan, type RunbookSource } from "../../plan/plan-file.ts";
import type { Plan } from "../../plan/plan.ts";
import type { Question } from "../../plan/question.ts";
import type { RunEnv } from "../../plan/values.ts";
import { formatPlan, parsePlanDocument } from "../document.ts";
import { changeMenu } from "./change-menus.ts";
import { removeUnusedQuestions } from "./edits.ts";
import type { Edit, Menu, MenuContext, Option, PlanState } from "./menu.ts";
import { openItemsOf } from "./open-items.ts";

/** How the questions reach the user. */
export interface PlanPrompts {
  readonly choose: (question: string, choices: readonly { value: string; description: string }[]) => Promise<string>;
  /** Enter alone takes the fallback. `findProblem` returns the message for a reply that is refused. */
  readonly askUntilValid: (
    question: string,
    fallback: string,
    findProblem: (reply: string) => string | undefined,
  ) => Promise<string>;
}

const LATER = "(decide later)";
const BACK = "(back)";

/** The plan's new text, or why the edit is refused. */
type Trial =
  | { readonly planText: string; readonly problem?: undefined }
  | { readonly planText?: undefined; readonly problem: string };

export class Questioner {
  readonly #prompts: PlanPrompts;
  readonly #env: RunEnv;
  readonly #planOf: (source: RunbookSource) => Plan;
  readonly #postponedKeys = new Set<string>();

  constructor(prompts: PlanPrompts, env: RunEnv, planOf: (source: RunbookSource) => Plan) {
    this.#prompts = prompts;
    this.#env = env;
    this.#planOf = planOf;
  }

  /** @returns the plan's text with one more answer, or undefined if the user has postponed all that is still open. */
  async askNext(source: RunbookSource): Promise<string | undefined> {
    const context = this.#contextOf(source);

    for (const { key, menu } of openItemsOf(context)) {
      if (this.#postponedKeys.has(key)) continue;

      const planText = await this.#show(menu(), LATER, (edit) => tryEdit(edit, context, key));
      if (planText !== undefined) return planText;

      this.#postponedKeys.add(key);
    }
    return undefined;
  }

  /** Lets the user change any answer or guess. @returns the plan's text, or undefined if nothing has changed. */
  async askForChange(source: RunbookSource): Promise<string | undefined> {
    // The change may let the user answer what was postponed.
    this.#postponedKeys.clear();

    const context = this.#contextOf(source);
    return this.#show(changeMenu(context), BACK, (edit) => tryEdit(edit, context));
  }

  #contextOf(source: RunbookSource): MenuContext {
    const resolve = (document: Document): PlanState => {
      const edited = { ...source, ...parsePlan(source.planFile, formatPlan(document)) };
      return { source: edited, plan: this.#planOf(edited) };
    };
    return { source, plan: this.#planOf(source), env: this.#env, resolve };
  }

  async #show(menu: Menu, exitLabel: string, attempt: (edit: Edit) => Trial): Promise<string | undefined> {
    // Of several options with the same label, the first that works is taken.
    const options = menu.options.filter((option) => !("edit" in option) || attempt(option.edit).problem === undefined);
    const labels = new Set([...options.map(({ label }) => label), exitLabel]);
    const choices = [...labels].map((value) => ({ value, description: "" }));

    while (true) {
      const reply = await this.#prompts.choose(menu.question, choices);
      const option = options.find(({ label }) => label === reply);
      if (option === undefined) return undefined;

      const planText = await this.#follow(option, attempt);
      if (planText !== undefined) return planText;
    }
  }

  /** @returns undefined if the user goes back. */
  async #follow(option: Option, attempt: (edit: Edit) => Trial): Promise<string | undefined> {
    if ("edit" in option) return attempt(option.edit).planText;
    if ("submenu" in option) return this.#show(option.submenu(), BACK, attempt);

    const tryReply = (reply: string): Trial | undefined => (reply === "" ? undefined : attempt(option.editFor(reply)));
    const question = `${option.prompt} (Leave it empty to go back.)`;
    const reply = await this.#prompts.askUntilValid(question, "", (text) => tryReply(text)?.problem);
    return tryReply(reply)?.planText;
  }
}

/** @param key the open item that the edit must settle. */
function tryEdit(edit: Edit, context: MenuContext, key?: string): Trial {
  const document = parsePlanDocument(context.source.planText ?? "");

  try {
    edit(document);
    removeUnusedQuestions(document, context.resolve(document));
    const edited = { ...context, ...context.resolve(document) };

    const stillOpen = openItemsOf(edited).find((item) => item.key === key);
    const problem = findNewMistake(context.plan, edited.plan) ?? stillOpen?.questions[0];
    return problem === undefined ? { planText: formatPlan(document) } : { problem: problem.message };
  } catch (error) {
    if (error instanceof DrillError && error.code === "usage") return { problem: error.message };
    throw error;
  }
}

function findNewMistake(before: Plan, after: Plan): Question | undefined {
  const known = mistakesIn(before);
  return mistakesIn(after).find(
    ({ rule, subject }) => !known.some((old) => old.rule === rule && old.subject === subject),
  );
}

function mistakesIn({ questions, warnings }: Plan): readonly Question[] {
  // A quote that has become ambiguous, as in a section that now runs, gets a question of its own.
  const mistakes = questions.filter(({ rule, topic }) => topic === "mistake" && rule !== "ambiguous-paragraph");
  const malformedCommands = warnings.filter(({ path, rule }) => rule === "syntax" && path !== undefined);
  return [...mistakes, ...malformedCommands];
}
