/** A piece of a runbook's text, with the number of its first line. */
export interface NumberedText {
  readonly line: number;
  readonly text: string;
}

/** Lists the matches of a global pattern, each with its own line. */
export function matchesIn(texts: readonly NumberedText[], pattern: RegExp): readonly NumberedText[] {
  return texts.flatMap(({ line, text }) =>
    [...text.matchAll(pattern)].map((match) => {
      const linesAbove = text.slice(0, match.index).split("\n").length - 1;
      return { line: line + linesAbove, text: match[0] };
    }),
  );
}
