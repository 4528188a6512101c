/**
 * Kills members between two backend commits, so that some acknowledged writes are in the WAL but in no database file. On a busy
 * host a random instant would not guarantee that. Each member first commits alone, while idle: in 3.5.0 to 3.5.2 a commit
 * during a write can store the index without the data (etcd-io/etcd#13766), which is a different disaster.
 */
import { copyFile, rm, stat } from "node:fs/promises";
import { join } from "node:path";
import { formatMs } from "../core/index.ts";
import type { ClusterNode } from "../system/index.ts";
import type { ClientWrites } from "./client-writes.ts";
import type { FaultContext } from "./define-fault.ts";
import { databaseOf } from "./member-files.ts";
import { failed, killAll, onWorkstation, signalAll } from "./steps.ts";

/**
 * Acknowledged puts missing from every database file. The workload overwrites about half its keys within 30 s, which hides a
 * loss. With 20 puts, all are hidden in one run per million.
 */
const UNFLUSHED_PUTS = 20;

/** A round takes some two seconds. */
const MET_WITHIN_MS = 60_000;

/** A member that runs alone has applied what was committed within milliseconds, and commits that to its file within 100 ms. */
const COMMITS_WITHIN_MS = 130;
/** No commit for this long means idle. Kept short, since clients time out after 1 s. */
const QUIET_MS = 50;
/** After a pause this long, the next commit comes 100 ms after resuming. */
const NEXT_COMMIT_MS = 110;
/** A write in progress still completes after SIGSTOP. */
const SETTLES_WITHIN_MS = 20;

/** Requests queued during the pause complete at once. */
const PUTS_WITHIN_MS = 1000;
const POLL_EVERY_MS = 5;

const TIMEOUT_MS = 500;
/** Outside the workload's keys. */
const KEY = "drillbook/fault/between-commits";

export interface BetweenCommitsOptions extends Pick<FaultContext, "cluster" | "run"> {
  readonly clients: ClientWrites;
}

/** A member whose file holds all that it has applied, and when that was written. */
interface Quiet {
  readonly member: ClusterNode;
  readonly revision: bigint;
  readonly writtenNs: bigint;
}

/**
 * Kills the members between two commits (SIGKILL) and waits for them to exit. Each attempt pauses them for about 0.5 s.
 * @throws DrillError `environment` on timeout.
 */
export async function killBetweenCommits(
  members: readonly ClusterNode[],
  options: BetweenCommitsOptions,
): Promise<void> {
  const { run } = options;
  for (const untilMs = run.clock.nowMs() + MET_WITHIN_MS; run.clock.nowMs() < untilMs;) {
    await drainBacklog(members, options);
    if (await pauseBetweenCommits(members, options)) {
      await killAll(members);
      return;
    }
    await signalAll(members, "SIGCONT");
  }
  throw failed(
    `within ${formatMs(MET_WITHIN_MS)} there was no instant at which ${UNFLUSHED_PUTS} acknowledged puts were in no database file: the members commit too often, or the machine is too busy`,
  );
}

/** Pauses all members. Returns whether they stopped between commits. */
async function pauseBetweenCommits(members: readonly ClusterNode[], options: BetweenCommitsOptions): Promise<boolean> {
  const { clock, signal } = options.run;
  await signalAll(members, "SIGSTOP");
  const quiet: Quiet[] = [];
  for (const member of members) {
    const one = await commitAlone(member, options);
    if (one === null) return false;
    quiet.push(one);
  }
  await clock.sleep(NEXT_COMMIT_MS, signal);
  await signalAll(members, "SIGCONT");
  const isAtStake = await acknowledgedBeyond(quiet, options);
  await signalAll(members, "SIGSTOP");
  await clock.sleep(SETTLES_WITHIN_MS, signal);
  if (!isAtStake) return false;
  for (const { member, revision, writtenNs } of quiet) {
    if ((await lastWritten(member)) !== writtenNs || (await revisionInFile(member, options)) !== revision) return false;
  }
  return true;
}

/** Resumes one member only. Returns null if it keeps committing or does not report its progress. */
async function commitAlone(member: ClusterNode, { cluster, run }: BetweenCommitsOptions): Promise<Quiet | null> {
  await signalAll([member], "SIGCONT");
  await run.clock.sleep(COMMITS_WITHIN_MS, run.signal);
  const writtenNs = await lastWritten(member);
  await run.clock.sleep(QUIET_MS, run.signal);
  const { revision } = await cluster.view(member.name, { timeoutMs: TIMEOUT_MS });
  await signalAll([member], "SIGSTOP");
  await run.clock.sleep(SETTLES_WITHIN_MS, run.signal);
  if (revision === null || (await lastWritten(member)) !== writtenNs) return null;
  return { member, revision: BigInt(revision), writtenNs };
}

/** Whether enough uncommitted puts were acknowledged in time. Without a workload, the fault writes one itself. */
async function acknowledgedBeyond(
  quiet: readonly Quiet[],
  { clients, cluster, run }: BetweenCommitsOptions,
): Promise<boolean> {
  const [first] = quiet;
  if (first === undefined) return false;
  if (!clients.areThere) {
    await using client = cluster.openClient(first.member.name, { timeoutMs: TIMEOUT_MS });
    return (await client.put(KEY, run.runId)).outcome === "acknowledged";
  }
  const held = quiet.reduce((greatest, { revision }) => (revision > greatest ? revision : greatest), first.revision);
  for (const untilMs = run.clock.nowMs() + PUTS_WITHIN_MS; run.clock.nowMs() < untilMs;) {
    if (clients.putsBeyond(held) >= UNFLUSHED_PUTS) return true;
    await run.clock.sleep(POLL_EVERY_MS, run.signal);
  }
  return false;
}

/** Writes take tens of milliseconds at most, unless there is a backlog. */
const CALM_MS = 200;
const IN_A_ROW = 5;
const EVERY_MS = 50;
const CALM_WITHIN_MS = 30_000;
const CALM_TIMEOUT_MS = 1000;

/**
 * Waits for the backlog to drain: several fast writes in a row through each member.
 * @throws DrillError `environment` on timeout.
 */
async function drainBacklog(
  members: readonly ClusterNode[],
  { cluster, run }: Pick<FaultContext, "cluster" | "run">,
): Promise<void> {
  const { clock, signal } = run;
  await using connections = new AsyncDisposableStack();
  const clients = members.map(({ name }) => connections.use(cluster.openClient(name, { timeoutMs: CALM_TIMEOUT_MS })));
  const untilMs = clock.nowMs() + CALM_WITHIN_MS;
  for (let inARow = 0; inARow < IN_A_ROW;) {
    const sentAtMs = clock.nowMs();
    const attempts = await Promise.all(clients.map(async (client) => client.put(KEY, run.runId)));
    const isCalm = attempts.every(({ outcome }) => outcome === "acknowledged") && clock.nowMs() - sentAtMs <= CALM_MS;
    inARow = isCalm ? inARow + 1 : 0;
    if (!isCalm && clock.nowMs() >= untilMs) {
      const reason = attempts.find((one) => one.reason !== null)?.reason ?? `slower than ${formatMs(CALM_MS)}`;
      throw failed(
        `${members.map(({ name }) => name).join(" and ")} do not take ${IN_A_ROW} writes in a row within ${formatMs(CALM_WITHIN_MS)}: ${reason}`,
      );
    }
    await clock.sleep(EVERY_MS, signal);
  }
}

/**
 * The database's mtime. etcd commits every 100 ms (`batchInterval` in server/storage/backend/backend.go; up to 3.5
 * server/mvcc/backend).
 */
async function lastWritten(node: ClusterNode): Promise<bigint> {
  const { mtimeNs } = await stat(databaseOf(node), { bigint: true });
  return mtimeNs;
}

/** Reading some megabytes; on a busy machine it takes a second. */
const READ_WITHIN_MS = 30_000;

/**
 * The database file's revision, read from a copy because the member locks the file. The member must not write meanwhile.
 * @throws DrillError `environment` if it cannot be read.
 */
async function revisionInFile(node: ClusterNode, options: Pick<FaultContext, "cluster" | "run">): Promise<bigint> {
  const name = `database-of-${node.name}`;
  const copy = join(options.cluster.workstation.disk, name);
  await copyFile(databaseOf(node), copy);
  const said = await onWorkstation(options, `etcdutl snapshot status /${name} --write-out=json`, READ_WITHIN_MS);
  await rm(copy);
  // Not parsed as JSON: a revision may exceed 2^53.
  const revision = /"revision":\s*(\d+)/.exec(said)?.[1];
  if (revision !== undefined) return BigInt(revision);
  throw failed(`the database file of ${node.name} does not tell its revision: ${said}`);
}
