/** Tails the members' logs and records fatal lines. Each line is timed by when it was read, not by its own timestamp. */
import { StringDecoder } from "node:string_decoder";
import { messageOf } from "../core/index.ts";
import type { ClusterNode } from "../cluster/index.ts";
import { repeat, type Context } from "./stage.ts";

/** How often the logs are read, which limits the precision of their times. Reading three logs takes about 1 ms. */
const POLL_EVERY_MS = 500;

/** A member's cluster id mismatch is recorded at most once in this interval. */
export const ID_MISMATCH_EVERY_MS = 5000;

/** Maximum length of a recorded line. The evidence folder has the full log. */
const MAX_LINE_LENGTH = 1000;

/** Tails every member's log until disposed, then records which period was covered. Read errors are recorded, not thrown. */
export function watchLogs(ctx: Pick<Context, "cluster" | "ledger" | "run">): AsyncDisposable {
  const logs = ctx.cluster.nodes.map((node) => tailLog(ctx, node));
  const poll = async (): Promise<unknown> => Promise.all(logs.map(async (log) => log.poll()));
  return repeat(ctx.run, POLL_EVERY_MS, poll, async () => {
    await poll();
    for (const log of logs) log.end();
  });
}

function tailLog({ cluster, ledger, run }: Pick<Context, "cluster" | "ledger" | "run">, node: ClusterNode) {
  const source = { node: node.name, process: node.process };
  const fromMs = run.clock.nowMs();
  let untilMs = fromMs;
  /** Time of the previous poll. Starts at 0, since existing lines may be of any age. */
  let lastPollMs = 0;
  let bytes = 0;
  const decoder = new StringDecoder();
  /** The incomplete last line, and the earliest time at which it can have been written. */
  let partialLine = "";
  let partialLineNotBeforeMs = 0;
  let reason: string | null = null;
  let mismatchAtMs = -Infinity;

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
    const clusterId = cluster.mismatchedClusterId?.(line) ?? null;
    if (clusterId !== null && atMs - mismatchAtMs >= ID_MISMATCH_EVERY_MS) {
      mismatchAtMs = atMs;
      ledger.record({ kind: "cluster-id-mismatch", atMs, node: node.name, clusterId });
    }
    if (!cluster.isFatalLogLine(line)) return;
    ledger.record({ kind: "log-line", atMs, notBeforeMs, ...source, line: line.slice(0, MAX_LINE_LENGTH) });
  };
  return {
    poll: async () => {
      if (reason !== null) return;
      const nowMs = run.clock.nowMs();
      try {
        for (;;) {
          const chunk = await node.machine.readLog(node.process, bytes);
          if (chunk.length === 0) break;
          bytes += chunk.length;
          scanChunk(chunk);
        }
        // Use the poll's start time, since lines written during this poll may only be read by the next one.
        untilMs = lastPollMs = nowMs;
        if (partialLine.length === 0) partialLineNotBeforeMs = nowMs;
      } catch (error) {
        reason = messageOf(error);
      }
    },
    end: () => {
      if (partialLine.length > 0) scanLine(partialLine + decoder.end(), partialLineNotBeforeMs);
      ledger.record({ kind: "log-scan", atMs: run.clock.nowMs(), ...source, fromMs, untilMs, bytes, reason });
    },
  };
}
