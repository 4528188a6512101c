/**
 * Restarts lost members on their old data. They must neither rejoin nor form their own cluster. Runs late because it is
 * disruptive.
 */
import type { OldData } from "../fault/index.ts";
import type { OldDataAttempt } from "../ledger/index.ts";
import { processLog, type ClusterNode } from "../system/index.ts";
import {
  comeBack,
  endOldData,
  noteOldData,
  putBack,
  type StartedOldData,
  type StartedTrial,
} from "./old-data-start.ts";
import { viewsOf } from "./views.ts";
import { enterPhase, type Stage } from "./stage.ts";

/** A rejected etcd member exits within 2 s. An accepted one joins within two election timeouts. */
const WATCH_BESIDE_ELECTION_MS = 6000;
const LOOK_EVERY_MS = 500;
const OPERATION_TIMEOUT_MS = 1000;
const MOST_REFUSALS = 3;
const MOST_CHARACTERS = 1000;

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
  const untilMs = run.clock.nowMs() + 2 * drill.system.electionTimeoutMs + WATCH_BESIDE_ELECTION_MS;
  for (let open = nodes.length > 0; open && run.clock.nowMs() < untilMs;) {
    await run.clock.sleep(LOOK_EVERY_MS, run.signal);
    const running = started.filter(({ node, process }) => node.machine.isRunning(process));
    const sentAtMs = run.clock.nowMs();
    const [views, through] = await Promise.all([
      viewsOf(stage),
      Promise.all(nodes.map(async (node) => useThrough(stage, node))),
    ]);
    ledger.record({ kind: "old-data-look", atMs: run.clock.nowMs(), sentAtMs, views, through });
    const serving = new Set(through.filter(({ write }) => write === "acknowledged").map(({ node }) => node));
    open = running.some(({ node }) => !serving.has(node.name));
  }
}

/** Writes and reads through this member only. */
async function useThrough({ cluster, run }: Stage, { name }: ClusterNode): Promise<OldDataAttempt> {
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
    .slice(0, MOST_REFUSALS)
    .map((line) => line.slice(0, MOST_CHARACTERS));
}
