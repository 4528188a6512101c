/**
 * Removes a member, then kills and restarts the others. Some etcd versions panic when they replay the removal
 * (etcd-io/etcd#13466).
 */
import { dirname } from "node:path";
import { waitUntil, type ClusterNode, type Fault } from "drillbook";
import {
  defineFault,
  eventually,
  injectionError,
  memberIdOf,
  onEveryNode,
  readLog,
  refusesConnections,
  removeMember,
  waitForExit,
  type ChosenTargets,
  type FaultContext,
  type Probe,
} from "drillbook/extend";
import { databaseFileOf, killBetweenCommits } from "./between-commits.ts";

export interface RemovedThenRestartedOptions {
  /** The node whose member is removed. */
  readonly targets: { readonly nodes: readonly [string] };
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
export function removedThenRestarted({ othersPanic, targets }: RemovedThenRestartedOptions): Fault {
  const [nodeToRemove] = targets.nodes;

  return defineFault<RemovalTargets>({
    id: "remove-member-then-restart-the-others",
    effect: `the member of ${nodeToRemove} is removed, then the others are killed between two commits of their databases and started again${othersPanic ? ", and panic" : ""}`,
    choose: (context) => {
      const { nodes } = context.cluster;
      const memberId = memberIdOf(nodeToRemove, context);
      const removed = nodes.find(({ name }) => name === nodeToRemove) as ClusterNode;
      const rationale = `${nodeToRemove} is named by the scenario; the others are all that are left`;

      return { nodes, rationale, removed, memberId, others: nodes.filter((node) => node !== removed) };
    },
    blastRadius: ({ memberId, others }) => [
      { node: nodeToRemove, effect: `removes its member ${memberId} from the cluster` },
      ...others.map(({ name, process }) => ({ node: name, effect: `pauses, kills and starts ${process}` })),
    ],
    waitToInject: async ({ others }, context) => waitForNextSnapshots(others, context),
    inject: removeAndRestart,
    symptoms: {
      "removed-member-does-not-listen": async ({ removed }, context) =>
        eventually(context, SYMPTOM_TIMEOUT_MS, async () =>
          refusesConnections("clientUrl")({ nodes: [removed] }, context),
        ),
      "others-apply-the-removal-again": probeLoggedAfterRestart(REPLAY_LINES),
      ...(othersPanic && { "others-panic": probeLoggedAfterRestart([PANIC_MESSAGE]) }),
    },
  });
}

async function removeAndRestart({ memberId, others, removed }: RemovalTargets, context: FaultContext): Promise<void> {
  using clients = context.countWrites();
  const oldSnapshots = newestSnapshotNames(others);
  await removeMember(removed, memberId, context);

  // Wait for the removed member to exit first. It can only learn of its removal while the others are running.
  if (!(await waitForExit(removed, context.run))) {
    throw injectionError(`the member of ${removed.name} was removed and has not ended in time`);
  }

  await killBetweenCommits(others, { ...context, clients });
  const newSnapshots = newestSnapshotNames(others);

  const nodesWithNewSnapshot = others
    .filter((_, index) => newSnapshots[index] !== oldSnapshots[index])
    .map(({ name }) => name);
  if (nodesWithNewSnapshot.length > 0) {
    throw injectionError(
      `${nodesWithNewSnapshot.join(", ")} took a snapshot of the raft log after the removal, so that it is not applied again: the injection took too long for the drill's --snapshot-count. Run it again.`,
    );
  }

  await Promise.all(others.map(async ({ machine, process }) => machine.start(process, "fault")));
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
  const oldSnapshots = newestSnapshotNames(nodes);
  const allSnapshotted = (): boolean => newestSnapshotNames(nodes).every((name, index) => name !== oldSnapshots[index]);
  if (await waitUntil(run, SNAPSHOT_TIMEOUT_MS, allSnapshotted, POLL_EVERY_MS)) return;

  throw new Error("the members take no raft snapshots: lower --snapshot-count");
}

/** Finds each member's newest snapshot. Names are term and index in hex (server/etcdserver/api/snap/snapshotter.go). */
function newestSnapshotNames(nodes: readonly ClusterNode[]): readonly (string | undefined)[] {
  const folderListings = nodes.map((node) => node.disk.list(dirname(databaseFileOf(node))));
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
  const logProbe = onEveryNode(async (node) => {
    const restarts = (await readLog(node)).split(STARTUP_MESSAGE).slice(2);
    const match = messages.find((message) => restarts.some((log) => log.includes(message)));

    return { seen: match !== undefined, detail: `${match ?? "no such message"} after ${restarts.length} restarts` };
  });

  return async ({ others }, context) =>
    eventually(context, SYMPTOM_TIMEOUT_MS, async () => logProbe({ nodes: others }, context));
}
