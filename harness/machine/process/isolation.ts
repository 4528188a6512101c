/** Isolates a worker from the host and from other runs. */
import { execFile, type ExecFileException } from "node:child_process";
import { existsSync } from "node:fs";
import { promisify } from "node:util";
import { DrillError, messageOf, PROGRAM } from "../../core/index.ts";
import { CGROUP_REMEDY, whyNoCgroup } from "../namespaces/group.ts";
import { CREATE_BRIDGE } from "../namespaces/network.ts";
import { isOnSystemPath, STATE_FOLDER_VARIABLE, stateFolder } from "./paths.ts";

export type WorkerIsolation =
  /** pid, mount and network namespaces. Non-root users also need a user namespace. */
  | { readonly kind: "namespaces"; readonly userNamespace: boolean }
  /** Only a mount namespace, for workers that need the host's network. */
  | { readonly kind: "mounts" };

/** The shell script that runs as PID 1 of the namespace. It reaps orphans, and its exit kills all other processes there. */
const INIT = `ip link set lo up
export ${STATE_FOLDER_VARIABLE}=$1
shift
"$@" &
wait $!`;

const CHECK_TIMEOUT_MS = 5_000;

/** Required commands and their Debian packages. */
const REQUIRED_COMMANDS: Readonly<Record<string, string>> = {
  ip: "iproute2",
  nsenter: "util-linux",
  unshare: "util-linux",
  journalctl: "systemd",
  "ssh-keygen": "openssh-client",
};

/** Tries to create namespaces (about 30 ms). Throws `skipped` with a remedy if that fails. */
export async function findNamespaces(): Promise<WorkerIsolation> {
  const dockerHint = `\`${PROGRAM} run --substrate docker\``;
  if (process.platform !== "linux") throw skipped(`namespaces need Linux, not ${process.platform}; use ${dockerHint}`);
  const missingPackages = Object.entries(REQUIRED_COMMANDS).flatMap(([command, packageName]) =>
    isOnSystemPath(command) ? [] : [packageName],
  );
  const installHint = `apt-get install ${[...new Set([...missingPackages, "systemd"])].join(" ")}`;
  if (missingPackages.length > 0 || !existsSync("/lib/systemd/systemd"))
    throw skipped(`machines need the host's systemd and OpenSSH; ${installHint}, or ${dockerHint}`);
  const problem = whyNoCgroup();
  if (problem !== null)
    throw skipped(`systemd needs a writable cgroup (${problem}); ${CGROUP_REMEDY}, or ${dockerHint}`);
  const reasons: string[] = [];
  for (const userNamespace of process.getuid?.() === 0 ? [false, true] : [true]) {
    const isolation = { kind: "namespaces", userNamespace } as const;
    const [program, ...args] = isolationCommand(isolation, ["sh", "-c", `ip -batch - <<'.'\n${CREATE_BRIDGE}.`]);
    try {
      await promisify(execFile)(program, args, { timeout: CHECK_TIMEOUT_MS, killSignal: "SIGKILL" });
      return isolation;
    } catch (error) {
      reasons.push((error as ExecFileException).stderr?.trim().replaceAll("\n", " ") || messageOf(error));
    }
  }
  const remedy = `run ${PROGRAM} as root, in a container with --privileged, or ${dockerHint}`;
  throw skipped(`the kernel refuses namespaces (${reasons.join("; ")}); ${remedy}`);
}

/**
 * Wraps a worker's command in `unshare`. Output, IPC and the exit code pass through. SIGKILL ends all processes inside,
 * and other signals do not reach the worker. The caller should spawn it detached, so that Ctrl-C reaches only the
 * supervisor.
 */
export function isolationCommand(
  isolation: WorkerIsolation,
  command: readonly [string, ...string[]],
): readonly [string, ...string[]] {
  if (isolation.kind === "mounts") return ["unshare", "--mount", "--", ...command];
  const userFlags = isolation.userNamespace ? ["--map-root-user"] : [];
  const namespaces = ["--pid", "--net", "--mount", "--fork", "--kill-child", "--mount-proc"];
  return ["unshare", ...userFlags, ...namespaces, "--", "sh", "-c", INIT, "drillbook-init", stateFolder(), ...command];
}

export function skipped(reason: string): DrillError {
  return new DrillError("skipped", "prepare", reason);
}
