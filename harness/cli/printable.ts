/** Makes untrusted text one safe line: escapes control, ANSI, bidirectional and zero-width characters and line separators. */
export function printable(text: string): string {
  return text.replace(/[\p{Cc}\p{Cf}\p{Cs}\p{Zl}\p{Zp}]/gu, (character) => {
    switch (character) {
      case "\n":
        return "\\n";
      case "\t":
        return " ";
      default:
        return `\\u{${(character.codePointAt(0) ?? 0).toString(16)}}`;
    }
  });
}

/** Like `printable`, but keeps newlines. */
export function printableLines(text: string): string {
  return text.split(/\r?\n/).map(printable).join("\n");
}
