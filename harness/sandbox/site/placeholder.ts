/** An argument that `capture` withheld is a question. A drill must not run the command without the user's answer. */
import { badInput, docsPath, printable } from "../../core/index.ts";
import type { SiteFile } from "./site.ts";

/** Stands for a withheld argument. It is one plain word in a unit, a shell and YAML. withhold-arguments.sh writes it. */
export const PLACEHOLDER = "__WITHHELD__";

/** A comment in a unit, an environment file or YAML. */
export const COMMENT: RegExp = /^\s*[#;]/;

interface NamedFile {
  /** Its name in messages. */
  readonly file: string;
  readonly content: SiteFile["content"];
}

/** @throws DrillError `usage` with the file and line of each placeholder that is not in a comment. */
export function refusePlaceholders(files: readonly NamedFile[]): void {
  const questions = files.flatMap(questionsIn);
  if (questions.length === 0) return;

  const lines = [
    "What should a drill use for these arguments? `capture` left them on your hosts, because they may be secrets.",
    ...questions.map((question) => `  ${question}`),
    `help: Replace each ${PLACEHOLDER} with the real value, or with a test value if it is a secret.`,
    "      If a drill doesn't need an Exec… command, put # before it. The next capture keeps your answer.",
    `      See ${docsPath("reference/capture.md")}.`,
  ];
  throw badInput(lines.join("\n"));
}

function questionsIn({ content, file }: NamedFile): readonly string[] {
  if (typeof content !== "string" || !content.includes(PLACEHOLDER)) return [];

  return content.split("\n").flatMap((line, index) => {
    const isQuestion = line.includes(PLACEHOLDER) && !COMMENT.test(line);
    return isQuestion ? `${file}:${index + 1}: ${printable(line.trim())}` : [];
  });
}
