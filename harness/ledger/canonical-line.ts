/**
 * Fast path for lines exactly as the writer emits them: compact ASCII JSON in schema order. Generated from the schemas, and
 * five times faster than `JSON.parse` plus validation. Any other line falls back to reader.ts.
 */
import { hash } from "node:crypto";
import { z } from "zod";
import { atMs, decimal, id, text } from "./parts.ts";

const [COMMA, ARRAY_BEGIN, ARRAY_END, OBJECT_END] = [0x2c, 0x5b, 0x5d, 0x7d];

/**
 * Builds a fast parser for one schema.
 * @throws Error if the schema uses an unsupported construct.
 */
export function canonicalLine<T>(schema: z.ZodType<T>): (bytes: Buffer, start: number, end: number) => T | undefined {
  const read = readerOf(schema);
  return (bytes, start, end) => {
    const cursor = { bytes, at: start, end };
    const value = read(cursor);
    return cursor.at === end ? (value as T | undefined) : undefined;
  };
}

function readerOf(schema: z.ZodType): Read<unknown> {
  if (schema === text) return readText;
  if (schema === decimal) return readDecimal;
  if (schema === id) return readCount;
  if (schema === atMs) return readNumber;
  // The fast path would skip a refinement.
  if ((schema.def as { readonly checks?: readonly unknown[] }).checks?.length) throw unknownSchema(schema);
  if (schema instanceof z.ZodNullable) return oneOf(literal("null", null), readerOf(schema.unwrap() as z.ZodType));
  if (schema instanceof z.ZodBoolean) return oneOf(literal("true", true), literal("false", false));
  if (schema instanceof z.ZodLiteral)
    return oneOf(...[...schema.values].map((one) => literal(JSON.stringify(one), one)));
  if (schema instanceof z.ZodEnum) return oneOf(...schema.options.map((one) => literal(JSON.stringify(one), one)));
  if (schema instanceof z.ZodArray) return arrayOf(readerOf(schema.element as z.ZodType));
  if (schema instanceof z.ZodObject) return objectOf(schema.shape);
  throw unknownSchema(schema);
}

function unknownSchema(schema: z.ZodType): Error {
  return new Error(`canonical-line.ts does not know this schema of the kind "${schema.def.type}"`);
}

/** The fields in the order of the shape, and no others. */
function objectOf(shape: Readonly<Record<string, z.ZodType>>): Read<object> {
  const fields = Object.entries(shape).map(([name, schema], index) => ({
    name,
    before: Buffer.from(`${index === 0 ? "{" : ","}${JSON.stringify(name)}:`),
    read: readerOf(schema),
  }));
  // Copies share one hidden class, which keeps a million entries small and fast.
  const template: Readonly<Record<string, unknown>> = Object.fromEntries(fields.map(({ name }) => [name, null]));
  return (cursor) => {
    const made: Record<string, unknown> = { ...template };
    for (const { name, before, read } of fields) {
      if (!skip(cursor, before)) return undefined;
      const value = read(cursor);
      if (value === undefined) return undefined;
      made[name] = value;
    }
    return cursor.bytes[cursor.at++] === OBJECT_END ? made : undefined;
  };
}

/** Read-back pages are at least this long, and worth hashing. */
const LONG_BYTES = 1024;

/** Deduplicates long trailing arrays, since members with the same data have identical read-back pages. */
function arrayOf(read: Read<unknown>): Read<readonly unknown[]> {
  const known = new Map<string, readonly unknown[]>();
  return (cursor) => {
    const { bytes, at, end } = cursor;
    if (end - at < LONG_BYTES) return readArray(cursor, read);
    const digest = hash("sha256", bytes.subarray(at, end), "base64");
    const same = known.get(digest);
    if (same !== undefined) {
      cursor.at = end - 1;
      return same;
    }
    const value = readArray(cursor, read);
    if (value !== undefined && cursor.at === end - 1) known.set(digest, value);
    return value;
  };
}

function readArray(cursor: Cursor, read: Read<unknown>): readonly unknown[] | undefined {
  const { bytes } = cursor;
  if (bytes[cursor.at++] !== ARRAY_BEGIN) return undefined;
  const values: unknown[] = [];
  if (bytes[cursor.at] === ARRAY_END) {
    cursor.at++;
    return values;
  }
  for (;;) {
    const value = read(cursor);
    if (value === undefined) return undefined;
    values.push(value);
    const next = bytes[cursor.at++];
    if (next === ARRAY_END) return values;
    if (next !== COMMA) return undefined;
  }
}

function oneOf(...reads: readonly Read<unknown>[]): Read<unknown> {
  return (cursor) => {
    const { at } = cursor;
    for (const read of reads) {
      cursor.at = at;
      const value = read(cursor);
      if (value !== undefined) return value;
    }
    return undefined;
  };
}

function literal(written: string, value: unknown): Read<unknown> {
  const bytes = Buffer.from(written);
  return (cursor) => (skip(cursor, bytes) ? value : undefined);
}

function skip(cursor: Cursor, expected: Uint8Array): boolean {
  const { bytes, at } = cursor;
  for (let index = 0; index < expected.length; index++) if (bytes[at + index] !== expected[index]) return false;
  cursor.at = at + expected.length;
  return true;
}

interface Cursor {
  readonly bytes: Buffer;
  at: number;
  /** Exclusive. */
  readonly end: number;
}

/** Parses a value and advances the cursor. Undefined if not canonical, and the cursor is then invalid. */
type Read<T> = (cursor: Cursor) => T | undefined;

const [QUOTE, DOT, ZERO, NINE, BACKSLASH] = [0x22, 0x2e, 0x30, 0x39, 0x5c];

/** Interns recent short strings: client and node names, keys and revisions. */
const RECENT_STRINGS = Array.from({ length: 8192 }, () => "");
/** Strings this long are mostly hashes, which rarely repeat. */
const LONG = 32;

/** A text of plain ASCII without escapes. */
function readText(cursor: Cursor): string | undefined {
  const { bytes, end } = cursor;
  const begin = cursor.at + 1;
  if (bytes[cursor.at] !== QUOTE) return undefined;
  for (let at = begin; at < end; at++) {
    const byte = bytes[at] ?? 0;
    if (byte === QUOTE) {
      cursor.at = at + 1;
      return at - begin < LONG ? interned(bytes, begin, at) : bytes.toString("latin1", begin, at);
    }
    if (byte < 0x20 || byte === BACKSLASH || byte >= 0x80) return undefined;
  }
  return undefined;
}

function interned(bytes: Buffer, begin: number, end: number): string {
  let mix = 0;
  for (let at = begin; at < end; at++) mix = (Math.imul(mix, 31) + (bytes[at] ?? 0)) | 0;
  const slot = mix & (RECENT_STRINGS.length - 1);
  const before = RECENT_STRINGS[slot] ?? "";
  if (isThere(before, bytes, begin, end)) return before;
  return (RECENT_STRINGS[slot] = bytes.toString("latin1", begin, end));
}

function isThere(value: string, bytes: Buffer, begin: number, end: number): boolean {
  if (value.length !== end - begin) return false;
  for (let index = 0; index < value.length; index++) if (value.charCodeAt(index) !== bytes[begin + index]) return false;
  return true;
}

/** Decimal digits in a text. */
function readDecimal(cursor: Cursor): string | undefined {
  const { bytes } = cursor;
  const begin = cursor.at + 1;
  if (bytes[cursor.at] !== QUOTE) return undefined;
  let at = begin;
  while (isDigit(bytes[at])) at++;
  if (at === begin || bytes[at] !== QUOTE) return undefined;
  cursor.at = at + 1;
  return at - begin < LONG ? interned(bytes, begin, at) : bytes.toString("latin1", begin, at);
}

/** A double holds integers of this many digits exactly. */
const EXACT_DIGITS = 15;
const POWERS = Array.from({ length: EXACT_DIGITS + 1 }, (_, power) => 10 ** power);

/** A whole number from 0. */
function readCount(cursor: Cursor): number | undefined {
  const begin = cursor.at;
  const value = readNumber(cursor);
  for (let at = begin; at < cursor.at; at++) if (cursor.bytes[at] === DOT) return undefined;
  return cursor.at - begin > EXACT_DIGITS ? undefined : value;
}

/** A number without sign and exponent. */
function readNumber(cursor: Cursor): number | undefined {
  const { bytes, at: begin } = cursor;
  let at = begin;
  let digits = 0;
  while (isDigit(bytes[at])) digits = digits * 10 + (bytes[at++] ?? 0) - ZERO;
  if (at === begin || (bytes[begin] === ZERO && at > begin + 1)) return undefined;
  if (bytes[at] === DOT) {
    const point = at++;
    while (isDigit(bytes[at])) digits = digits * 10 + (bytes[at++] ?? 0) - ZERO;
    if (at === point + 1) return undefined;
    cursor.at = at;
    // Dividing two exact integers rounds correctly. Longer numbers need the engine's parser.
    return at - begin <= EXACT_DIGITS + 1 ? digits / (POWERS[at - point - 1] ?? NaN) : longNumber(bytes, begin, at);
  }
  cursor.at = at;
  return at - begin <= EXACT_DIGITS ? digits : longNumber(bytes, begin, at);
}

/** Hundreds of digits overflow to Infinity, which every schema rejects. */
function longNumber(bytes: Buffer, begin: number, end: number): number | undefined {
  const value = Number(bytes.toString("latin1", begin, end));
  return Number.isFinite(value) ? value : undefined;
}

function isDigit(byte: number | undefined): boolean {
  return byte !== undefined && byte >= ZERO && byte <= NINE;
}
