/**
 * What one member says of itself and of its cluster, from what it knows alone: none of these calls needs a leader, and
 * none changes anything.
 */
import type { MemberView, StateHash } from "../../ledger/index.ts";
import type { ViewOptions } from "../cluster.ts";
import { hashOf, membersOf, statusOf, successOf } from "./answers.ts";
import type { Channel } from "./channel.ts";
import { rowOf } from "./outcome.ts";
import { RPC } from "./rpc.ts";

/**
 * Asks one member. A member that answers only in part is `answered`, with null for what it did not say; only one that
 * answers nothing is not. Never throws.
 */
export async function viewMember(
  channel: Pick<Channel, "call" | "page">,
  node: string,
  options: ViewOptions,
): Promise<MemberView> {
  const { hashAtRevision, timeoutMs } = options;
  const [status, list, hash] = await Promise.all([
    // Alarms come from here too: the alarm call goes through raft even to list them (server/etcdserver/v3_server.go, Alarm),
    // so it would neither work without a leader nor leave the log alone.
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
    // Each member tells all of this itself.
    stored: null,
  };
}

/** Before 3.6 `maintenance/status` says nothing of the quota (`dbSizeQuota`); the metrics do, in 3.5 too. */
const QUOTA = /^etcd_server_quota_backend_bytes (\S+)$/m;

/** The quota that a member runs with, in bytes; null when it does not tell. Costs a member 3 ms. */
async function quotaInMetrics(channel: Pick<Channel, "page">, timeoutMs: number): Promise<string | null> {
  const text = await channel.page("/metrics", timeoutMs);
  // Written as a floating-point number, e.g. 2.147483648e+09; exact up to 2^53.
  const bytes = Number(QUOTA.exec(text ?? "")?.[1] ?? NaN);
  return Number.isSafeInteger(bytes) && bytes > 0 ? String(bytes) : null;
}

// The hash of a member's data at a revision, which it makes from what it holds.

/** Asks once; the hash is null when it was not told, and `answered` says whether anything was. */
export async function askHash(
  channel: Pick<Channel, "call">,
  revision: string,
  timeoutMs: number,
): Promise<{ readonly answered: boolean; readonly stateHash: StateHash | null }> {
  const body = successOf(await channel.call(RPC.hashKv, { revision }, timeoutMs));
  return { answered: body !== null, stateHash: body === null ? null : hashOf(body, revision) };
}
