/** Reads Jinja templates, without rendering them. */
import { ELLIPSIS } from "../commands/word.ts";

const TAG = /\{[{%]((?:'[^']*'|"[^"]*"|[^'"])*?)[}%]\}/g;

/** Makes shell code of a template: each tag becomes a word whose value is not known. Lines keep their numbers. */
export function maskTemplates(template: string): string {
  const continuedLinesOf = (tag: string): string => "\\\n".repeat(tag.split("\n").length - 1);

  // Ansible drops the line's end after a statement, so a command goes on below one that stands alone.
  const withoutStatementLines = template.replaceAll(/^[ \t]*\{%[^%]*%\}\n/gm, continuedLinesOf);
  return withoutStatementLines.replaceAll(TAG, (tag) => ELLIPSIS + continuedLinesOf(tag));
}
