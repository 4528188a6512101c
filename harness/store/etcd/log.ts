/** Reads etcd's log. */
import { tryOr } from "../../core/index.ts";

/** The log levels (of etcd's logger, zap) that end the process. */
const FATAL_LEVELS: ReadonlySet<unknown> = new Set(["fatal", "panic", "dpanic"]);

const GO_PANIC = /^(panic|fatal error): /;

/** etcd exits after a bad flag or configuration file, but logs no fatal level (etcdmain/etcd.go). */
const BAD_CONFIGURATION = [
  /^flag provided but not defined: /,
  /^invalid .*value ".* for (flag )?-/,
  /"msg":"failed to verify flags"/,
];

/** Logged by a member that its peers reject (server/etcdserver/api/rafthttp/util.go). */
const REJECTIONS = ["permanently removed from the cluster", "cluster ID mismatch"];

/** Detects a fatal error in etcd's JSON log, or a Go panic, which is plain text. */
export function isFatalLogLine(line: string): boolean {
  if (GO_PANIC.test(line) || BAD_CONFIGURATION.some((pattern) => pattern.test(line))) return true;

  // This cheap test avoids parsing most lines as JSON.
  if (!line.startsWith("{") || !/"level":\s*"(fatal|panic|dpanic)"/.test(line)) return false;

  // If the line is not valid JSON, rely on its prefix. A dying process can leave a truncated line.
  const hasFatalPrefix = /^\{"level":\s*"(fatal|panic|dpanic)"/.test(line);
  return tryOr(() => FATAL_LEVELS.has((JSON.parse(line) as { level?: unknown }).level), hasFatalPrefix);
}

/** Returns the member's own cluster id if the log line reports "cluster ID mismatch" (etcd's rafthttp), else null. */
export function parseMismatchedClusterId(line: string): string | null {
  return line.includes("cluster ID mismatch") ? (/"local-member-cluster-id":"([^"]+)"/.exec(line)?.[1] ?? null) : null;
}

export function isRejectionLogLine(line: string): boolean {
  return REJECTIONS.some((message) => line.includes(message));
}
