/**
 * Which reply means which outcome of a write (law 6): one table, first match wins.
 *
 * `refused` is an allow-list: only what is certain never to be applied. Everything else is `unknown`, and an error that
 * nobody thought of ends in the last row. To call an applied write refused would be a lie; to call a refused one unknown
 * only costs a key.
 */
import {
  fitsNoAnswer,
  firstRow,
  NO_ANSWER_ROWS,
  refused,
  unknown,
  type NoAnswerPattern,
  type OutcomeRow as Row,
} from "../outcomes.ts";
import type { Reply } from "./channel.ts";

/** A row of the table. */
export type OutcomeRow = Row<ReplyPattern>;

/** What a row applies to. An absent field matches anything. */
export type ReplyPattern =
  | NoAnswerPattern
  | { readonly kind: "unreadable" | "anything" }
  | { readonly kind: "grpc"; readonly codes: readonly number[]; readonly message?: string };

/** The table. gRPC codes and messages: etcd, api/v3rpc/rpctypes/error.go. */
export const OUTCOME_TABLE: readonly OutcomeRow[] = [
  ...NO_ANSWER_ROWS,
  unknown("unreadable-answer", { kind: "unreadable" }),
  // Turned away before it was proposed (server/etcdserver/v3_server.go, processInternalRaftRequestOnce).
  // etcd knows this error with code 8, but hands out its client-side twin, which leaves the server as code 2
  // (server/etcdserver/api/v3rpc/util.go, toGRPCErrorMap; 3.6.14).
  refused("too-many-requests", { kind: "grpc", codes: [2, 8], message: "etcdserver: too many requests" }),
  // Is raised before the proposal and while applying it, and the answer does not say which.
  unknown("no-space", { kind: "grpc", codes: [8], message: "etcdserver: mvcc: database space exceeded" }),
  // The request itself cannot be applied by any member.
  refused("invalid-argument", { kind: "grpc", codes: [3] }),
  // The member does not know who asks and did not propose it.
  refused("unauthenticated", { kind: "grpc", codes: [16] }),
  // Checked again while applying, so that no member applies it.
  refused("permission-denied", { kind: "grpc", codes: [7] }),
  // The member stopped waiting for a proposal that it had sent on.
  unknown("server-deadline", { kind: "grpc", codes: [4] }),
  // No leader, leader changed, time-out: the proposal may be in some member's log.
  unknown("unavailable", { kind: "grpc", codes: [14] }),
  unknown("other-error", { kind: "anything" }),
];

/** The row that applies to a reply that is not an acknowledgement. */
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
      // An answer without what must be in it is no acknowledgement either; client.ts sends it here.
      return reply.kind === "unreadable" || reply.kind === "answer";
    case "grpc":
      return (
        reply.kind === "error" &&
        pattern.codes.includes(reply.code) &&
        (pattern.message === undefined || reply.message === pattern.message)
      );
  }
}
