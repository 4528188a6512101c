/** Word processors and wikis replace plain characters with ones that look alike, and that no program takes for them. */

const LOOKALIKES = [
  { pattern: /[\u2018-\u201f]/, kind: "a typographic quote", fix: "Use a plain quote." },
  { pattern: /[\u2010-\u2015\u2212]/, kind: "a typographic dash", fix: "Use plain hyphens." },
  { pattern: /[\u00a0\u2000-\u200a\u202f\u3000]/, kind: "a no-break or typographic space", fix: "Use a plain space." },
  { pattern: /[\u200b\u2060\ufeff](?<!^\ufeff)/, kind: "an invisible character", fix: "Remove it." },
];

/** Names such a character in a line, and how to fix it. Undefined if there is none. */
export function typographyProblem(line: string): string | undefined {
  for (const { fix, kind, pattern } of LOOKALIKES) {
    const codePoint = pattern.exec(line)?.[0].codePointAt(0);
    if (codePoint === undefined) continue;

    return `The line has ${kind} (U+${codePoint.toString(16).toUpperCase().padStart(4, "0")}). ${fix}`;
  }
  return undefined;
}

/** Adds to the message about a line of `text` what `typographyProblem` finds there, because that is a likely cause. */
export function withTypographyProblem(message: string, text: string, line: number): string {
  const problem = typographyProblem(text.split("\n")[line - 1] ?? "");
  return problem === undefined ? message : `${message} ${problem}`;
}
