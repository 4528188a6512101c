/**
 * Sets etcd's database back to before its last raft snapshot. etcd then ends with the error that people report after
 * a power cut (etcd-io/etcd#11949, kubernetes/kubernetes#88574). From any later state it would replay its log.
 */
import { dirname } from "node:path";
import { formatMs, waitUntil } from "../../../../core/index.ts";
import { initialMembersOf, type ClusterNode } from "../../../../sandbox/store/index.ts";
import { FILLER_PREFIX, openMemberClient } from "../../client-writes.ts";
import type { FaultContext, Probe } from "../../fault.ts";
import { databaseFileOf, readMemberFile } from "../member-files.ts";
import { eventually, onEveryNode } from "../../probes.ts";
import { injectionError, readLog, signalAll } from "../../steps.ts";

const WRITES_PER_ROUND = 32;
const WRITE_TIMEOUT_MS = 5000;
const SNAPSHOT_TIMEOUT_MS = 180_000;
/** From a boot until the kubelet has started etcd, on a busy host. */
const START_TIMEOUT_MS = 90_000;

/** server/etcdserver/bootstrap.go, recoverSnapshot. */
const ETCD_ERROR = "failed to recover v3 backend from snapshot";
const ETCD_3_4_ERROR = "recovering backend from snapshot error";

/** The contents of a member's database file at an earlier time. */
export interface DatabaseCopy {
  readonly node: ClusterNode;
  readonly bytes: Buffer;
}

/** Copies each database, and writes until the copies are stale. @throws DrillError `environment` on timeout. */
export async function takeStaleCopies(context: FaultContext): Promise<readonly DatabaseCopy[]> {
  const members = initialMembersOf(context.cluster);

  // The copy of a running member's database could be torn.
  await signalAll(members, "SIGSTOP");
  const copies = await Promise.all(
    members.map(async (node) => ({ node, bytes: await readMemberFile(node, databaseFileOf(node)) })),
  );
  await signalAll(members, "SIGCONT");

  await writeUntilSnapshot(members, context);
  return copies;
}

/** Leaves the members paused, since they must not write again. */
export async function revertDatabases(copies: readonly DatabaseCopy[]): Promise<void> {
  const members = copies.map(({ node }) => node);

  await signalAll(members, "SIGSTOP");
  for (const { bytes, node } of copies) {
    await node.disk.overwrite(databaseFileOf(node), 0, bytes);
    await node.disk.truncate(databaseFileOf(node), bytes.length);
  }
}

async function writeUntilSnapshot(members: readonly ClusterNode[], { cluster, run }: FaultContext): Promise<void> {
  await using client = openMemberClient(cluster, members[0]?.name ?? "", WRITE_TIMEOUT_MS);
  const writeRound = async (): Promise<unknown> =>
    Promise.all(Array.from({ length: WRITES_PER_ROUND }, async () => client.put(`${FILLER_PREFIX}/0`, "")));

  // A snapshot that is under way may be no newer than the copy.
  await writeRound();
  const earlierSnapshots = members.map(lastSnapshotOf);

  const advance = async (): Promise<boolean> => {
    const haveSnapshots = members.every((node, index) => lastSnapshotOf(node) !== earlierSnapshots[index]);

    // One more round follows, because a snapshot counts only once the WAL lists it as committed.
    await writeRound();
    return haveSnapshots;
  };
  if (await waitUntil(run, SNAPSHOT_TIMEOUT_MS, advance, 1)) return;

  throw injectionError(`etcd took no raft snapshot in ${formatMs(SNAPSHOT_TIMEOUT_MS)}. Lower its --snapshot-count`);
}

function lastSnapshotOf(node: ClusterNode): string | undefined {
  const names = node.disk.list(dirname(databaseFileOf(node)));
  return names.toSorted().findLast((name) => name.endsWith(".snap"));
}

const logsError = onEveryNode(async (node, context) =>
  eventually(context, START_TIMEOUT_MS, async () => {
    const log = await readLog(node);
    const error = log.includes(ETCD_3_4_ERROR) ? ETCD_3_4_ERROR : ETCD_ERROR;

    const seen = log.includes(error);
    return { seen, detail: `etcd has ${seen ? "" : "not "}logged "${error}"` };
  }),
);

/** Checks that each member has refused to start on its database. */
export const membersRejectDatabase: Probe = async (_targets, context) =>
  logsError({ nodes: initialMembersOf(context.cluster) }, context);
