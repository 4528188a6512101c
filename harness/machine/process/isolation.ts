/** Isolates the child process that runs a drill (the worker) from the host and from other runs. */
import { execFile, type ExecFileException } from "node:child_process";
import { existsSync } from "node:fs";
import { promisify } from "node:util";
import { DrillError, messageOf, PROGRAM } from "../../core/index.ts";
import { CGROUP_REMEDY, whyNoCgroup } from "../namespaces/group.ts";
import { BRIDGE_COMMANDS } from "../namespaces/network.ts";
import { isOnSystemPath, STATE_FOLDER_VARIABLE, stateFolder } from "./paths.ts";

export type WorkerIsolation =
  /** The drill's process gets its own PID, mount and network namespaces. Non-root users also need a user namespace. */
  | { readonly kind: "namespaces"; readonly userNamespace: boolean }
  /** Only a mount namespace, for drills that need the host's network to reach Docker containers. */
  | { readonly kind: "mounts" };

/** The script that runs as PID 1 of a drill's namespace. It reaps orphans, and its exit kills all processes there. */
const INIT = `ip link set lo up
export ${STATE_FOLDER_VARIABLE}=$1
shift
"$@" &
wait $!`;

const ISOLATION_TEST_TIMEOUT_MS = 5_000;

/** The commands that the host must have, each with the Debian package that provides it. */
const PACKAGE_BY_REQUIRED_COMMAND: Readonly<Record<string, string>> = {
  ip: "iproute2",
  nsenter: "util-linux",
  unshare: "util-linux",
  journalctl: "systemd",
  "ssh-keygen": "openssh-client",
};

/** Finds out which namespaces can isolate a drill on this host. Throws `skipped`, with a remedy, if none can. */
export async function detectIsolation(): Promise<WorkerIsolation> {
  const dockerHint = `\`${PROGRAM} run --substrate docker\``;
  if (process.platform !== "linux")
    throw skippedError(`namespaces need Linux, not ${process.platform}; use ${dockerHint}`);
  const missingPackages = Object.entries(PACKAGE_BY_REQUIRED_COMMAND).flatMap(([command, packageName]) =>
    isOnSystemPath(command) ? [] : [packageName],
  );
  const installHint = `apt-get install ${[...new Set([...missingPackages, "systemd"])].join(" ")}`;
  if (missingPackages.length > 0 || !existsSync("/lib/systemd/systemd"))
    throw skippedError(`machines need the host's systemd and OpenSSH; ${installHint}, or ${dockerHint}`);
  const cgroupProblem = whyNoCgroup();
  if (cgroupProblem !== null)
    throw skippedError(`systemd needs a writable cgroup (${cgroupProblem}); ${CGROUP_REMEDY}, or ${dockerHint}`);
  const failureReasons: string[] = [];
  for (const userNamespace of process.getuid?.() === 0 ? [false, true] : [true]) {
    const isolation = { kind: "namespaces", userNamespace } as const;
    const [program, ...args] = isolationCommand(isolation, ["sh", "-c", `ip -batch - <<'.'\n${BRIDGE_COMMANDS}.`]);
    try {
      await promisify(execFile)(program, args, { timeout: ISOLATION_TEST_TIMEOUT_MS, killSignal: "SIGKILL" });
      return isolation;
    } catch (error) {
      failureReasons.push((error as ExecFileException).stderr?.trim().replaceAll("\n", " ") || messageOf(error));
    }
  }
  const remedy = `run ${PROGRAM} as root, in a container with --privileged, or ${dockerHint}`;
  throw skippedError(`the kernel refuses namespaces (${failureReasons.join("; ")}); ${remedy}`);
}

/**
 * Wraps the command that runs a drill in `unshare`. Output, IPC and the exit code pass through. SIGKILL ends all
 * processes inside, and other signals do not reach the command. The caller should spawn it detached, so that Ctrl-C
 * reaches only the caller.
 */
export function isolationCommand(
  isolation: WorkerIsolation,
  command: readonly [string, ...string[]],
): readonly [string, ...string[]] {
  if (isolation.kind === "mounts") return ["unshare", "--mount", "--", ...command];
  const userFlags = isolation.userNamespace ? ["--map-root-user"] : [];
  const nsFlags = ["--pid", "--net", "--mount", "--fork", "--kill-child", "--mount-proc"];
  return ["unshare", ...userFlags, ...nsFlags, "--", "sh", "-c", INIT, "drillbook-init", stateFolder(), ...command];
}

export function skippedError(reason: string): DrillError {
  return new DrillError("skipped", "prepare", reason);
}
