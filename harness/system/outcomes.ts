/**
 * Classifies writes that got no reply, for all systems. `refused` is an allow-list (law 6): calling an applied write
 * refused falsifies the verdict, while calling a refused write unknown only retires a key.
 */
import type { OperationOutcome } from "../ledger/index.ts";
import type { Attempt } from "./cluster.ts";
import type { CallStage, NoAnswer } from "./http-exchange.ts";

export interface OutcomeRow<Pattern> {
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

/** An absent field matches anything. */
export type NoAnswerPattern =
  | { readonly kind: "deadline" | "closed" }
  | { readonly kind: "failure"; readonly stage: CallStage; readonly codes?: readonly string[] };

/** The first match wins. */
export const NO_ANSWER_ROWS: readonly OutcomeRow<NoAnswerPattern>[] = [
  // The member may still apply the write, even much later.
  unknown("deadline", { kind: "deadline" }),
  unknown("client-closed", { kind: "closed" }),
  // Nobody listens, so nothing was sent.
  refused("connection-refused", { kind: "failure", stage: "connecting", codes: ["ECONNREFUSED"] }),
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
  unknown("connection-lost", { kind: "failure", stage: "sent" }),
];

export function fitsNoAnswer(pattern: NoAnswerPattern, came: NoAnswer): boolean {
  if (pattern.kind !== "failure") return came.kind === pattern.kind;
  return (
    came.kind === "failure" &&
    came.stage === pattern.stage &&
    (pattern.codes === undefined || pattern.codes.includes(came.code))
  );
}

export function rowOfNoAnswer(came: NoAnswer): OutcomeRow<NoAnswerPattern> {
  return firstRow(NO_ANSWER_ROWS, (pattern) => fitsNoAnswer(pattern, came));
}
