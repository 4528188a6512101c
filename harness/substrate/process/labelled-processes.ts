/** Finds a run's processes in /proc by their environment. Nothing without the label is signalled (law 10). */
import { readdirSync, readFileSync } from "node:fs";
import { setTimeout as delay } from "node:timers/promises";
import { RUN_LABEL_VARIABLE } from "../../core/index.ts";

/** Includes the start time, because pids are reused. */
export interface ProcessIdentity {
  readonly pid: number;
  /** Field 22 of /proc/PID/stat: clock ticks since boot; "" where there is no /proc. */
  readonly startTime: string;
}

export interface LabelledProcess extends ProcessIdentity {
  readonly command: string;
}

/** Excludes zombies. `variables` must also be in the environment. */
export function labelledProcesses(
  runId: string,
  variables: Readonly<Record<string, string>> = {},
): readonly LabelledProcess[] {
  const found: LabelledProcess[] = [];
  for (const name of processIds()) {
    const pid = Number(name);
    if (!hasVariables(pid, { ...variables, [RUN_LABEL_VARIABLE]: runId })) continue;
    const startTime = startTimeOf(pid);
    if (startTime === null) continue;
    found.push({ pid, startTime, command: read(pid, "cmdline")?.split("\0").join(" ").trim() ?? "" });
  }
  return found;
}

export function identityOf(pid: number): ProcessIdentity | null {
  const startTime = startTimeOf(pid);
  if (startTime !== null) return { pid, startTime };
  return read(process.pid, "stat") === null && processExists(pid) ? { pid, startTime: "" } : null;
}

export function isAlive(identity: ProcessIdentity): boolean {
  return identityOf(identity.pid)?.startTime === identity.startTime;
}

/** Repeats, since a process can fork meanwhile. Spares this process and its ancestors. Returns the survivors. */
export async function killLabelled(runId: string, withinMs: number): Promise<readonly LabelledProcess[]> {
  const spared = new Set(ancestors());
  const untilMs = performance.now() + withinMs;
  for (;;) {
    const left = labelledProcesses(runId).filter(({ pid }) => !spared.has(pid));
    if (left.length === 0 || performance.now() > untilMs) return left;
    for (const { pid, startTime } of left) {
      // Check again, because the pid may have been reused.
      if (startTimeOf(pid) === startTime && hasVariables(pid, { [RUN_LABEL_VARIABLE]: runId })) kill(pid);
    }
    await delay(5);
  }
}

export function showProcess({ pid, command }: LabelledProcess): string {
  return `${pid} ${command.slice(0, 200)}`.trimEnd();
}

export function childrenOf(pid: number): readonly number[] {
  return processIds()
    .map(Number)
    .filter((candidate) => startTimeOf(candidate) !== null && statFields(candidate)?.[1] === String(pid));
}

export function groupOf(pid: number): number | null {
  const group = statFields(pid)?.[2];
  return group === undefined ? null : Number(group);
}

export function statesOfGroup(pgid: number): readonly string[] {
  return processIds()
    .filter((pid) => statFields(Number(pid))?.[2] === String(pgid))
    .flatMap((pid) => threadIds(pid).flatMap((thread) => stateOf(`${pid}/task/${thread}`) ?? []));
}

/** A thread finishes its disk write before it stops. */
const STOPS_WITHIN_MS = 2000;

/** SIGSTOP is asynchronous: on a busy host a member still answered after the signal. */
export async function untilStopped(pgid: number): Promise<void> {
  const untilMs = performance.now() + STOPS_WITHIN_MS;
  // Stopped by a signal, by a tracer, or dead (proc_pid_stat(5)).
  while (statesOfGroup(pgid).some((state) => !["T", "t", "Z", "X"].includes(state)) && performance.now() < untilMs)
    await delay(1);
}

function hasVariables(pid: number, variables: Readonly<Record<string, string>>): boolean {
  const environment = `\0${read(pid, "environ") ?? ""}`;
  return Object.entries(variables).every(([name, value]) => environment.includes(`\0${name}=${value}\0`));
}

function ancestors(): number[] {
  const line: number[] = [];
  for (let pid = process.pid; pid > 0 && !line.includes(pid); pid = Number(statFields(pid)?.[1] ?? 0)) line.push(pid);
  return line;
}

function startTimeOf(pid: number): string | null {
  const fields = statFields(pid);
  if (fields === null || fields[0] === "Z" || fields[0] === "X") return null;
  return fields[19] ?? null;
}

/** The fields of /proc/PID/stat from the third (state) on; the second may itself hold spaces and brackets. */
function statFields(of: number | string): readonly string[] | null {
  const stat = read(of, "stat");
  return stat === null ? null : stat.slice(stat.lastIndexOf(")") + 2).split(" ");
}

function stateOf(thread: string): string | null {
  return statFields(thread)?.[0] ?? null;
}

function threadIds(pid: string): readonly string[] {
  try {
    return readdirSync(`/proc/${pid}/task`);
  } catch {
    return []; // it has ended
  }
}

function processIds(): readonly string[] {
  try {
    return readdirSync("/proc").filter((name) => /^\d+$/.test(name));
  } catch {
    return [];
  }
}

function read(pid: number | string, file: string): string | null {
  try {
    return readFileSync(`/proc/${pid}/${file}`, "utf8");
  } catch {
    return null; // gone, or another user's
  }
}

function processExists(pid: number): boolean {
  try {
    return process.kill(pid, 0);
  } catch {
    return false;
  }
}

function kill(pid: number): void {
  try {
    process.kill(pid, "SIGKILL");
  } catch {
    // Already gone.
  }
}
