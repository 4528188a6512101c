/** Statically evaluates one shell word. */
import type { Word, WordPart } from "unbash";

/** The placeholder for a variable expansion or command substitution. */
export const ELLIPSIS = "…";

/** A word without its quotes. */
export interface ParsedWord {
  /** The word's text, with an ellipsis in place of each expansion. */
  readonly text: string;
  /** Whether the shell may split the word into several, e.g. because of an unquoted variable. */
  readonly maySplit: boolean;
}

/** Parses a shell word. */
export function readWord(word: Word): ParsedWord {
  if (word.parts === undefined) return { text: word.value, maySplit: false };
  return {
    text: word.parts.map(textOf).join(""),
    maySplit: word.parts.some((part) => SPLITTABLE_PARTS.has(part.type) || isQuotedArrayExpansion(part)),
  };
}

const SPLITTABLE_PARTS: ReadonlySet<WordPart["type"]> = new Set([
  "SimpleExpansion",
  "ParameterExpansion",
  "CommandExpansion",
  "ExtendedGlob",
  "BraceExpansion",
]);

/** Whether this is `"$@"` or `"${list[@]}"`, which expand to several words despite the quotes. */
function isQuotedArrayExpansion(part: WordPart): boolean {
  return part.type === "DoubleQuoted" && part.parts.some(({ text }) => text === "$@" || text.includes("[@]"));
}

function textOf(part: WordPart): string {
  switch (part.type) {
    case "Literal":
    case "SingleQuoted":
    case "AnsiCQuoted":
    case "Glob":
      return part.value;
    case "DoubleQuoted":
    case "LocaleString":
      return part.parts.map(textOf).join("");
    default:
      return ELLIPSIS;
  }
}
