/** Finds a run's processes by a run id variable in their environment. No other process is ever signalled. */
import { readdirSync, readFileSync, readlinkSync } from "node:fs";
import { hostname } from "node:os";
import { setTimeout as delay } from "node:timers/promises";
import { redact, RUN_LABEL_VARIABLE, tryOr } from "../../../core/index.ts";

/** See proc_pid_stat(5). */
const DEAD_STATES = ["Z", "X"];
const SUSPENDED_OR_DEAD_STATES = new Set(["T", "t", ...DEAD_STATES]);

/** Identifies a process by pid and start time, because pids are reused. */
export interface ProcessIdentity {
  readonly pid: number;
  /** When the process started, in clock ticks since boot (field 22 of /proc/PID/stat). */
  readonly startTime: string;
}

export interface LabelledProcess extends ProcessIdentity {
  readonly command: string;
}

/** Lists the processes with this run id in their environment, except zombies. */
export function labelledProcesses(runId: string): readonly LabelledProcess[] {
  return processIds().flatMap((pid) => {
    const identity = hasRunLabel(pid, runId) ? identityOf(pid) : null;
    if (identity === null) return [];

    const command = readProc(pid, "cmdline").replaceAll("\0", " ").trim();
    return { ...identity, command };
  });
}

function hasRunLabel(pid: number, runId: string): boolean {
  return readProcList(pid, "environ").includes(`${RUN_LABEL_VARIABLE}=${runId}`);
}

/** Returns a process's pid and start time, or null if it is dead or a zombie. */
export function identityOf(pid: number): ProcessIdentity | null {
  const status = statusOf(pid);
  if (status === undefined || DEAD_STATES.includes(status.state)) return null;
  return { pid, startTime: status.startTime };
}

/** Identifies this host and pid namespace. A stored pid is meaningless anywhere else. */
export function hostIdentity(): string {
  return [hostname(), process.platform === "linux" ? readlinkSync("/proc/self/ns/pid") : ""].join(" ");
}

export function isAlive(identity: ProcessIdentity): boolean {
  return identityOf(identity.pid)?.startTime === identity.startTime;
}

/** Kills the run's processes, including new forks, but not this process or its ancestors. Returns any survivors. */
export async function killProcessesOfRun(runId: string, timeoutMs: number): Promise<readonly LabelledProcess[]> {
  const ancestorPids = new Set(selfAndAncestorPids());
  const deadlineMs = performance.now() + timeoutMs;

  for (;;) {
    const stillAlive = labelledProcesses(runId).filter(({ pid }) => !ancestorPids.has(pid));
    if (stillAlive.length === 0 || performance.now() > deadlineMs) return stillAlive;

    for (const survivor of stillAlive) {
      // Check again, because the pid may have been reused.
      if (isAlive(survivor) && hasRunLabel(survivor.pid, runId)) sendSignal(survivor.pid, "SIGKILL");
    }
    await delay(5);
  }
}

export function formatProcess({ pid, command }: LabelledProcess): string {
  return `${pid} ${redact(command).slice(0, 200)}`.trimEnd();
}

export function childrenOf(pid: number): readonly number[] {
  return processIds().filter((child) => statusOf(child)?.parentPid === pid && identityOf(child) !== null);
}

export function parentOf(pid: number): number | undefined {
  return statusOf(pid)?.parentPid;
}

export function processGroupOf(pid: number): number | null {
  return statusOf(pid)?.processGroup ?? null;
}

export function threadStatesOf(pgid: number): readonly string[] {
  const groupPids = processIds().filter((pid) => processGroupOf(pid) === pgid);
  return groupPids.flatMap(threadStatesOfProcess);
}

function threadStatesOfProcess(pid: number): readonly string[] {
  return processIds(`/proc/${pid}/task`).flatMap((id) => statusOf(`${pid}/task/${id}`)?.state ?? []);
}

/** Whether a signal has stopped the process (proc_pid_stat(5)). */
export function isStopped(pid: number): boolean {
  return statusOf(pid)?.state === "T";
}

/** Whether a process runs, waits for a CPU or waits for the disk (proc_pid_stat(5)). */
export function isBusy(pid: number): boolean {
  const state = statusOf(pid)?.state;
  return state === "R" || state === "D";
}

/** The timeout for SIGSTOP to take effect. A thread first finishes any disk write in progress. */
const STOP_TIMEOUT_MS = 2000;

/** Waits until SIGSTOP has suspended a process, or its whole group. Until then, a member can still answer requests. */
export async function waitUntilSuspended(pid: number, scope: "group" | "process" = "group"): Promise<void> {
  const statesOf = scope === "group" ? threadStatesOf : threadStatesOfProcess;
  const deadlineMs = performance.now() + STOP_TIMEOUT_MS;
  const isSuspended = (): boolean => statesOf(pid).every((state) => SUSPENDED_OR_DEAD_STATES.has(state));

  while (!isSuspended() && performance.now() < deadlineMs) {
    await delay(1);
  }
}

function selfAndAncestorPids(): number[] {
  const pids: number[] = [];
  let { pid } = process;

  while (pid > 0 && !pids.includes(pid)) {
    pids.push(pid);
    pid = statusOf(pid)?.parentPid ?? 0;
  }

  return pids;
}

interface ProcessStatus {
  readonly state: string;
  readonly parentPid: number;
  readonly processGroup: number;
  readonly startTime: string;
}

/** Parses /proc/PID/stat. Undefined if the process is gone. */
function statusOf(pid: number | string): ProcessStatus | undefined {
  const stat = readProc(pid, "stat");
  // The program's name may itself contain spaces and brackets.
  const fieldsAfterName = stat.slice(stat.lastIndexOf(")") + 2).split(" ");
  const [state = "", parentPid, processGroup] = fieldsAfterName;
  const startTime = fieldsAfterName[19];
  if (startTime === undefined) return undefined;

  return { state, parentPid: Number(parentPid), processGroup: Number(processGroup), startTime };
}

export function processIds(folder = "/proc"): readonly number[] {
  return tryOr(() => readdirSync(folder).map(Number).filter(Number.isInteger), []);
}

/** Reads /proc/PID/FILE. Returns "" if the process is gone or belongs to another user. */
export function readProc(pid: number | string, file: string): string {
  return tryOr(() => readFileSync(`/proc/${pid}/${file}`, "utf8"), "");
}

export function readProcList(pid: number, file: "cmdline" | "environ"): readonly string[] {
  return readProc(pid, file).split("\0").slice(0, -1);
}

/** Sends a signal. Does nothing if the process is already gone. */
export function sendSignal(pid: number, signal: NodeJS.Signals): void {
  tryOr(() => process.kill(pid, signal), null);
}
