/** Old data starts either in place of a recovered member, or on powered-off machines that boot together. */
import { messageOf } from "../core/index.ts";
import type { DataInPlace, SetAsideData } from "../fault/index.ts";
import type { OldDataEntry } from "../ledger/index.ts";
import { processLog, stopMember, type ClusterNode } from "../system/index.ts";
import type { Stage } from "./stage.ts";

/** Time to transfer leadership and close files; see etcd-cluster.ts. */
const STOP_WITHIN_MS = 10_000;

export interface StartedTrial {
  readonly started: readonly StartedOldData[];
  /** Machines that came back and had nothing to start. */
  readonly fenced: readonly ClusterNode[];
}

export interface StartedOldData {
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

export function noteOldData(
  { ledger, run }: Stage,
  what: Pick<OldDataEntry, "event" | "node" | "process" | "detail"> & Partial<OldDataEntry>,
): void {
  const { event, node, process, detail, stillRuns = null, refusals = [] } = what;
  ledger.record({ kind: "old-data", atMs: run.clock.nowMs(), event, node, process, detail, stillRuns, refusals });
}

/** Stops the recovered member of the node, and starts the old data in its place, with its old start command. */
export async function putBack(stage: Stage, old: SetAsideData): Promise<StartedTrial> {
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
export async function endOldData({ node: { machine }, process, replaced }: StartedOldData): Promise<void> {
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
export async function comeBack(stage: Stage, { nodes }: DataInPlace): Promise<StartedTrial> {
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
