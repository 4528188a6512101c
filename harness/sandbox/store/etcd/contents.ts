/** What etcd holds beside the workload's keys: other keys, leases, users and roles. */
import { z } from "zod";
import type { Item } from "../../../ledger/index.ts";
import type { TlsTarget } from "../http2/connections.ts";
import type { Contents, ContentsWatchOptions } from "../store.ts";
import { hashValue } from "../members.ts";
import type { Channel, Message, Rpc } from "./channel.ts";
import { readAuthentication } from "./authentication.ts";
import { call, CALL_TIMEOUT_MS } from "./call.ts";
import { checkGeneratedKeys, GENERATED_PREFIX, writeGeneratedKeys } from "./generated-keys.ts";
import { RANGE_RESPONSE, RPC } from "./rpc.ts";
import { prefixRange } from "./status.ts";
import { watchRanges } from "./watch.ts";

/** Keys below `drillbook/` change during a drill, except for these. */
const START_PREFIX = "drillbook/start/";
const START_KEY_COUNT = 10;
const START_NAME = "drillbook-start";
const START_LEASE = { ID: "1001", TTL: "604800" };
/** A value may have 1.5 MiB. Pages start small, and grow while they stay below this size. */
const PAGE_BYTES = 4_000_000;
const MAX_PAGE_KEYS = 256;

const ANY_RESPONSE = z.object({});
const NAMES_RESPONSE = z.object({ names: z.array(z.string()).default([]) });
const LEASES_RESPONSE = z.object({ leases: z.array(z.object({ ID: z.string() })).default([]) });
const TTL_RESPONSE = z.object({ TTL: z.string().default("0") });

/** @param channelTo opens a channel to a node's member. */
export function etcdContents(channelTo: (node: string) => Channel): Contents {
  return {
    write: async (node) => {
      using channel = channelTo(node);
      await writeStartData(channel);
    },
    list: async function* (node) {
      using channel = channelTo(node);
      yield* listAuth(channel);

      const ttlByLease = new Map<string, number>();
      const { leases } = await call(channel, RPC.leases, {}, LEASES_RESPONSE);
      for (const { ID } of leases) {
        const { TTL } = await call(channel, RPC.leaseTimeToLive, { ID }, TTL_RESPONSE);
        const ttlMs = Number(TTL) * 1000;
        ttlByLease.set(ID, ttlMs);
        yield { kind: "lease", name: leaseNameOf(ID), state: "", ttlMs };
      }

      for (const range of keyRanges()) yield* listRange(channel, range, ttlByLease);
    },
    writeGenerated: async (node, count) => {
      using channel = channelTo(node);
      await writeGeneratedKeys(channel, count);
    },
    checkGenerated: async function* (node, count) {
      using channel = channelTo(node);
      yield* checkGeneratedKeys(channel, count);
    },
  };
}

/** A lease's ID as etcdctl prints it. */
function leaseNameOf(id: string): string {
  return BigInt(id).toString(16);
}

async function writeStartData(channel: Channel): Promise<void> {
  const create = async (rpc: Rpc, request: Message): Promise<void> => {
    await call(channel, rpc, request, ANY_RESPONSE).catch(ignoreExisting);
  };
  const put = async (name: string, lease = "0"): Promise<void> =>
    create(RPC.put, { key: Buffer.from(START_PREFIX + name), value: Buffer.from(name), lease });

  for (let index = 0; index < START_KEY_COUNT; index++) await put(`key-${index}`);

  await create(RPC.leaseGrant, START_LEASE);
  await put("leased", START_LEASE.ID);

  await create(RPC.roleAdd, { name: START_NAME });
  await create(RPC.roleGrantPermission, { name: START_NAME, perm: prefixRange(START_PREFIX) });
  await create(RPC.userAdd, { name: START_NAME, options: { no_password: true } });
  await create(RPC.userGrantRole, { name: START_NAME, role: START_NAME });
}

/** The user's snapshot may come from an earlier drill. The words are etcd's. */
function ignoreExisting(error: Error): void {
  if (!error.message.includes("already exists")) throw error;
}

/** These calls go through Raft, so the member has caught up once they return. */
async function* listAuth(channel: Channel): AsyncGenerator<Item> {
  const { isEnabled } = await readAuthentication(channel, CALL_TIMEOUT_MS);
  yield { kind: "setting", name: "authentication", state: isEnabled ? "on" : "off" };

  const users = await call(channel, RPC.userList, {}, NAMES_RESPONSE);
  for (const name of users.names) {
    const grantedRoles = await call(channel, RPC.userGet, { name }, NAMES_RESPONSE);
    yield { kind: "user", name, state: grantedRoles.names.join() };
  }

  const roles = await call(channel, RPC.roleList, {}, NAMES_RESPONSE);
  for (const name of roles.names) {
    const permissions = await call(channel, RPC.roleGet, { name }, z.looseObject({}));
    yield { kind: "role", name, state: hashValue(JSON.stringify(permissions)) };
  }
}

/** All keys but the generated ones, and those that Drillbook writes during a drill. */
function keyRanges(): readonly Message[] {
  return [...rangesAround("drillbook/", ""), ...rangesAround(GENERATED_PREFIX, START_PREFIX)];
}

/** The keys that have the outer prefix, but not the inner one. */
function rangesAround(innerPrefix: string, outerPrefix: string): readonly Message[] {
  const inner = prefixRange(innerPrefix);
  const outer = prefixRange(outerPrefix);

  return [
    { ...outer, range_end: inner["key"] },
    { ...outer, key: inner["range_end"] },
  ];
}

export function watchContents(target: TlsTarget, options: ContentsWatchOptions): ReturnType<typeof watchRanges> {
  const ranges = options.onlyStartData ? rangesAround(GENERATED_PREFIX, START_PREFIX) : keyRanges();
  const requests = ranges.map((range) => ({ ...range, prev_kv: true }));

  // With `prev_kv`, one deletion of the generated keys would send all of their values.
  return watchRanges(target, [...requests, prefixRange(GENERATED_PREFIX)], options);
}

/** Lists the keys of a range request from this member alone. */
export async function* listRange(
  channel: Channel,
  range: Message,
  ttlByLease: ReadonlyMap<string, number>,
): AsyncGenerator<Item> {
  let startKey = range["key"];
  let limit = 1;
  let hasMore = true;

  while (hasMore) {
    const request = { ...range, key: startKey, limit, serializable: true };
    const { kvs, more } = await call(channel, RPC.range, request, RANGE_RESPONSE);
    for (const { key, lease, mod_revision: revision, value } of kvs) {
      // A lease that is not listed was granted a moment ago, for an unknown time.
      const leaseFields = lease === null ? {} : { lease: leaseNameOf(lease), ttlMs: ttlByLease.get(lease) ?? 0 };
      const state = hashValue(value) + (lease ?? "");
      yield { kind: "key", name: key.toString("latin1"), state, revision, ...leaseFields };
    }

    const bytes = kvs.reduce((sum, { value }) => sum + value.length, 0);
    limit = Math.min(MAX_PAGE_KEYS, bytes < PAGE_BYTES ? 2 * limit : Math.ceil(limit / 2));
    startKey = Buffer.concat([kvs.at(-1)?.key ?? Buffer.of(), Buffer.of(0)]);
    hasMore = more && kvs.length > 0;
  }
}
