/**
 * Restarts lost members on their old data, to check that they neither rejoin nor form a cluster. This phase runs near
 * the end of the drill because it can disrupt the cluster.
 */
import { isRejectionFinal } from "../../analysis/measure/index.ts";
import { startDataBytes } from "../../sandbox/cluster/index.ts";
import { messageOf, redact } from "../../core/index.ts";
import type { OldData, SetAsideData } from "../fault/index.ts";
import type { MemberStatus, OldDataAttempt, OldDataEntry } from "../../ledger/index.ts";
import { statusesOf } from "../observe/context.ts";
import {
  dataDirsOf,
  initialMembersOf,
  moveDataBack,
  readProcessLog,
  setDataAside,
  stopMember,
  type ClusterNode,
} from "../../sandbox/store/index.ts";
import { holdMembers } from "./automatic-restarts.ts";
import { enterPhase, type PhaseContext } from "./stage.ts";

/** A member restarted on old data is watched for two election timeouts plus this. If rejected, it exits in 2 s. */
const OBSERVE_MARGIN_MS = 6000;
/** A member reads its WAL and its database before it meets its peers. */
const START_MS_PER_BYTE = 30_000 / 1e9;
const POLL_EVERY_MS = 500;
const OPERATION_TIMEOUT_MS = 1000;
const MAX_REJECTION_LOG_LINES = 3;
const MAX_LINE_LENGTH = 1000;
const RECOVERED_DATA = "recovered-data";

/** The timeout for a graceful stop, in which a member transfers leadership and closes its files. */
const STOP_WITHIN_MS = 10_000;

/** A member that the fault destroyed, restarted after the recovery on its data from before the fault. */
interface RevivedMember {
  readonly node: ClusterNode;
  /** The log's size before the restart. Null if the member could not start because its configuration is gone. */
  readonly logStartOffset: number | null;
  /** What the node's current member has, in place of which the old member got its own. */
  readonly replaced: { readonly dataDirs?: readonly string[]; readonly configuration?: string | undefined };
}

/**
 * Starts lost members on their old data, records cluster status and client results for a while, then kills them. If a
 * recovered member runs on the same machine, that member is stopped first and is not started again.
 */
export async function tryRejoinWithOldData(
  ctx: PhaseContext,
  oldData: OldData | null,
  keepCluster: boolean,
): Promise<void> {
  enterPhase(ctx, "rejoin");
  ctx.run.signal.throwIfAborted();

  if (keepCluster) {
    record(ctx, null, { event: "none", detail: "--keep preserves the cluster as the runbook left it" });
    return;
  }
  if (oldData === null) {
    record(ctx, null, { event: "none", detail: "after this fault, the drill does not start lost members again" });
    return;
  }

  await holdMembers(ctx);

  const lostNodeNames = oldData.kind === "set-aside" ? [oldData.node] : oldData.nodes;
  const nodes = ctx.cluster.nodes.filter(({ name }) => lostNodeNames.includes(name));
  const startAttempts = nodes.map(async (node) => {
    try {
      return await (oldData.kind === "set-aside" ? swapInOldData(ctx, node, oldData) : startLostMember(ctx, node));
    } catch (error) {
      ctx.run.signal.throwIfAborted();
      // Record the error, so that a member that failed to start is not mistaken for one that the cluster rejected.
      record(ctx, node, { event: "failed", detail: messageOf(error) });
      return null;
    }
  });
  const revivedMembers = (await Promise.all(startAttempts)).filter((member) => member !== null);

  await observeOldMembers(ctx, revivedMembers);
  for (const member of revivedMembers) await stopRevivedMember(ctx, member);
}

type OldDataEvent = Pick<OldDataEntry, "event" | "detail"> & Partial<OldDataEntry>;

function record({ ledger, run }: PhaseContext, node: ClusterNode | null, event: OldDataEvent): void {
  const member = { node: node?.name ?? null, process: node?.process ?? null };
  ledger.record({ kind: "old-data", atMs: run.clock.nowMs(), ...member, isRunning: null, refusals: [], ...event });
}

/** Stops the member that the runbook put on this node, and starts it on the data and settings from before the fault. */
async function swapInOldData(ctx: PhaseContext, node: ClusterNode, oldData: SetAsideData): Promise<RevivedMember> {
  const { configuration, machine, process } = node;
  record(ctx, node, { event: "starting", detail: "its recovered member is stopped first" });
  await stopMember(node, ctx.run, STOP_WITHIN_MS);

  // The data directory and the configuration exist only if the runbook put a new member on this machine.
  const replaced = {
    dataDirs: await setDataAside(node, RECOVERED_DATA),
    configuration: machine.disk.exists(configuration) ? machine.disk.readText(configuration) : undefined,
  };
  await moveDataBack(node, oldData.setAsideAs, dataDirsOf(node));
  await machine.disk.write(configuration, oldData.configuration);

  const logStartOffset = (await readProcessLog(machine, process)).length;
  await machine.start(process, "harness");
  return { node, logStartOffset, replaced };
}

/** Starts the member of a powered-off machine with its old unit and data. Null if the runbook reused the machine. */
async function startLostMember(ctx: PhaseContext, node: ClusterNode): Promise<RevivedMember | null> {
  const { configuration, machine, process } = node;
  if (machine.isRunning(process)) {
    record(ctx, node, { event: "in-use", detail: "a process of that name runs there already" });
    return null;
  }
  if (!machine.disk.exists(configuration)) {
    record(ctx, node, { event: "nothing-to-start", detail: `${configuration} no longer exists` });
    return { node, logStartOffset: null, replaced: {} };
  }

  const logStartOffset = (await readProcessLog(machine, process)).length;
  record(ctx, node, { event: "starting", detail: "from its unit, with its old data" });
  await machine.start(process, "harness");
  return { node, logStartOffset, replaced: {} };
}

/**
 * Records how members restarted on pre-fault data behave, until each has exited or accepted a write, the last one has been
 * rejected for good, or time is up.
 */
async function observeOldMembers(ctx: PhaseContext, members: readonly RevivedMember[]): Promise<void> {
  const nodes = members.map(({ node }) => node);
  const { drill, ledger, run } = ctx;
  const { data } = drill.platform;
  const { electionTimeoutMs } = ctx.spec;
  const startWithinMs = startDataBytes(data) * START_MS_PER_BYTE;
  const observeForMs = 2 * electionTimeoutMs + OBSERVE_MARGIN_MS;
  let startedByMs = run.clock.nowMs() + startWithinMs;

  let keepWatching = nodes.length > 0;
  while (keepWatching && run.clock.nowMs() < startedByMs + observeForMs) {
    await run.clock.sleep(POLL_EVERY_MS, run.signal);
    const runningMembers = members.filter(({ node }) => isRunning(node));
    // This is read first, so that a whole probe follows the rejection.
    const rejectedNode = await findLoneRejectedNode(ctx, runningMembers);

    const sentAtMs = run.clock.nowMs();
    const [statuses, ...attempts] = await Promise.all([
      statusesOf(ctx),
      ...nodes.map((node) => tryWriteAndLocalRead(ctx, node)),
    ]);
    ledger.record({ kind: "old-data-probe", atMs: run.clock.nowMs(), sentAtMs, statuses, attempts });

    const servingNodes = new Set(attempts.filter(({ write }) => write === "acknowledged").map(({ node }) => node));
    const isRejected = rejectedNode !== undefined && isRejectedForGood(ctx, rejectedNode, statuses);
    keepWatching = !isRejected && runningMembers.some(({ node }) => !servingNodes.has(node.name));

    if (run.clock.nowMs() < startedByMs && (await haveAllMetPeers(ctx, members))) startedByMs = run.clock.nowMs();
  }
}

function isRunning({ machine, process }: ClusterNode): boolean {
  return machine.isRunning(process);
}

/** Undefined while several old members run, because they may form a majority although the others reject them. */
async function findLoneRejectedNode(
  ctx: PhaseContext,
  [member, ...others]: readonly RevivedMember[],
): Promise<ClusterNode | undefined> {
  if (member === undefined || others.length > 0) return undefined;

  const rejections = await rejectionsLoggedBy(ctx, member);
  return rejections.length > 0 ? member.node : undefined;
}

function isRejectedForGood({ cluster }: PhaseContext, node: ClusterNode, statuses: readonly MemberStatus[]): boolean {
  const otherNodes = cluster.nodes.filter((other) => other !== node && isRunning(other));
  const otherStatuses = statuses.filter((status) => otherNodes.some(({ name }) => name === status.node));

  return isRejectionFinal({ oldMemberCount: initialMembersOf(cluster).length, otherStatuses });
}

/** A member that has met its peers has finished reading its data. */
async function haveAllMetPeers(ctx: PhaseContext, members: readonly RevivedMember[]): Promise<boolean> {
  const rejections = await Promise.all(members.map(async (member) => rejectionsLoggedBy(ctx, member)));
  return rejections.every((lines) => lines.length > 0);
}

async function rejectionsLoggedBy({ cluster }: PhaseContext, member: RevivedMember): Promise<readonly string[]> {
  const lines = await linesLoggedBy(member);
  return lines.filter((line) => cluster.isRejectionLogLine?.(line));
}

async function linesLoggedBy({ logStartOffset, node }: RevivedMember): Promise<readonly string[]> {
  if (logStartOffset === null) return [];

  const log = await readProcessLog(node.machine, node.process, logStartOffset).then(String, () => "");
  return log.split("\n");
}

/** Tries one write and one local read with a client that is connected only to the given member. */
async function tryWriteAndLocalRead({ cluster, run }: PhaseContext, { name }: ClusterNode): Promise<OldDataAttempt> {
  const openClient = cluster.openMemberClient ?? cluster.openClient;
  await using client = openClient(name, { timeoutMs: OPERATION_TIMEOUT_MS });
  const key = `drillbook/old-data/${name}`;
  const [write, read] = await Promise.all([client.put(key, run.runId), client.getLocal(key)]);
  return { node: name, write: write.outcome, writeReason: write.reason, read: read.outcome, readReason: read.reason };
}

/** Kills a member that runs on pre-fault data. Records any rejection that it logged, and puts moved files back. */
async function stopRevivedMember(ctx: PhaseContext, member: RevivedMember): Promise<void> {
  const { logStartOffset, node, replaced } = member;
  if (logStartOffset === null) return;

  const { machine, process } = node;
  const isStillRunning = isRunning(node);
  const rejections = await rejectionsLoggedBy(ctx, member);
  const refusals = rejections.slice(0, MAX_REJECTION_LOG_LINES).map((line) => redact(line).slice(0, MAX_LINE_LENGTH));
  const lines = await linesLoggedBy(member);
  const hasCrashedAtMessage = lines.some((line) => ctx.cluster.isBehindLeaderLogLine?.(line));

  const detail = isStillRunning ? "it still runs" : "it has exited";
  record(ctx, node, {
    event: "ended",
    detail,
    isRunning: isStillRunning,
    refusals,
    ...(hasCrashedAtMessage && { hasCrashedAtMessage }),
  });

  await machine.signal(process, "SIGKILL", "harness");
  if (replaced.configuration !== undefined) await machine.disk.write(node.configuration, replaced.configuration);

  const { dataDirs = [] } = replaced;
  if (dataDirs.length === 0) return;

  await machine.exited(process);
  for (const directory of dataDirs) await machine.disk.remove(machine.disk.realPath(directory));
  await moveDataBack(node, RECOVERED_DATA, dataDirs);
}
