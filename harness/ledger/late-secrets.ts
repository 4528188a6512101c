/** A run finds some secrets only after it has recorded them, such as a value that a later step saves. */
import { mayBeSecret, type SecretFinder } from "../core/index.ts";
import { ENTRY_SCHEMAS, type EntryKind, type LedgerEntry } from "./entries.ts";
import { readLines } from "./lines.ts";
import { isCompared, mapTexts, type Privacy } from "./privacy.ts";

/** The marks of the texts that a program may have printed. */
const OUTPUT_MARKS: ReadonlySet<Privacy> = new Set(["private", "dispensable", "quoted"]);
const URL_OR_ADDRESS = /^(?:\w+:\/\/|\d+\.\d+\.\d+\.\d+\b)/;

interface RedactedEntry {
  readonly entry: LedgerEntry;
  /** Whether a text that the judge compares still has one of the values. A path, a URL or an address does not count. */
  readonly isExposing: boolean;
}

/** Hides the values in the output that a filtered entry quotes. Changes no text that the judge compares. */
export function hideLateSecrets(recorded: LedgerEntry, values: SecretFinder): RedactedEntry {
  const keptValues: string[] = [];

  const entry = mapTexts(ENTRY_SCHEMAS[recorded.kind], recorded, (text, privacy) => {
    if (isCompared(privacy)) keptValues.push(...values.find(text).map(({ start, end }) => text.slice(start, end)));
    return OUTPUT_MARKS.has(privacy) ? values.redact(text).text : text;
  });
  return { entry, isExposing: keptValues.some((value) => mayBeSecret(value) && !URL_OR_ADDRESS.test(value)) };
}

interface RedactedLedger {
  /** The file's new contents. Undefined if nothing has changed. */
  readonly text: string | undefined;
  /** The kinds of entry that still show one of the values. */
  readonly exposingKinds: readonly EntryKind[];
}

/** Applies `hideLateSecrets` to each entry of a finished ledger. Does not write the file. */
export async function redactLedger(path: string, values: SecretFinder): Promise<RedactedLedger> {
  const lines: string[] = [];
  await readLines(path, (line) => lines.push(line.toString()));

  const exposingKinds = new Set<EntryKind>();
  const redactedLines = lines.map((line, index) => {
    const isHeader = index === 0;
    if (isHeader || values.find(line).length === 0) return line;

    const { entry, isExposing } = hideLateSecrets(JSON.parse(line) as LedgerEntry, values);
    if (isExposing) exposingKinds.add(entry.kind);
    return JSON.stringify(entry);
  });

  const hasChanged = redactedLines.some((line, index) => line !== lines[index]);
  return { text: hasChanged ? `${redactedLines.join("\n")}\n` : undefined, exposingKinds: [...exposingKinds] };
}
