/** Fills a Kubernetes cluster with ConfigMaps and Secrets. Each object follows from its index, so no list is kept. */
import { createHash } from "node:crypto";
import { DrillError, waitUntil, type RunContext } from "../../core/index.ts";
import { settleAllOrThrow, type ApiReply, type ApiRequest } from "../store/index.ts";
import { hasFeature } from "./features.ts";
import type { Platform } from "./platform.ts";

export const GENERATED_NAMESPACE = "drillbook-data";
/** Every generated object has this label, so that a listing can leave them out. */
export const GENERATED_LABEL = "drillbook/generated";

/** With its metadata, an object fills two pages of etcd's database. */
const VALUE_BYTES = 7600;
const STORED_BYTES = 8192;
const NAME_PREFIX = "generated-";
const WRITER_COUNT = 16;
/** The user's admission webhook may still be starting. */
const CREATE_WITHIN_MS = 120_000;
const PAUSE_MS = 500;

interface GeneratedObject {
  readonly resource: "configmaps" | "secrets";
  readonly name: string;
}

/** How many objects give the database the size that the platform asks for. */
export function generatedObjectCountOf(platform: Platform): number {
  const { gigabytes = 0 } = platform.data ?? {};
  return hasFeature(platform, "kubeadm") ? Math.ceil((gigabytes * 1e9) / STORED_BYTES) : 0;
}

export function generatedObjectAt(index: number): GeneratedObject {
  return { resource: index % 2 === 0 ? "configmaps" : "secrets", name: NAME_PREFIX + index };
}

/** Undefined for any other object, such as the ConfigMap that Kubernetes adds to each namespace. */
export function indexOfGenerated({ name, resource }: GeneratedObject): number | undefined {
  const index = Number(name.slice(NAME_PREFIX.length));
  if (!Number.isInteger(index) || index < 0) return undefined;

  const generated = generatedObjectAt(index);
  return generated.name === name && generated.resource === resource ? index : undefined;
}

/** The object's `data`. It looks random, so that a compressed backup does not shrink to nothing. */
export function generatedDataOf({ name, resource }: GeneratedObject): Readonly<Record<string, string>> {
  // The API server decodes a Secret's base64, but stores a ConfigMap's as it is.
  const outputLength = resource === "secrets" ? VALUE_BYTES : VALUE_BYTES * 0.75;
  return { value: createHash("shake128", { outputLength }).update(name).digest("base64") };
}

/** @throws DrillError `environment` if the API keeps refusing an object. */
export async function generateObjects(
  call: (request: ApiRequest) => Promise<ApiReply>,
  count: number,
  run: RunContext,
): Promise<void> {
  let nextIndex = 0;
  let hasFailed = false;

  const create = async (path: string, body: object): Promise<void> => {
    let reply: ApiReply | undefined;
    const exists = async (): Promise<boolean> => {
      run.signal.throwIfAborted();
      reply = await call({ method: "POST", path, body });
      // An attempt that got no reply may have created it.
      return reply.status === 201 || reply.status === 409;
    };
    if (await waitUntil(run, CREATE_WITHIN_MS, exists, PAUSE_MS)) return;

    hasFailed = true;
    const { message = reply?.body } = Object(reply?.body) as { message?: string };
    throw new DrillError("environment", "provision", `cannot write the generated data: ${String(message)}`);
  };

  const writeRemaining = async (): Promise<void> => {
    while (nextIndex < count) {
      if (hasFailed) return;

      const object = generatedObjectAt(nextIndex++);
      const metadata = { name: object.name, labels: { [GENERATED_LABEL]: "true" } };
      const path = `/api/v1/namespaces/${GENERATED_NAMESPACE}/${object.resource}`;
      await create(path, { metadata, data: generatedDataOf(object) });
    }
  };

  await create("/api/v1/namespaces", { metadata: { name: GENERATED_NAMESPACE } });
  await settleAllOrThrow(Array.from({ length: WRITER_COUNT }, writeRemaining));
}
