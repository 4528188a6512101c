/**
 * Which reply of the API means which outcome of a write (law 6): one table, first match wins.
 *
 * A write is one transaction of etcd on the condition that the object still is what was read before (apiserver,
 * pkg/storage/etcd3/store.go), which etcd's client sends a second time only if it certainly was not sent before (etcd,
 * client/v3/retry.go, `nonRepeatable`). So what the server turns away before that transaction was not applied; whatever came of the
 * transaction itself comes back as one of the statuses that are `unknown` here.
 */
import { NOT_THERE } from "../../ledger/index.ts";
import {
  fitsNoAnswer,
  firstRow,
  NO_ANSWER_ROWS,
  refused,
  unknown,
  type NoAnswerPattern,
  type OutcomeRow as Row,
} from "../outcomes.ts";
import { RESOURCE } from "./object.ts";
import type { Reply } from "./api.ts";

/** A row of the table. */
export type OutcomeRow = Row<ReplyPattern>;

/** What a row applies to. An absent field matches anything. */
export type ReplyPattern =
  | NoAnswerPattern
  | { readonly kind: "unreadable" | "anything" }
  | { readonly kind: "refusal"; readonly codes: readonly number[]; readonly about?: string };

/** The table. Statuses: apimachinery, pkg/api/errors/errors.go. */
export const OUTCOME_TABLE: readonly OutcomeRow[] = [
  ...NO_ANSWER_ROWS,
  unknown("unreadable-answer", { kind: "unreadable" }),
  // What was to be deleted was not there when the server read it from etcd, so it deleted nothing.
  refused(NOT_THERE, { kind: "refusal", codes: [404], about: RESOURCE }),
  // The server knows no such path, or no such namespace, which it looks up before it writes.
  refused("nobody-handles-it", { kind: "refusal", codes: [404] }),
  // The request itself cannot be applied by any server.
  refused("invalid", { kind: "refusal", codes: [400, 405, 413, 415, 422] }),
  // The server does not know who asks, and handled nothing.
  refused("unauthenticated", { kind: "refusal", codes: [401] }),
  // Authorization and admission come before the write.
  refused("permission-denied", { kind: "refusal", codes: [403] }),
  // Turned away before it was handled (apiserver, pkg/server/filters).
  refused("too-many-requests", { kind: "refusal", codes: [429] }),
  // The server tries a patch several times, and tells of the last one.
  unknown("conflict", { kind: "refusal", codes: [409] }),
  // The server stopped waiting for etcd, or for the end of the request.
  unknown("server-deadline", { kind: "refusal", codes: [504] }),
  // A part of the server is not there; nobody has shown that it is one before the write.
  unknown("unavailable", { kind: "refusal", codes: [503] }),
  // What etcd says comes in it, e.g. that the request timed out or the leader changed: it may be in some member's log.
  unknown("server-error", { kind: "refusal", codes: [500] }),
  unknown("other-error", { kind: "anything" }),
];

/** The row that applies to a reply that is not an acknowledgement. */
export function rowOf(reply: Reply<unknown>): OutcomeRow {
  return firstRow(OUTCOME_TABLE, (pattern) => fits(pattern, reply));
}

function fits(pattern: ReplyPattern, reply: Reply<unknown>): boolean {
  switch (pattern.kind) {
    case "anything":
      return true;
    case "unreadable":
      // An answer without what must be in it is no acknowledgement either; client.ts sends it here.
      return reply.kind === "unreadable" || reply.kind === "answer";
    case "refusal":
      return (
        reply.kind === "refusal" &&
        pattern.codes.includes(reply.code) &&
        (pattern.about === undefined || pattern.about === reply.about?.resource)
      );
    case "deadline":
    case "closed":
    case "failure":
      return (
        (reply.kind === "deadline" || reply.kind === "closed" || reply.kind === "failure") &&
        fitsNoAnswer(pattern, reply)
      );
  }
}
