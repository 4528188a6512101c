/** Isolates the child process that runs a drill (the worker) from the host and from other runs. */
import { existsSync, readFileSync } from "node:fs";
import { fileURLToPath } from "node:url";
import { exec, messageOf, tryOr, unique } from "../../../core/index.ts";
import { HostError } from "../host-error.ts";
import { kernelVersionProblem } from "../kernel.ts";
import { obtainCgroup } from "../namespaces/group.ts";
import { isOnSystemPath, stateFolder, SYSTEM_PATH } from "./paths.ts";
import { rootPrefix } from "./user-ids.ts";

export type WorkerIsolation =
  /** The drill's process gets its own PID, mount and network namespaces. `rootPrefix` makes an ordinary user root there. */
  | { readonly kind: "namespaces"; readonly rootPrefix: readonly string[] }
  /** Only a mount namespace, for drills that need the host's network to reach Docker containers. */
  | { readonly kind: "mounts" };

const INIT_PROGRAM = fileURLToPath(new URL("namespace-init.sh", import.meta.url));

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

/** Ubuntu 24.04 sets this to 1. An ordinary user then has no capabilities in a user namespace. */
const APPARMOR_SETTING = "kernel.apparmor_restrict_unprivileged_userns";

/**
 * Finds out which namespaces can isolate a drill on this host. May move this process into a cgroup of its own.
 * @throws HostError if machines cannot run here.
 */
export async function detectIsolation(): Promise<WorkerIsolation> {
  if (process.platform !== "linux") throw new HostError(`machines need Linux, not ${process.platform}`);

  const oldKernel = kernelVersionProblem();
  if (oldKernel !== undefined) throw new HostError(oldKernel.unmetPrerequisite, oldKernel.remedy);

  await requireHostPrograms();
  const isolation = await findPermittedIsolation();
  await obtainCgroup();
  return isolation;
}

function isLimitedByAppArmor(): boolean {
  const setting = tryOr(() => readFileSync(`/proc/sys/${APPARMOR_SETTING.replace(".", "/")}`, "utf8"), "");
  return setting.trim() === "1";
}

async function requireHostPrograms(): Promise<void> {
  const missing = Object.entries(PACKAGE_BY_REQUIRED_COMMAND).filter(([command]) => !isOnSystemPath(command));
  if (!existsSync("/lib/systemd/systemd")) missing.push(["systemd", "systemd"]);
  if (missing.length === 0) return;

  const commands = missing.map(([command]) => command);
  const packages = unique(missing.map(([, name]) => name));
  const { installCommand } = await import("../../programs/index.ts");
  const install = installCommand({ searchPath: SYSTEM_PATH.split(":") }, packages);
  throw new HostError(`machines need ${commands.join(", ")}`, install);
}

/** Tries to create the namespaces and a bridge in them. Root tries without a user namespace first. */
async function findPermittedIsolation(): Promise<WorkerIsolation> {
  const isRoot = process.getuid?.() === 0;
  const candidates = isRoot ? [[], rootPrefix()] : [rootPrefix()];
  let firstRefusal: string | undefined;

  for (const prefix of candidates) {
    const isolation = { kind: "namespaces", rootPrefix: prefix } as const;
    const [program, ...args] = isolationCommand(isolation, ["ip", "link", "add", "drillbook", "up", "type", "bridge"]);
    try {
      await exec(program, args, { timeout: ISOLATION_TEST_TIMEOUT_MS, killSignal: "SIGKILL" });
      return isolation;
    } catch (error) {
      const { stderr = "" } = error as { stderr?: string };
      firstRefusal ??= stderr.trim().replaceAll("\n", " ") || messageOf(error);
    }
  }

  throw refusalError(firstRefusal ?? "", { isRoot, hasAppArmorLimit: isLimitedByAppArmor() });
}

/** Explains why `unshare` failed, and what to run. */
export function refusalError(
  refusal: string,
  { hasAppArmorLimit, isRoot }: { readonly hasAppArmorLimit: boolean; readonly isRoot: boolean },
): HostError {
  if (isRoot) {
    return new HostError(
      `the kernel refuses namespaces, as in a container that is not privileged (${refusal})`,
      "start this container with --privileged",
    );
  }
  if (hasAppArmorLimit) {
    return new HostError(
      "AppArmor forbids user namespaces",
      `run Drillbook as root, or allow them for all users until the next boot with \`sudo sysctl -w ${APPARMOR_SETTING}=0\``,
    );
  }
  return new HostError(
    `the kernel refuses user namespaces (${refusal})`,
    "run Drillbook as root, and in a container add --privileged",
  );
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

  const namespaceFlags = ["--pid", "--net", "--mount", "--fork", "--kill-child", "--mount-proc"];
  const init = ["sh", INIT_PROGRAM, SYSTEM_PATH, stateFolder()];
  const [program = "", ...args] = [...isolation.rootPrefix, "unshare", ...namespaceFlags, "--", ...init, ...command];
  return [program, ...args];
}
