import { readFile } from "node:fs/promises";
import type { ClusterNode } from "../system/index.ts";
import type { FaultContext } from "./define-fault.ts";
import { databaseOf } from "./member-files.ts";
import { failed } from "./steps.ts";

/** A value that was written and acknowledged before anything was damaged. */
export interface PlantedValue {
  readonly key: string;
  readonly value: string;
  readonly revision: string;
}

/** etcd writes the database every 100 ms or 10,000 writes (server/storage/backend, defaultBatchInterval). */
const IN_DATABASE_WITHIN_MS = 5000;
const LOOK_EVERY_MS = 50;
const WRITE_TIMEOUT_MS = 1000;

/**
 * Writes a key outside the workload and waits until it is committed to the database file. bbolt writes the meta page last
 * (tx.go, Commit), so finding the value is not enough: a kill could roll it back. A second key in the file proves the first
 * commit.
 * @throws DrillError `environment` when it cannot be written, or is not in the file in time.
 */
export async function plantValue(
  node: ClusterNode,
  { cluster, run }: Pick<FaultContext, "cluster" | "run">,
): Promise<PlantedValue> {
  const key = "drillbook/damage/value";
  // Unique, so that remains of an earlier value do not match.
  const name = `${run.runId}, planted at ${run.clock.nowMs()}`;
  const value = `value of ${name}, that is to be changed`;
  const write = async (at: string, text: string): Promise<string> => {
    await using client = cluster.openClient(node.name, { timeoutMs: WRITE_TIMEOUT_MS });
    const { outcome, revision, reason } = await client.put(at, text);
    if (outcome !== "acknowledged" || revision === null)
      throw failed(`the value that was to be damaged could not be written: ${reason ?? outcome}`);
    await inFile(node, text, run);
    return revision;
  };
  const revision = await write(key, value);
  await write("drillbook/damage/after", `written after that of ${name}`);
  return { key, value, revision };
}

async function inFile(node: ClusterNode, text: string, { clock, signal }: FaultContext["run"]): Promise<void> {
  const file = databaseOf(node);
  const untilMs = clock.nowMs() + IN_DATABASE_WITHIN_MS;
  while (!(await readFile(file)).includes(text)) {
    if (clock.nowMs() > untilMs) throw failed(`${file} did not hold the value that was written to ${node.name}`);
    await clock.sleep(LOOK_EVERY_MS, signal);
  }
}
