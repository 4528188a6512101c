/** Isolates a worker from the host and from other runs. */
import { execFile } from "node:child_process";
import { existsSync } from "node:fs";
import { DrillError, messageOf, PROGRAM } from "../../core/index.ts";
import type { AbsentCapability } from "../substrate.ts";
import { whyNoCgroup } from "../machine/group.ts";
import { CREATE_BRIDGE } from "../machine/network.ts";
import { isOnSystemPath, STATE_FOLDER_VARIABLE, stateFolder, SYSTEM_PATH } from "./paths.ts";

export type WorkerIsolation =
  /** pid, mount and network namespaces. Non-root users also need a user namespace. */
  | { readonly kind: "namespaces"; readonly userNamespace: boolean }
  /** For workers that need the host's network. */
  | { readonly kind: "mounts" };

/** PID 1 of the namespace. It reaps orphans, and its exit kills everything else there. */
const INIT = `ip link set lo up
export ${STATE_FOLDER_VARIABLE}=$1
shift
"$@" &
wait $!`;

const TRY_WITHIN_MS = 5_000;

/** Required commands and their Debian packages. */
const NEEDED: Readonly<Record<string, string>> = {
  ip: "iproute2",
  nsenter: "util-linux",
  unshare: "util-linux",
  journalctl: "systemd",
  "ssh-keygen": "openssh-client",
};

/** Tries to create namespaces (about 30 ms). Throws `skipped` with a remedy if that fails. */
export async function findNamespaces(): Promise<WorkerIsolation> {
  const otherwise = `or \`${PROGRAM} run --substrate docker\``;
  if (process.platform !== "linux")
    throw skipped(
      `machines of namespaces take Linux, and this is ${process.platform}; use \`${PROGRAM} run --substrate docker\``,
    );
  const missing = Object.entries(NEEDED).filter(([command]) => !isOnSystemPath(command));
  if (missing.length > 0 || !existsSync("/lib/systemd/systemd"))
    throw skipped(
      `each machine runs this computer's own systemd and OpenSSH; apt-get install ${[...new Set([...missing.map(([, from]) => from), "systemd"])].join(" ")}, ${otherwise}`,
    );
  const group = whyNoCgroup();
  if (group !== null)
    throw skipped(
      `systemd needs a control group that it may write to (${group}); run ${PROGRAM} as root, by \`systemd-run --user --scope --property=Delegate=yes\`, ${otherwise}`,
    );
  const reasons: string[] = [];
  for (const userNamespace of process.getuid?.() === 0 ? [false, true] : [true]) {
    const isolation = { kind: "namespaces", userNamespace } as const;
    const refusal = await tryOut(isolation, `ip -batch - <<'.'\n${CREATE_BRIDGE}.`);
    if (refusal === null) return isolation;
    reasons.push(refusal);
  }
  throw skipped(
    `the kernel refuses namespaces (${reasons.join("; ")}); run ${PROGRAM} as root, in a container with --privileged, ${otherwise}`,
  );
}

/**
 * Start this command detached, so that Ctrl-C reaches only the supervisor, and with the run's label. Output, IPC and the
 * exit code pass through. SIGKILL ends everything inside; other signals do not reach the worker.
 */
export function isolationCommand(
  isolation: WorkerIsolation,
  command: readonly [string, ...string[]],
): readonly [string, ...string[]] {
  if (isolation.kind === "mounts") return ["unshare", "--mount", "--", ...command];
  const user = isolation.userNamespace ? ["--map-root-user"] : [];
  const apart = ["--pid", "--net", "--mount", "--fork", "--kill-child", "--mount-proc"];
  return ["unshare", ...user, ...apart, "--", "sh", "-c", INIT, "drillbook-init", stateFolder(), ...command];
}

export function absentInNamespaces(
  hasCommand: (command: string) => boolean = isOnSystemPath,
): readonly AbsentCapability[] {
  return [
    {
      capability: "packet-delay",
      reason: "it would take the kernel's sch_netem, which is not everywhere, and nothing here uses it",
    },
    ...(["packet-loss", "bandwidth"] as const).map((capability) => ({
      capability,
      reason: "it is done with the commands of a container's image: `--substrate docker` can",
    })),
    {
      capability: "clock-faults",
      reason:
        "a program written in Go asks the kernel for the time and not the C library, so that libfaketime does not reach it",
    },
    ...(hasCommand("openssl")
      ? []
      : [{ capability: "openssl" as const, reason: `there is no command openssl in ${SYSTEM_PATH}` }]),
    { capability: "containers", reason: "it takes a Docker engine: `--substrate docker`" },
    { capability: "own-engines", reason: "an engine takes a machine of its own; nodes in containers can have one" },
  ];
}

/** Returns the error, or null on success. */
function tryOut(isolation: WorkerIsolation, script: string): Promise<string | null> {
  const [program, ...args] = isolationCommand(isolation, ["sh", "-c", script]);
  const { promise, resolve } = Promise.withResolvers<string | null>();
  execFile(program, args, { timeout: TRY_WITHIN_MS, killSignal: "SIGKILL" }, (error, _stdout, stderr) =>
    resolve(error === null ? null : stderr.trim().replaceAll("\n", " ") || messageOf(error)),
  );
  return promise;
}

function skipped(because: string): DrillError {
  return new DrillError("skipped", "prepare", because);
}
