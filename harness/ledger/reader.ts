/** Reads a ledger, upgrades it, and validates each line. */
import { isUtf8 } from "node:buffer";
import { hash } from "node:crypto";
import { z } from "zod";
import { DrillError, memoize, messageOf, tryOr } from "../core/index.ts";
import { ENTRY_SCHEMAS, type EntryKind, type EntryOf, type LedgerEntry } from "./entries.ts";
import type { InstallFailure } from "./install-entries.ts";
import { LineTooLong, readLines } from "./lines.ts";
import { HEADER, type LedgerHeader } from "./header.ts";
import {
  LEDGER_SCHEMA_VERSION,
  OLDEST_SCHEMA_VERSION,
  upgradeLedger,
  type RawLedger,
  type RawLine,
} from "./upgrades.ts";

/** A parsed ledger. */
export interface Ledger {
  readonly header: LedgerHeader;
  /** The entries, in the order in which they were recorded. */
  readonly entries: readonly LedgerEntry[];
  /** Set by `separateOtherServices`. */
  readonly otherServices?: readonly EntryOf<"process">[];
}

const groupByKind = memoize((ledger: Pick<Ledger, "entries">) => Map.groupBy(ledger.entries, ({ kind }) => kind));

/** The entries of one kind, in recording order. */
export function entriesOf<K extends EntryKind>(ledger: Pick<Ledger, "entries">, kind: K): readonly EntryOf<K>[] {
  return (groupByKind(ledger).get(kind) ?? []) as EntryOf<K>[];
}

/**
 * Reads and validates a ledger of Drillbook 0.4.0 or later. Drops a partly written last line.
 * @throws DrillError `environment` for an unreadable file or invalid line; `usage` if the file is not a ledger, or its
 * schema version is not known.
 */
export async function readLedger(path: string): Promise<Ledger> {
  const recorded = await readRawLedger(path);
  const upgraded = tryOr(() => upgradeLedger(recorded), undefined);
  if (upgraded === undefined) {
    throw new DrillError("environment", "ledger", `the ledger ${path} is damaged: it does not fit its schema version.`);
  }

  const header = HEADER.safeParse(upgraded.header);
  if (!header.success) throw badLineError(path, 1, formatIssues(header.error));

  const entries = upgraded.entries.flatMap((line, index) => {
    if (line === undefined) return [];

    const entry = parseEntry(line);
    if (typeof entry === "string") throw badLineError(path, index + 2, entry);
    return entry;
  });
  return { header: header.data, entries };
}

async function readRawLedger(path: string): Promise<RawLedger> {
  let header: RawLine | undefined;
  const entries: RawLine[] = [];
  const listCache = new Map<string, unknown>();

  const currentLineError = (reason: string): DrillError =>
    badLineError(path, header === undefined ? 1 : entries.length + 2, reason);
  const readEntry = (line: Buffer): RawLine => {
    const value = parseWithListCache(line, listCache) ?? parseJson(line);
    if (value === undefined) throw currentLineError(isUtf8(line) ? "it is not JSON" : "it is not UTF-8");
    if (!isObject(value)) throw currentLineError("it names no kind");
    return value;
  };

  await readLines(path, (line) => {
    if (header === undefined) header = readHeader(path, parseJson(line));
    else entries.push(readEntry(line));
  }).catch((cause: unknown) => {
    if (cause instanceof DrillError) throw cause;
    if (cause instanceof LineTooLong) throw currentLineError(cause.message);
    throw new DrillError("environment", "ledger", `the ledger ${path} cannot be read: ${messageOf(cause)}`, { cause });
  });

  if (header === undefined) throw notALedgerError(path, "it has no whole first line");
  return { header, entries };
}

function isObject(value: unknown): value is RawLine {
  return typeof value === "object" && value !== null;
}

function readHeader(path: string, value: unknown): RawLine {
  if (!isObject(value) || value["kind"] !== "header") throw notALedgerError(path, "its first line is not a header");

  const version = value["schemaVersion"];
  const knownVersion = z.int().min(OLDEST_SCHEMA_VERSION).max(LEDGER_SCHEMA_VERSION);
  if (!knownVersion.safeParse(version).success) {
    const shownVersion = truncateText(JSON.stringify(version) ?? "none");
    const problem = `this ledger has schema version ${shownVersion}, and this Drillbook reads versions ${OLDEST_SCHEMA_VERSION} to ${LEDGER_SCHEMA_VERSION}`;
    const remedy = "Use the version of Drillbook that wrote it, which you can find in the file's first line.";
    throw new DrillError("usage", "ledger", `${path}:1: ${problem}. ${remedy}`);
  }

  return value;
}

/** `parseWithListCache` skips lines shorter than this, because hashing them costs more than it saves. */
const LONG_LINE_BYTES = 1024;

/**
 * Parses a line that ends in a long list of keys or watch events, and reuses the list if it was seen before. This saves
 * memory, since all members return the same lists. Returns undefined for any other line.
 */
function parseWithListCache(line: Buffer, listCache: Map<string, unknown>): object | undefined {
  if (line.length < LONG_LINE_BYTES || line.toString("latin1", line.length - 1) !== "}") return undefined;

  const [prefix, field] = /^[^[]*,"(items|events)":/.exec(line.toString("latin1", 0, LONG_LINE_BYTES)) ?? [];
  if (prefix === undefined || field === undefined) return undefined;

  const list = line.subarray(prefix.length, -1);
  const digest = hash("sha256", list, "base64");
  if (!listCache.has(digest)) listCache.set(digest, parseJson(list));

  const otherFields = parseJson(Buffer.from(`${prefix}null}`, "latin1"));
  const items = listCache.get(digest);
  return otherFields && items ? { ...otherFields, [field]: items } : undefined;
}

/** Parses JSON. Returns undefined if it is invalid, including invalid UTF-8, which lenient decoding would hide. */
function parseJson(bytes: Buffer): unknown {
  return isUtf8(bytes) ? tryOr((): unknown => JSON.parse(bytes.toString()), undefined) : undefined;
}

function badLineError(path: string, lineNumber: number, reason: string): DrillError {
  return new DrillError(
    "environment",
    "ledger",
    `${path}:${lineNumber}: this line is damaged or was not written by this version of Drillbook: ${truncateText(reason)}. ` +
      "Drillbook cannot evaluate a run whose ledger is incomplete.",
  );
}

/** Keeps an error message short even if it quotes a very long line. */
function truncateText(text: string): string {
  return text.length <= 300 ? text : `${text.slice(0, 300)}...`;
}

function notALedgerError(path: string, reason: string): DrillError {
  const message = `${path} is not a ledger: ${reason}. Give the folder of a run, e.g. reports/<run>.`;
  return new DrillError("usage", "ledger", message);
}

const compileSchema = memoize((schema: z.ZodType) => z.compile(schema));

/** Validates a ledger line other than the header. Returns the entry, or what is wrong with it. */
export function parseEntry(value: unknown): LedgerEntry | string {
  const kind = isObject(value) ? value["kind"] : undefined;
  if (typeof kind !== "string") return "it names no kind";
  if (!Object.hasOwn(ENTRY_SCHEMAS, kind)) return `its kind ${JSON.stringify(kind)} is not known`;

  const schema = ENTRY_SCHEMAS[kind as EntryKind];
  // Try `validate` first, because unlike parsing it does not copy the entry.
  if (z.validate(compileSchema(schema), value)) return value as LedgerEntry;

  const result = schema.safeParse(value);
  return result.success ? result.data : formatIssues(result.error);
}

/** What a stored file lacks or has wrong, as one line. */
export function formatIssues(error: z.ZodError): string {
  return error.issues
    .map((issue) => (issue.path.length === 0 ? issue.message : `${issue.path.join(".")}: ${issue.message}`))
    .join("; ");
}

/** Why the site's installer has left no cluster to drill. Undefined after a good install, and without one. */
export function installFailureOf(ledger: Pick<Ledger, "entries">): InstallFailure | undefined {
  return entriesOf(ledger, "install")[0]?.failure;
}
