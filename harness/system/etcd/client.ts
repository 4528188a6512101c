/** Client for one etcd member. It never retries (laws 5 and 6). */
import { COMPARE_FAILED } from "../../ledger/index.ts";
import type { Attempt, StoreClient, Transaction, TransactionAttempt } from "../cluster.ts";
import { acknowledged, notAcknowledged } from "../outcomes.ts";
import { headerOf, rangeOf, successOf, transactionOf, type RangeItem } from "./answers.ts";
import type { Channel, Message, Reply } from "./channel.ts";
import { rowOf } from "./outcome.ts";
import { RPC } from "./rpc.ts";

export function etcdClient(channel: Channel, timeoutMs: number): StoreClient {
  return {
    put: async (key, value) =>
      writeAttempt(await channel.call(RPC.put, { key: bytes(key), value: bytes(value) }, timeoutMs)),
    // etcd also acknowledges deleting a missing key, with the current revision.
    delete: async (key) => writeAttempt(await channel.call(RPC.deleteRange, { key: bytes(key) }, timeoutMs)),
    get: async (key) => readAttempt(await channel.call(RPC.range, { key: bytes(key) }, timeoutMs)),
    getLocal: async (key) =>
      readAttempt(await channel.call(RPC.range, { key: bytes(key), serializable: true }, timeoutMs)),
    transact: async (transaction) =>
      transactionAttempt(await channel.call(RPC.txn, transactionRequest(transaction), timeoutMs)),
    [Symbol.asyncDispose]: async () => channel[Symbol.dispose](),
  };
}

/** A write is acknowledged only by an answer that names its revision. */
function writeAttempt(reply: Reply): Attempt {
  const body = successOf(reply);
  const revision = body === null ? null : (headerOf(body)?.revision ?? null);
  if (revision === null) return notAcknowledged(rowOf(reply));
  return acknowledged(revision);
}

function readAttempt(reply: Reply): Attempt {
  const body = successOf(reply);
  const range = body === null ? null : rangeOf(body);
  if (range === null) return notAcknowledged(rowOf(reply));
  return foundAttempt(range.items);
}

function foundAttempt([item]: readonly RangeItem[]): Attempt {
  if (item === undefined) return acknowledged(null);
  return acknowledged(item.modRevision, item.value.toString("utf8"));
}

function transactionRequest({ writes, onlyIf }: Transaction): Message {
  const success = writes.map(({ key, value }) =>
    value === null
      ? { request_delete_range: { key: bytes(key) } }
      : { request_put: { key: bytes(key), value: bytes(value) } },
  );
  if (onlyIf === null) return { success };
  const key = bytes(onlyIf.key);
  const compare = { key, target: "MOD", result: "EQUAL", mod_revision: onlyIf.revision };
  return { compare: [compare], success, failure: [{ request_range: { key } }] };
}

function transactionAttempt(reply: Reply): TransactionAttempt {
  const body = successOf(reply);
  const answer = body === null ? null : transactionOf(body);
  if (answer === null) return { attempt: notAcknowledged(rowOf(reply)), found: null };
  if (answer.applied) return { attempt: acknowledged(answer.revision), found: null };
  return {
    attempt: { outcome: "refused", revision: null, value: null, reason: COMPARE_FAILED },
    found: foundAttempt(answer.found),
  };
}

function bytes(text: string): Buffer {
  return Buffer.from(text, "utf8");
}
