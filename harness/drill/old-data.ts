/**
 * Restarts lost members on their old data. They must neither rejoin nor form their own cluster. Runs late because it is
 * disruptive.
 */
import { messageOf } from "../core/index.ts";
import type { DataInPlace, OldData, SetAsideData } from "../fault/index.ts";
import type { OldDataAttempt, OldDataEntry } from "../ledger/index.ts";
import { processLog, stopMember, type ClusterNode } from "../system/index.ts";
import { enterPhase, type Stage } from "./stage.ts";
import { viewsOf } from "./views.ts";

/** A rejected etcd member exits within 2 s. An accepted one joins within two election timeouts. */
const OBSERVE_MARGIN_MS = 6000;
const POLL_EVERY_MS = 500;
const OPERATION_TIMEOUT_MS = 1000;
const MAX_REFUSALS = 3;
const MAX_CHARACTERS = 1000;

/** The data to start, or why there is none. */
export type OldDataTrial = OldData | { readonly kind: "none"; readonly because: string };

/**
 * Starts members on old data, records cluster status and client results for a while, then kills them. Displaced members stay
 * stopped.
 */
export async function tryOldData(stage: Stage, old: OldDataTrial): Promise<void> {
  enterPhase(stage, "old-data");
  stage.run.signal.throwIfAborted();
  if (old.kind === "none") return noteOldData(stage, { event: "none", node: null, process: null, detail: old.because });
  const trial = old.kind === "set-aside" ? await putBack(stage, old) : await comeBack(stage, old);
  await watch(stage, trial);
  for (const one of trial.started) await end(stage, one);
}

async function end(stage: Stage, started: StartedOldData): Promise<void> {
  const { machine, name } = started.node;
  const { process } = started;
  const stillRuns = machine.isRunning(process);
  const detail = stillRuns ? "it still runs" : "it has ended by itself";
  const refusals = await refusalsIn(stage, started);
  noteOldData(stage, { event: "ended", node: name, process, detail, stillRuns, refusals });
  await endOldData(started);
}

/** Polls until the timeout, or once more after every process has exited or served a request. */
async function watch(stage: Stage, { fenced, started }: StartedTrial): Promise<void> {
  const { drill, ledger, run } = stage;
  const nodes = [...started.map(({ node }) => node), ...fenced];
  const untilMs = run.clock.nowMs() + 2 * drill.system.electionTimeoutMs + OBSERVE_MARGIN_MS;
  for (let open = nodes.length > 0; open && run.clock.nowMs() < untilMs;) {
    await run.clock.sleep(POLL_EVERY_MS, run.signal);
    const running = started.filter(({ node, process }) => node.machine.isRunning(process));
    const sentAtMs = run.clock.nowMs();
    const [views, through] = await Promise.all([
      viewsOf(stage),
      Promise.all(nodes.map(async (node) => writeAndRead(stage, node))),
    ]);
    ledger.record({ kind: "old-data-look", atMs: run.clock.nowMs(), sentAtMs, views, through });
    const serving = new Set(through.filter(({ write }) => write === "acknowledged").map(({ node }) => node));
    open = running.some(({ node }) => !serving.has(node.name));
  }
}

/** Writes and reads through this member only. */
async function writeAndRead({ cluster, run }: Stage, { name }: ClusterNode): Promise<OldDataAttempt> {
  const open = cluster.openMemberClient ?? cluster.openClient;
  await using client = open(name, { timeoutMs: OPERATION_TIMEOUT_MS });
  const key = `drillbook/old-data/${name}`;
  const [write, read] = await Promise.all([client.put(key, run.runId), client.getLocal(key)]);
  return {
    node: name,
    write: write.outcome,
    writeReason: write.reason,
    read: read.outcome,
    readReason: read.reason,
  };
}

/** Rejection messages since the start. Empty if the log is unreadable. */
async function refusalsIn(
  { drill }: Stage,
  { logFromByte, node, process }: StartedOldData,
): Promise<readonly string[]> {
  const log = await processLog(node.machine, process, logFromByte).catch(() => Buffer.alloc(0));
  return log
    .toString("utf8")
    .split("\n")
    .filter((line) => drill.system.oldDataRefusals.some((words) => line.includes(words)))
    .slice(0, MAX_REFUSALS)
    .map((line) => line.slice(0, MAX_CHARACTERS));
}

// Old data starts either in place of a recovered member, or on powered-off machines that boot together.

/** Time to transfer leadership and close files; see etcd-cluster.ts. */
const STOP_WITHIN_MS = 10_000;

interface StartedTrial {
  readonly started: readonly StartedOldData[];
  /** Machines that came back and had nothing to start. */
  readonly fenced: readonly ClusterNode[];
}

interface StartedOldData {
  readonly node: ClusterNode;
  readonly process: string;
  /** Where in the process's log this start begins, in bytes. */
  readonly logFromByte: number;
  /** The recovered member's files that were moved aside. */
  readonly replaced: readonly string[];
}

function recovered(path: string): string {
  return `recovered-${path.replaceAll("/", "-")}`;
}

const NOTHING: StartedTrial = { started: [], fenced: [] };

function noteOldData(
  { ledger, run }: Stage,
  what: Pick<OldDataEntry, "event" | "node" | "process" | "detail"> & Partial<OldDataEntry>,
): void {
  const { event, node, process, detail, stillRuns = null, refusals = [] } = what;
  ledger.record({ kind: "old-data", atMs: run.clock.nowMs(), event, node, process, detail, stillRuns, refusals });
}

/** Stops the recovered member of the node, and starts the old data in its place, with its old start command. */
async function putBack(stage: Stage, old: SetAsideData): Promise<StartedTrial> {
  const node = nodeOf(stage, old.node);
  const { process } = node;
  const of = { node: node.name, process };
  noteOldData(stage, { event: "starting", ...of, detail: "its recovered member is stopped first" });
  return attempt(stage, of, async () => {
    await stopMember(node, stage.run, STOP_WITHIN_MS);
    const { configuration, dataDir, machine } = node;
    // A machine that the runbook has not taken into use again has neither.
    const replaced: string[] = [];
    for (const path of [dataDir, configuration]) if (await machine.exists(path)) replaced.push(path);
    for (const path of replaced) await machine.setAside(path, recovered(path));
    await machine.bringBack(old.setAsideAs, dataDir);
    await machine.writeFile(configuration, old.configuration);
    const logFromByte = (await processLog(machine, process)).length;
    await machine.start(process, "harness");
    return { started: [{ node, process, logFromByte, replaced }], fenced: [] };
  });
}

/** Kills the process with the old data. The recovered member whose place it had gets its own data and configuration back, and is not started. */
async function endOldData({ node: { machine }, process, replaced }: StartedOldData): Promise<void> {
  await machine.signal(process, "SIGKILL", "harness");
  if (replaced.length === 0) return;
  await machine.exited(process);
  for (const path of replaced) {
    await machine.remove(path);
    await machine.bringBack(recovered(path), path);
  }
}

/**
 * Starts all powered-off machines together from their units and data. Skips those without a configuration and those that the
 * runbook reused.
 */
async function comeBack(stage: Stage, { nodes }: DataInPlace): Promise<StartedTrial> {
  const each = await Promise.all(nodes.map(async (name) => comesBack(stage, nodeOf(stage, name))));
  return { started: each.flatMap(({ started }) => started), fenced: each.flatMap(({ fenced }) => fenced) };
}

async function comesBack(stage: Stage, node: ClusterNode): Promise<StartedTrial> {
  const { configuration, machine, name, process } = node;
  const of = { node: name, process };
  return attempt(stage, of, async () => {
    if (machine.isRunning(process)) {
      noteOldData(stage, { event: "in-use", ...of, detail: "a process of that name runs there already" });
      return NOTHING;
    }
    if (!(await machine.exists(configuration))) {
      noteOldData(stage, { event: "nothing-to-start", ...of, detail: `/${configuration} is not there any more` });
      return { started: [], fenced: [node] };
    }
    const logFromByte = (await processLog(machine, process)).length;
    noteOldData(stage, { event: "starting", ...of, detail: "as its unit says, with the data that it has" });
    await machine.start(process, "harness");
    return { started: [{ node, process, logFromByte, replaced: [] }], fenced: [] };
  });
}

/** A failed start is recorded and proves nothing. */
async function attempt(
  stage: Stage,
  of: Pick<OldDataEntry, "node" | "process">,
  start: () => Promise<StartedTrial>,
): Promise<StartedTrial> {
  try {
    return await start();
  } catch (error) {
    stage.run.signal.throwIfAborted();
    noteOldData(stage, { event: "failed", ...of, detail: messageOf(error) });
    return NOTHING;
  }
}

function nodeOf({ cluster }: Stage, name: string): ClusterNode {
  const node = cluster.nodes.find((one) => one.name === name);
  if (node === undefined) throw new RangeError(`there is no node ${name}`);
  return node;
}
