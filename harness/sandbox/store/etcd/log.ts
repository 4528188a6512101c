/** Reads etcd's log. */
import { tryOr } from "../../../core/index.ts";
import type { LogWarning } from "../store.ts";
import { PROBE_USER } from "./authentication.ts";

/** The log levels (of etcd's logger, zap) that end the process. */
const FATAL_LEVELS: ReadonlySet<unknown> = new Set(["fatal", "panic", "dpanic"]);

/** A warning or an error of etcd 3.4's default logger, capnslog: `[DATE TIME ]LEVEL | PACKAGE: MESSAGE`. `C` is fatal. */
const PLAIN_PROBLEM = /^(?:[\d-]+ [\d:.]+ )?([CEW]) \| [\w/.-]+: (.*)/;

const GO_PANIC = /^(panic|fatal error): /;

/** etcd exits after a bad flag or configuration file, but logs no fatal level (etcdmain/etcd.go). */
const BAD_CONFIGURATION = [
  /^flag provided but not defined: /,
  /^invalid .*value ".* for (flag )?-/,
  /"msg":"failed to verify flags"/,
  /\bE \| etcdmain: error verifying flags/,
];

/** A removed member of etcd 3.4 stops after a second. If Drillbook asks it for its status meanwhile, it panics. */
const STATUS_AFTER_REMOVAL = /failed to find local ID \w+ in cluster/;

/** Logged by a member that its peers reject (server/etcdserver/api/rafthttp/util.go). */
const REJECTIONS = ["permanently removed from the cluster", "cluster ID mismatch"];

/** Detects a fatal error in etcd's log, or a Go panic. */
export function isFatalLogLine(line: string): boolean {
  if (STATUS_AFTER_REMOVAL.test(line)) return false;
  if (GO_PANIC.test(line) || BAD_CONFIGURATION.some((pattern) => pattern.test(line))) return true;
  if (PLAIN_PROBLEM.exec(line)?.[1] === "C") return true;

  // This cheap test avoids parsing most lines as JSON.
  if (!line.startsWith("{") || !/"level":\s*"(fatal|panic|dpanic)"/.test(line)) return false;

  // If the line is not valid JSON, rely on its prefix. A dying process can leave a truncated line.
  const hasFatalPrefix = /^\{"level":\s*"(fatal|panic|dpanic)"/.test(line);
  return tryOr(() => FATAL_LEVELS.has((JSON.parse(line) as { level?: unknown }).level), hasFatalPrefix);
}

/** Returns the member's own cluster id if the log line reports "cluster ID mismatch" (etcd's rafthttp), else null. */
export function parseMismatchedClusterId(line: string): string | null {
  if (!line.includes("cluster ID mismatch")) return null;
  return /(?:"local-member-cluster-id":"|, local=| want )([^")]+)/.exec(line)?.[1] ?? null;
}

export function isRejectionLogLine(line: string): boolean {
  return REJECTIONS.some((message) => line.includes(message));
}

/**
 * Whether a member has crashed because a leader takes its log to be longer than it is. Before 3.4.32 and 3.5.14, a
 * message for another member at the same address does this too (https://github.com/etcd-io/etcd/pull/17814).
 */
export function isBehindLeaderLogLine(line: string): boolean {
  return /^panic: tocommit\(\d+\) is out of range/.test(line);
}

/** What a member and its peers log at every orderly stop, partly as errors. */
const STOP_MESSAGES = [
  "TCP streaming connection with remote peer",
  "failed to find remote peer",
  // The same in etcd 3.4.
  "TCP streaming connection with peer",
  "failed to find member",
];
const STOP_ERRORS = [
  "http: Server closed",
  "use of closed network connection",
  "raft: stopped",
  "context canceled",
  "read on closed response body",
  "failed to find local node",
];

/** The warning or error that a line reports. Undefined also if a stop or Drillbook's own probe has caused it. */
export function warningIn(line: string): LogWarning | undefined {
  if (line.includes(PROBE_USER)) return undefined;
  return line.startsWith("{") ? warningInJson(line) : warningInPlainText(line);
}

function warningInPlainText(line: string): LogWarning | undefined {
  const [, level, message] = PLAIN_PROBLEM.exec(line) ?? [];
  if (message === undefined) return undefined;

  const isStop = [...STOP_MESSAGES, ...STOP_ERRORS].some((text) => message.includes(text));
  if (isStop && level !== "C") return undefined;

  return { level: level === "W" ? "warning" : "error", message, error: null };
}

/** etcd gives the reason in `error`. It has other fields, but those quote keys or name peers. */
function warningInJson(line: string): LogWarning | undefined {
  if (!/^\{"level":\s*"(?!info|debug)/.test(line)) return undefined;

  const { error, level, msg, ...fields } = tryOr(() => JSON.parse(line) as Record<string, unknown>, undefined) ?? {};
  if (typeof msg !== "string") return undefined;

  const isStop =
    STOP_MESSAGES.some((text) => msg.includes(text)) || STOP_ERRORS.some((text) => String(error).includes(text));
  if (isStop && !FATAL_LEVELS.has(level)) return undefined;

  return {
    level: level === "warn" ? "warning" : "error",
    message: FATAL_LEVELS.has(level) ? withSubject(msg, fields) : msg,
    error: typeof error === "string" ? error : null,
  };
}

/** The fields in which a fatal line names what it is about. */
const SUBJECT_FIELDS = ["environment-variable", "path", "dir-path", "data-dir"];

function withSubject(message: string, fields: Readonly<Record<string, unknown>>): string {
  const subject = SUBJECT_FIELDS.map((name) => fields[name]).find((value) => typeof value === "string");
  return subject === undefined ? message : `${message}: ${subject}`;
}
