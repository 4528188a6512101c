/** Passes a captured file through the shared filter, which knows more kinds of secrets than the script on the host. */
import { secretFinder } from "../../../core/index.ts";
import { PLACEHOLDER } from "../placeholder.ts";
import type { Answer } from "./answer.ts";

/** One plain word, so that a command or a YAML file keeps its structure. withhold.sh uses it, too. */
const REDACTED = "secret-left-out";

const CONTINUATION_OR_CHARACTER = /[ \t]{0,80}\\\n[ \t]*|./gs;
/** `NAME=`, or YAML's `name:`. */
const NAME_WITHOUT_VALUE = /(?<![\w-])[\w-]+(?==["']?(?:\s|$)|:$)/g;
const QUOTED = /^(\\?["']).*\1$/s;
/** The values of these directives are the names and paths of credentials (systemd.exec(5)). */
const CREDENTIAL_REFERENCE = /^(?:Load|Import)Credential=$/;

/** Redacts each file of a host's answer. */
export function redactAnswer(answer: Answer): Answer {
  return { ...answer, files: answer.files.map((file) => ({ ...file, content: redactFile(file.content) })) };
}

export function redactFile(content: string): string {
  // The filter must see each command on one line, since a secret may stand on the line below its flag.
  const parts: readonly string[] = content.match(CONTINUATION_OR_CHARACTER) ?? [];
  const joined = parts.map((part) => (part.length === 1 ? part : " ")).join("");

  let redacted = "";
  let offset = 0;
  for (const { end, start } of secretFinder().find(joined)) {
    const lineStart = joined.lastIndexOf("\n", start) + 1;
    if (CREDENTIAL_REFERENCE.test(joined.slice(lineStart, start))) continue;
    // The host has withheld this value already, and the user must still be asked for it.
    if (joined.slice(start, end).includes(PLACEHOLDER)) continue;

    const quote = QUOTED.exec(joined.slice(start, end))?.[1] ?? "";
    redacted += parts.slice(offset, start).join("") + quote + REDACTED + quote;
    offset = end;
  }

  return redacted + parts.slice(offset).join("");
}

/** The numbers of the lines in which a secret was replaced, or in which a withheld name has no value. */
export function redactedLinesIn(content: string, withheldNames: readonly string[]): readonly number[] {
  const isRedacted = (line: string): boolean => {
    const emptyNames = line.match(NAME_WITHOUT_VALUE) ?? [];
    return line.includes(REDACTED) || emptyNames.some((name) => withheldNames.includes(name));
  };

  return content.split("\n").flatMap((line, index) => (isRedacted(line) ? index + 1 : []));
}
