import { addAbortListener } from "node:events";
import type { IncomingHttpHeaders } from "node:http2";
import { Readable } from "node:stream";
import type { WatchEvent } from "../ledger/index.ts";
import { openLink, type TlsTarget, type HttpRequest } from "./http2/connections.ts";

export interface Watches {
  /** Opens a watch on a new connection. Yields `created` first. Never retries or throws. */
  open(node: string, options: WatchOptions): AsyncGenerator<WatchMessage, WatchEnd>;
}

export interface WatchOptions {
  readonly prefix: string;
  /** The first revision to deliver. Null delivers only future events. */
  readonly fromRevision: string | null;
  readonly openWithinMs: number;
  readonly signal: AbortSignal;
}

export type WatchMessage =
  | { readonly kind: "created"; readonly revision: string | null }
  | { readonly kind: "events"; readonly events: readonly WatchEvent[] };

export type WatchEnd =
  | { readonly kind: "not-opened"; readonly reason: string }
  | { readonly kind: "lost"; readonly reason: string }
  /** The server cancelled the watch. `compactRevision` is set if compaction was the reason. */
  | { readonly kind: "cancelled"; readonly reason: string; readonly compactRevision: string | null }
  /** The harness stopped the watch. */
  | { readonly kind: "ended" };

export type WatchItem = WatchMessage | Extract<WatchEnd, { kind: "lost" | "cancelled" }>;

/** How to request a watch from one kind of server (etcd or Kubernetes), and how to decode the response. */
interface WatchProtocol {
  readonly request: HttpRequest;
  /** Called with the response headers, and again with the trailers. */
  readonly onHeaders?: (headers: IncomingHttpHeaders) => WatchItem;
  readonly onData: (chunk: Buffer) => readonly WatchItem[];
  readonly endReason?: (trailers: IncomingHttpHeaders) => string | undefined;
}

/** Opens a watch on a new HTTP/2 connection and yields its messages. Returns how the watch ended. */
export async function* streamWatch(
  target: TlsTarget,
  { openWithinMs, signal }: Pick<WatchOptions, "openWithinMs" | "signal">,
  { endReason, onData, onHeaders, request }: WatchProtocol,
): AsyncGenerator<WatchMessage, WatchEnd> {
  if (signal.aborted) return { kind: "not-opened", reason: "client-closed" };
  const queue = new Readable({ objectMode: true, read: () => {} });
  const reportLost = (reason: string): void => void queue.push({ kind: "lost", reason });
  using openTimeoutTimer = setTimeout(() => reportLost("deadline"), openWithinMs);
  using _abort = addAbortListener(signal, () => reportLost("client-closed"));
  using link = openLink(target);
  let lastHeaders: IncomingHttpHeaders = {};
  link.begin(request, {
    headers: (headers) => {
      lastHeaders = headers;
      if (onHeaders !== undefined) queue.push(onHeaders(headers));
    },
    data: (chunk) => onData(chunk).forEach((item) => queue.push(item)),
    ended: () => reportLost(endReason?.(lastHeaders) ?? "the stream ended"),
    failed: ({ code }) => reportLost(code),
  });
  let isOpen = false;
  for await (const item of queue as AsyncIterable<WatchItem>) {
    if (item.kind === "lost" && signal.aborted) break;
    if ("reason" in item) return isOpen ? item : { kind: "not-opened", reason: item.reason };
    if (item.kind === "created") {
      if (isOpen) continue;
      isOpen = true;
      clearTimeout(openTimeoutTimer);
    }
    yield item;
  }
  return isOpen ? { kind: "ended" } : { kind: "not-opened", reason: "client-closed" };
}
