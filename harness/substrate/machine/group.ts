/** systemd needs a writable cgroup. Cgroups also map processes to services. */
import { execFile } from "node:child_process";
import { randomUUID } from "node:crypto";
import { globSync, mkdirSync, readFileSync, rmdirSync } from "node:fs";
import { readdir, rmdir } from "node:fs/promises";
import { join } from "node:path";
import { setTimeout as delay } from "node:timers/promises";
import { promisify } from "node:util";
import { DrillError, messageOf } from "../../core/index.ts";

/**
 * Makes the run's group, below this process's own.
 * @param workDir where the hierarchy is mounted when the host has not done so.
 * @throws DrillError `environment` when this user may make none.
 */
export async function openGroup(
  runId: string,
  workDir: string,
): Promise<AsyncDisposable & { readonly folder: string }> {
  // Never reuse a name: a stale cgroup makes systemd fail silently.
  const folder = join(await hierarchy(workDir), ownGroup(), nameOf(runId));
  try {
    mkdirSync(folder);
  } catch (error) {
    const remedy = "run Drillbook as root, or from `systemd-run --user --scope --property=Delegate=yes`";
    throw new DrillError(
      "environment",
      "provision",
      `no control group for systemd could be made: ${messageOf(error)}; ${remedy}`,
    );
  }
  return { folder, [Symbol.asyncDispose]: async () => removeGroup(folder) };
}

/** Why this process cannot create cgroups, or null if it can. */
export function whyNoCgroup(): string | null {
  const [, mounted] = MOUNTED.exec(readFileSync("/proc/self/mountinfo", "latin1")) ?? [];
  // Mounting the hierarchy requires root.
  if (mounted === undefined) return process.getuid?.() === 0 ? null : "no hierarchy of control groups is mounted";
  const folder = join(mounted, ownGroup(), nameOf(randomUUID()));
  try {
    mkdirSync(folder);
    rmdirSync(folder);
    return null;
  } catch (error) {
    return messageOf(error);
  }
}

/** The unique suffix of a service's cgroup path. */
export function controlGroup(runId: string, machine: string, service: string): string {
  return `/${nameOf(runId)}/${machine}/system.slice/${service}.service`;
}

function nameOf(runId: string): string {
  return `drillbook-${runId}`;
}

/** A run's leftover cgroups. Searches the whole hierarchy, since the worker may have had another parent. */
export function groupsOfRun(runId: string): readonly string[] {
  const [, mounted] = MOUNTED.exec(readFileSync("/proc/self/mountinfo", "latin1")) ?? [];
  return mounted === undefined ? [] : globSync(join(mounted, "**", nameOf(runId)));
}

/** A process that was killed leaves its group a moment later. */
const EMPTY_WITHIN_MS = 5000;
const TRY_EVERY_MS = 10;

/** Removes a group with all below it, whose processes are ending. @throws the system's own error when they do not. */
export async function removeGroup(folder: string): Promise<void> {
  const entries = await readdir(folder, { withFileTypes: true });
  for (const entry of entries) if (entry.isDirectory()) await removeGroup(join(folder, entry.name));
  for (const untilMs = performance.now() + EMPTY_WITHIN_MS; ;) {
    try {
      return await rmdir(folder);
    } catch (error) {
      if (performance.now() > untilMs || (error as NodeJS.ErrnoException).code !== "EBUSY") throw error;
      await delay(TRY_EVERY_MS);
    }
  }
}

/** Mount points of cgroup v2, in unified and hybrid mode. */
const MOUNTED = /^\S+ \S+ \S+ \/ (\S+) rw\b.* - cgroup2 /m;

function ownGroup(): string {
  return /^0::(.*)$/m.exec(readFileSync("/proc/self/cgroup", "latin1"))?.[1] ?? "/";
}

async function hierarchy(workDir: string): Promise<string> {
  const [, mounted] = MOUNTED.exec(readFileSync("/proc/self/mountinfo", "latin1")) ?? [];
  if (mounted !== undefined) return mounted;
  const folder = join(workDir, "cgroup");
  mkdirSync(folder, { recursive: true });
  await promisify(execFile)("mount", ["-t", "cgroup2", "none", folder]);
  return folder;
}
