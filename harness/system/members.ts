/** An orderly stop of one member, and its restart. */
import { DrillError, formatMs, type RunContext } from "../core/index.ts";
import type { Node } from "../substrate/index.ts";
import type { ClusterNode, ProvisionOptions } from "./cluster.ts";

/**
 * Stops the node's member by SIGTERM, waits until its process has ended, and starts it by systemd.
 * @param stopsWithinMs how long the system itself may take to stop in good order.
 * @throws DrillError `environment` when it does not run as its service, or does not stop in time.
 */
export async function restartMember(node: ClusterNode, run: RunContext, stopsWithinMs: number): Promise<void> {
  const { machine, process } = node;
  if (!machine.isRunning(process)) {
    throw new DrillError(
      "environment",
      "rolling-restart",
      `${node.name}: ${process} does not run as its service, so there is nothing to restart: it has ended by itself, or the runbook started it by hand`,
    );
  }
  await stopMember(node, run, stopsWithinMs);
  await machine.start(process, "harness");
}

/**
 * Stops the node's member by SIGTERM, and waits until its process has ended. One that does not run is left as it is.
 * @throws DrillError `environment` when it does not stop in time.
 */
export async function stopMember(
  { machine, name, process }: ClusterNode,
  run: RunContext,
  withinMs: number,
): Promise<void> {
  await machine.signal(process, "SIGTERM", "harness");
  const waiting = new AbortController();
  const gaveUp = run.clock.sleep(withinMs, AbortSignal.any([waiting.signal, run.signal])).then(() => true);
  // Its rejection is of interest only while somebody waits for it.
  gaveUp.catch(() => undefined);
  const stillRuns = await Promise.race([machine.exited(process).then(() => false), gaveUp]);
  waiting.abort();
  if (stillRuns) {
    throw new DrillError(
      "environment",
      "stop",
      `${name}: ${process} was told to stop (SIGTERM) and still runs after ${formatMs(withinMs)}; see its log in the run's evidence`,
    );
  }
}

// What is put on record of a node when its cluster is made.

/** Records the node with its addresses. */
export function recordNode(
  { clientUrl, machine, name, peerUrl, startsAs }: ClusterNode,
  { recorder, run }: Pick<ProvisionOptions, "recorder" | "run">,
): void {
  const { address } = machine;
  recorder.record({ kind: "node", atMs: run.clock.nowMs(), node: name, address, clientUrl, peerUrl, startsAs });
}

// What a process of a node has written.

/** All of it from a byte on, over all its starts. */
export async function processLog(machine: Pick<Node, "readLog">, process: string, fromByte = 0): Promise<Buffer> {
  const parts: Uint8Array[] = [];
  for (let atByte = fromByte; ;) {
    const part = await machine.readLog(process, atByte);
    if (part.length === 0) return Buffer.concat(parts);
    parts.push(part);
    atByte += part.length;
  }
}
