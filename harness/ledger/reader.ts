/** Reads and validates a ledger, line by line. */
import { isUtf8 } from "node:buffer";
import { DrillError, messageOf } from "../core/index.ts";
import type { z } from "zod";
import { canonicalLine } from "./canonical-line.ts";
import { ENTRIES, type LedgerEntry } from "./entries.ts";
import { LineTooLong, readLines } from "./lines.ts";
import { HEADER, LEDGER_SCHEMA_VERSION, type LedgerHeader } from "./plan.ts";

/** A whole ledger in memory, as the judge takes it. */
export interface Ledger {
  readonly header: LedgerHeader;
  /** In recording order. */
  readonly entries: readonly LedgerEntry[];
  /** Whether the file ended in half a line, which was dropped: the writer died while it wrote. */
  readonly tornTail: boolean;
}

/** The most frequent and the largest entries. */
const QUICK = [ENTRIES.operation, ENTRIES["service-probe"], ENTRIES["read-back"], ENTRIES["watch-events"]].map(
  (schema) => canonicalLine<LedgerEntry>(schema),
);

/**
 * Reads and validates the ledger at `path`. A last line without its newline was torn when the writer died: it is dropped
 * and `tornTail` says so.
 * @throws DrillError `environment` when the file cannot be read, or names the line that is not what the schema says;
 * `usage` when the file is no ledger or has another schema version.
 */
export async function readLedger(path: string): Promise<Ledger> {
  let header: LedgerHeader | undefined;
  const entries: LedgerEntry[] = [];
  let tornTail = false;
  let lineNumber = 0;
  try {
    ({ torn: tornTail } = await readLines(path, (bytes, start, end) => {
      lineNumber++;
      if (header === undefined) header = readHeader(path, textOf(bytes, start, end));
      else entries.push(quickEntry(bytes, start, end) ?? readEntry(path, lineNumber, textOf(bytes, start, end)));
    }));
  } catch (error) {
    if (error instanceof DrillError) throw error;
    if (error instanceof LineTooLong) throw badLine(path, lineNumber + 1, error.message);
    throw new DrillError("environment", "ledger", `the ledger ${path} cannot be read: ${messageOf(error)}`, {
      cause: error,
    });
  }
  if (header === undefined) throw notALedger(path, "it has no whole first line");
  return { header, entries, tornTail };
}

/** Null for invalid UTF-8, since lenient decoding would hide corruption. */
function textOf(bytes: Buffer, start: number, end: number): string | null {
  return isUtf8(bytes.subarray(start, end)) ? bytes.toString("utf8", start, end) : null;
}

function readHeader(path: string, text: string | null): LedgerHeader {
  const value = text === null ? undefined : parseJson(text);
  if (typeof value !== "object" || value === null || !("kind" in value) || value.kind !== "header") {
    throw notALedger(path, "its first line is no header");
  }
  const version = "schemaVersion" in value ? value.schemaVersion : undefined;
  if (version !== LEDGER_SCHEMA_VERSION) {
    throw new DrillError(
      "usage",
      "ledger",
      `${path}:1: this ledger has schema version ${shortened(JSON.stringify(version) ?? "none")}, and this Drillbook reads version ` +
        `${LEDGER_SCHEMA_VERSION}. Judge it with the version of Drillbook that wrote it; the header names it.`,
    );
  }
  const parsed = HEADER.safeParse(value);
  if (!parsed.success) throw badLine(path, 1, explain(parsed.error));
  return parsed.data;
}

function readEntry(path: string, lineNumber: number, text: string | null): LedgerEntry {
  if (text === null) throw badLine(path, lineNumber, "it is not UTF-8");
  const value = parseJson(text);
  if (value === undefined) throw badLine(path, lineNumber, "it is not JSON");
  const parsed = parseEntry(value);
  if (typeof parsed === "string") throw badLine(path, lineNumber, parsed);
  return parsed;
}

/** Undefined for invalid JSON. */
function parseJson(text: string): unknown {
  try {
    return JSON.parse(text) as unknown;
  } catch {
    return undefined;
  }
}

function badLine(path: string, lineNumber: number, why: string): DrillError {
  return new DrillError(
    "environment",
    "ledger",
    `${path}:${lineNumber}: this line is damaged or was not written by this version of Drillbook: ${shortened(why)}. ` +
      "A ledger with a hole proves nothing; it is not judged.",
  );
}

/** Errors can quote very long lines. */
function shortened(text: string): string {
  return text.length <= 300 ? text : `${text.slice(0, 300)}...`;
}

function notALedger(path: string, why: string): DrillError {
  return new DrillError(
    "usage",
    "ledger",
    `${path} is not a ledger: ${why}. Give the folder of a run, e.g. reports/<run>.`,
  );
}

/** Undefined means that the slow path must decide. */
export function quickEntry(bytes: Buffer, start: number, end: number): LedgerEntry | undefined {
  for (const read of QUICK) {
    const entry = read(bytes, start, end);
    if (entry !== undefined) return entry;
  }
  return undefined;
}

/** Validates any line after the first; gives what is wrong with it when it is not an entry. */
export function parseEntry(value: unknown): LedgerEntry | string {
  const kind = typeof value === "object" && value !== null && "kind" in value ? value.kind : undefined;
  if (typeof kind !== "string") return "it names no kind";
  if (!Object.hasOwn(ENTRIES, kind)) return `its kind ${JSON.stringify(kind)} is not known`;
  const parsed = ENTRIES[kind as LedgerEntry["kind"]].safeParse(value);
  return parsed.success ? parsed.data : explain(parsed.error);
}

function explain(error: z.ZodError): string {
  return error.issues
    .map((issue) => (issue.path.length === 0 ? issue.message : `${issue.path.join(".")}: ${issue.message}`))
    .join("; ");
}
