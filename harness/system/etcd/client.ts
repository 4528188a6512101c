/** Client for one etcd member. It never retries (laws 5 and 6). */
import { COMPARE_FAILED } from "../../ledger/index.ts";
import type { Attempt, StoreClient, Transaction, TransactionAttempt } from "../cluster.ts";
import {
  acknowledged,
  firstRow,
  fitsNoAnswer,
  NO_ANSWER_ROWS,
  notAcknowledged,
  refused,
  unknown,
  type NoAnswerPattern,
  type OutcomeRow as Row,
} from "../outcomes.ts";
import type { Channel, Message, Reply } from "./channel.ts";
import { headerOf, rangeOf, RPC, successOf, transactionOf, type RangeItem } from "./rpc.ts";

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

// Classifies failed etcd writes (law 6). The first match wins.

export type OutcomeRow = Row<ReplyPattern>;

export type ReplyPattern =
  | NoAnswerPattern
  | { readonly kind: "unreadable" | "anything" }
  | { readonly kind: "grpc"; readonly codes: readonly number[]; readonly message?: string };

/** gRPC codes and messages: etcd, api/v3rpc/rpctypes/error.go. */
export const OUTCOME_TABLE: readonly OutcomeRow[] = [
  ...NO_ANSWER_ROWS,
  unknown("unreadable-answer", { kind: "unreadable" }),
  // Turned away before it was proposed (server/etcdserver/v3_server.go, processInternalRaftRequestOnce).
  // etcd knows this error with code 8, but hands out its client-side twin, which leaves the server as code 2
  // (server/etcdserver/api/v3rpc/util.go, toGRPCErrorMap; 3.6.14).
  refused("too-many-requests", { kind: "grpc", codes: [2, 8], message: "etcdserver: too many requests" }),
  // Raised both before the proposal and while applying it.
  unknown("no-space", { kind: "grpc", codes: [8], message: "etcdserver: mvcc: database space exceeded" }),
  // The request itself cannot be applied by any member.
  refused("invalid-argument", { kind: "grpc", codes: [3] }),
  // Rejected before the proposal.
  refused("unauthenticated", { kind: "grpc", codes: [16] }),
  // Every member checks this again while applying.
  refused("permission-denied", { kind: "grpc", codes: [7] }),
  // The proposal was already forwarded.
  unknown("server-deadline", { kind: "grpc", codes: [4] }),
  // No leader, leader changed, time-out: the proposal may be in some member's log.
  unknown("unavailable", { kind: "grpc", codes: [14] }),
  unknown("other-error", { kind: "anything" }),
];

export function rowOf(reply: Reply): OutcomeRow {
  return firstRow(OUTCOME_TABLE, (pattern) => fits(pattern, reply));
}

function fits(pattern: ReplyPattern, reply: Reply): boolean {
  switch (pattern.kind) {
    case "anything":
      return true;
    case "deadline":
    case "closed":
    case "failure":
      return (
        (reply.kind === "deadline" || reply.kind === "closed" || reply.kind === "failure") &&
        fitsNoAnswer(pattern, reply)
      );
    case "unreadable":
      // Also covers responses that lack a required field.
      return reply.kind === "unreadable" || reply.kind === "answer";
    case "grpc":
      return (
        reply.kind === "error" &&
        pattern.codes.includes(reply.code) &&
        (pattern.message === undefined || reply.message === pattern.message)
      );
  }
}
