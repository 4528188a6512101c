/** Reads one member's local data with serializable ranges. */
import { MARKER_NOT_HELD, type HeldKey } from "../../ledger/index.ts";
import type { Marker, HeldEnd, HeldOptions } from "../cluster.ts";
import { hashValue } from "../value-hash.ts";
import { rangeOf, successOf, type RangeItem } from "./answers.ts";
import type { Channel } from "./channel.ts";
import { rowOf } from "./outcome.ts";
import { RPC } from "./rpc.ts";
import { askHash } from "./view.ts";

/** Keeps each response below a second on a slow host. */
const PAGE_KEYS = 1000;

/**
 * Reads at this member's own revision of the marker, since diverged members number writes differently. Any failed page
 * makes the read incomplete.
 */
export async function* readHeld(
  channel: Pick<Channel, "call">,
  options: HeldOptions,
): AsyncGenerator<readonly HeldKey[], HeldEnd> {
  const { prefix, timeoutMs, marker } = options;
  const found = await lookForMarker(channel, marker, timeoutMs);
  const { revision, markerValueHash } = found;
  const incomplete = (reason: string): HeldEnd => ({
    complete: false,
    revision: null,
    markerValueHash,
    reason,
    stateHash: null,
  });
  if (revision === null) return incomplete(found.reason);
  const rangeEnd = afterPrefix(Buffer.from(prefix, "utf8"));
  // etcd takes no empty key; a zero byte is the smallest one.
  let from = prefix === "" ? Buffer.of(0) : Buffer.from(prefix, "utf8");
  for (;;) {
    const query = { key: from, range_end: rangeEnd, limit: PAGE_KEYS, revision, serializable: true };
    const reply = await channel.call(RPC.range, query, timeoutMs);
    const body = successOf(reply);
    const page = body === null ? null : rangeOf(body);
    if (page === null) return incomplete(failureReason(reply));
    if (page.items.length > 0) yield page.items.map(heldKey);
    const last = page.items.at(-1);
    if (!page.more) break;
    if (last === undefined) return incomplete("an empty page that promised more");
    // The smallest key after `last`: itself and a zero byte.
    from = Buffer.concat([last.key, Buffer.of(0)]);
  }
  const { stateHash } = await askHash(channel, revision, timeoutMs);
  return { complete: true, revision, markerValueHash, reason: null, stateHash };
}

type FoundMarker =
  | { readonly revision: string; readonly markerValueHash: string }
  | { readonly revision: null; readonly markerValueHash: string | null; readonly reason: string };

async function lookForMarker(
  channel: Pick<Channel, "call">,
  marker: Marker | null,
  timeoutMs: number,
): Promise<FoundMarker> {
  const none = { revision: null, markerValueHash: null };
  if (marker === null) return { ...none, reason: "there is no marker to read behind" };
  const reply = await channel.call(RPC.range, { key: Buffer.from(marker.key, "utf8"), serializable: true }, timeoutMs);
  const body = successOf(reply);
  const range = body === null ? null : rangeOf(body);
  if (range === null) return { ...none, reason: failureReason(reply) };
  const [item] = range.items;
  if (item === undefined) return { ...none, reason: MARKER_NOT_HELD };
  const markerValueHash = hashValue(item.value);
  return markerValueHash === hashValue(marker.value)
    ? { revision: item.modRevision, markerValueHash }
    : { revision: null, markerValueHash, reason: MARKER_NOT_HELD };
}

function heldKey(item: RangeItem): HeldKey {
  return {
    key: item.key.toString("utf8"),
    valueHash: hashValue(item.value),
    revision: item.modRevision,
    version: item.version,
  };
}

function failureReason(reply: Parameters<typeof rowOf>[0]): string {
  return reply.kind === "error" ? reply.message : rowOf(reply).reason;
}

/** The `range_end` for a prefix. */
export function afterPrefix(prefix: Buffer): Buffer {
  const grown = Buffer.from(prefix);
  for (let index = grown.length - 1; index >= 0; index--) {
    const byte = grown[index] ?? 0xff;
    if (byte === 0xff) continue;
    grown[index] = byte + 1;
    return grown.subarray(0, index + 1);
  }
  // An empty prefix: a zero byte means "to the end".
  return Buffer.of(0);
}
