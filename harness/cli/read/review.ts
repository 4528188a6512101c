/** Completes a plan in a terminal: opens the editor until no question is left, shows the result, and asks for confirmation. */
import { stripMarkup, type ChangedStep, type Question } from "../../runbook/index.ts";
import type { ReadContext } from "./command.ts";
import { editUntilValid, editWithQuestions } from "./edit-plan.ts";
import { needsAnswers, openQuestionsOf, type PlanEditor } from "./plan-editor.ts";
import type { Prompts } from "./prompts.ts";

const CONFIRM = { value: "yes", description: "confirm the plan" };
const EDIT = { value: "edit", description: "open the plan in your editor" };
const LATER = { value: "later", description: "keep the plan, but don't confirm it" };

const SAME_MACHINE = { value: "yes", description: "keep it" };
const OTHER_MACHINE = { value: "no", description: "choose the machine in your editor" };

/** These only repeat what a `?` in the plan shows, so the editor has them only once the user has left one open. */
const OBVIOUS_RULES: ReadonlySet<Question["rule"]> = new Set([
  "unanswered-on",
  "unanswered-value",
  "unanswered-machine",
]);

interface ReviewOptions {
  readonly prompts: Prompts;
  readonly context: ReadContext;
  readonly showPlan: () => Promise<void>;
}

/** @returns whether the user has confirmed the plan. @throws CancelledError at Ctrl-C. */
export async function reviewInTerminal(editor: PlanEditor, options: ReviewOptions): Promise<boolean> {
  const { context, prompts, showPlan } = options;

  await askAboutChangedSteps(editor, prompts);

  let wantsEditor = needsAnswers(editor.planOf());
  while (true) {
    if (wantsEditor && !(await editUntilAnswered(editor, context))) return false;

    await showPlan();
    const reply = await prompts.choose("Does this plan do what your runbook says?", [CONFIRM, EDIT, LATER]);
    if (reply === CONFIRM.value) editor.accept();
    if (reply !== EDIT.value) return reply === CONFIRM.value;

    wantsEditor = true;
  }
}

async function askAboutChangedSteps(editor: PlanEditor, prompts: Prompts): Promise<void> {
  for (const step of editor.changedSteps()) {
    const reply = await prompts.choose(questionAbout(step, editor.source.file), [SAME_MACHINE, OTHER_MACHINE]);
    if (reply === OTHER_MACHINE.value) editor.resetMachines([step]);
  }
}

function questionAbout({ block, entries, textAbove }: ChangedStep, file: string): string {
  const machines = entries.map(({ on }) => on).join(", then on ");

  return [
    `${file}:${block.line}: The text of this step has changed.`,
    ...textAbove.map(({ text }) => `  ${stripMarkup(text)}`),
    ...block.text.split("\n").map((line) => `    ${line}`),
    `Does it still run on ${machines}?`,
  ].join("\n");
}

/** @returns false if the user leaves while a question is open. */
async function editUntilAnswered(editor: PlanEditor, context: ReadContext): Promise<boolean> {
  let questions = openQuestionsOf(editor.planOf());
  let shown: readonly Question[] = questions.filter(({ rule }) => !OBVIOUS_RULES.has(rule));

  do {
    const hasChanged = await editWithQuestions(editor.source, shown, questions.length, context);
    if (!hasChanged && questions.length > 0) return false;
    if (!(await editUntilValid(editor.source.planFile, context))) return false;

    await editor.reload(context.command.file);
    questions = openQuestionsOf(editor.planOf());
    shown = questions;
  } while (questions.length > 0);

  return true;
}
