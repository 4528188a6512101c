/** Tails the members' logs and records fatal lines. Tailing dates each line without trusting its timestamp. */
import { messageOf } from "../core/index.ts";
import type { ClusterNode } from "../system/index.ts";
import type { Stage } from "./stage.ts";

/** The resolution of line times. One poll of three members takes about 1 ms. */
const POLL_EVERY_MS = 500;

/** Rate limit for cluster id mismatch entries. */
export const ID_MISMATCH_EVERY_MS = 5000;

/** Per recorded line. The evidence folder has the full log. */
const MAX_CHARACTERS = 1000;

/** Tails every member's log. Disposing polls once more and records the range covered. Read errors are recorded, never thrown. */
export function watchLogs(stage: Pick<Stage, "cluster" | "ledger" | "run">): AsyncDisposable {
  const { cluster, run } = stage;
  const stopping = new AbortController();
  const signal = AbortSignal.any([stopping.signal, run.signal]);
  const logs = cluster.nodes.map((node) => followedLog(stage, node));
  const look = async (): Promise<void> => void (await Promise.all(logs.map(async (log) => log.look())));
  const looking = (async (): Promise<void> => {
    while (!signal.aborted) {
      await look();
      await run.clock.sleep(POLL_EVERY_MS, signal).catch(() => undefined);
    }
    await look();
    for (const log of logs) log.end();
  })();
  // Awaited on disposal; avoids an unhandled rejection until then.
  looking.catch(() => undefined);
  return {
    [Symbol.asyncDispose]: async () => {
      stopping.abort();
      await looking;
    },
  };
}

interface FollowedLog {
  look(): Promise<void>;
  end(): void;
}

function followedLog(
  { cluster, ledger, run }: Pick<Stage, "cluster" | "ledger" | "run">,
  node: ClusterNode,
): FollowedLog {
  const of = { node: node.name, process: node.process };
  const fromMs = run.clock.nowMs();
  let untilMs = fromMs;
  /** Time of the previous poll. Starts at 0, since existing lines may be of any age. */
  let lastLookMs = 0;
  let bytes = 0;
  /** The incomplete last line and the poll before it began. Kept as bytes, since a character may be split. */
  let rest: Uint8Array = new Uint8Array();
  let restNotBeforeMs = 0;
  let reason: string | null = null;
  let unlikePeersAtMs = -Infinity;

  const take = (written: Uint8Array): void => {
    const lines = Buffer.concat([rest, written]).toString("latin1").split("\n");
    const begun = lines.pop() ?? "";
    for (const line of lines) {
      note(line, restNotBeforeMs);
      restNotBeforeMs = lastLookMs;
    }
    rest = Buffer.from(begun, "latin1");
  };
  const note = (line: string, notBeforeMs: number): void => {
    const text = Buffer.from(line, "latin1").toString("utf8");
    const atMs = run.clock.nowMs();
    const clusterId = cluster.clusterUnlikePeers?.(text) ?? null;
    if (clusterId !== null && atMs - unlikePeersAtMs >= ID_MISMATCH_EVERY_MS) {
      unlikePeersAtMs = atMs;
      ledger.record({ kind: "unlike-peers", atMs, node: node.name, clusterId });
    }
    if (!cluster.isFatalLogLine(text)) return;
    ledger.record({
      kind: "log-line",
      atMs,
      notBeforeMs,
      ...of,
      line: text.slice(0, MAX_CHARACTERS),
    });
  };
  return {
    look: async () => {
      if (reason !== null) return;
      const nowMs = run.clock.nowMs();
      try {
        for (;;) {
          const written = await node.machine.readLog(node.process, bytes);
          if (written.length === 0) break;
          bytes += written.length;
          take(written);
        }
        // The next poll finds concurrent writes.
        untilMs = lastLookMs = nowMs;
        if (rest.length === 0) restNotBeforeMs = nowMs;
      } catch (error) {
        reason = messageOf(error);
      }
    },
    end: () => {
      if (rest.length > 0) note(Buffer.from(rest).toString("latin1"), restNotBeforeMs);
      ledger.record({ kind: "log-scan", atMs: run.clock.nowMs(), ...of, fromMs, untilMs, bytes, reason });
    },
  };
}
