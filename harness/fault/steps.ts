/** Shared injection steps: stopping members and running commands. */
import { DrillError, withTimeout, formatMs } from "../core/index.ts";
import type { Machine } from "../substrate/index.ts";
import type { ClusterNode } from "../system/index.ts";
import type { FaultContext } from "./define-fault.ts";

/** The error for a failed injection. A retry may succeed. */
export function failed(message: string): DrillError {
  return new DrillError("environment", "fault", message);
}

/** SIGKILL, or a graceful stop by SIGTERM. */
export type Ending = "killed" | "stopped";

/** A graceful stop hands over roles and may search for a leader for a minute (go-dqlite app/app.go). */
const ENDS_WITHIN_MS = 75_000;

/**
 * Ends a member's process, and waits until it has ended.
 * @throws DrillError `environment` when it still runs long afterwards.
 */
export async function endMember(
  { machine, name, process }: ClusterNode,
  by: Ending,
  { run }: Pick<FaultContext, "run">,
): Promise<void> {
  await machine.signal(process, by === "killed" ? "SIGKILL" : "SIGTERM", "fault");
  if (await withTimeout(run.clock, machine.exited(process), ENDS_WITHIN_MS)) return;
  const told = `${name}: ${process} was ${by === "killed" ? "killed" : "told to stop (SIGTERM)"}`;
  throw failed(`${told} and still runs after ${formatMs(ENDS_WITHIN_MS)}`);
}

/** Sends a signal to all of them at once. */
export async function signalAll(
  nodes: readonly ClusterNode[],
  signal: "SIGCONT" | "SIGKILL" | "SIGSTOP",
): Promise<void> {
  await Promise.all(nodes.map(async ({ machine, process }) => machine.signal(process, signal, "fault")));
}

/** Kills all of them at once (SIGKILL), and waits until they have ended. */
export async function killAll(nodes: readonly ClusterNode[]): Promise<void> {
  await signalAll(nodes, "SIGKILL");
  await Promise.all(nodes.map(async ({ machine, process }) => machine.exited(process)));
}

/** Starts the members that are not running. */
export async function startAll(nodes: readonly ClusterNode[]): Promise<void> {
  await Promise.all(
    nodes.map(async ({ machine, process }) => machine.isRunning(process) || machine.start(process, "fault")),
  );
}

/** A corrupt member exits within 1 s, a removed one at its next election (1 to 2 s). A busy host takes many times longer. */
export const ENDS_BY_ITSELF_WITHIN_MS = 15_000;

const POLL_EVERY_MS = 100;

/** Polls instead of awaiting `exited`, so that an interrupted run does not wait for it. @returns whether it has ended. */
export async function endsByItself(
  { machine, process }: ClusterNode,
  { run: { clock, signal } }: Pick<FaultContext, "run">,
): Promise<boolean> {
  for (const untilMs = clock.nowMs() + ENDS_BY_ITSELF_WITHIN_MS; machine.isRunning(process);) {
    if (clock.nowMs() >= untilMs) return false;
    await clock.sleep(POLL_EVERY_MS, signal);
  }
  return true;
}

/**
 * Runs a command in a shell of its own.
 * @returns what it printed.
 * @throws DrillError `environment` when it does not end with 0 in time.
 */
export async function runOn(
  machine: Pick<Machine, "name" | "openSession">,
  command: string,
  { signal, timeoutMs }: { readonly signal: AbortSignal; readonly timeoutMs: number },
): Promise<string> {
  await using session = await machine.openSession({});
  const chunks: Uint8Array[] = [];
  const output = (chunk: Uint8Array): void => void chunks.push(chunk);
  const { exitCode, status } = await session.run(command, { timeoutMs, signal, output });
  const printed = Buffer.concat(chunks).toString("utf8");
  if (exitCode === 0) return printed;
  const how = status === "ran" ? `exited with ${exitCode}` : status;
  throw failed(`\`${command.replace(/\n[^]*/, " ...")}\` on ${machine.name} ${how}: ${printed.trim()}`);
}

/** The same on the operator's machine. */
export async function onWorkstation(
  { cluster, run: { signal } }: Pick<FaultContext, "cluster" | "run">,
  command: string,
  timeoutMs: number,
): Promise<string> {
  return runOn(cluster.workstation, command, { signal, timeoutMs });
}
