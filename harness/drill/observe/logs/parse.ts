/** Reads the time and the level of any program's log line. They are only displayed: no check depends on them. */
import { tryOr } from "../../../core/index.ts";
import type { LogLevel } from "../../../ledger/index.ts";

interface ParsedLine {
  /** The line's own timestamp, if it is finer than a second. */
  readonly unixMs: number | undefined;
  readonly level: LogLevel;
  readonly text: string;
}

/** Without a zone, the time is taken as UTC, which is the zone of the drill's machines. */
const TIMESTAMP = /^(\d{4}-\d\d-\d\d)[T ](\d\d:\d\d:\d\d)[.,](\d+)(Z|[+-]\d\d:?\d\d)?(?: UTC)? */;

/** Each pattern captures a level's name or its first letter. */
const LEVEL_FORMATS = [
  /^\{"level":\s*"(\w+)"/, // zap, if the JSON is truncated
  /^([IWEF])\d{4} /, // klog
  /^([DINWEC]) \| /, // capnslog, up to etcd 3.4
  /\blevel=(\w+)/, // logfmt
  /\b(DEBUG|INFO|LOG|WARN|WARNING|ERROR|CRITICAL|FATAL|PANIC)\b/,
];

export function parseLogLine(line: string): ParsedLine {
  const json = line.startsWith("{") ? tryOr(() => JSON.parse(line) as Record<string, unknown>, undefined) : undefined;
  if (typeof json?.["msg"] === "string") return parseJsonLine(json);

  const text = line.replace(TIMESTAMP, "");
  const [, levelName = ""] = LEVEL_FORMATS.map((format) => format.exec(text)).find((match) => match !== null) ?? [];
  return { unixMs: parseTimestamp(line), level: levelOf(levelName), text };
}

/** Puts the message and its error first, as the verdict quotes them. */
function parseJsonLine(json: Readonly<Record<string, unknown>>): ParsedLine {
  const { caller: _caller, stacktrace: _stacktrace, error, level, msg, ts, ...fields } = json;

  const message = error === undefined ? asText(msg) : `${asText(msg)}: ${asText(error)}`;
  const pairs = Object.entries(fields).map(([name, value]) => `${name}=${asText(value)}`);
  return { unixMs: parseTimestamp(String(ts)), level: levelOf(String(level)), text: [message, ...pairs].join("  ") };
}

function asText(value: unknown): string {
  return typeof value === "string" ? value : JSON.stringify(value);
}

function parseTimestamp(text: string): number | undefined {
  const [, date, time, fraction, zone = "Z"] = TIMESTAMP.exec(text) ?? [];
  const unixMs = Date.parse(`${date}T${time}.${fraction}${zone}`);
  return Number.isNaN(unixMs) ? undefined : unixMs;
}

function levelOf(name: string): LogLevel {
  if (/^(w|warn|warning)$/i.test(name)) return "warning";
  return /^(e|error|c|critical|f|fatal|d?panic)$/i.test(name) ? "error" : "info";
}
