import { expect, test } from "vitest";
import { PROBE_USER } from "./authentication.ts";
import { parseMismatchedClusterId, isFatalLogLine, warningIn } from "./log.ts";

test.each([
  '{"level":"fatal","ts":"2026-01-02T03:04:05.000Z","caller":"etcdmain/etcd.go:204","msg":"discovery failed"}',
  '{"level":"panic","ts":"2026-01-02T03:04:05.000Z","logger":"raft","msg":"tocommit(9) is out of range [lastIndex(3)]"}',
  "panic: tocommit(458) is out of range [lastIndex(3)]. Was the raft log corrupted, truncated, or lost?",
  "fatal error: concurrent map writes",
  "C | etcdmain: cannot access data directory: permission denied",
  "2026-01-02 03:04:05.000000 C | etcdserver: read wal error (walpb: crc mismatch) and cannot be repaired",
  "E | etcdmain: error verifying flags, open /nope: no such file or directory. See 'etcd --help'.",
  "flag provided but not defined: -nope",
  'invalid value "x" for flag -election-timeout: parse error',
  '{"level":"warn","msg":"failed to verify flags","error":"open /nope: no such file or directory"}',
  '{"level":"fatal","ts":"2026-01-02T03:04:05.000Z","msg":"cut off in the mid',
])("detects the fatal line %s", (line) => expect(isFatalLogLine(line)).toBe(true));

test.each([
  "",
  '{"level":"info","ts":"2026-01-02T03:04:05.000Z","msg":"a value is {\\"level\\":\\"fatal\\"}"}',
  '{"level":"warn","msg":"apply request took too long","request":"\\"level\\":\\"panic\\""}',
  '{"level":"error","msg":"panic: was here"}',
  '=== started at 50.000 ms: ["etcd","--log-level=fatal"]',
  'W | etcdserver: request "key:C | a: b" took too long (1s) to execute',
  "panic: failed to find local ID 9f9ed637adcb578a in cluster 3b0a6ef6151b1e41",
  "  panic: in the middle of something else",
])("ignores the line %s", (line) => expect(isFatalLogLine(line)).toBe(false));

test.each([
  [
    '{"level":"warn","msg":"request cluster ID mismatch","local-member-id":"a0","local-member-cluster-id":"8869db2307bcb527","remote-peer-cluster-id":"5dfb"}',
    "8869db2307bcb527",
  ],
  ["request cluster ID mismatch (got 5dfb want 8869db2307bcb527)", "8869db2307bcb527"],
  ["request sent was ignored (cluster ID mismatch: peer[a0]=5dfb, local=8869db2307bcb527)", "8869db2307bcb527"],
  ['{"level":"info","msg":"added member","local-member-cluster-id":"8869db2307bcb527"}', null],
])("parses the mismatched cluster id in %s as %s", (line, id) => expect(parseMismatchedClusterId(line)).toBe(id));

test("reads a warning in etcd 3.4's format", () => {
  const message = "rejected connection: tls: bad certificate";

  expect(warningIn(`W | embed: ${message}`)).toEqual({ level: "warning", message, error: null });
});

test.each([
  "W | rafthttp: lost the TCP streaming connection with peer a0 (stream Message reader)",
  `E | etcdserver: invalid authentication request to user ${PROBE_USER} was issued`,
])("reports no warning for %s", (line) => expect(warningIn(line)).toBeUndefined());
