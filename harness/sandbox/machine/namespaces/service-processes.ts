/** Finds a service's processes in its cgroup, and reads what they were started with. */
import { readdirSync, statSync } from "node:fs";
import { uptime } from "node:os";
import { join } from "node:path";
import { setTimeout as delay } from "node:timers/promises";
import { tryOr } from "../../../core/index.ts";
import type { Disk } from "../disk/disk.ts";
import { identityOf, isAlive, readProc, readProcList, type ProcessIdentity } from "../process/labelled-processes.ts";
import { configFileOf, startOfProcess, type ProcessStart } from "../process/process-start.ts";
import { isSystemService } from "./disk.ts";
import { pidsInCgroup } from "./group.ts";

/** A wrapper mostly calls exec at once, so a young process is polled more often. */
const EXEC_POLL_MS = { first: 10, last: 100 };

export interface ServiceStart extends ProcessStart {
  readonly configuration: string | undefined;
  /** The inode of the program that the process runs. For a script, that is its interpreter. */
  readonly executable: number | undefined;
}

/** What a process was started with. Null while it calls exec. */
export function startOf(pid: number, disk: Disk): ServiceStart | null {
  // If the process calls exec between these two reads, `watchExecs` reads it again.
  const executable = executableOf(pid);
  const start = startOfProcess(pid, disk);
  if (start === undefined) return null;

  const argv = start.command;
  // `env` is on the way to a shell, as in `#!/usr/bin/env bash`.
  const isScript = /(^|\/)((ba|da)?sh|env)$/.test(argv[0] ?? "");
  // The kernel prepends the interpreter to a script.
  const command = isScript && argv[1]?.startsWith("/") === true ? argv.slice(1) : argv;

  return { ...start, command, executable, isScript, configuration: configFileOf(start)?.text };
}

/** Yields each program that a process turns into, until it exits. A wrapper may call exec after any time. */
export async function* watchExecs(main: ProcessIdentity, firstSeen: ServiceStart): AsyncGenerator<ServiceStart> {
  let current = firstSeen;
  let pauseMs = EXEC_POLL_MS.first;

  for (;;) {
    await delay(pauseMs, undefined, { ref: false });
    pauseMs = Math.min(pauseMs + 1, EXEC_POLL_MS.last);

    const executable = executableOf(main.pid);
    if (executable !== undefined && executable === current.executable) continue;

    const start = startOf(main.pid, firstSeen.disk);
    if (!isAlive(main)) return;
    if (start?.executable === undefined) continue;

    current = start;
    yield start;
  }
}

function executableOf(pid: number): number | undefined {
  return tryOr(() => statSync(`/proc/${pid}/exe`).ino, undefined);
}

export function nonSystemServicesIn(group: string): readonly string[] {
  const units = tryOr(() => readdirSync(join(group, "system.slice")), []);
  return units.flatMap((unit) => nonSystemServiceOf(unit) ?? []);
}

/** `etcd` for `etcd.service`. */
export function nonSystemServiceOf(unit: string): string | undefined {
  const [, name] = /^(.+)\.service$/.exec(unit) ?? [];
  return name === undefined || isSystemService(name) ? undefined : name;
}

/** The `INVOCATION_ID` that a process has inherited, or "". */
export function invocationOf(pid: number): string {
  const variable = readProcList(pid, "environ").find((text) => text.startsWith("INVOCATION_ID="));
  return variable?.slice("INVOCATION_ID=".length) ?? "";
}

/** Whether a process is older than a second. /proc counts 100 ticks a second (USER_HZ). */
export function isOld(pid: number): boolean {
  return Number(identityOf(pid)?.startTime) / 100 < uptime() - 1;
}

/**
 * Returns the service's first process, or null while systemd has forked it but not yet run the program. It ignores
 * what is left of the run `endedInvocation`.
 */
export function firstProcess(group: string, name: string, endedInvocation: string | undefined): ProcessIdentity | null {
  const pid = pidsOfService(group, name).find((candidate) => invocationOf(candidate) !== endedInvocation);
  if (pid === undefined || readProc(pid, "comm").startsWith("(")) return null;

  const [program = ""] = readProcList(pid, "cmdline");
  const isStillSystemd = program === "" || program.startsWith("(") || /\/systemd(-executor)?$/.test(program);
  return isStillSystemd ? null : identityOf(pid);
}

/** A process's pid as its machine's systemd knows it (proc_pid_status(5)). Undefined if the process is gone. */
export function pidOnMachine(pid: number): string | undefined {
  return /^NSpid:.*\s(\d+)$/m.exec(readProc(pid, "status"))?.[1];
}

export function pidsOfService(group: string, name: string): readonly number[] {
  return pidsInCgroup(join(group, "system.slice", `${name}.service`));
}
