/**
 * Classifies failed API writes (law 6); the first match wins. A write is one etcd transaction (apiserver,
 * pkg/storage/etcd3/store.go) that is never sent twice (etcd client/v3/retry.go, `nonRepeatable`). So only errors
 * raised before that transaction are `refused`.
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

export type OutcomeRow = Row<ReplyPattern>;

export type ReplyPattern =
  | NoAnswerPattern
  | { readonly kind: "unreadable" | "anything" }
  | { readonly kind: "refusal"; readonly codes: readonly number[]; readonly about?: string };

/** Statuses: apimachinery, pkg/api/errors/errors.go. */
export const OUTCOME_TABLE: readonly OutcomeRow[] = [
  ...NO_ANSWER_ROWS,
  unknown("unreadable-answer", { kind: "unreadable" }),
  // The object to delete did not exist.
  refused(NOT_THERE, { kind: "refusal", codes: [404], about: RESOURCE }),
  // The server knows no such path, or no such namespace, which it looks up before it writes.
  refused("nobody-handles-it", { kind: "refusal", codes: [404] }),
  // The request itself cannot be applied by any server.
  refused("invalid", { kind: "refusal", codes: [400, 405, 413, 415, 422] }),
  refused("unauthenticated", { kind: "refusal", codes: [401] }),
  // Authorization and admission come before the write.
  refused("permission-denied", { kind: "refusal", codes: [403] }),
  // Turned away before it was handled (apiserver, pkg/server/filters).
  refused("too-many-requests", { kind: "refusal", codes: [429] }),
  // The server retries a patch and reports only the last attempt.
  unknown("conflict", { kind: "refusal", codes: [409] }),
  // The server stopped waiting for etcd, or for the end of the request.
  unknown("server-deadline", { kind: "refusal", codes: [504] }),
  // Not known to happen only before the write.
  unknown("unavailable", { kind: "refusal", codes: [503] }),
  // Wraps etcd errors such as a timeout or a leader change.
  unknown("server-error", { kind: "refusal", codes: [500] }),
  unknown("other-error", { kind: "anything" }),
];

export function rowOf(reply: Reply<unknown>): OutcomeRow {
  return firstRow(OUTCOME_TABLE, (pattern) => fits(pattern, reply));
}

function fits(pattern: ReplyPattern, reply: Reply<unknown>): boolean {
  switch (pattern.kind) {
    case "anything":
      return true;
    case "unreadable":
      // client.ts also passes responses that lack a required field.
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
