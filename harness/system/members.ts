/** Member operations that all systems share. */
import { DrillError, formatMs, type RunContext } from "../core/index.ts";
import type { Node } from "../substrate/index.ts";
import type { ClusterNode, ProvisionOptions } from "./cluster.ts";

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

/** Does nothing if the member is not running. */
export async function stopMember(
  { machine, name, process }: ClusterNode,
  run: RunContext,
  withinMs: number,
): Promise<void> {
  await machine.signal(process, "SIGTERM", "harness");
  const waiting = new AbortController();
  const gaveUp = run.clock.sleep(withinMs, AbortSignal.any([waiting.signal, run.signal])).then(() => true);
  // Aborting the timer rejects it.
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

export function recordNode(
  { clientUrl, machine, name, peerUrl, startsAs }: ClusterNode,
  { recorder, run }: Pick<ProvisionOptions, "recorder" | "run">,
): void {
  const { address } = machine;
  recorder.record({ kind: "node", atMs: run.clock.nowMs(), node: name, address, clientUrl, peerUrl, startsAs });
}

/** Covers all starts of the process. */
export async function processLog(machine: Pick<Node, "readLog">, process: string, fromByte = 0): Promise<Buffer> {
  const parts: Uint8Array[] = [];
  for (let atByte = fromByte; ;) {
    const part = await machine.readLog(process, atByte);
    if (part.length === 0) return Buffer.concat(parts);
    parts.push(part);
    atByte += part.length;
  }
}
