/** Measures how long the members wait for a CPU, so that an overloaded host is not blamed on the runbook. */
import { readdirSync } from "node:fs";
import { basename } from "node:path";
import { tryOr } from "../../../core/index.ts";
import { readProc } from "../../../sandbox/machine/index.ts";
import { repeatInBackground, type ObserverContext } from "../context.ts";

/** How often to sample. One sample reads about 40 files in /proc and takes about 1 ms. */
const POLL_EVERY_MS = 1000;

/** Samples the run queue delay of every process started from now on. Disposing the result takes a last sample. */
export function monitorCpuWait(
  { ledger, run }: Pick<ObserverContext, "ledger" | "run">,
  memberServices?: readonly string[],
): AsyncDisposable {
  const pidsByMember = new Map<string, readonly number[]>();
  const lastStatsByThread = new Map<string, SchedulerStats>();
  let sinceMs = run.clock.nowMs();

  const subscription = ledger.subscribe((entry) => {
    if (entry.kind !== "process" && entry.kind !== "exec") return;
    if (memberServices?.includes(entry.process) === false) return;

    const member = `${entry.node}/${entry.process}`;
    if (entry.kind === "exec" || entry.event === "started") {
      pidsByMember.set(member, hostPids(entry.pid, basename(entry.command?.[0] ?? "")));
    } else if (entry.event === "exited") {
      pidsByMember.delete(member);
    }
  });

  const recordSample = (): void => {
    const atMs = run.clock.nowMs();
    let waitedMs = 0;
    let timeslices = 0;

    for (const { thread, stats } of [...pidsByMember.values()].flat().flatMap(readThreadStats)) {
      const increase = increaseOf(stats, lastStatsByThread.get(thread));
      lastStatsByThread.set(thread, stats);
      waitedMs += increase.waitedMs;
      timeslices += increase.timeslices;
    }

    ledger.record({ kind: "processor-wait", atMs, sinceMs, waitedMs: Math.round(waitedMs), timeslices });
    sinceMs = atMs;
  };

  // `repeatInBackground` runs its task immediately, when there is no interval to measure yet.
  let isFirstCall = true;
  const sample = (): void => {
    if (!isFirstCall) recordSample();
    isFirstCall = false;
  };
  return repeatInBackground(run, POLL_EVERY_MS, sample, () => {
    subscription[Symbol.dispose]();
    recordSample();
  });
}

interface SchedulerStats {
  readonly waitedMs: number;
  readonly timeslices: number;
}

/** How much a thread's counters grew. Zero if they fell: the thread exited while it was read, or its id was reused. */
export function increaseOf(stats: SchedulerStats, previous = { waitedMs: 0, timeslices: 0 }): SchedulerStats {
  const waitedMs = stats.waitedMs - previous.waitedMs;
  const timeslices = stats.timeslices - previous.timeslices;
  return waitedMs < 0 || timeslices < 0 ? { waitedMs: 0, timeslices: 0 } : { waitedMs, timeslices };
}

/** Finds a process's PIDs on the host. In a nested Docker engine, `pid` belongs to another PID namespace. */
function hostPids(pid: number, program: string): readonly number[] {
  // The kernel truncates /proc/PID/comm to 15 characters.
  const isProgram = (hostPid: number): boolean => readProc(hostPid, "comm").trim() === program.slice(0, 15);
  if (isProgram(pid)) return [pid];

  const matchesPidInNamespace = (hostPid: number): boolean =>
    (/^NSpid:(.*)$/m.exec(readProc(hostPid, "status"))?.[1] ?? "").split("\t").includes(String(pid));
  return readdirSync("/proc")
    .map(Number)
    .filter((hostPid) => hostPid > 0 && isProgram(hostPid) && matchesPidInNamespace(hostPid));
}

/** Run queue delay and timeslice count per thread (`schedstat`, see the kernel's sched-stats.rst). */
function readThreadStats(pid: number): readonly { thread: string; stats: SchedulerStats }[] {
  // A process that has exited has no threads.
  return tryOr(() => readdirSync(`/proc/${pid}/task`), []).map((thread) => {
    const [, waitedNs = 0, timeslices = 0] = readProc(pid, `task/${thread}/schedstat`).split(" ").map(Number);
    return { thread, stats: { waitedMs: waitedNs / 1e6, timeslices } };
  });
}
