/** Tails the members' logs and records fatal lines and new kinds of warning. Each line is timed by when it was read, not by its own timestamp. */
import { StringDecoder } from "node:string_decoder";
import { messageOf, redact } from "../../../core/index.ts";
import type { ClusterNode, LogWarning } from "../../../sandbox/store/index.ts";
import { ProblemRecorder } from "./problem-recorder.ts";
import { repeatInBackground, type WatchContext } from "../context.ts";

/** How often the logs are read, which limits how precisely a line is timed. Reading three logs takes about 1 ms. */
const POLL_EVERY_MS = 500;

/** A member's cluster id mismatch is recorded at most once in this interval. */
export const MISMATCH_RECORD_INTERVAL_MS = 5000;

/** Maximum length of a recorded line. The evidence folder has the full log. */
const MAX_LINE_LENGTH = 1000;

/** A service's log also has what systemd says about it. */
const SYSTEMD_FAILURE = /^\S+\.service: (.*(?:[Ff]ailed|exited|timed out|quickly|Refusing).*)/;

/** systemd names the file and the line that it cannot use, as in `/etc/…/a.conf:2: Unknown key 'X' …, ignoring.` */
const UNIT_FILE_WARNING = /^\/\S+\.(?:conf|service):\d+: /;

export function systemdProblemIn(line: string): (LogWarning & { readonly level: "error" | "warning" }) | undefined {
  const [, message] = SYSTEMD_FAILURE.exec(line) ?? [];
  if (message !== undefined) return { level: "error", message, error: null };

  return UNIT_FILE_WARNING.test(line) ? { level: "warning", message: line, error: null } : undefined;
}

/** Tails every member's log until disposed, then records which period was covered. Read errors are recorded, not thrown. */
export function watchLogs(ctx: WatchContext): AsyncDisposable {
  const problems = new ProblemRecorder(ctx);
  const logTails = ctx.cluster.nodes.map((node) => tailLog(ctx, node, problems));
  const poll = async (): Promise<unknown> => Promise.all(logTails.map(async (logTail) => logTail.poll()));
  return repeatInBackground(ctx.run, POLL_EVERY_MS, poll, async () => {
    await poll();
    for (const logTail of logTails) logTail.end();
    problems[Symbol.dispose]();
  });
}

function tailLog({ cluster, ledger, run }: WatchContext, node: ClusterNode, problems: ProblemRecorder) {
  const logSource = { node: node.name, process: node.process };
  const fromMs = run.clock.nowMs();
  let untilMs = fromMs;
  /** Time of the previous poll. Starts at 0, since existing lines may be of any age. */
  let lastPollMs = 0;
  let bytesRead = 0;
  const decoder = new StringDecoder();
  /** The incomplete last line, and the earliest time at which it can have been written. */
  let partialLine = "";
  let partialLineNotBeforeMs = 0;
  let readError: string | null = null;
  let lastIdMismatchAtMs = -Infinity;

  const scanChunk = (chunk: Uint8Array): void => {
    const lines = (partialLine + decoder.write(chunk)).split("\n");
    partialLine = lines.pop() ?? "";
    for (const line of lines) {
      scanLine(line, partialLineNotBeforeMs);
      partialLineNotBeforeMs = lastPollMs;
    }
  };

  const scanLine = (line: string, notBeforeMs: number): void => {
    const atMs = run.clock.nowMs();

    const clusterId = cluster.parseMismatchedClusterId?.(line) ?? null;
    if (clusterId !== null && atMs - lastIdMismatchAtMs >= MISMATCH_RECORD_INTERVAL_MS) {
      lastIdMismatchAtMs = atMs;
      ledger.record({ kind: "cluster-id-mismatch", atMs, node: node.name, clusterId });
    }

    const systemdProblem = systemdProblemIn(line);
    if (systemdProblem !== undefined) problems.add(systemdProblem, { atMs, node: node.name, source: "systemd" });

    const place = { atMs, node: node.name, source: "member" } as const;
    const warning = cluster.warningIn?.(line);
    if (!cluster.isFatalLogLine(line)) {
      if (warning !== undefined) problems.add(warning, place);
      return;
    }

    problems.add({ message: line, error: null, ...warning, level: "fatal" }, place);
    ledger.record({ kind: "log-line", atMs, notBeforeMs, ...logSource, line: redact(line).slice(0, MAX_LINE_LENGTH) });
  };

  return {
    poll: async () => {
      if (readError !== null) return;

      const nowMs = run.clock.nowMs();
      try {
        for (;;) {
          const chunk = await node.machine.readLog(node.process, bytesRead);
          if (chunk.length === 0) break;
          bytesRead += chunk.length;
          scanChunk(chunk);
        }

        // Use the poll's start time, since lines written during this poll may only be read by the next one.
        untilMs = nowMs;
        lastPollMs = nowMs;
        if (partialLine.length === 0) partialLineNotBeforeMs = nowMs;
      } catch (error) {
        readError = messageOf(error);
      }
    },
    end: () => {
      if (partialLine.length > 0) scanLine(partialLine + decoder.end(), partialLineNotBeforeMs);
      ledger.record({
        kind: "log-scan",
        atMs: run.clock.nowMs(),
        ...logSource,
        fromMs,
        untilMs,
        bytes: bytesRead,
        reason: readError,
      });
    },
  };
}
