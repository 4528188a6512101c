/** Shared injection steps: stopping members and running commands. */
import { DrillError, finishesWithin, formatMs, waitUntil, type RunContext } from "../core/index.ts";
import type { Machine } from "../machine/index.ts";
import type { ClusterNode } from "../cluster/index.ts";
import type { ClusterRun } from "./define-fault.ts";

/** Creates the error for a fault that could not be injected. Running the drill again may succeed. */
export function injectionError(message: string): DrillError {
  return new DrillError("environment", "fault", message);
}

/** SIGKILL, or a graceful stop by SIGTERM. */
export type StopMode = "killed" | "stopped";

/** The stop timeout. On SIGTERM, a dqlite member may look for a leader for a minute (go-dqlite app/app.go). */
const STOP_TIMEOUT_MS = 75_000;

/**
 * Stops a member's process and waits for it to exit.
 * @throws DrillError `environment` on timeout.
 */
export async function endMember(
  { machine, name, process }: ClusterNode,
  stopMode: StopMode,
  run: RunContext,
): Promise<void> {
  const signal = stopMode === "killed" ? "SIGKILL" : "SIGTERM";
  await machine.signal(process, signal, "fault");
  if (await finishesWithin(run.clock, machine.exited(process), STOP_TIMEOUT_MS)) return;
  throw injectionError(`${name}: ${process} still runs ${formatMs(STOP_TIMEOUT_MS)} after ${signal}`);
}

/** Signals all the given members in parallel. */
export async function signalAll(
  nodes: readonly ClusterNode[],
  signal: "SIGCONT" | "SIGKILL" | "SIGSTOP",
): Promise<void> {
  await Promise.all(nodes.map(async ({ machine, process }) => machine.signal(process, signal, "fault")));
}

/** Kills the members in parallel and waits for them to exit. */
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

/** How long to wait for a corrupt or removed member to exit. That takes 1 to 2 s, but much longer on a busy host. */
export const EXIT_TIMEOUT_MS = 15_000;

/** Waits for the member's process to exit. It polls, so that an interrupt can end the wait. @returns false on timeout. */
export async function waitForExit({ machine, process }: ClusterNode, run: RunContext): Promise<boolean> {
  return waitUntil(run, EXIT_TIMEOUT_MS, () => !machine.isRunning(process));
}

/**
 * Runs a command in a new shell.
 * @returns what it printed.
 * @throws DrillError `environment` when it does not exit with 0 in time.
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
  const outputText = Buffer.concat(chunks).toString("utf8");
  if (exitCode === 0) return outputText;
  const failure = status === "ran" ? `exited with ${exitCode}` : status;
  throw injectionError(`\`${command.replace(/\n[^]*/, " ...")}\` on ${machine.name} ${failure}: ${outputText.trim()}`);
}

/** Runs a command on the operator's machine. */
export async function onWorkstation({ cluster, run }: ClusterRun, command: string, timeoutMs: number): Promise<string> {
  return runOn(cluster.workstation, command, { signal: run.signal, timeoutMs });
}
