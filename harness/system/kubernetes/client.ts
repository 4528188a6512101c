/** Client for one API server. It never retries (laws 5 and 6). */
import { PatchStrategy, type V1PodTemplate } from "@kubernetes/client-node";
import type { Attempt, StoreClient } from "../cluster.ts";
import { acknowledged, notAcknowledged } from "../outcomes.ts";
import type { Api, Reply } from "./api.ts";
import { NAMESPACE, objectNameOf, objectOf, RESOURCE, storedIn } from "./object.ts";
import { rowOf } from "./outcome.ts";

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
