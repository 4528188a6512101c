import { lineOf } from "../commands/inner-script.ts";

/** A piece of a runbook's text, with the number of its first line. */
export interface NumberedText {
  readonly line: number;
  readonly text: string;
}

/** Lists the matches of a global pattern, each with its own line. */
export function matchesIn(texts: readonly NumberedText[], pattern: RegExp): readonly NumberedText[] {
  return texts.flatMap((source) =>
    [...source.text.matchAll(pattern)].map((match) => ({ line: lineOf(match.index, source), text: match[0] })),
  );
}
