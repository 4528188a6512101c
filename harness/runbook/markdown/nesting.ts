import { badInput, LIMITS } from "../../core/index.ts";

/** The mark of a quotation or a list item. */
const CONTAINER_MARK = String.raw`[ \t]*(?:>|(?:[-+*]|\d{1,9}[.)])[ \t])`;
/** A line without a word is a rule or a separator. */
const TOO_DEEP = new RegExp(String.raw`^(?:${CONTAINER_MARK}){${LIMITS.nesting + 1}}.*\w`);

/** @throws DrillError `usage` if a line is within more quotations and lists than `LIMITS.nesting`. */
export function refuseDeepMarkdown(file: string, lines: readonly string[]): void {
  const index = lines.findIndex((line) => TOO_DEEP.test(line));
  if (index === -1) return;

  const problem = `Quotations and lists are nested more than ${LIMITS.nesting} levels deep`;
  throw badInput(`${file}:${index + 1}: ${problem}. Flatten them.`);
}
