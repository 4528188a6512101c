/** What a process was started with, whether systemd, Docker or the kubelet started it. */
import { readlinkSync } from "node:fs";
import { uptime } from "node:os";
import { posix } from "node:path";
import { tryOr } from "../../../core/index.ts";
import { effectiveSettings } from "../../../ledger/index.ts";
import type { Disk } from "../disk/disk.ts";
import { identityOf, parentOf, readProc, readProcList } from "./labelled-processes.ts";

export interface ProcessStart {
  readonly command: readonly string[];
  readonly variables: readonly string[];
  /** Whether the process is a shell, which may still turn into the program. Default: false. */
  readonly isScript?: boolean;
  readonly startedAtUnixMs: number;
  readonly uid: number;
  readonly gids: readonly number[];
  readonly workingDir: string;
  readonly disk: Disk;
  /** The volumes of its container. Undefined if it sees the whole of `disk`. */
  readonly mounts?: readonly { readonly source: string; readonly destination: string }[];
  /** The files that give its command and variables. A later one overrides an earlier one. */
  readonly definitionFiles: readonly string[];
  /** Asks the service manager for the complete list, which includes environment files. */
  readonly askForDefinitionFiles?: () => Promise<readonly string[]>;
}

/** Is called as soon as a start is seen, so that it finds the files as the process does. */
export type StartListener = (node: string, process: string, start: ProcessStart) => void;

/** /proc counts in USER_HZ. */
const MS_PER_TICK = 10;

/** Undefined if the process has ended, or is calling exec: cmdline and environ then read as empty. */
export function startOfProcess(pid: number, disk: Disk): ProcessStart | undefined {
  const command = readProcList(pid, "cmdline");
  const variables = readProcList(pid, "environ");
  const status = readProc(pid, "status");
  const startedAtUnixMs = startTimeOf(pid);
  const workingDir = tryOr(() => readlinkSync(`/proc/${pid}/cwd`), "/");
  if (command.length === 0 || readProcList(pid, "cmdline").join() !== command.join()) return undefined;

  const [uid = 0] = numbersIn(status, "Uid");
  const gids = [...numbersIn(status, "Gid"), ...numbersIn(status, "Groups")];
  return { command, variables, startedAtUnixMs, uid, gids, workingDir, disk, definitionFiles: [] };
}

/** In Unix milliseconds, exact to half a tick. NaN if the process has ended. */
export function startTimeOf(pid: number): number {
  const startedAfterBootMs = (Number(identityOf(pid)?.startTime) + 0.5) * MS_PER_TICK;
  // The monotonic clock is finer, but lags behind once the computer has been suspended.
  const uptimeMs = Math.max(uptime() * 1000, Number(process.hrtime.bigint()) / 1e6);
  return Date.now() - uptimeMs + startedAfterBootMs;
}

/**
 * The process on the host, such as nsenter, that has entered a machine to run the command of which `pid` is a part.
 * Undefined if `pid` has outlived its command, or came over ssh: it then descends from the machine's init.
 */
export function hostCommandOf(pid: number): number | undefined {
  const parent = parentOf(pid);
  const pidInEachNamespace = numbersIn(readProc(pid, "status"), "NSpid");
  if (parent === undefined || pidInEachNamespace.at(-1) === 1) return undefined;

  return pidInEachNamespace.length === 1 ? pid : hostCommandOf(parent);
}

function numbersIn(status: string, field: string): number[] {
  const line = status.split("\n").find((candidate) => candidate.startsWith(`${field}:`));
  return line?.match(/\d+/g)?.map(Number) ?? [];
}

/** Where a path of the process lies on `disk`. Undefined if it is on no volume of its container. */
export function pathOnDisk({ mounts, workingDir }: ProcessStart, path: string): string | undefined {
  const absolutePath = posix.resolve(workingDir, path);
  if (mounts === undefined) return absolutePath;

  const [innermost] = mounts
    .filter(({ destination }) => !posix.relative(destination, absolutePath).startsWith(".."))
    .toSorted((a, b) => b.destination.length - a.destination.length);
  return innermost && posix.resolve(innermost.source, posix.relative(innermost.destination, absolutePath));
}

/** Reads the configuration file that a flag or a variable names. Undefined if there is none, or it is missing. */
export function configFileOf(start: ProcessStart): { readonly path: string; readonly text: string } | undefined {
  const name = effectiveSettings({ command: start.command, variables: start.variables }).get("config-file");
  const path = name === undefined ? undefined : pathOnDisk(start, name);
  if (path === undefined) return undefined;

  return tryOr(() => ({ path, text: start.disk.readText(path) }), undefined);
}
