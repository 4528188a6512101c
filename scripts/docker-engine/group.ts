/**
 * The cgroup that tracks all processes of the private Docker engine, regardless of forks and pid reuse. It has two
 * child cgroups: `daemons` for dockerd and containerd, and `containers` for the containers. Many errors are
 * ignored, since cgroups, processes and files can vanish at any time.
 */
import { existsSync, mkdirSync, readdirSync, readFileSync, rmdirSync, statSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { setTimeout as delay } from "node:timers/promises";
import { tryOr } from "../../harness/core/index.ts";

/** Mount points of cgroupfs and procfs. Tests pass fakes. */
export interface KernelFolders {
  readonly cgroupFolder: string;
  readonly procFolder: string;
}
export const KERNEL_FOLDERS: KernelFolders = { cgroupFolder: "/sys/fs/cgroup", procFolder: "/proc" };

/** The cgroup of the Docker engine that these scripts start. It sits directly below the root of each hierarchy. */
const ENGINE_CGROUP = "drillbook-engine";
/** dockerd's `cgroup-parent`. */
export const CONTAINERS_CGROUP: string = `/${ENGINE_CGROUP}/containers`;

const POLL_MS = 100;

/** The path of the cgroup v1 freezer hierarchy, or else of the cgroup v2 hierarchy. Undefined if neither is mounted. */
export function cgroupHierarchyPath({ cgroupFolder }: KernelFolders): string | undefined {
  const freezerPath = join(cgroupFolder, "freezer");
  if (existsSync(join(freezerPath, "cgroup.procs"))) return freezerPath;
  return existsSync(join(cgroupFolder, "cgroup.controllers")) ? cgroupFolder : undefined;
}

/** Creates the cgroup for dockerd and containerd, and returns the path of its cgroup.procs. */
export function createDaemonsCgroup(kernel: KernelFolders): string {
  const folder = join(engineCgroupPath(kernel), "daemons");
  mkdirSync(folder, { recursive: true });
  return join(folder, "cgroup.procs");
}

/** All pids in the Docker engine's cgroup and its child cgroups. Empty if the cgroup does not exist. */
export function enginePids(kernel: KernelFolders): readonly number[] {
  return folderAndDescendants(engineCgroupPath(kernel)).flatMap((folder) =>
    readOrEmpty(join(folder, "cgroup.procs")).split("\n").filter(Boolean).map(Number),
  );
}

/** Unfreezes the cgroups. Killing a container during exec can leave a frozen `runc init` that blocks `docker rm`. */
export function thawEngineCgroups(kernel: KernelFolders): void {
  for (const folder of folderAndDescendants(engineCgroupPath(kernel))) {
    const isV1 = existsSync(join(folder, "freezer.state"));
    const file = join(folder, isV1 ? "freezer.state" : "cgroup.freeze");
    const thawedValue = isV1 ? "THAWED" : "0";

    const state = readOrEmpty(file).trim();
    if (state !== "" && state !== thawedValue) tryOr(() => writeFileSync(file, thawedValue), undefined);
  }
}

/** Kills all processes in the Docker engine's cgroup. Returns the pids that remain after `timeoutMs`. */
export async function killEngineProcesses(kernel: KernelFolders, timeoutMs: number): Promise<readonly number[]> {
  const deadlineMs = performance.now() + timeoutMs;
  for (;;) {
    thawEngineCgroups(kernel);
    const remainingPids = enginePids(kernel);
    if (remainingPids.length === 0 || performance.now() > deadlineMs) return remainingPids;

    for (const pid of remainingPids) {
      // Check the pid's cgroup again, because another process may have reused the pid.
      if (isInEngineCgroup(kernel, pid)) tryOr(() => process.kill(pid, "SIGKILL"), false);
    }

    await delay(POLL_MS);
  }
}

/** Removes the Docker engine's empty cgroup from every hierarchy. Returns the paths that remain. */
export function removeEngineCgroups(kernel: KernelFolders): readonly string[] {
  const hierarchies = [kernel.cgroupFolder, ...subfolders(kernel.cgroupFolder)];
  // Symlinks such as cpu -> cpu,cpuacct can list a cgroup twice.
  const engineCgroups = hierarchies.map((folder) => join(folder, ENGINE_CGROUP)).filter((folder) => existsSync(folder));
  const folders = engineCgroups.flatMap((root) => folderAndDescendants(root)).toSorted((a, b) => b.length - a.length);
  for (const folder of folders) tryOr(() => rmdirSync(folder), undefined);
  return engineCgroups.filter((folder) => existsSync(folder));
}

function engineCgroupPath(kernel: KernelFolders): string {
  return join(cgroupHierarchyPath(kernel) ?? kernel.cgroupFolder, ENGINE_CGROUP);
}

function isInEngineCgroup({ procFolder }: KernelFolders, pid: number): boolean {
  const lines = readOrEmpty(join(procFolder, String(pid), "cgroup")).split("\n");
  return lines.some((line) => line.split(":").at(-1)?.startsWith(`/${ENGINE_CGROUP}/`));
}

function folderAndDescendants(root: string): readonly string[] {
  return existsSync(root) ? [root, ...subfolders(root).flatMap((folder) => folderAndDescendants(folder))] : [];
}

function subfolders(folder: string): readonly string[] {
  const isFolder = (path: string): boolean => tryOr(() => statSync(path).isDirectory(), false);
  return tryOr(() => readdirSync(folder), [])
    .map((name) => join(folder, name))
    .filter(isFolder);
}

function readOrEmpty(file: string): string {
  return tryOr(() => readFileSync(file, "utf8"), "");
}
