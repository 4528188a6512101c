/** Keeps child processes from delaying the harness's measurements. */
import {
  spawn,
  type ChildProcess,
  type ChildProcessWithoutNullStreams,
  type SpawnOptions,
  type SpawnOptionsWithStdioTuple,
} from "node:child_process";
import { writeFileSync } from "node:fs";
import { getPriority, setPriority } from "node:os";
import { setTimeout as delay } from "node:timers/promises";
import { groupOf } from "./labelled-processes.ts";
import { onSystemPath } from "./paths.ts";

const POLL_INTERVAL_MS = 1;

/**
 * Uses setsid(1), because `detached` blocks the event loop longer on a busy host (autogroup, sched(7)): 105 ms against
 * 27 ms beside twelve busy sessions. Await `leadsItsGroup` before signalling the group.
 */
export function spawnInOwnSession(
  program: string,
  args: readonly string[],
  options: SpawnOptionsWithStdioTuple<"pipe", "pipe", "pipe">,
): ChildProcessWithoutNullStreams;
export function spawnInOwnSession(program: string, args: readonly string[], options: SpawnOptions): ChildProcess;
export function spawnInOwnSession(program: string, args: readonly string[], options: SpawnOptions): ChildProcess {
  const setsid = onSystemPath("setsid");
  return setsid === null
    ? spawn(program, args, { ...options, detached: true })
    : spawn(setsid, [program, ...args], options);
}

export async function leadsItsGroup(pid: number): Promise<void> {
  while (![pid, null].includes(groupOf(pid))) await delay(POLL_INTERVAL_MS);
}

/** A nice value that lets the harness preempt three busy members. */
const HARNESS_PRIORITY = -10;
const NORMAL_PRIORITY = 0;

/**
 * Call once in the worker, before it starts anything. Also sets the autogroup, since nice alone applies only within a
 * session (sched(7)).
 */
export function raiseHarnessPriority(): void {
  trySetPriority(HARNESS_PRIORITY);
  try {
    writeFileSync("/proc/self/autogroup", String(HARNESS_PRIORITY));
  } catch {
    // Not permitted or not supported.
  }
}

/** A child inherits the priority of the thread that spawns it. */
export function atNormalPriority<T>(start: () => T): T {
  const own = getPriority();
  if (own >= NORMAL_PRIORITY) return start();
  trySetPriority(NORMAL_PRIORITY);
  try {
    return start();
  } finally {
    trySetPriority(own);
  }
}

function trySetPriority(priority: number): void {
  try {
    setPriority(priority);
  } catch {
    // Only root may raise it.
  }
}
