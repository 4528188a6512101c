/** Redacts secrets before text is written. For what redaction can miss, see docs/reference/secrets.md. */
import { rules } from "@secretlint/secretlint-rule-preset-recommend";
import { NOT_A_SECRET, SECRET_PATTERNS, SECRET_VARIABLE, type SecretPattern } from "./secret-patterns.ts";

type Environment = Readonly<Record<string, string | undefined>>;

export interface RedactionResult {
  readonly text: string;
  readonly secretCount: number;
}

interface SecretSpan {
  /** The offset of the text that marks the value as secret, such as the name in `password=...`. */
  readonly from: number;
  readonly start: number;
  readonly end: number;
  readonly replacement: string;
}

/** Finds and redacts secrets. Pass `latin1` if the text holds raw bytes, one per character. */
export interface SecretFinder {
  find(text: string, encoding?: "text" | "latin1"): readonly SecretSpan[];
  redact(text: string, encoding?: "text" | "latin1"): RedactionResult;
}

/** The longest secret to detect: enough for a 16,384-bit private key in base64-encoded PEM. */
export const SECRET_MAX_CHARACTERS = 24_000;

/** A known value is redacted only from this length on. Short values match ordinary words. */
export const KNOWN_SECRET_MIN_CHARACTERS = 6;

/** From this length on, the value in `PASSWORD=value` is hidden everywhere, even if it has no digit. */
const WORDLIKE_SECRET_MIN_CHARACTERS = 10;

/** The part of secretlint's rule API that is used here. */
interface SecretlintRule {
  readonly meta: { readonly id: string };
  create(
    context: {
      createTranslator(): () => object;
      report(match: { readonly range: readonly [start: number, end: number] }): void;
    },
    options: object,
  ): { file(source: { readonly content: string }): void };
}

/** secretlint's rules that match too much text, or duplicate SECRET_PATTERNS. */
const OMITTED_RULES = ["aws", "gcp", "privatekey", "npm", "basicauth", "connection-string", "comments"];

/** secretlint's rules as scan functions. */
const SECRETLINT_SCANNERS = (rules as readonly SecretlintRule[])
  .filter(({ meta }) => !OMITTED_RULES.some((name) => meta.id.endsWith(`-${name}`)))
  .map((rule) => {
    let spans: SecretSpan[] = [];
    const replacement = placeholder(rule.meta.id.replace(/.*-rule-/, ""));
    const scanner = rule.create(
      {
        createTranslator: () => () => ({}),
        report: ({ range: [start, end] }) => void spans.push({ from: start, start, end, replacement }),
      },
      {},
    );

    return (content: string): readonly SecretSpan[] => {
      spans = [];
      scanner.file({ content });
      return spans;
    };
  });

/** Creates a finder for common secret formats and for these values. */
export function secretFinder(knownValues: readonly string[] = []): SecretFinder {
  const matchValues = valueMatcher(knownValues);

  return finderOf((text, encoding) => [
    ...SECRET_PATTERNS.flatMap((pattern) => spansMatching(pattern, text)),
    ...matchValues(text, encoding),
    ...SECRETLINT_SCANNERS.flatMap((scanText) => scanText(text)),
  ]);
}

/** Creates a finder for only these values. */
export function valueFinder(knownValues: readonly string[]): SecretFinder {
  return finderOf(valueMatcher(knownValues));
}

/** Returns spans in any order. They may overlap. */
type Matcher = SecretFinder["find"];

function finderOf(match: Matcher): SecretFinder {
  const find: SecretFinder["find"] = (text, encoding) =>
    outsidePlaceholders(text, mergeOverlaps(match(text, encoding)));

  return { find, redact: (text, encoding) => replaceSpans(text, find(text, encoding)) };
}

function valueMatcher(knownValues: readonly string[]): Matcher {
  const values = knownValues.filter((value) => value.length >= KNOWN_SECRET_MIN_CHARACTERS).flatMap(spellingsOf);
  if (values.length === 0) return () => [];

  const patterns = {
    text: patternMatchingAnyOf(values),
    latin1: patternMatchingAnyOf(values.map((value) => Buffer.from(value).toString("latin1"))),
  };
  return (text, encoding = "text") => spansMatching({ name: "value of a variable", pattern: patterns[encoding] }, text);
}

function spansMatching({ name, pattern }: SecretPattern, text: string): readonly SecretSpan[] {
  return Array.from(text.matchAll(pattern), (match) => {
    const secret = match[1] ?? match[0];
    const end = match.index + match[0].length;
    return { from: match.index, start: end - secret.length, end, replacement: placeholder(name) };
  });
}

/** The secrets that a text spells out. Plain words are left out: `token: required` must not hide every "required". */
export function secretsIn(text: string): readonly string[] {
  const spans = secretFinder().find(text);

  return spans.flatMap(({ end, from, start }) => {
    const value = text.slice(start, end).replace(/^\$?(["'])(.*)\1$/, "$2");
    const isLongVariable = /^[A-Z_]+=$/.test(text.slice(from, start)) && value.length >= WORDLIKE_SECRET_MIN_CHARACTERS;
    return isLongVariable || /^.*\d.*$/.test(value) ? [value] : [];
  });
}

/** How programs print a value: as it is, in a Kubernetes Secret, in JSON, in a URL and quoted by a shell. */
function spellingsOf(value: string): readonly string[] {
  const base64 = Buffer.from(value).toString("base64");
  const inLongerBase64 = [0, 1, 2].map((offset) => base64At(offset, value));
  const inJson = JSON.stringify(value).slice(1, -1);
  const inUrl = encodeURIComponent(value.toWellFormed());

  // bash's `set -x` uses single quotes, and `printf %q` uses backslashes (lib/sh/shquote.c).
  const inSingleQuotes = value.replaceAll("'", String.raw`'\''`);
  const withBackslashes = value.replaceAll(/[ !"$&'()*,;<>?[\\\]^`{|}]/g, String.raw`\$&`);

  return [...new Set([value, base64, ...inLongerBase64, inJson, inUrl, inSingleQuotes, withBackslashes])];
}

/** The characters of base64 that depend only on the value, if `offset` bytes stand before it, as in `user:password`. */
function base64At(offset: number, value: string): string {
  const bytes = Buffer.concat([Buffer.alloc(offset), Buffer.from(value)]);
  return bytes.toString("base64").slice(Math.ceil((offset * 4) / 3), Math.floor((bytes.length * 4) / 3));
}

/** Replaces each span of the text with its placeholder. The spans must be sorted and must not overlap. */
function replaceSpans(text: string, spans: readonly SecretSpan[]): RedactionResult {
  let offset = 0;
  const parts: string[] = [];
  for (const { start, end, replacement } of spans) {
    parts.push(text.slice(offset, start), replacement);
    offset = end;
  }

  parts.push(text.slice(offset));
  return { text: parts.join(""), secretCount: spans.length };
}

/** Makes it safe to redact twice, even if a password is "secret". */
function outsidePlaceholders(text: string, spans: readonly SecretSpan[]): readonly SecretSpan[] {
  const placeholders = [...text.matchAll(/\[secret left out: [\w -]{1,24}\]/g)];
  return spans.filter(
    ({ start, end }) => !placeholders.some((match) => match.index < start && end < match.index + match[0].length),
  );
}

/** Returns the text that replaces a secret. */
function placeholder(label: string): string {
  return `[secret left out: ${label}]`;
}

/** The values of the variables whose names mark them as secret. */
export function secretValues(environment: Environment): readonly string[] {
  return Object.entries(environment).flatMap(([name, value = ""]) =>
    SECRET_VARIABLE.test(name) && mayBeSecret(value) ? [value] : [],
  );
}

/** False for a path, a variable or a placeholder. */
export function mayBeSecret(value: string): boolean {
  return !new RegExp(`^${NOT_A_SECRET}`).test(value);
}

function patternMatchingAnyOf(values: readonly string[]): RegExp {
  const longestFirst = values.toSorted((a, b) => b.length - a.length);
  return new RegExp(longestFirst.map((value) => RegExp.escape(value)).join("|"), "g");
}

function mergeOverlaps(spans: readonly SecretSpan[]): readonly SecretSpan[] {
  const result: SecretSpan[] = [];
  for (const span of spans.toSorted((a, b) => a.start - b.start || b.end - a.end)) {
    const lastSpan = result.at(-1);
    if (lastSpan === undefined || span.start >= lastSpan.end) {
      result.push(span);
    } else {
      const from = Math.min(lastSpan.from, span.from);
      const end = Math.max(lastSpan.end, span.end);
      result[result.length - 1] = { ...lastSpan, from, end };
    }
  }
  return result;
}

/** Redacts a byte stream. Holds back up to about 40 KB, because a secret can span chunks. */
export interface StreamRedactor {
  write(chunk: Uint8Array): Buffer;
  end(): Buffer;
  redactionCount(): number;
}

/** Scan only after this many new bytes, because some commands print one byte at a time. */
const SCAN_EVERY_BYTES = 8192;

export function streamRedactor(finder: SecretFinder): StreamRedactor {
  let pendingText = "";
  let unscannedBytes = 0;
  let redactionCount = 0;

  const flush = (limit: number): Buffer => {
    const spans = finder.find(pendingText, "latin1");

    // Never flush only part of a secret, or only its label (such as `password=`).
    let flushEnd = limit;
    for (const { from, end } of spans.toReversed()) {
      if (from < flushEnd && end > flushEnd) flushEnd = from;
    }

    const secretsToFlush = spans.filter(({ end }) => end <= flushEnd);
    const { text } = replaceSpans(pendingText.slice(0, flushEnd), secretsToFlush);

    pendingText = pendingText.slice(flushEnd);
    unscannedBytes = 0;
    redactionCount += secretsToFlush.length;
    return Buffer.from(text, "latin1");
  };

  return {
    write: (chunk) => {
      pendingText += Buffer.from(chunk).toString("latin1");
      unscannedBytes += chunk.byteLength;
      return unscannedBytes < SCAN_EVERY_BYTES ? Buffer.alloc(0) : flush(safeFlushOffset(pendingText));
    },
    end: () => flush(pendingText.length),
    redactionCount: () => redactionCount,
  };
}

/** Returns how much text can be flushed. Holds back the last full line: it may name a secret that is on the next. */
function safeFlushOffset(text: string): number {
  const lastNewline = text.lastIndexOf("\n");
  const previousNewline = lastNewline <= 0 ? -1 : text.lastIndexOf("\n", lastNewline - 1);
  return Math.max(previousNewline + 1, text.length - SECRET_MAX_CHARACTERS);
}
