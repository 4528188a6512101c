/**
 * Removes a member, then kills and restarts the others. Some etcd versions panic when they replay the removal
 * (etcd-io/etcd#13466).
 */
import { dirname } from "node:path";
import {
  defineFault,
  probes,
  steps,
  type ChosenTargets,
  type ClusterNode,
  type ClusterRun,
  type Fault,
  type FaultContext,
  type Probe,
} from "drillbook";

export interface RemovedThenRestartedOptions {
  /** The node whose member is removed. */
  readonly remove: string;
  /** Whether the remaining members are expected to panic at each start. If false, they recover by themselves. */
  readonly othersPanic: boolean;
}

interface RemovalTargets extends ChosenTargets {
  readonly removed: ClusterNode;
  readonly memberId: string;
  readonly others: readonly ClusterNode[];
}

/**
 * Removes one member with etcdctl, then kills the others (SIGKILL) between two backend commits and restarts them.
 *
 * At startup, etcd replays the log from the last snapshot. For the removal to be replayed, the injection begins right
 * after a snapshot and must end before the next one. The removal must also be in the database file by then.
 */
export function removedThenRestarted({ othersPanic, remove: nodeToRemove }: RemovedThenRestartedOptions): Fault {
  return defineFault<RemovalTargets>({
    id: "remove-member-then-restart-the-others",
    effect: `the member of ${nodeToRemove} is removed, then the others are killed between two commits of their databases and started again${othersPanic ? ", and panic" : ""}`,
    choose: (context) => {
      const { nodes } = context.cluster;
      const memberId = steps.memberIdOf(nodeToRemove, context);
      const removed = nodes.find(({ name }) => name === nodeToRemove) as ClusterNode;
      const rationaleText = `${nodeToRemove} is named by the scenario; the others are all that are left`;
      return { nodes, rationale: rationaleText, removed, memberId, others: nodes.filter((node) => node !== removed) };
    },
    blastRadius: ({ memberId, others }) => [
      `${nodeToRemove}: removes its member ${memberId} from the cluster`,
      ...others.map(({ name, process }) => `${name}: pauses, kills and starts ${process}`),
    ],
    waitToInject: async ({ others }, context) => waitForNextSnapshots(others, context),
    inject: async ({ memberId, others, removed }, context) => {
      using clients = steps.countWorkloadWrites(context);
      const oldSnapshots = await newestSnapshotNames(others);
      await steps.removeMember(removed, memberId, context);
      // Wait for the removed member to exit first. It can only learn of its removal while the others are running.
      if (!(await steps.waitForExit(removed, context.run))) {
        const limitText = steps.formatMs(steps.EXIT_TIMEOUT_MS);
        throw steps.injectionError(`the member of ${nodeToRemove} was removed and has not ended within ${limitText}`);
      }
      await killBetweenCommits(others, { ...context, clients });
      const newSnapshots = await newestSnapshotNames(others);
      const nodesWithNewSnapshot = others
        .filter((_, index) => newSnapshots[index] !== oldSnapshots[index])
        .map(({ name }) => name);
      if (nodesWithNewSnapshot.length > 0) {
        throw steps.injectionError(
          `${nodesWithNewSnapshot.join(", ")} took a snapshot of the raft log after the removal, so that it is not applied again: the injection took too long for the drill's --snapshot-count. Run it again.`,
        );
      }
      await steps.startAll(others);
    },
    symptoms: {
      "removed-member-does-not-listen": async ({ removed }, context) =>
        probes.eventually(context, SYMPTOM_TIMEOUT_MS, async () =>
          probes.refusesConnections("clientUrl")({ nodes: [removed] }, context),
        ),
      "others-apply-the-removal-again": probeLoggedAfterRestart(REPLAY_LINES),
      ...(othersPanic && { "others-panic": probeLoggedAfterRestart([PANIC_MESSAGE]) }),
    },
  });
}

/**
 * The timeout for the next snapshot. etcd takes one every `--snapshot-count` entries (here a few thousand), and a drill
 * writes 80 to a few hundred entries per second.
 */
const SNAPSHOT_TIMEOUT_MS = 120_000;
const POLL_EVERY_MS = 200;

/**
 * Waits until each member has taken another snapshot.
 * @throws on timeout, which means that `--snapshot-count` is too high.
 */
async function waitForNextSnapshots(nodes: readonly ClusterNode[], { run }: FaultContext): Promise<void> {
  const oldSnapshots = await newestSnapshotNames(nodes);
  const allSnapshotted = async (): Promise<boolean> =>
    (await newestSnapshotNames(nodes)).every((name, index) => name !== oldSnapshots[index]);
  if (await steps.waitUntil(run, SNAPSHOT_TIMEOUT_MS, allSnapshotted, POLL_EVERY_MS)) return;
  throw new Error("the members take no raft snapshots: lower --snapshot-count");
}

/** Finds each member's newest snapshot. Names are term and index in hex (server/etcdserver/api/snap/snapshotter.go). */
async function newestSnapshotNames(nodes: readonly ClusterNode[]): Promise<readonly (string | undefined)[]> {
  const folderListings = nodes.map((node) => node.machine.disk.list(dirname(steps.databaseFileOf(node))));
  return folderListings.map((names) => names.toSorted().findLast((name) => name.endsWith(".snap")));
}

/** etcd 3.5.0 to 3.7.3 logs this message once per start (server/embed/etcd.go, StartEtcd). */
const STARTUP_MESSAGE = "starting an etcd server";
/** etcd's panic message, from removePeer in server/etcdserver/api/rafthttp/transport.go. */
const PANIC_MESSAGE = "unexpected removal of unknown remote peer";
/**
 * What etcd logs when it replays a member removal: the panic in 3.5.0, "removed ..." in 3.5.21, and "skipped ..." in
 * 3.6.14 and 3.7.3.
 */
const REPLAY_LINES: readonly string[] = [PANIC_MESSAGE, "removed remote peer", "skipped removing already removed peer"];

/** How long to wait for the log messages. Replaying the WAL takes a few seconds on a busy host. */
const SYMPTOM_TIMEOUT_MS = 6000;

/** Checks that each remaining member logged one of these messages after a restart. */
function probeLoggedAfterRestart(messages: readonly string[]): Probe<RemovalTargets> {
  const logProbe = probes.onEveryNode(async (node) => {
    const restarts = (await steps.readLog(node)).split(STARTUP_MESSAGE).slice(2);
    const match = messages.find((message) => restarts.some((log) => log.includes(message)));
    return { seen: match !== undefined, detail: `${match ?? "no such message"} after ${restarts.length} restarts` };
  });
  return async ({ others }, context) =>
    probes.eventually(context, SYMPTOM_TIMEOUT_MS, async () => logProbe({ nodes: others }, context));
}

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

export interface KillContext extends ClusterRun {
  readonly clients: steps.WorkloadWriteCounter;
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
  for (const deadlineMs = run.clock.nowMs() + KILL_ATTEMPTS_TIMEOUT_MS; run.clock.nowMs() < deadlineMs;) {
    await drainBacklog(members, options);
    if (await pauseBetweenCommits(members, options)) return steps.killAll(members);
    await steps.signalAll(members, "SIGCONT");
  }
  throw steps.injectionError(
    `within ${steps.formatMs(KILL_ATTEMPTS_TIMEOUT_MS)} there was no instant at which ${UNFLUSHED_PUTS} acknowledged puts were in no database file: the members commit too often, or the machine is too busy`,
  );
}

/** Pauses all members. Returns whether they stopped between commits. */
async function pauseBetweenCommits(members: readonly ClusterNode[], options: KillContext): Promise<boolean> {
  const { clock, signal } = options.run;
  await steps.signalAll(members, "SIGSTOP");
  const flushedMembers: FlushedMember[] = [];
  for (const member of members) {
    const result = await runUntilFlushed(member, options);
    if (result === null) return false;
    flushedMembers.push(result);
  }
  await clock.sleep(MIN_PAUSE_MS, signal);
  await steps.signalAll(members, "SIGCONT");
  const hasUnflushedPuts = await awaitUnflushedPuts(flushedMembers, options);
  await steps.signalAll(members, "SIGSTOP");
  await clock.sleep(SETTLE_AFTER_SIGSTOP_MS, signal);
  if (!hasUnflushedPuts) return false;
  for (const { member, revision, flushMtimeNs } of flushedMembers) {
    if ((await dbMtimeNs(member)) !== flushMtimeNs || (await revisionOnDisk(member, options)) !== revision) {
      return false;
    }
  }
  return true;
}

/** Resumes one paused member to flush its database, then pauses it. Null if it keeps writing or has no revision. */
async function runUntilFlushed(member: ClusterNode, { cluster, run }: KillContext): Promise<FlushedMember | null> {
  await steps.signalAll([member], "SIGCONT");
  await run.clock.sleep(RUN_ALONE_FOR_MS, run.signal);
  const flushMtimeNs = await dbMtimeNs(member);
  await run.clock.sleep(IDLE_AFTER_MS, run.signal);
  const { revision } = await cluster.status(member.name, { timeoutMs: REQUEST_TIMEOUT_MS });
  await steps.signalAll([member], "SIGSTOP");
  await run.clock.sleep(SETTLE_AFTER_SIGSTOP_MS, run.signal);
  if (revision === null || (await dbMtimeNs(member)) !== flushMtimeNs) return null;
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
  return steps.waitUntil(
    run,
    PUTS_TIMEOUT_MS,
    () => clients.putsAfter(maxRevision) >= UNFLUSHED_PUTS,
    PUT_COUNT_POLL_MS,
  );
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
async function drainBacklog(members: readonly ClusterNode[], { cluster, run }: ClusterRun): Promise<void> {
  await using connections = new AsyncDisposableStack();
  const clients = members.map(({ name }) => connections.use(cluster.openClient(name, { timeoutMs: PUT_TIMEOUT_MS })));
  let fastWriteStreak = 0;
  let reason = `slower than ${steps.formatMs(FAST_WRITE_MS)}`;
  const isDrained = await steps.waitUntil(run, BACKLOG_WAIT_MS, async () => {
    const sentAtMs = run.clock.nowMs();
    const attempts = await Promise.all(clients.map(async (client) => client.put(SCRATCH_KEY, run.runId)));
    const failure = attempts.find(({ outcome }) => outcome !== "acknowledged");
    reason = failure?.reason ?? reason;
    fastWriteStreak = failure === undefined && run.clock.nowMs() - sentAtMs <= FAST_WRITE_MS ? fastWriteStreak + 1 : 0;
    return fastWriteStreak === REQUIRED_FAST_WRITE_STREAK;
  });
  if (isDrained) return;
  const names = members.map(({ name }) => name).join(" and ");
  throw steps.injectionError(
    `${names} do not take ${REQUIRED_FAST_WRITE_STREAK} writes in a row within ${steps.formatMs(BACKLOG_WAIT_MS)}: ${reason}`,
  );
}

/**
 * Returns the database file's mtime, which changes with each backend commit (every 100 ms, see `batchInterval` in
 * server/storage/backend/backend.go).
 */
async function dbMtimeNs(node: ClusterNode): Promise<bigint> {
  return node.machine.disk.stat(steps.databaseFileOf(node)).modifiedAtUnixNs;
}

/** The timeout for reading the database's revision, which takes about a second on a busy host. */
const READ_TIMEOUT_MS = 30_000;

/**
 * The database file's revision, read from a copy because the member locks the file. The member must not write meanwhile.
 * @throws DrillError `environment` if it cannot be read.
 */
async function revisionOnDisk(node: ClusterNode, options: ClusterRun): Promise<bigint> {
  const { workstation } = options.cluster;
  const copyPath = `/database-of-${node.name}`;
  await workstation.disk.write(copyPath, await node.machine.disk.readBytes(steps.databaseFileOf(node)));
  const output = await steps.onWorkstation(
    options,
    `etcdutl snapshot status ${copyPath} --write-out=json`,
    READ_TIMEOUT_MS,
  );
  await workstation.disk.remove(copyPath);
  // Avoid JSON.parse, because a revision may exceed 2^53.
  const revision = /"revision":\s*(\d+)/.exec(output)?.[1];
  if (revision !== undefined) return BigInt(revision);
  throw steps.injectionError(`the database file of ${node.name} has no readable revision: ${output}`);
}
