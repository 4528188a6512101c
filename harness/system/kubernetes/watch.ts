/**
 * Avoids the official client's `Watch`, which skips unreadable lines, ends after 30 s of silence and cannot be
 * cancelled while opening. Missed events would count against the runbook.
 */
import { z } from "zod";
import type { WatchEvent } from "../../ledger/index.ts";
import { openLink, type LinkOptions } from "../http2/connections.ts";
import { Mailbox, type WatchEnd, type WatchMessage, type WatchOptions } from "../watches.ts";
import { parsed, refusalIn, type Api } from "./api.ts";
import { keyOf, NAMESPACE, RESOURCE } from "./object.ts";
import { rowOf } from "./client.ts";

type StreamEvent = "open" | { readonly line: string } | { readonly over: string };

type Start = { readonly from: string; readonly told: string | null } | { readonly reason: string };

export async function* openObjectWatch(
  link: LinkOptions,
  api: Api,
  { fromRevision, openWithinMs, prefix, signal }: WatchOptions,
): AsyncGenerator<WatchMessage, WatchEnd> {
  if (signal.aborted) return { kind: "not-opened", reason: "client-closed" };
  const untilMs = performance.now() + openWithinMs;
  const start = fromRevision === null ? await startFromNow(api, openWithinMs) : { from: fromRevision, told: null };
  if ("reason" in start) return { kind: "not-opened", reason: signal.aborted ? "client-closed" : start.reason };

  const heard = new Mailbox<StreamEvent>();
  const over = (reason: string): void => heard.put({ over: reason });
  const linesIn = lineReader();
  let opened = false;
  const deadline = setTimeout(() => over("deadline"), Math.max(0, untilMs - performance.now()));
  const stop = (): void => over("client-closed");
  signal.addEventListener("abort", stop, { once: true });
  if (signal.aborted) stop();
  // resourceVersion is exclusive.
  const after = BigInt(start.from) - 1n;
  const path = `/api/v1/namespaces/${NAMESPACE}/${RESOURCE}?watch=true&resourceVersion=${after}`;
  using connection = openLink(link, () => undefined);
  connection.begin(
    { headers: { ":path": path, accept: "application/json" }, body: Buffer.alloc(0), whole: true },
    {
      headers: (told) => {
        const status = Number(told[":status"] ?? 200);
        if (status === 200) heard.put("open");
        else over(`the status ${status}`);
      },
      data: (part) => {
        for (const line of linesIn(part)) heard.put({ line });
      },
      ended: () => over("the stream ended"),
      failed: ({ code }) => over(code),
    },
  );
  const broken = (reason: string): WatchEnd => {
    if (signal.aborted) return opened ? { kind: "ended" } : { kind: "not-opened", reason: "client-closed" };
    return { kind: opened ? "lost" : "not-opened", reason };
  };
  try {
    for (;;) {
      const next = await heard.take();
      if (next === "open") {
        // Trailers also trigger this.
        if (!opened) yield { kind: "created", revision: start.told };
        opened = true;
        clearTimeout(deadline);
        continue;
      }
      if ("over" in next) return broken(next.over);
      const told = readWatchLine(next.line, start.from);
      if (told === null) return broken("a line that cannot be read");
      if ("end" in told) return told.end;
      if (told.event.key.startsWith(prefix)) yield { kind: "events", events: [told.event] };
    }
  } finally {
    clearTimeout(deadline);
    signal.removeEventListener("abort", stop);
  }
}

/** List, then watch, as other clients do. */
async function startFromNow(api: Api, timeoutMs: number): Promise<Start> {
  const reply = await api.call(async (core) => core.listNamespacedPodTemplate({ namespace: NAMESPACE, limit: 1 }), {
    timeoutMs,
  });
  const told = reply.kind === "answer" ? reply.body.metadata?.resourceVersion : undefined;
  if (told === undefined || !/^\d+$/.test(told)) return { reason: rowOf(reply).reason };
  return { from: String(BigInt(told) + 1n), told };
}

// https://kubernetes.io/docs/reference/using-api/api-concepts/#efficient-detection-of-changes

export type WatchLine = { readonly event: WatchEvent } | { readonly end: WatchEnd };

const OBJECT = z.object({
  metadata: z.object({ name: z.string().min(1), resourceVersion: z.string().regex(/^\d+$/) }),
});

const LINE = z.union([
  z.object({ type: z.enum(["ADDED", "MODIFIED", "DELETED"]), object: OBJECT }),
  z.object({ type: z.literal("ERROR"), object: z.looseObject({ code: z.number() }) }),
]);

const GONE = 410;

export function lineReader(): (part: Buffer) => readonly string[] {
  let rest: Buffer = Buffer.alloc(0);
  return (part) => {
    const lines: string[] = [];
    let all = rest.length === 0 ? part : Buffer.concat([rest, part]);
    for (let at = all.indexOf("\n"); at >= 0; at = all.indexOf("\n")) {
      lines.push(all.subarray(0, at).toString("utf8"));
      all = all.subarray(at + 1);
    }
    rest = all;
    return lines;
  };
}

/** Returns null for a malformed line. */
export function readWatchLine(line: string, fromRevision: string): WatchLine | null {
  const { data } = LINE.safeParse(parsed(line));
  if (data === undefined) return null;
  if (data.type === "ERROR") {
    const { code } = data.object;
    const reason = refusalIn(code, data.object)?.message ?? `the status ${code}`;
    return {
      end: { kind: "cancelled", reason, compactRevision: code === GONE ? oldestIn(reason, fromRevision) : null },
    };
  }
  const { name, resourceVersion: revision } = data.object.metadata;
  // A deleted object comes with the revision of its deletion.
  return { event: { op: data.type === "DELETED" ? "delete" : "put", key: keyOf(name), revision } };
}

/** Parses `too old resource version: 5 (12)` (apiserver, pkg/storage/cacher/watch_cache.go). */
function oldestIn(message: string, asked: string): string {
  const after = /\((\d+)\)$/.exec(message)?.[1];
  return after === undefined ? asked : String(BigInt(after) + 1n);
}
