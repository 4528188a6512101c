/** One member's view of the cluster. These calls are read-only and need no leader. */
import type { MemberView, StateHash } from "../../ledger/index.ts";
import type { ViewOptions } from "../cluster.ts";
import { hashOf, membersOf, statusOf, successOf } from "./answers.ts";
import type { Channel } from "./channel.ts";
import { rowOf } from "./outcome.ts";
import { RPC } from "./rpc.ts";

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

export async function askHash(
  channel: Pick<Channel, "call">,
  revision: string,
  timeoutMs: number,
): Promise<{ readonly answered: boolean; readonly stateHash: StateHash | null }> {
  const body = successOf(await channel.call(RPC.hashKv, { revision }, timeoutMs));
  return { answered: body !== null, stateHash: body === null ? null : hashOf(body, revision) };
}
