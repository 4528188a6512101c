/**
 * What it means for a write that no answer came (law 6): the rows that the outcome tables of all systems have in common.
 *
 * `refused` is an allow-list: only what is certain never to be applied. To call an applied write refused would be a lie; to
 * call a refused one unknown only costs a key.
 */
import type { OperationOutcome } from "../ledger/index.ts";
import type { Attempt } from "./cluster.ts";
import type { CallStage, NoAnswer } from "./http-exchange.ts";

/** A row of an outcome table. `Pattern` says what it applies to. */
export interface OutcomeRow<Pattern> {
  /** Stands in the ledger as the operation's reason. */
  readonly reason: string;
  readonly outcome: Exclude<OperationOutcome, "acknowledged">;
  readonly matches: Pattern;
}

export function refused<const Pattern>(reason: string, matches: Pattern): OutcomeRow<Pattern> {
  return { reason, outcome: "refused", matches };
}

export function unknown<const Pattern>(reason: string, matches: Pattern): OutcomeRow<Pattern> {
  return { reason, outcome: "unknown", matches };
}

export function firstRow<Pattern>(
  table: readonly OutcomeRow<Pattern>[],
  fits: (pattern: Pattern) => boolean,
): OutcomeRow<Pattern> {
  const row = table.find(({ matches }) => fits(matches));
  if (row === undefined) throw new RangeError("the outcome table must end with a row that matches anything");
  return row;
}

export function acknowledged(revision: string | null, value: string | null = null): Attempt {
  return { outcome: "acknowledged", revision, value, reason: null };
}

export function notAcknowledged({ outcome, reason }: Pick<OutcomeRow<unknown>, "outcome" | "reason">): Attempt {
  return { outcome, revision: null, value: null, reason };
}

/** What a row applies to. An absent field matches anything. */
export type NoAnswerPattern =
  | { readonly kind: "deadline" | "closed" }
  | { readonly kind: "failure"; readonly stage: CallStage; readonly codes?: readonly string[] };

/** The rows; no two of them fit the same, but that of a failure with codes goes before that without. */
export const NO_ANSWER_ROWS: readonly OutcomeRow<NoAnswerPattern>[] = [
  // No whole answer in time; the member may still apply it, even much later.
  unknown("deadline", { kind: "deadline" }),
  unknown("client-closed", { kind: "closed" }),
  // Nobody listens, so nothing was sent.
  refused("connection-refused", { kind: "failure", stage: "connecting", codes: ["ECONNREFUSED"] }),
  // There is no way to the address, so nothing was sent.
  refused("unreachable", {
    kind: "failure",
    stage: "connecting",
    codes: ["EHOSTUNREACH", "ENETUNREACH", "EHOSTDOWN", "ENETDOWN"],
  }),
  // The connection was never made, so nothing was sent.
  refused("connect-failed", { kind: "failure", stage: "connecting" }),
  // The request is held back until the TLS handshake is done.
  refused("handshake-failed", { kind: "failure", stage: "handshake" }),
  // The connection broke when the request may have arrived already.
  unknown("reset", { kind: "failure", stage: "sent", codes: ["ECONNRESET", "EPIPE", "ERR_STREAM_PREMATURE_CLOSE"] }),
  // The connection failed when the request may have arrived already.
  unknown("connection-lost", { kind: "failure", stage: "sent" }),
];

/** Whether the pattern applies to it. */
export function fitsNoAnswer(pattern: NoAnswerPattern, came: NoAnswer): boolean {
  if (pattern.kind !== "failure") return came.kind === pattern.kind;
  return (
    came.kind === "failure" &&
    came.stage === pattern.stage &&
    (pattern.codes === undefined || pattern.codes.includes(came.code))
  );
}

/** The row that applies. */
export function rowOfNoAnswer(came: NoAnswer): OutcomeRow<NoAnswerPattern> {
  return firstRow(NO_ANSWER_ROWS, (pattern) => fitsNoAnswer(pattern, came));
}
