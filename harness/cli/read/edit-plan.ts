/** Shows a plan in the user's editor, with its errors or questions as comments, as `git rebase -i` does. */
import { resolve } from "node:path";
import { describeDiagnostic, formatDiagnostic, plural, printableLines } from "../../core/index.ts";
import { parsePlan, type Question, type RunbookSource } from "../../runbook/index.ts";
import type { ReadContext } from "./command.ts";
import { CancelledError, problemOf } from "./prompts.ts";
import { openEditor } from "./text-editor.ts";

/** Starts each comment that is in the file only while the editor is open. */
const MARK = "#? ";
const MARKED_LINE = /^[ \t]*#\? .*\r?\n?/gm;

const HOW_TO_LEAVE = "Save and quit to go on. To continue later, quit without a change.";

/** Opens the editor while the plan has a syntax or schema error. @returns false if the user leaves. */
export async function editUntilValid(planFile: string, context: ReadContext): Promise<boolean> {
  const errorsIn = (text: string): string | undefined => problemOf(() => parsePlan(planFile, text));
  const commentOn = (errors = ""): string => toComment(`The plan cannot be read. ${HOW_TO_LEAVE}\n${errors}`);

  while (true) {
    const planText = context.project.read(planFile).replaceAll(MARKED_LINE, "");
    const errors = errorsIn(planText);
    if (errors === undefined) return true;

    // The comment moves the plan down, so its line numbers come from a text that has such a comment.
    const comment = commentOn(errorsIn(commentOn(errors) + planText));
    const hasChanged = await edit(planFile, comment + planText, context);
    if (!hasChanged) return false;
  }
}

/**
 * Opens the editor once, with each question above the line that answers it.
 * @param count how many questions are open, including those that are not shown.
 * @returns whether the user has changed the plan.
 */
export async function editWithQuestions(
  source: RunbookSource,
  questions: readonly Question[],
  count: number,
  context: ReadContext,
): Promise<boolean> {
  const questionsByLine = Map.groupBy(questions, ({ after, line, path }) => {
    if (path !== undefined) return line;
    return after === undefined ? undefined : source.lineOf(after);
  });
  const describe = (question: Question): string =>
    question.path === undefined ? formatDiagnostic(question) : describeDiagnostic(question);

  const lines = (source.planText ?? "").split("\n").map((text, index) => {
    const indent = /^ */.exec(text)?.[0];
    const comments = questionsByLine.get(index + 1)?.map((question) => toComment(describe(question), indent)) ?? [];
    return comments.join("") + text;
  });

  const summary = count === 0 ? "No question is open." : `${plural(count, "question")} to answer. ${HOW_TO_LEAVE}`;
  const opening = [summary, ...(questionsByLine.get(undefined) ?? []).map(describe)];
  const annotated = toComment(opening.join("\n")) + lines.join("\n");
  return edit(source.planFile, annotated, context);
}

function toComment(text: string, indent = ""): string {
  const lines = printableLines(text).split("\n");
  return lines.map((line) => `${indent}${MARK}${line}\n`).join("");
}

/** @returns whether the user has changed the plan, and the editor has succeeded. @throws CancelledError at Ctrl-C. */
async function edit(planFile: string, annotated: string, { project, terminal }: ReadContext): Promise<boolean> {
  project.write(planFile, annotated);
  terminal.stdout.write(printableLines(`Waiting for your editor to close ${planFile}...\n`));
  const result = await openEditor(resolve(project.cwd, planFile), terminal);

  const edited = project.read(planFile).replaceAll(MARKED_LINE, "");
  project.write(planFile, edited);

  if (result.status === "interrupted") throw new CancelledError();
  if (result.status === "failed") terminal.stderr.write(`${printableLines(result.message)}\n`);
  return result.status === "closed" && edited !== annotated.replaceAll(MARKED_LINE, "");
}
