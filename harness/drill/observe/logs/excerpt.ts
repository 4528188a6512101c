/** Turns log files into the bounded list of timed lines that the report embeds. */
import { runTimeOf, type Clock, type SecretFinder } from "../../../core/index.ts";
import { LOG_LEVELS, type LogLevel } from "../../../ledger/index.ts";
import { timeOfStartLine } from "../../../sandbox/machine/index.ts";
import { shorten } from "../members/problem-recorder.ts";
import { parseLogLine } from "./parse.ts";

/** A file grew to `toByte` between two polls. */
export interface Growth {
  readonly toByte: number;
  readonly fromMs: number;
  readonly toMs: number;
}

export interface TimedLine {
  readonly fromMs: number;
  readonly toMs: number;
  readonly level: LogLevel;
  readonly text: string;
}

interface LogReader {
  readonly clock: Clock;
  readonly secrets: SecretFinder;
  /** Recognizes the errors that have no level of their own, such as a panic. */
  readonly levelOf: (line: string) => LogLevel | undefined;
}

/** journald passes a line on about this late (journal-file.c). */
const JOURNAL_DELAY_MS = 250;
const MAX_CHARS_BY_LEVEL: Readonly<Record<LogLevel, number>> = { info: 300, warning: 500, error: 1500 };

/** A line without a timestamp gets the time span that its neighbors and the polls allow. */
export function timedLinesOf(content: Buffer, growths: readonly Growth[], reader: LogReader): readonly TimedLine[] {
  const lines: TimedLine[] = [];
  let growthIndex = 0;

  for (const { endByte, line } of redactedLines(content, reader.secrets)) {
    while ((growths[growthIndex]?.toByte ?? Infinity) < endByte) growthIndex++;
    const growth = growths[growthIndex];
    if (growth === undefined) break;
    if (line.trim() === "") continue;

    const parsed = parseLogLine(line);
    const level = reader.levelOf(line) ?? parsed.level;
    const text = shorten(parsed.text, MAX_CHARS_BY_LEVEL[level]);

    // A timestamp outside the run is in another time zone, or is a part of the message.
    const ownMs = parsed.unixMs === undefined ? (timeOfStartLine(line) ?? NaN) : runTimeOf(reader.clock, parsed.unixMs);
    const isTimed = ownMs >= 0 && ownMs <= growth.toMs;
    const earliestMs = Math.max(growth.fromMs - JOURNAL_DELAY_MS, lines.at(-1)?.fromMs ?? 0);
    lines.push({ fromMs: isTimed ? ownMs : earliestMs, toMs: isTimed ? ownMs : growth.toMs, level, text });
  }

  return endBeforeNextLine(lines);
}

function endBeforeNextLine(lines: readonly TimedLine[]): readonly TimedLine[] {
  const narrowed: TimedLine[] = [];

  for (const line of lines.toReversed()) {
    const toMs = Math.min(line.toMs, narrowed.at(-1)?.toMs ?? Infinity);
    narrowed.push(line.fromMs === line.toMs ? line : { ...line, fromMs: Math.min(line.fromMs, toMs), toMs });
  }
  return narrowed.toReversed();
}

/** Redacts the whole text before it is split, because a private key spans many lines. */
function* redactedLines(content: Buffer, secrets: SecretFinder): Generator<{ endByte: number; line: string }> {
  const bytes = content.toString("latin1");

  let redacted = "";
  let offset = 0;
  for (const { end, replacement, start } of secrets.find(bytes, "latin1")) {
    const newlines = bytes.slice(start, end).replaceAll(/[^\n]/g, "");
    redacted += bytes.slice(offset, start) + replacement + newlines;
    offset = end;
  }
  redacted += bytes.slice(offset);

  const lines = Buffer.from(redacted, "latin1").toString().split("\n");
  let endByte = -1;
  for (const [index, original] of bytes.split("\n").entries()) {
    endByte += original.length + 1;
    yield { endByte, line: lines[index] ?? "" };
  }
}

/** The maximum number of characters that all logs together may add to the report, including each line's markup. */
const BUDGET_CHARS = 600_000;
const MARKUP_CHARS = 150;
/** A log's line is a repetition if a similar one came within the same slot of this length. */
const REPETITION_SLOT_MS = 5000;
/** Lines are similar if they begin alike, apart from numbers. */
const SIMILAR_CHARS = 60;

/**
 * Chooses the lines that fit the budget. It drops those before `sinceMs` first, then repetitions, then the lowest
 * levels. Among equals it keeps the earliest, since a cause comes before the flood of its consequences.
 */
export function chooseLines(logs: readonly (readonly TimedLine[])[], sinceMs: number): ReadonlySet<TimedLine> {
  const firstOfKind = new Set(
    logs.flatMap((lines) => [...Map.groupBy(lines, kindOf).values()].map(([first]) => first)),
  );

  const byPriority = (a: TimedLine, b: TimedLine): number =>
    Number(b.toMs >= sinceMs) - Number(a.toMs >= sinceMs) ||
    Number(firstOfKind.has(b)) - Number(firstOfKind.has(a)) ||
    LOG_LEVELS.indexOf(b.level) - LOG_LEVELS.indexOf(a.level) ||
    a.fromMs - b.fromMs;

  const chosen = new Set<TimedLine>();
  let usedChars = 0;
  for (const line of logs.flat().toSorted(byPriority)) {
    usedChars += line.text.length + MARKUP_CHARS;
    if (usedChars > BUDGET_CHARS) break;
    chosen.add(line);
  }
  return chosen;
}

function kindOf({ fromMs, text }: TimedLine): string {
  const slot = Math.floor(fromMs / REPETITION_SLOT_MS);
  return `${slot} ${text.replaceAll(/\d+/g, "#").slice(0, SIMILAR_CHARS)}`;
}
