import type { Attempt, StoreClient } from "../system/index.ts";
import type { FaultContext } from "./define-fault.ts";
import { membersOf, type ChosenTargets } from "./targets.ts";

/** Below etcd's default `--max-request-bytes` (1.5 MiB), even in base64. */
export const LARGE_VALUE_BYTES: number = 512 * 1024;
/** A large write can take seconds on a shared disk. */
export const LARGE_VALUE_WITHIN_MS = 30_000;

const LARGE_VALUE = "x".repeat(LARGE_VALUE_BYTES);

/** Writes one large value to fill the database and the log. */
export async function putLargeValue(client: StoreClient, key: number): Promise<Attempt> {
  return client.put(largeKey(key), LARGE_VALUE);
}

/** A key outside the workload's range. */
export function largeKey(key: number): string {
  return `drillbook/fill/${key}`;
}

/** Writes replicate, so they affect every database. */
export function allDatabases({ cluster }: FaultContext): ChosenTargets {
  return { nodes: membersOf(cluster), chosen: "all members hold the same data" };
}
