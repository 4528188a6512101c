/** A run finds some secrets only after it has recorded them, such as a value that a later step saves. */
import { mayBeSecret, type SecretFinder } from "../core/index.ts";
import { Aliases } from "./aliases.ts";
import { ENTRY_SCHEMAS, type EntryKind, type LedgerEntry } from "./entries.ts";
import { readLines } from "./lines.ts";
import { isCompared, mapTexts, type Privacy } from "./privacy.ts";

/** The marks of the texts that a program may have printed. */
const OUTPUT_MARKS: ReadonlySet<Privacy> = new Set(["private", "dispensable", "quoted"]);
const URL_OR_ADDRESS = /^(?:\w+:\/\/|\d+\.\d+\.\d+\.\d+\b)/;

interface RedactedEntries {
  readonly entries: readonly LedgerEntry[];
  /** The kinds of entry in which a compared text still has one of the values, such as a number. */
  readonly exposingKinds: readonly EntryKind[];
}

/** Hides the values in filtered entries. In the texts that the judge compares, their words get aliases. */
export function hideLateSecrets(
  header: object,
  recorded: readonly LedgerEntry[],
  values: SecretFinder,
): RedactedEntries {
  const aliases = new Aliases("masked");
  const exposingKinds = new Set<EntryKind>();

  // The judge may compare a setting with any text that stays as it is, such as a member's id.
  aliases.allowWordsOf(JSON.stringify(header));
  for (const entry of recorded) {
    mapTexts(ENTRY_SCHEMAS[entry.kind], entry, (text, privacy) => {
      if (privacy === "safe" || privacy === "authored") aliases.allowWordsOf(text);
      return text;
    });
  }

  const entries = recorded.map((entry) =>
    mapTexts(ENTRY_SCHEMAS[entry.kind], entry, (text, privacy) => {
      if (OUTPUT_MARKS.has(privacy)) return values.redact(text).text;
      if (!isCompared(privacy)) return text;

      const aliased = aliases.replaceWords(text, { secrets: secretsIn(text, values), mayHoldData: false });
      if (secretsIn(aliased, values).length > 0) exposingKinds.add(entry.kind);
      return aliased;
    }),
  );
  return { entries, exposingKinds: [...exposingKinds] };
}

/** Where the text has one of the values. A path, a URL or an address does not count. */
function secretsIn(text: string, values: SecretFinder): ReturnType<SecretFinder["find"]> {
  return values.find(text).filter(({ end, start }) => {
    const value = text.slice(start, end);
    return mayBeSecret(value) && !URL_OR_ADDRESS.test(value);
  });
}

interface RedactedLedger extends Pick<RedactedEntries, "exposingKinds"> {
  /** The file's new contents. Undefined if nothing has changed. */
  readonly text: string | undefined;
}

/** Applies `hideLateSecrets` to a finished ledger. Does not write the file. */
export async function redactLedger(path: string, values: SecretFinder): Promise<RedactedLedger> {
  const lines: string[] = [];
  await readLines(path, (line) => lines.push(line.toString()));

  const [headerLine = "{}", ...entryLines] = lines;
  if (entryLines.every((line) => values.find(line).length === 0)) return { text: undefined, exposingKinds: [] };

  const recorded = entryLines.map((line) => JSON.parse(line) as LedgerEntry);
  const { entries, exposingKinds } = hideLateSecrets(JSON.parse(headerLine) as object, recorded, values);

  const redactedLines = entries.map((entry) => JSON.stringify(entry));
  const hasChanged = redactedLines.some((line, index) => line !== entryLines[index]);
  return { text: hasChanged ? `${[headerLine, ...redactedLines].join("\n")}\n` : undefined, exposingKinds };
}
