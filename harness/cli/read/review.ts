/** Completes a plan in a terminal: asks what is open, shows the result, and asks for confirmation. */
import { Questioner, type DraftChoices, type PlanPrompts } from "../../runbook/draft/index.ts";
import type { RunEnv } from "../../runbook/index.ts";
import { needsAnswers, type PlanEditor } from "./plan-editor.ts";

const CONFIRM = { value: "yes", description: "confirm the plan" };
const CHANGE = { value: "no", description: "change a step, a machine or a value" };
const LATER = { value: "later", description: "keep the plan, but don't confirm it" };

interface ReviewOptions {
  readonly prompts: PlanPrompts;
  readonly env: RunEnv;
  readonly choices: DraftChoices | undefined;
  readonly showPlan: () => Promise<void>;
}

/** Saves the plan after each answer, so that Ctrl-C loses none. */
export async function reviewInTerminal(
  editor: PlanEditor,
  { choices, env, prompts, showPlan }: ReviewOptions,
): Promise<void> {
  const questioner = new Questioner(prompts, env, (source) => editor.planOf(source));

  while (true) {
    // An answer can raise a new question, so the draft runs again after each.
    editor.save(editor.draft(choices));

    const answered = await questioner.askNext(editor.source);
    if (answered !== undefined) {
      editor.save(answered);
      continue;
    }

    const isComplete = !needsAnswers(editor.planOf());
    await showPlan();

    const reply = isComplete
      ? await prompts.choose("Does this plan do what your runbook says?", [CONFIRM, CHANGE, LATER])
      : await prompts.choose("The drill can't run while these questions are open.", [
          { ...CHANGE, value: "change" },
          LATER,
        ]);
    if (reply === CONFIRM.value) editor.accept();
    if (reply === CONFIRM.value || reply === LATER.value) return;

    const changed = await questioner.askForChange(editor.source);
    if (changed !== undefined) editor.save(changed);
  }
}
