/**
 * Starts a program as the leader of a session (and so of a process group) of its own, without holding up the harness's loop. `spawn` returns
 * when the child has become the program; a child that begins its session before that (`detached`) shares the processor as one session among many
 * (autogroup, sched(7)) for so long. Beside twelve busy sessions on two processors that took 105 ms (median), and three members that
 * were started at once stood for 300 ms in which nothing was measured; with setsid(1), which runs as the harness does until it has
 * begun, 27 ms.
 */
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
import { onSystemPath } from "./system-path.ts";

const LOOK_EVERY_MS = 1;

/** Where there is no setsid(1) (macOS) the child begins its session itself. Await `leadsItsGroup` before the group is signalled. */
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

/** Resolves when a process that was started so leads its group, or is gone. At once where there is no /proc to see it in. */
export async function leadsItsGroup(pid: number): Promise<void> {
  while (![pid, null].includes(groupOf(pid))) await delay(LOOK_EVERY_MS);
}

// The processor's time: the harness measures, so it must not wait for what it measures. Where it may (root), it runs
// ahead of the nodes; the nodes always run as they would without it. On plain loopback and for ordinary users nothing
// changes, and a busy machine shows as event-loop lag.

/** As a nice value. Enough to be woken at once beside three busy members; it needs less than half a processor. */
const HARNESS_PRIORITY = -10;
const NORMAL_PRIORITY = 0;

/**
 * Raises the priority of this process's main thread, and that of its session where the kernel shares the processor
 * between sessions first (autogroup, sched(7)): there a nice value alone counts only against others of the same session.
 * For the worker, once, before it starts anything; nodes get sessions of their own.
 */
export function raiseHarnessPriority(): void {
  set(HARNESS_PRIORITY);
  try {
    writeFileSync("/proc/self/autogroup", String(HARNESS_PRIORITY));
  } catch {
    // Not allowed, or no such thing here.
  }
}

/** Starts something at the normal priority: a process inherits that of the thread that starts it, at that instant. */
export function atNormalPriority<T>(start: () => T): T {
  const own = getPriority();
  if (own >= NORMAL_PRIORITY) return start();
  set(NORMAL_PRIORITY);
  try {
    return start();
  } finally {
    set(own);
  }
}

/** Not allowed is not wrong. */
function set(priority: number): void {
  try {
    setPriority(priority);
  } catch {
    // The priority stays as it is.
  }
}
