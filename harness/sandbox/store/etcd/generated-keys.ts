/**
 * The keys that give a drill its data size. A key's value follows from its number, so a member can be checked without
 * keeping any list of keys or digests.
 */
import { createHash } from "node:crypto";
import { RANGE_RESPONSE, RPC, HEADER_ONLY_RESPONSE } from "./rpc.ts";
import { call } from "./call.ts";
import type { Channel } from "./channel.ts";
import type { DamagedKey } from "../store.ts";

export const GENERATED_PREFIX = "drillbook/start/generated/";

/** Raise it whenever the keys, their values or their number change, so that no cached snapshot is used again. */
export const GENERATOR_VERSION = 1;

const MIN_VALUE_BYTES = 1000;
const MAX_VALUE_BYTES = 5000;
/** What a key takes in the database file, with bbolt's unused space. Measured on etcd 3.6, and rounded down. */
const STORED_BYTES_PER_KEY = 4050;

/** The default of etcd's `--max-txn-ops`. */
const KEYS_PER_TRANSACTION = 128;
const KEYS_PER_PAGE = 256;
const TIMEOUT_MS = 60_000;

/** Values are slices of one random text. It is longer than the window of gzip, xz or zstd, so that a backup shrinks little. */
const TEXT_BYTES = 2 ** 24;
/** Consecutive values don't overlap, because this exceeds their length. It is a prime, so offsets don't repeat early. */
const STRIDE_BYTES = 7919;

let text: Buffer | undefined;

export function generatedKeyCountFor(gigabytes: number): number {
  return Math.ceil((gigabytes * 1e9) / STORED_BYTES_PER_KEY);
}

function keyOf(index: number): string {
  return GENERATED_PREFIX + String(index).padStart(9, "0");
}

function valueOf(index: number): Buffer {
  text ??= Buffer.from(createHash("shake128", { outputLength: TEXT_BYTES * 0.75 }).digest("base64"));

  const offset = (index * STRIDE_BYTES) % (TEXT_BYTES - MAX_VALUE_BYTES);
  const length = MIN_VALUE_BYTES + (text.readUInt32BE(offset) % (MAX_VALUE_BYTES - MIN_VALUE_BYTES + 1));
  return text.subarray(offset, offset + length);
}

function* batchesOf(count: number, size: number): Generator<readonly number[]> {
  for (let first = 0; first < count; first += size) {
    yield Array.from({ length: Math.min(size, count - first) }, (_, position) => first + position);
  }
}

export async function writeGeneratedKeys(channel: Channel, count: number): Promise<void> {
  for (const indexes of batchesOf(count, KEYS_PER_TRANSACTION)) {
    const success = indexes.map((index) => ({
      request_put: { key: Buffer.from(keyOf(index)), value: valueOf(index) },
    }));
    await call(channel, RPC.txn, { success }, HEADER_ONLY_RESPONSE, TIMEOUT_MS);
  }
}

/** Reads the member's own copy, and yields the damaged keys of each page. */
export async function* checkGeneratedKeys(channel: Channel, count: number): AsyncGenerator<readonly DamagedKey[]> {
  for (const indexes of batchesOf(count, KEYS_PER_PAGE)) {
    // With `limit` instead of an end, etcd would count all later keys for every page.
    const [first = 0] = indexes;
    const range = { key: Buffer.from(keyOf(first)), range_end: Buffer.from(keyOf(first + indexes.length)) };

    const { kvs } = await call(channel, RPC.range, { ...range, serializable: true }, RANGE_RESPONSE, TIMEOUT_MS);
    const storedByKey = new Map(kvs.map((stored) => [stored.key.toString("latin1"), stored]));

    yield indexes.flatMap((index): DamagedKey | [] => {
      const name = keyOf(index);
      const stored = storedByKey.get(name);
      if (stored === undefined) return { name, change: "gone" };

      return stored.value.equals(valueOf(index)) && stored.lease === null ? [] : { name, change: "changed" };
    });
  }
}
