/** Client for one API server. It never retries. */
import { PatchStrategy, type CoreV1Api, type V1PodTemplate } from "@kubernetes/client-node";
import { KEY_NOT_FOUND, UNAUTHENTICATED, UNKNOWN_AUTHORITY } from "../../../ledger/index.ts";
import type { Attempt, StoreClient } from "../store.ts";
import {
  acknowledged,
  classify,
  failureMatcher,
  notAcknowledged,
  refused,
  TRANSPORT_FAILURES,
  unknown,
  type Failure,
  type OutcomeRule,
} from "../outcomes.ts";
import type { Api, CallOptions, KubernetesReply } from "./api.ts";
import { NAMESPACE, objectNameOf, podTemplateOf, RESOURCE, parseObject } from "./object.ts";

export function objectClient(api: Api, timeoutMs: number): StoreClient {
  return {
    // Use server-side apply, the API's only call that creates or updates. An unchanged value creates no revision.
    put: async (key, value) => {
      const patchOptions = { name: objectNameOf(key), namespace: NAMESPACE, fieldManager: "drillbook", force: true };
      const applyObject = async (core: CoreV1Api) =>
        core.patchNamespacedPodTemplate({ ...patchOptions, body: podTemplateOf(key, value) });
      const reply = await api.call(applyObject, { timeoutMs, contentType: PatchStrategy.ServerSideApply });
      return parseWrite(reply);
    },
    delete: async (key) => {
      const target = { name: objectNameOf(key), namespace: NAMESPACE };
      const reply = await api.call(async (core) => core.deleteNamespacedPodTemplate(target), { timeoutMs });
      return parseWrite(reply);
    },
    // A read without a resourceVersion is a quorum read from etcd.
    get: async (key) => readObject(api, key, { timeoutMs }),
    getLocal: async (key) => readObject(api, key, { timeoutMs, query: { resourceVersion: "0" } }),
    transact: async () => {
      throw new RangeError("this store lacks transactions");
    },
    [Symbol.asyncDispose]: async () => api[Symbol.dispose](),
  };
}

async function readObject(api: Api, key: string, options: CallOptions): Promise<Attempt> {
  const target = { name: objectNameOf(key), namespace: NAMESPACE };
  const reply = await api.call(async (core) => core.readNamespacedPodTemplate(target), options);
  return parseRead(reply, target.name);
}

/** Interprets the API's reply to a write. The write counts as acknowledged only if the reply has a revision. */
export function parseWrite(reply: KubernetesReply<V1PodTemplate>): Attempt {
  const storedObject = reply.kind === "answer" ? parseObject(reply.body) : null;
  if (storedObject === null) return notAcknowledged(failureOf(reply));
  return acknowledged(storedObject.revision);
}

export function parseRead(reply: KubernetesReply<V1PodTemplate>, name: string): Attempt {
  if (missingObjectName(reply) === name) return acknowledged(null);
  const storedObject = reply.kind === "answer" ? parseObject(reply.body) : null;
  if (storedObject === null) return notAcknowledged(failureOf(reply));
  return acknowledged(storedObject.revision, storedObject.value);
}

// Classifies failed API writes; the first match wins. A write is one etcd transaction (apiserver,
// pkg/storage/etcd3/store.go) that is never sent twice (etcd client/v3/retry.go, `nonRepeatable`). So only errors
// raised before that transaction are `refused`.

function statusMatcher(...codes: readonly number[]): (reply: KubernetesReply<unknown>) => boolean {
  return (reply) => reply.kind === "refusal" && codes.includes(reply.code);
}

/** The name of the object, if the server reports it as missing. */
function missingObjectName(reply: KubernetesReply<unknown>): string | null {
  return reply.kind === "refusal" && reply.code === 404 && reply.target?.resource === RESOURCE
    ? reply.target.name
    : null;
}

/** Which one Node reports depends on the server's chain and the CAs' names (https://nodejs.org/api/tls.html#x509-certificate-error-codes). */
const UNKNOWN_AUTHORITY_CODES = [
  "UNABLE_TO_VERIFY_LEAF_SIGNATURE",
  "CERT_SIGNATURE_FAILURE",
  "SELF_SIGNED_CERT_IN_CHAIN",
  "UNABLE_TO_GET_ISSUER_CERT_LOCALLY",
];

/** Maps the API's status codes to outcomes (apimachinery, pkg/api/errors/errors.go). */
export const OUTCOME_TABLE: readonly OutcomeRule<KubernetesReply<unknown>>[] = [
  refused(UNKNOWN_AUTHORITY, failureMatcher("handshake", ...UNKNOWN_AUTHORITY_CODES)),
  ...TRANSPORT_FAILURES,
  // A successful reply (kind `answer`) reaches this table only if it lacks a required field.
  unknown("unreadable-answer", ({ kind }) => kind === "unreadable" || kind === "answer"),
  // The object to delete did not exist.
  refused(KEY_NOT_FOUND, (reply) => missingObjectName(reply) !== null),
  // Unknown path or namespace. Both are checked before the write.
  refused("nobody-handles-it", statusMatcher(404)),
  // The request is malformed, so no server can apply it.
  refused("invalid", statusMatcher(400, 405, 413, 415, 422)),
  refused(UNAUTHENTICATED, statusMatcher(401)),
  // Authorization and admission come before the write.
  refused("permission-denied", statusMatcher(403)),
  // The server rejects the request before handling it (apiserver, pkg/server/filters).
  refused("too-many-requests", statusMatcher(429)),
  // The server retries a patch internally and reports only the last attempt, so an earlier one may have applied.
  unknown("conflict", statusMatcher(409)),
  // The API server timed out while waiting for etcd or for the request to finish.
  unknown("server-deadline", statusMatcher(504)),
  // A 503 does not prove that the write was not applied.
  unknown("unavailable", statusMatcher(503)),
  // The server reports etcd errors, such as a timeout or a leader change, as 500.
  unknown("server-error", statusMatcher(500)),
];

export const failureOf = (reply: KubernetesReply<unknown>): Failure => classify(OUTCOME_TABLE, reply);
