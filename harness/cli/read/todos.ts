/** A drill with a TODO comment, such as a new one with an application, is not ready although it loads. */
import { relative } from "node:path";
import { readTextFile } from "../../core/index.ts";
import type { Diagnostic } from "../../core/index.ts";
import type { ReadContext } from "./command.ts";

const TODO_COMMENT = /^\s*\/\/\s*(TODO\b.*)/;

/** These are warnings, not questions: a team's own TODO must not stop its drill. */
export function todosOfDrill({ entry, terminal }: ReadContext): readonly Diagnostic[] {
  return entry === null ? [] : todosIn(entry.file, terminal.cwd);
}

export function todosIn(drillFile: string, cwd: string): readonly Diagnostic[] {
  const file = relative(cwd, drillFile);
  const lines = readTextFile(drillFile).split("\n");
  return lines.flatMap((text, index): Diagnostic[] => {
    const [, message] = TODO_COMMENT.exec(text) ?? [];
    return message === undefined ? [] : [{ rule: "todo", severity: "warning", file, line: index + 1, message }];
  });
}
