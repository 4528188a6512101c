/** Shared injection steps: stopping members and running commands. */
import { commandFromFile, DrillError, shellQuote, waitUntil, type RunContext } from "../../core/index.ts";
import type { Machine } from "../../sandbox/machine/index.ts";
import { dataDirsOf, readProcessLog, setDataAside, type ClusterNode } from "../../sandbox/store/index.ts";
import type { FaultContext, FaultPlatform } from "./fault.ts";

/** Creates the error for a fault that could not be injected. Running the drill again may succeed. */
export function injectionError(message: string): DrillError {
  return new DrillError("environment", "fault", message);
}

/** SIGKILL, or a stop through systemd, which ends with SIGKILL too if the member does not exit in time. */
export type StopMode = "killed" | "stopped";

/** Ends members that run as services, in parallel. Their units are left stopped, so `Restart=` does not bring them back. */
export async function endMembers(nodes: readonly ClusterNode[], stopMode: StopMode): Promise<void> {
  if (stopMode === "killed") await killAll(nodes);
  await Promise.all(nodes.map(async (node) => node.run(`systemctl stop ${shellQuote(node.process)}`)));
}

/** Signals all the given members in parallel. */
export async function signalAll(
  nodes: readonly ClusterNode[],
  signal: "SIGCONT" | "SIGKILL" | "SIGSTOP",
): Promise<void> {
  await Promise.all(nodes.map(async ({ machine, process }) => machine.signal(process, signal, "fault")));
}

/** Kills the members in parallel and waits for them to exit. */
export async function killAll(nodes: readonly ClusterNode[]): Promise<void> {
  await signalAll(nodes, "SIGKILL");
  await Promise.all(nodes.map(async ({ machine, process }) => machine.exited(process)));
}

/** Switches the machines in parallel. */
export async function setPower(nodes: readonly ClusterNode[], state: "on" | "off" | "paused"): Promise<void> {
  await Promise.all(nodes.map(async ({ machine }) => machine.setPower?.(state, "fault")));
}

/** Starts the members that are not running. */
export async function startAll(nodes: readonly ClusterNode[]): Promise<void> {
  await Promise.all(
    nodes.map(async ({ machine, process }) => {
      if (!machine.isRunning(process)) await machine.start(process, "fault");
    }),
  );
}

/** How long to wait for a corrupt or removed member to exit. That takes 1 to 2 s, but much longer on a busy host. */
const EXIT_TIMEOUT_MS = 15_000;

/** Waits for the member's process to exit, by default for 15 s. @returns false on timeout. */
export async function waitForExit(
  node: ClusterNode,
  run: RunContext,
  timeoutMs: number = EXIT_TIMEOUT_MS,
): Promise<boolean> {
  const { machine, process } = node;
  return waitUntil(run, timeoutMs, () => !machine.isRunning(process));
}

/** Returns the node's member id. @throws DrillError `harness` if the node reports none. */
export function memberIdOf(node: string, { statuses }: Pick<FaultContext, "statuses">): string {
  const memberId = statuses.find((status) => status.node === node)?.memberId ?? null;
  if (memberId !== null) return memberId;

  throw new DrillError("harness", "fault", `${node} has no member to remove; arm the fault in steady state`);
}

/** How long to retry the removal. etcd rejects it until the remaining members have been connected for 5 s. */
const REMOVE_WITHIN = "15s";

/**
 * Runs `etcdctl member remove` on the given machine. Retries while etcd reports the cluster as unhealthy, which it does
 * for the first seconds after a start.
 * @throws DrillError `environment` on timeout or any other error.
 */
export async function removeMember(
  node: ClusterNode,
  memberId: string,
  context: FaultContext,
  commandMachine: Machine = context.workstation,
): Promise<void> {
  const endpoints = context.cluster.nodes.filter((peer) => peer !== node).map((peer) => peer.clientUrl);
  const script = commandFromFile(new URL("remove-member.sh", import.meta.url), {
    args: [endpoints.join(","), BigInt(memberId).toString(16)],
  });

  await commandMachine.run(script, { timeout: REMOVE_WITHIN });
}

/**
 * Deletes a member's data, or sets it aside under a name. A lost disk leaves its mount point, so an etcd service finds an
 * empty data directory with the same owner. If the data directory is a link, its target is lost and the link stays.
 */
export async function destroyData(node: ClusterNode, { features }: FaultPlatform, setAsideAs?: string): Promise<void> {
  const { disk } = node.machine;
  const directories = dataDirsOf(node)
    .filter((directory) => disk.exists(directory))
    .map((directory) => ({ ...disk.stat(directory), path: disk.realPath(directory) }));

  if (setAsideAs === undefined) {
    for (const { path } of directories) await disk.remove(path);
  } else {
    await setDataAside(node, setAsideAs);
  }

  const isEtcdService = features.includes("etcd") && features.includes("services") && !features.includes("containers");
  if (!isEtcdService) return;

  for (const { gid, path, uid } of directories) await disk.makeFolder(path, { mode: 0o700, uid, gid });
}

/** Reads the member's whole log, including what it wrote before a restart. */
export async function readLog(node: ClusterNode): Promise<string> {
  const { machine, process } = node;
  return (await readProcessLog(machine, process)).toString("utf8");
}
