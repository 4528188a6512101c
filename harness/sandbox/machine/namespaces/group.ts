/** Manages a run's cgroups. Each machine's systemd needs a writable one, and a process's cgroup names its service. */
import { randomUUID } from "node:crypto";
import { existsSync, globSync, mkdirSync, readFileSync, rmdirSync } from "node:fs";
import { readdir, rmdir } from "node:fs/promises";
import { join } from "node:path";
import { setTimeout as delay } from "node:timers/promises";
import { fileURLToPath } from "node:url";
import { codeOf, DrillError, messageOf, shellQuote, tryOr } from "../../../core/index.ts";
import { HostError, NoCgroupError } from "../host-error.ts";
import { readProc } from "../process/labelled-processes.ts";
import { runOnHost } from "../process/paths.ts";

/**
 * Creates the run's cgroup below this process's cgroup and returns its path.
 * @param workDir where to mount the hierarchy if the host has not mounted it, as in a container under cgroup v1.
 * @param cleanup removes the cgroup, and that mount.
 */
export async function openRunCgroup(runId: string, workDir: string, cleanup: AsyncDisposableStack): Promise<string> {
  let root = cgroupMountPoint();
  if (root === undefined) {
    root = join(workDir, "cgroup");
    mkdirSync(root, { recursive: true });
    await runOnHost("cannot mount cgroup v2", ["mount", "-t", "cgroup2", "none", root]);
    cleanup.adopt(root, async (mount) => runOnHost("cannot unmount cgroup v2", ["umount", "--lazy", mount]));
  }

  try {
    return cleanup.adopt(createRunCgroup(root, runId), removeCgroup);
  } catch (error) {
    throw new DrillError("environment", "provision", `cannot create a cgroup: ${messageOf(error)}`);
  }
}

function ownCgroup(): string {
  return /^0::(.*)$/m.exec(readProc("self", "cgroup"))?.[1] ?? "/";
}

function createRunCgroup(root: string, runId: string): string {
  // Include the run id in the name, because reusing an old cgroup makes systemd fail silently.
  const folder = join(root, ownCgroup(), cgroupName(runId));
  mkdirSync(folder);
  return folder;
}

/** The arguments with which bash runs the command that follows them in a cgroup. Default: the harness's own. */
export function joinCgroupArguments(group = ""): readonly string[] {
  return ["--norc", fileURLToPath(new URL("join-cgroup.sh", import.meta.url)), group];
}

/** The cgroup v2 mount point, in unified or hybrid mode. */
function cgroupMountPoint(): string | undefined {
  return /^\S+ \S+ \S+ \/ (\S+) rw\b.* - cgroup2 /m.exec(readProc("self", "mountinfo"))?.[1];
}

const SCOPE_TIMEOUT_MS = 10_000;

/**
 * Makes sure that this process can create cgroups. If it cannot, the user's systemd moves it into a delegated scope
 * (https://systemd.io/CGROUP_DELEGATION/), which ends with the last process in it.
 * @throws HostError
 */
export async function obtainCgroup(): Promise<void> {
  const problem = whyNoCgroup();
  if (problem === null) return;

  const uid = process.getuid?.();
  const needText = "machines need a cgroup that they can write to";
  if (uid === 0) throw new HostError(`${needText} (${problem})`, "start this container with --privileged");
  if (!existsSync("/run/systemd/system")) {
    throw manualDelegationError(`${needText}, and systemd is not running`);
  }

  try {
    await requestDelegatedScope();
  } catch {
    const remedy = existsSync("/usr/lib/systemd/user/dbus.socket")
      ? "run `sudo loginctl enable-linger $USER`"
      : "run `sudo apt-get install dbus-user-session` and log in again";
    throw new NoCgroupError(`${needText}, and this user's systemd does not answer`, remedy);
  }

  // systemd moves the process after it has answered.
  const deadlineMs = performance.now() + SCOPE_TIMEOUT_MS;
  while (whyNoCgroup() !== null && performance.now() < deadlineMs) await delay(RETRY_INTERVAL_MS);
  if (whyNoCgroup() !== null) {
    throw manualDelegationError(`${needText}, and systemd did not delegate one (${problem})`);
  }
}

/** Advises the commands that give the user a cgroup, and move the user's shell into it, as cgroups(7) describes. */
function manualDelegationError(unmetPrerequisite: string): HostError {
  const root = cgroupMountPoint();
  if (root === undefined) return new HostError(unmetPrerequisite, "run Drillbook as root");

  const uid = process.getuid?.();
  const folder = shellQuote(join(root, ownCgroup(), `drills-${uid}`));
  const commands = [
    `sudo mkdir -p ${folder}`,
    `sudo chown -R ${uid} ${folder}`,
    `echo $$ | sudo tee ${folder}/cgroup.procs`,
  ];

  return new NoCgroupError(unmetPrerequisite, `run \`${commands.join(" && ")}\` in this shell`);
}

/** Asks the user's systemd for a scope that holds this process (org.freedesktop.systemd1(5)). */
async function requestDelegatedScope(): Promise<void> {
  // Name the user's own bus, because su, sudo and cron leave the variables unset or set for another user.
  const bus = `DBUS_SESSION_BUS_ADDRESS=unix:path=/run/user/${process.getuid?.()}/bus`;
  const manager = ["org.freedesktop.systemd1", "/org/freedesktop/systemd1", "org.freedesktop.systemd1.Manager"];
  const method = ["StartTransientUnit", "ssa(sv)a(sa(sv))"];

  const scope = `drillbook-${process.pid}-${randomUUID().slice(0, 8)}.scope`;
  const properties = [
    ["PIDs", "au", "1", String(process.pid)],
    ["Delegate", "b", "true"],
    ["CollectMode", "s", "inactive-or-failed"],
  ];
  const args = [scope, "fail", String(properties.length), ...properties.flat(), "0"];

  await runOnHost("busctl", ["env", bus, "busctl", "--user", "call", ...manager, ...method, ...args]);
}

/** Why this process cannot create cgroups, or null if it can. */
function whyNoCgroup(): string | null {
  const root = cgroupMountPoint();
  // Mounting the hierarchy requires root.
  if (root === undefined) return process.getuid?.() === 0 ? null : "cgroup v2 is not mounted";

  try {
    rmdirSync(createRunCgroup(root, randomUUID()));
    return null;
  } catch (error) {
    return messageOf(error);
  }
}

/** Returns the end of a service's cgroup path, which is unique to the run, machine and service. */
export function serviceCgroupSuffix(runId: string, machine: string, service: string): string {
  return `/${cgroupName(runId)}/${machine}/system.slice/${service}.service`;
}

function cgroupName(runId: string): string {
  return `drillbook-${runId}`;
}

/** Finds a run's leftover cgroups anywhere in the hierarchy, since it may have been started from another cgroup. */
export function cgroupsOfRun(runId: string): readonly string[] {
  const root = cgroupMountPoint();
  return root === undefined ? [] : globSync(join(root, "**", cgroupName(runId)));
}

/** How long to retry removing a cgroup. A killed process leaves its cgroup only after a moment. */
const REMOVE_TIMEOUT_MS = 5000;
const RETRY_INTERVAL_MS = 10;

/** Removes a cgroup and its children. Throws if their processes do not exit. */
export async function removeCgroup(folder: string): Promise<void> {
  const entries = await readdir(folder, { withFileTypes: true });
  for (const child of entries.filter((entry) => entry.isDirectory())) {
    await removeCgroup(join(folder, child.name));
  }

  const deadlineMs = performance.now() + REMOVE_TIMEOUT_MS;
  for (;;) {
    try {
      return await rmdir(folder);
    } catch (error) {
      if (performance.now() > deadlineMs || codeOf(error) !== "EBUSY") throw error;
      await delay(RETRY_INTERVAL_MS);
    }
  }
}

/** The pids in a cgroup. Empty if the cgroup is gone. */
export function pidsInCgroup(group: string): readonly number[] {
  const text = tryOr(() => readFileSync(join(group, "cgroup.procs"), "latin1"), "");
  return text.split("\n").filter(Boolean).map(Number);
}
