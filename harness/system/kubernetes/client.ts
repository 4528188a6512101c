/** Client for one API server. It never retries (laws 5 and 6). */
import { PatchStrategy, type V1PodTemplate } from "@kubernetes/client-node";
import { NOT_THERE } from "../../ledger/index.ts";
import type { Attempt, StoreClient } from "../cluster.ts";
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
import type { Api, Reply } from "./api.ts";
import { NAMESPACE, objectNameOf, objectOf, RESOURCE, storedIn } from "./object.ts";

const FIELD_MANAGER = "drillbook";

export function objectClient(api: Api, timeoutMs: number): StoreClient {
  return {
    // Server-side apply is the only upsert. Repeating a value would create no revision.
    put: async (key, value) => {
      const body = objectOf(key, value);
      const target = { name: objectNameOf(key), namespace: NAMESPACE, fieldManager: FIELD_MANAGER, force: true };
      return writeAttempt(
        await api.call(async (core) => core.patchNamespacedPodTemplate({ ...target, body }), {
          timeoutMs,
          contentType: PatchStrategy.ServerSideApply,
        }),
      );
    },
    delete: async (key) => {
      const target = { name: objectNameOf(key), namespace: NAMESPACE };
      return writeAttempt(await api.call(async (core) => core.deleteNamespacedPodTemplate(target), { timeoutMs }));
    },
    // Without a resourceVersion, this is a quorum read from etcd.
    get: async (key) => read(api, key, { timeoutMs }),
    getLocal: async (key) => readCached(api, key, timeoutMs),
    transact: async () => {
      throw new RangeError("this store lacks transactions, and whoever asks must know");
    },
    [Symbol.asyncDispose]: async () => api[Symbol.dispose](),
  };
}

export async function readCached(api: Api, key: string, timeoutMs: number): Promise<Attempt> {
  return read(api, key, { timeoutMs, query: { resourceVersion: "0" } });
}

async function read(api: Api, key: string, options: Parameters<Api["call"]>[1]): Promise<Attempt> {
  const target = { name: objectNameOf(key), namespace: NAMESPACE };
  return readAttempt(await api.call(async (core) => core.readNamespacedPodTemplate(target), options), target.name);
}

/** A write is acknowledged only by an answer that names its revision. */
export function writeAttempt(reply: Reply<V1PodTemplate>): Attempt {
  const stored = reply.kind === "answer" ? storedIn(reply.body) : null;
  if (stored === null) return notAcknowledged(rowOf(reply));
  return acknowledged(stored.revision);
}

export function readAttempt(reply: Reply<V1PodTemplate>, name: string): Attempt {
  const isAbsent =
    reply.kind === "refusal" && reply.code === 404 && reply.about?.resource === RESOURCE && reply.about.name === name;
  if (isAbsent) return acknowledged(null);
  const stored = reply.kind === "answer" ? storedIn(reply.body) : null;
  if (stored === null) return notAcknowledged(rowOf(reply));
  return acknowledged(stored.revision, stored.value);
}

// Classifies failed API writes (law 6); the first match wins. A write is one etcd transaction (apiserver,
// pkg/storage/etcd3/store.go) that is never sent twice (etcd client/v3/retry.go, `nonRepeatable`). So only errors
// raised before that transaction are `refused`.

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
      // Also covers responses that lack a required field.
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
