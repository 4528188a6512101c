/** Kills etcd members at an instant when their latest writes are only in the WAL. */
import { waitUntil, type ClusterNode } from "drillbook";
import { injectionError, killAll, signalAll, type FaultContext } from "drillbook/extend";

/**
 * How many acknowledged puts must be missing from every database file. The workload overwrites about half its keys
 * within 30 s, which hides a loss. The chance that it overwrites all 20 is one in a million.
 */
const UNFLUSHED_PUTS = 20;

/** The time limit for all attempts to kill the members between commits. Each attempt takes about 2 s. */
const KILL_ATTEMPTS_TIMEOUT_MS = 60_000;

/** How long a member runs while the others are paused. It applies its backlog and commits its backend within 100 ms. */
const RUN_ALONE_FOR_MS = 130;
/** A member is idle if it commits nothing for this long. Short, as clients of paused members time out after 1 s. */
const IDLE_AFTER_MS = 50;
/** The minimum time in SIGSTOP. It exceeds etcd's commit interval, so the next commit comes 100 ms after resuming. */
const MIN_PAUSE_MS = 110;
/** How long to wait after SIGSTOP, because a disk write in progress still completes. */
const SETTLE_AFTER_SIGSTOP_MS = 20;

/** How long to wait for enough puts that are acknowledged but not yet flushed to any member's database file. */
const PUTS_TIMEOUT_MS = 1000;
const PUT_COUNT_POLL_MS = 5;

const REQUEST_TIMEOUT_MS = 500;
/** The key that this fault writes. The workload does not use it. */
const SCRATCH_KEY = "drillbook/fault/between-commits";

export interface KillContext extends Pick<FaultContext, "cluster" | "run" | "workstation"> {
  readonly clients: ReturnType<FaultContext["countWrites"]>;
}

/** A member that has committed all its writes to the database file, with the file's mtime at that point. */
interface FlushedMember {
  readonly member: ClusterNode;
  readonly revision: bigint;
  readonly flushMtimeNs: bigint;
}

/**
 * Kills the members between two backend commits, so that some acknowledged writes are in the WAL but in no database
 * file. A random instant would not guarantee that on a busy host. First, each member commits while the others are
 * paused. This avoids a different bug in 3.5.0 to 3.5.2, where a commit during a write can store the index without the
 * data (etcd-io/etcd#13766).
 * @throws DrillError `environment` on timeout.
 */
export async function killBetweenCommits(members: readonly ClusterNode[], options: KillContext): Promise<void> {
  const { run } = options;
  const deadlineMs = run.clock.nowMs() + KILL_ATTEMPTS_TIMEOUT_MS;

  while (run.clock.nowMs() < deadlineMs) {
    await drainBacklog(members, options);
    if (await pauseBetweenCommits(members, options)) return killAll(members);

    await signalAll(members, "SIGCONT");
  }

  throw injectionError(
    `within ${KILL_ATTEMPTS_TIMEOUT_MS / 1000} s there was no instant at which ${UNFLUSHED_PUTS} acknowledged puts were in no database file: the members commit too often, or the machine is too busy`,
  );
}

/** Pauses all members. Returns whether they stopped between commits. */
async function pauseBetweenCommits(members: readonly ClusterNode[], options: KillContext): Promise<boolean> {
  const { clock, signal } = options.run;
  await signalAll(members, "SIGSTOP");
  const flushedMembers: FlushedMember[] = [];

  for (const member of members) {
    const result = await runUntilFlushed(member, options);
    if (result === null) return false;

    flushedMembers.push(result);
  }

  await clock.sleep(MIN_PAUSE_MS, signal);
  await signalAll(members, "SIGCONT");
  const hasUnflushedPuts = await awaitUnflushedPuts(flushedMembers, options);

  await signalAll(members, "SIGSTOP");
  await clock.sleep(SETTLE_AFTER_SIGSTOP_MS, signal);
  if (!hasUnflushedPuts) return false;

  for (const { member, revision, flushMtimeNs } of flushedMembers) {
    if (dbMtimeNs(member) !== flushMtimeNs) return false;
    if ((await revisionOnDisk(member, options)) !== revision) return false;
  }

  return true;
}

/** Resumes one paused member to flush its database, then pauses it. Null if it keeps writing or has no revision. */
async function runUntilFlushed(member: ClusterNode, { cluster, run }: KillContext): Promise<FlushedMember | null> {
  await signalAll([member], "SIGCONT");
  await run.clock.sleep(RUN_ALONE_FOR_MS, run.signal);
  const flushMtimeNs = dbMtimeNs(member);

  await run.clock.sleep(IDLE_AFTER_MS, run.signal);
  const { revision } = await cluster.status(member.name, { timeoutMs: REQUEST_TIMEOUT_MS });
  await signalAll([member], "SIGSTOP");
  await run.clock.sleep(SETTLE_AFTER_SIGSTOP_MS, run.signal);
  if (revision === null || dbMtimeNs(member) !== flushMtimeNs) return null;

  return { member, revision: BigInt(revision), flushMtimeNs };
}

/** Waits for enough acknowledged puts that are in no database file yet. Without a workload, it makes one put itself. */
async function awaitUnflushedPuts(
  flushedMembers: readonly FlushedMember[],
  { clients, cluster, run }: KillContext,
): Promise<boolean> {
  const [first] = flushedMembers;
  if (first === undefined) return false;
  if (!clients.hasWorkload) {
    await using client = cluster.openClient(first.member.name, { timeoutMs: REQUEST_TIMEOUT_MS });
    return (await client.put(SCRATCH_KEY, run.runId)).outcome === "acknowledged";
  }

  const maxRevision = flushedMembers.reduce((max, { revision }) => (revision > max ? revision : max), first.revision);
  return waitUntil(run, PUTS_TIMEOUT_MS, () => clients.putsAfter(maxRevision) >= UNFLUSHED_PUTS, PUT_COUNT_POLL_MS);
}

/** A write that is slower than this indicates a backlog. Normal writes take tens of milliseconds at most. */
const FAST_WRITE_MS = 200;
const REQUIRED_FAST_WRITE_STREAK = 5;
const BACKLOG_WAIT_MS = 30_000;
const PUT_TIMEOUT_MS = 1000;

/**
 * Waits until the requests queued during a pause are done: several fast writes in a row through each member.
 * @throws DrillError `environment` on timeout.
 */
async function drainBacklog(members: readonly ClusterNode[], { cluster, run }: KillContext): Promise<void> {
  await using connections = new AsyncDisposableStack();
  const clients = members.map(({ name }) => connections.use(cluster.openClient(name, { timeoutMs: PUT_TIMEOUT_MS })));
  let fastWriteStreak = 0;
  let reason = `slower than ${FAST_WRITE_MS} ms`;

  const isDrained = await waitUntil(run, BACKLOG_WAIT_MS, async () => {
    const sentAtMs = run.clock.nowMs();
    const attempts = await Promise.all(clients.map(async (client) => client.put(SCRATCH_KEY, run.runId)));
    const failure = attempts.find(({ outcome }) => outcome !== "acknowledged");

    reason = failure?.reason ?? reason;

    const isFast = failure === undefined && run.clock.nowMs() - sentAtMs <= FAST_WRITE_MS;
    fastWriteStreak = isFast ? fastWriteStreak + 1 : 0;

    return fastWriteStreak === REQUIRED_FAST_WRITE_STREAK;
  });
  if (isDrained) return;

  const names = members.map(({ name }) => name).join(" and ");
  throw injectionError(
    `${names} do not take ${REQUIRED_FAST_WRITE_STREAK} writes in a row within ${BACKLOG_WAIT_MS / 1000} s: ${reason}`,
  );
}

/**
 * Returns the database file's mtime, which changes with each backend commit (every 100 ms, see `batchInterval` in
 * server/storage/backend/backend.go).
 */
function dbMtimeNs(node: ClusterNode): bigint {
  return node.disk.stat(databaseFileOf(node)).modifiedAtUnixNs;
}

/** The timeout for reading the database's revision, which takes about a second on a busy host. */
const READ_TIMEOUT = "30s";

/**
 * The database file's revision, read from a copy because the member locks the file. The member must not write meanwhile.
 * @throws DrillError `environment` if it cannot be read.
 */
async function revisionOnDisk(node: ClusterNode, { workstation }: KillContext): Promise<bigint> {
  const copyPath = `/database-of-${node.name}`;
  await workstation.write(copyPath, await node.disk.readBytes(databaseFileOf(node)));

  const output = await workstation.run(`etcdutl snapshot status ${copyPath} --write-out=json`, {
    timeout: READ_TIMEOUT,
  });

  await workstation.run(`rm ${copyPath}`);
  // Avoid JSON.parse, because a revision may exceed 2^53.
  const revision = /"revision":\s*(\d+)/.exec(output)?.[1];
  if (revision !== undefined) return BigInt(revision);

  throw injectionError(`the database file of ${node.name} has no readable revision: ${output}`);
}

/** The path of the member's database on its machine. */
export function databaseFileOf({ dataDir }: ClusterNode): string {
  return `${dataDir}/member/snap/db`;
}
