/**
 * Watches require a leader (`hasleader`), like those of etcdctl and kube-apiserver. Otherwise they hang on a
 * partitioned member and delay its shutdown by 7 s (server/etcdserver/api/v3rpc/interceptor.go, monitorLeader).
 */
import type { WatchEvent } from "../../ledger/index.ts";
import { openLink, type LinkOptions } from "../http2/connections.ts";
import { Mailbox, type WatchEnd, type WatchMessage, type WatchOptions } from "../watches.ts";
import { decimalAt, objectAt, objectsAt, RPC } from "./rpc.ts";
import { encode, errorIn, grpcHeaders, grpcMessage, messageReader, type Message } from "./channel.ts";
import { afterPrefix } from "./view.ts";

/** A null message is malformed. */
type StreamEvent = { readonly message: Message | null } | { readonly over: string };

export async function* openWatch(
  options: LinkOptions,
  { prefix, fromRevision, openWithinMs, signal }: WatchOptions,
): AsyncGenerator<WatchMessage, WatchEnd> {
  if (signal.aborted) return { kind: "not-opened", reason: "client-closed" };
  const heard = new Mailbox<StreamEvent>();
  const over = (reason: string): void => heard.put({ over: reason });
  const create = {
    key: Buffer.from(prefix, "utf8"),
    range_end: afterPrefix(Buffer.from(prefix, "utf8")),
    ...(fromRevision === null ? {} : { start_revision: fromRevision }),
  };
  const headers = { ...grpcHeaders(RPC.watch.path), hasleader: "true" };
  const body = grpcMessage(encode(RPC.watch.request, { create_request: create }));
  const messagesIn = messageReader(RPC.watch.response);
  let ending: string | null = null;
  let opened = false;
  const deadline = setTimeout(() => over("deadline"), openWithinMs);
  const stop = (): void => over("client-closed");
  signal.addEventListener("abort", stop, { once: true });
  const broken = (reason: string): WatchEnd => {
    if (signal.aborted) return opened ? { kind: "ended" } : { kind: "not-opened", reason: "client-closed" };
    return { kind: opened ? "lost" : "not-opened", reason };
  };
  using link = openLink(options, () => undefined);
  // Keep the request open: etcd ends a watch when the client half-closes.
  link.begin(
    { headers, body, whole: false },
    {
      headers: (told) => (ending = errorIn(told)?.message ?? null),
      data: (part) => {
        for (const message of messagesIn(part)) heard.put({ message });
      },
      ended: () => over(ending ?? "the stream ended"),
      failed: ({ code }) => over(code),
    },
  );
  try {
    for (;;) {
      const next = await heard.take();
      if ("over" in next) return broken(next.over);
      const answer = next.message === null ? null : readWatchMessage(next.message);
      if (answer === null) return broken("a message that cannot be read");
      if (answer.created && !answer.cancelled) {
        opened = true;
        clearTimeout(deadline);
        yield { kind: "created", revision: answer.revision };
      }
      if (answer.events.length > 0) yield { kind: "events", events: answer.events };
      if (answer.cancelled) {
        const { cancelReason: reason, compactRevision } = answer;
        return opened ? { kind: "cancelled", reason, compactRevision } : { kind: "not-opened", reason };
      }
    }
  } finally {
    clearTimeout(deadline);
    signal.removeEventListener("abort", stop);
  }
}

export interface WatchAnswer {
  readonly created: boolean;
  readonly cancelled: boolean;
  readonly cancelReason: string;
  readonly compactRevision: string | null;
  readonly revision: string | null;
  readonly events: readonly WatchEvent[];
}

export function readWatchMessage(message: Message): WatchAnswer | null {
  const header = objectAt(message, "header");
  const events = (objectsAt(message, "events") ?? []).map(eventOf);
  if (header === null || !events.every((event) => event !== null)) return null;
  const compact = decimalAt(message, "compact_revision");
  const cancelled = message["canceled"] === true;
  const told = message["cancel_reason"];
  const reason = typeof told === "string" ? told : "";
  const unnamed = compact === null ? "cancelled without a reason" : `compacted up to revision ${compact}`;
  return {
    created: message["created"] === true,
    cancelled,
    cancelReason: cancelled && reason === "" ? unnamed : reason,
    compactRevision: compact === "0" ? null : compact,
    revision: decimalAt(header, "revision"),
    events,
  };
}

function eventOf(event: Message): WatchEvent | null {
  const about = objectAt(event, "kv");
  const key = about?.["key"];
  const revision = about === null ? null : decimalAt(about, "mod_revision");
  // Protobuf omits the default, PUT.
  const type = event["type"] ?? "PUT";
  if (!Buffer.isBuffer(key) || revision === null || (type !== "PUT" && type !== "DELETE")) return null;
  return { op: type === "PUT" ? "put" : "delete", key: key.toString("utf8"), revision };
}
