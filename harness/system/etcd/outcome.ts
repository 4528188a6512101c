/** Classifies failed etcd writes (law 6). The first match wins. */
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
      // client.ts also passes responses that lack a required field.
      return reply.kind === "unreadable" || reply.kind === "answer";
    case "grpc":
      return (
        reply.kind === "error" &&
        pattern.codes.includes(reply.code) &&
        (pattern.message === undefined || reply.message === pattern.message)
      );
  }
}
