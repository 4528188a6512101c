/** One member's view of the cluster. These calls are read-only and need no leader. */
import { MARKER_NOT_HELD, type HeldKey, type MemberView, type StateHash } from "../../ledger/index.ts";
import type { HeldEnd, HeldOptions, Marker, ViewOptions } from "../cluster.ts";
import { hashValue } from "../value-hash.ts";
import type { Channel } from "./channel.ts";
import { rowOf } from "./client.ts";
import { hashOf, membersOf, rangeOf, RPC, statusOf, successOf, type RangeItem } from "./rpc.ts";

/** A partial reply counts as `answered`, with null fields. Never throws. */
export async function viewMember(
  channel: Pick<Channel, "call" | "page">,
  node: string,
  options: ViewOptions,
): Promise<MemberView> {
  const { hashAtRevision, timeoutMs } = options;
  const [status, list, hash] = await Promise.all([
    // Status includes alarms. The Alarm call would go through raft (server/etcdserver/v3_server.go).
    channel.call(RPC.status, {}, timeoutMs),
    channel.call(RPC.memberList, { linearizable: false }, timeoutMs),
    hashAtRevision === undefined ? null : askHash(channel, hashAtRevision, timeoutMs),
  ]);
  const statusBody = successOf(status);
  const listBody = successOf(list);
  const said = statusBody === null ? null : statusOf(statusBody);
  const answered = said !== null || listBody !== null || hash?.answered === true;
  return {
    node,
    answered,
    reason: answered ? null : rowOf(status).reason,
    clusterId: said?.clusterId ?? null,
    memberId: said?.memberId ?? null,
    leaderId: said?.leaderId ?? null,
    term: said?.term ?? null,
    appliedIndex: said?.appliedIndex ?? null,
    revision: said?.revision ?? null,
    alarms: said?.alarms ?? null,
    members: listBody === null ? null : membersOf(listBody),
    quotaBytes: said === null ? null : (said.quotaBytes ?? (await quotaInMetrics(channel, timeoutMs))),
    stateHash: hash?.stateHash ?? null,
    stored: null,
  };
}

/** Before 3.6, only the metrics report the quota. */
const QUOTA = /^etcd_server_quota_backend_bytes (\S+)$/m;

/** Costs the member 3 ms. */
async function quotaInMetrics(channel: Pick<Channel, "page">, timeoutMs: number): Promise<string | null> {
  const text = await channel.page("/metrics", timeoutMs);
  // Written as a floating-point number, e.g. 2.147483648e+09; exact up to 2^53.
  const bytes = Number(QUOTA.exec(text ?? "")?.[1] ?? NaN);
  return Number.isSafeInteger(bytes) && bytes > 0 ? String(bytes) : null;
}

async function askHash(
  channel: Pick<Channel, "call">,
  revision: string,
  timeoutMs: number,
): Promise<{ readonly answered: boolean; readonly stateHash: StateHash | null }> {
  const body = successOf(await channel.call(RPC.hashKv, { revision }, timeoutMs));
  return { answered: body !== null, stateHash: body === null ? null : hashOf(body, revision) };
}

// Reads one member's local data with serializable ranges.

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
