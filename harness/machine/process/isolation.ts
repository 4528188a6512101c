/** Isolates the child process that runs a drill (the worker) from the host and from other runs. */
import { existsSync, readFileSync } from "node:fs";
import { exec, DrillError, messageOf, tryOr, unique } from "../../core/index.ts";
import { obtainCgroup } from "../namespaces/group.ts";
import { BRIDGE_COMMANDS } from "../namespaces/network.ts";
import { isOnSystemPath, STATE_FOLDER_VARIABLE, stateFolder, SYSTEM_PATH } from "./paths.ts";
import { rootMappingFlags } from "./user-ids.ts";

export type WorkerIsolation =
  /** The drill's process gets its own PID, mount and network namespaces. `userFlags` make an ordinary user root there. */
  | { readonly kind: "namespaces"; readonly userFlags: readonly string[] }
  /** Only a mount namespace, for drills that need the host's network to reach Docker containers. */
  | { readonly kind: "mounts" };

/** The script that runs as PID 1 of a drill's namespace. It reaps orphans, and its exit kills all processes there. */
const INIT = `PATH=$PATH:${SYSTEM_PATH}
ip link set lo up
export ${STATE_FOLDER_VARIABLE}=$1
shift
"$@" &
wait $!`;

/** Only meant to catch a hang: the test takes 50 ms, and seconds on a busy host. */
const ISOLATION_TEST_TIMEOUT_MS = 60_000;

/** The commands that the host must have, each with the Debian package that provides it. */
const PACKAGE_BY_REQUIRED_COMMAND: Readonly<Record<string, string>> = {
  ip: "iproute2",
  nsenter: "util-linux",
  perl: "perl",
  unshare: "util-linux",
  journalctl: "systemd",
  "ssh-keygen": "openssh-client",
};

const IMAGE_REMEDY = "use Drillbook's container image (docs/reference/hosts.md)";

/** Ubuntu 24.04 sets this to 1. An ordinary user then has no capabilities in a user namespace. */
const APPARMOR_SETTING = "kernel.apparmor_restrict_unprivileged_userns";

/**
 * Finds out which namespaces can isolate a drill on this host. May move this process into a cgroup of its own.
 * @throws DrillError `skipped`, with a remedy, if machines cannot run here.
 */
export async function detectIsolation(): Promise<WorkerIsolation> {
  if (process.platform !== "linux") throw skippedError(`machines need Linux, not ${process.platform}; ${IMAGE_REMEDY}`);
  const missing = Object.entries(PACKAGE_BY_REQUIRED_COMMAND).filter(([command]) => !isOnSystemPath(command));
  if (!existsSync("/lib/systemd/systemd")) missing.push(["systemd", "systemd"]);
  if (missing.length > 0) {
    const { installCommand } = await import("../../tools/index.ts");
    const install = installCommand({ searchPath: SYSTEM_PATH.split(":") }, unique(missing.map(([, name]) => name)));
    throw skippedError(
      `machines need ${missing.map(([command]) => command).join(", ")}; ${install}, or ${IMAGE_REMEDY}`,
    );
  }
  const isRoot = process.getuid?.() === 0;
  let refusal = "";
  for (const userFlags of [...(isRoot ? [[]] : []), rootMappingFlags()]) {
    const isolation = { kind: "namespaces", userFlags } as const;
    const [program, ...args] = isolationCommand(isolation, ["sh", "-c", `ip -batch - <<'.'\n${BRIDGE_COMMANDS}.`]);
    try {
      await exec(program, args, { timeout: ISOLATION_TEST_TIMEOUT_MS, killSignal: "SIGKILL" });
    } catch (error) {
      refusal ||= (error as { stderr?: string }).stderr?.trim().replaceAll("\n", " ") || messageOf(error);
      continue;
    }
    const cgroupProblem = await obtainCgroup();
    if (cgroupProblem !== null) throw skippedError(cgroupProblem);
    return isolation;
  }
  const setting = tryOr(() => readFileSync(`/proc/sys/${APPARMOR_SETTING.replace(".", "/")}`, "utf8"), "");
  throw skippedError(describeRefusal(refusal, { isRoot, hasAppArmorLimit: setting.trim() === "1" }));
}

/** Explains why `unshare` failed, and what to run. */
export function describeRefusal(
  refusal: string,
  { hasAppArmorLimit, isRoot }: { readonly hasAppArmorLimit: boolean; readonly isRoot: boolean },
): string {
  if (isRoot) return `the kernel refuses namespaces (${refusal}); start this container with --privileged`;
  if (hasAppArmorLimit)
    return `AppArmor forbids user namespaces; run Drillbook as root, or allow them for all users until the next boot with \`sudo sysctl -w ${APPARMOR_SETTING}=0\``;
  return `the kernel refuses user namespaces (${refusal}); run Drillbook as root, and in a container add --privileged`;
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
  const nsFlags = ["--pid", "--net", "--mount", "--fork", "--kill-child", "--mount-proc"];
  return [
    "unshare",
    ...isolation.userFlags,
    ...nsFlags,
    "--",
    "sh",
    "-c",
    INIT,
    "drillbook-init",
    stateFolder(),
    ...command,
  ];
}

export function skippedError(reason: string): DrillError {
  return new DrillError("skipped", "prepare", reason);
}
