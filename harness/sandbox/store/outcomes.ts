/**
 * Classifies a failed write as `refused` (certainly not applied) or `unknown` (possibly applied). When in doubt it
 * chooses `unknown`, because a wrong `refused` could lead to a wrong verdict.
 */
import type { OperationOutcome } from "../../ledger/index.ts";
import type { Attempt } from "./store.ts";

/** How far a call got. The server can only have received the request in the stage `sent`. */
export type CallStage = "connecting" | "handshake" | "sent";

/** A call that got no complete reply. Clients return this instead of throwing. */
export type TransportFailure =
  | { readonly kind: "failure"; readonly stage: CallStage; readonly code: string }
  | { readonly kind: "deadline" }
  /** The harness closed the connection. */
  | { readonly kind: "closed" };

export interface Failure {
  readonly reason: string;
  readonly outcome: Exclude<OperationOutcome, "acknowledged">;
}

export interface OutcomeRule<Reply> extends Failure {
  readonly when: (reply: Reply) => boolean;
}

export function refused<Reply>(reason: string, when: (reply: Reply) => boolean): OutcomeRule<Reply> {
  return { reason, outcome: "refused", when };
}

export function unknown<Reply>(reason: string, when: (reply: Reply) => boolean): OutcomeRule<Reply> {
  return { reason, outcome: "unknown", when };
}

/** Returns the first rule that matches the reply. If none matches, the outcome is `unknown`. */
export function classify<Reply>(table: readonly OutcomeRule<Reply>[], reply: Reply): Failure {
  return table.find(({ when }) => when(reply)) ?? { reason: "other-error", outcome: "unknown" };
}

export function acknowledged(revision: string | null, value: string | null = null): Attempt {
  return { outcome: "acknowledged", revision, value, reason: null };
}

export function notAcknowledged({ outcome, reason }: Failure): Attempt {
  return { outcome, revision: null, value: null, reason };
}

type AnyReply = { readonly kind: string } | TransportFailure;

/** Matches a failure in this stage with one of the error codes, or with any if none is given. */
export function failureMatcher(stage: CallStage, ...codes: readonly string[]): (reply: AnyReply) => boolean {
  return (reply) => "stage" in reply && reply.stage === stage && (codes.length === 0 || codes.includes(reply.code));
}

/** The outcomes of network failures. Each client's `OUTCOME_TABLE` (etcd, dqlite, Kubernetes) starts with these. */
export const TRANSPORT_FAILURES: readonly OutcomeRule<AnyReply>[] = [
  // The member may still apply the write, even much later.
  unknown("deadline", ({ kind }) => kind === "deadline"),
  unknown("client-closed", ({ kind }) => kind === "closed"),
  // Without a connection, nothing was sent.
  refused("connection-refused", failureMatcher("connecting", "ECONNREFUSED")),
  refused("unreachable", failureMatcher("connecting", "EHOSTUNREACH", "ENETUNREACH", "EHOSTDOWN", "ENETDOWN")),
  refused("connect-failed", failureMatcher("connecting")),
  // No request is sent before the TLS handshake completes.
  refused("handshake-failed", failureMatcher("handshake")),
  // The request may have arrived.
  unknown("reset", failureMatcher("sent", "ECONNRESET", "EPIPE", "ERR_STREAM_PREMATURE_CLOSE")),
  unknown("connection-lost", failureMatcher("sent")),
];

/** Like `setTimeout`, but lets pending I/O run first, in case the reply arrived while the event loop was blocked. */
export function setDeadline(timeoutMs: number, onExpiry: () => void): Disposable {
  return setTimeout(() => setImmediate(onExpiry), timeoutMs);
}
