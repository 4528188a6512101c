/**
 * Removes a member, then kills and restarts the others. Some etcd versions panic when they replay the removal
 * (etcd-io/etcd#13466).
 */
import { readdir } from "node:fs/promises";
import { dirname } from "node:path";
import { DrillError, formatMs } from "../core/index.ts";
import { processLog, type ClusterNode } from "../system/index.ts";
import { killBetweenCommits } from "./between-commits.ts";
import { clientWrites } from "./client-writes.ts";
import { defineFault, type Observation, type Probe, type FaultContext, type Fault } from "./define-fault.ts";
import { databaseOf } from "./member-files.ts";
import { acceptsConnection, eventually } from "./probes.ts";
import { memberIdOf, removeMember } from "./remove-member.ts";
import { ENDS_BY_ITSELF_WITHIN_MS, endsByItself, failed, startAll } from "./steps.ts";
import type { ChosenTargets } from "./targets.ts";

export interface RemovedThenRestartedOptions {
  /** The node whose member is removed. */
  readonly remove: string;
  /** Whether the others then panic at each start. False: they come back by themselves. */
  readonly othersPanic: boolean;
}

interface RemovedAndOthers extends ChosenTargets {
  readonly removed: ClusterNode;
  readonly memberId: string;
  readonly others: readonly ClusterNode[];
}

/**
 * Removes one member with etcdctl, as an administrator does, then kills the others (SIGKILL) between two commits of their
 * databases, and starts them again.
 *
 * Each start applies again what came after the last snapshot of the raft log, so the removal must come after one, and none after
 * it: the injection begins right after each member has taken one. What is in the database is skipped, so the removal must be in it.
 */
export function removedThenRestarted({ othersPanic, remove }: RemovedThenRestartedOptions): Fault {
  return defineFault<RemovedAndOthers>({
    id: "remove-member-then-restart-the-others",
    effect: `the member of ${remove} is removed, then the others are killed between two commits of their databases and started again${othersPanic ? ", and panic" : ""}`,
    choose: (context) => {
      const { nodes } = context.cluster;
      const memberId = memberIdOf(remove, context);
      const removed = nodes.find(({ name }) => name === remove) as ClusterNode;
      const chosen = `${remove} is named by the scenario; the others are all that are left`;
      return { nodes, chosen, removed, memberId, others: nodes.filter((node) => node !== removed) };
    },
    touches: ({ memberId, others }) => [
      `${remove}: removes its member ${memberId} from the cluster`,
      ...others.map(({ name, process }) => `${name}: pauses, kills and starts ${process}`),
    ],
    ready: async ({ others }, context) => untilNextSnapshots(others, context),
    inject: async ({ memberId, others, removed }, context) => {
      using clients = clientWrites(context);
      const before = await lastSnapshots(others);
      await removeMember(removed, memberId, context);
      // The member only learns of its removal while the others are running.
      if (!(await endsByItself(removed, context))) {
        const within = formatMs(ENDS_BY_ITSELF_WITHIN_MS);
        throw failed(`the member of ${remove} was removed and has not ended within ${within}`);
      }
      await killBetweenCommits(others, { ...context, clients });
      const now = await lastSnapshots(others);
      const later = others.filter((_, index) => now[index] !== before[index]).map(({ name }) => name);
      if (later.length > 0)
        throw failed(
          `${later.join(", ")} took a snapshot of the raft log after the removal, so that it is not applied again: the injection took too long for the drill's --snapshot-count. Run it again.`,
        );
      await startAll(others);
    },
    symptoms: {
      "removed-member-does-not-listen": async ({ removed: { clientUrl, name } }, context) =>
        eventually(context, SEEN_WITHIN_MS, async () => {
          const isTaken = await acceptsConnection(clientUrl);
          if (isTaken === null) return { seen: null, detail: `${name} neither takes connections nor refuses them` };
          return { seen: !isTaken, detail: `${name} ${isTaken ? "takes" : "refuses"} connections` };
        }),
      "others-apply-the-removal-again": loggedAfterRestart(REMOVALS),
      ...(othersPanic && { "others-end-with-the-panic": loggedAfterRestart([PANIC]) }),
    },
  });
}

/**
 * Snapshots are a few thousand entries apart (`--snapshot-count`). A drill writes a few hundred per second, or 80 with `--rate
 * 50`.
 */
const TAKEN_WITHIN_MS = 120_000;
const POLL_EVERY_MS = 200;

/**
 * Waits until each of the members has taken one more snapshot of its raft log.
 * @throws DrillError `harness` when one does not: its `--snapshot-count` is too high for this.
 */
async function untilNextSnapshots(nodes: readonly ClusterNode[], { run }: FaultContext): Promise<void> {
  const before = await lastSnapshots(nodes);
  const untilMs = run.clock.nowMs() + TAKEN_WITHIN_MS;
  while ((await lastSnapshots(nodes)).some((name, index) => name === before[index])) {
    if (run.clock.nowMs() >= untilMs)
      throw new DrillError("harness", "fault", "the members take no raft snapshots: lower --snapshot-count");
    await run.clock.sleep(POLL_EVERY_MS, run.signal);
  }
}

/** One file each, beside the member's database, named by term and index in hexadecimal (server/etcdserver/api/snap/snapshotter.go). */
async function lastSnapshots(nodes: readonly ClusterNode[]): Promise<readonly (string | undefined)[]> {
  const folders = await Promise.all(nodes.map(async (node) => readdir(dirname(databaseOf(node)))));
  return folders.map((names) =>
    names
      .filter((name) => name.endsWith(".snap"))
      .toSorted()
      .at(-1),
  );
}

/** Logged once per start, from 3.5.0 to 3.7.3 (server/embed/etcd.go, StartEtcd). */
const STARTING = "starting an etcd server";
/** server/etcdserver/api/rafthttp/transport.go, removePeer. */
const PANIC = "unexpected removal of unknown remote peer";
/**
 * Log messages for a replayed removal: peer missing (3.5.0), restored from the snapshot (3.5.21), or not needed (3.6.14,
 * 3.7.3).
 */
const REMOVALS: readonly string[] = [PANIC, "removed remote peer", "skipped removing already removed peer"];

/** A member that reads its log on a busy machine has applied it within some seconds of its start. */
const SEEN_WITHIN_MS = 6000;

/** Seen when each of the others was started again, and has written one of these to its log since its first start was over. */
function loggedAfterRestart(words: readonly string[]): Probe<RemovedAndOthers> {
  const look = async ({ machine, name, process }: ClusterNode): Promise<Observation> => {
    const starts = (await processLog(machine, process)).toString("utf8").split(STARTING);
    const said = words.find((one) => starts.slice(2).some((text) => text.includes(one)));
    const what = said === undefined ? "none of it" : `"${said}"`;
    return { seen: said !== undefined, detail: `${name}: ${starts.length - 1} starts, ${what} after the first` };
  };
  return async ({ others }, context) =>
    eventually(context, SEEN_WITHIN_MS, async () => {
      const all = await Promise.all(others.map(look));
      return { seen: all.every(({ seen }) => seen), detail: all.map(({ detail }) => detail).join("; ") };
    });
}
