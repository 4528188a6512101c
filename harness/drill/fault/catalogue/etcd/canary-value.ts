/** A known value in an etcd database, to be corrupted and then read back. */
import { hostNameOf, waitUntil } from "../../../../core/index.ts";
import type { ClusterNode } from "../../../../sandbox/store/index.ts";
import type { ClusterRun, Observation, ProbeContext } from "../../fault.ts";
import { databaseFileOf, readMemberFile } from "../member-files.ts";
import { REPLY_TIMEOUT_MS } from "../../probes.ts";
import { injectionError } from "../../steps.ts";
import { statusesOf } from "../../targets.ts";

/** A value that was written and acknowledged before anything was damaged. */
export interface CanaryValue {
  readonly node: string;
  readonly key: string;
  readonly value: string;
  readonly revision: string;
}

/** The timeout for a write to reach the database file. etcd commits every 100 ms (server/storage/backend). */
const COMMIT_TIMEOUT_MS = 5000;
const WRITE_TIMEOUT_MS = 1000;

/**
 * Writes the value that will be corrupted, and waits until it is committed to the database file. Finding the value in
 * the file does not prove that, because bbolt writes the meta page last (tx.go, Commit). So this also writes a second
 * key and waits until that appears in the file.
 * @throws DrillError `environment` if a write fails or does not reach the file in time.
 */
export async function writeCanary(node: ClusterNode, { cluster, run }: ClusterRun): Promise<CanaryValue> {
  const key = "drillbook/damage/value";
  // Make the value unique, so that stale copies of an earlier value in the file do not match.
  const uniqueTag = `${run.runId}, planted at ${run.clock.nowMs()}`;
  const value = `value of ${uniqueTag}, that is to be changed`;

  const writeAndAwaitCommit = async (targetKey: string, text: string): Promise<string> => {
    await using client = cluster.openClient(node.name, { timeoutMs: WRITE_TIMEOUT_MS });
    const { outcome, revision, reason } = await client.put(targetKey, text);
    if (outcome !== "acknowledged" || revision === null) {
      throw injectionError(`the value that was to be damaged could not be written: ${reason ?? outcome}`);
    }

    const file = databaseFileOf(node);
    const isInFile = async (): Promise<boolean> => (await readMemberFile(node, file)).includes(text);
    if (await waitUntil(run, COMMIT_TIMEOUT_MS, isInFile)) return revision;

    throw injectionError(`${file} did not hold the value that was written to ${node.name}`);
  };

  const revision = await writeAndAwaitCommit(key, value);
  await writeAndAwaitCommit("drillbook/damage/after", `written after that of ${uniqueTag}`);

  return { node: node.name, key, value, revision };
}

/** Checks with a local read whether the member serves a corrupted value. Nothing else writes this key. */
export async function probeValueDiffers(
  { key, node, value }: CanaryValue,
  { cluster, run }: ProbeContext,
): Promise<Observation> {
  const host = hostNameOf(run, node);
  await using client = cluster.openClient(node, { timeoutMs: REPLY_TIMEOUT_MS });
  const read = await client.getLocal(key);
  if (read.value === null) return { seen: null, detail: `${host} returns no value for ${key}` };

  const seen = read.value !== value;
  return { seen, detail: `${host} serves ${seen ? "another value" : "the value"} of ${key}` };
}

/** Checks that the damaged member's data hash differs from all the others', at the corrupted value's revision. */
export async function probeHashDiffers(
  { node: target, revision }: CanaryValue,
  context: ProbeContext,
): Promise<Observation> {
  const statuses = await statusesOf(context.cluster.nodes, context, { hashAtRevision: revision });
  const hashes = statuses.flatMap(({ node, stateHash }) =>
    stateHash?.revision === revision ? [{ node, text: `${stateHash.hash}/${stateHash.compactRevision}` }] : [],
  );

  const detail = `at revision ${revision}`;
  const hashList = hashes.map(({ node, text }) => `${node}: ${text}`).join(", ");
  const targetHash = hashes.find(({ node }) => node === target);
  const peerHashes = new Set(hashes.filter((entry) => entry !== targetHash).map(({ text }) => text));

  if (targetHash === undefined || peerHashes.size !== 1) {
    return { seen: null, detail: `hashes ${detail} cannot be compared: ${hashList}` };
  }

  return { seen: !peerHashes.has(targetHash.text), detail: `hashes ${detail}: ${hashList}` };
}
