/** Member and cluster operations that are the same for etcd, dqlite and Kubernetes. */
import { hash } from "node:crypto";
import { DrillError, formatMs, hostNameOf, waitUntil, type RunContext } from "../../core/index.ts";
import type { MemberStatus, Recorder } from "../../ledger/index.ts";
import type { NodeDriver } from "../machine/index.ts";
import { currentHost, currentUrl } from "./moved-hosts.ts";
import type { ClusterNode, Contents, StoreConnection, ScanResult, RoleBinder, RoleBinding } from "./store.ts";

export function nodeNamed(nodes: readonly ClusterNode[], name: string): ClusterNode {
  const node = nodes.find((candidate) => candidate.name === name);
  if (node === undefined) throw new DrillError("harness", "cluster", `this cluster has no node ${name}`);
  return node;
}

/** Returns the nodes that start as cluster members, without the spare machines. */
export function initialMembersOf({ nodes }: Pick<StoreConnection, "nodes">): readonly ClusterNode[] {
  return nodes.filter(({ initialRole }) => initialRole === "member");
}

/** The status of a member that reports nothing. */
export const EMPTY_STATUS: Omit<MemberStatus, "node" | "answered" | "reason"> = {
  clusterId: null,
  memberId: null,
  leaderId: null,
  term: null,
  appliedIndex: null,
  revision: null,
  alarms: null,
  members: null,
  quotaBytes: null,
  stateHash: null,
  stored: null,
};

/** How many keys to read back from a member at once. A page of this size takes less than a second on a slow host. */
export const PAGE_SIZE = 1000;

export function incompleteScan(reason: string, markerValueHash: string | null = null): ScanResult {
  return { complete: false, revision: null, markerValueHash, reason, stateHash: null };
}

/** Hashes a value. The checks use these hashes to compare what was written with what was read back. */
export function hashValue(value: string | Uint8Array): string {
  return hash("sha256", value, "hex").slice(0, 32);
}

/** Start data for a store whose other contents cannot be compared: a few keys, or objects, of the drill's own. */
export function ownKeys({ openClient }: StoreConnection, run: RunContext): Contents {
  const names = ["a", "b", "c"].map((name) => `drillbook/start/key-${name}`);
  const options = { timeoutMs: 10_000 };
  return {
    write: async (node) => {
      await using client = openClient(node, options);
      for (const name of names) {
        // Try again, because dqlite may be locked, and the member's own copy may lag behind its answer.
        const tryToStore = async (): Promise<boolean> => {
          const write = await client.put(name, name);
          if (write.outcome !== "acknowledged") return false;

          const read = await client.getLocal(name);
          return read.value === name;
        };

        const isStored = await waitUntil(run, options.timeoutMs, tryToStore);
        if (!isStored) throw new Error(`${name} cannot be written`);
      }
    },
    list: async function* (node) {
      await using client = openClient(node, options);
      for (const name of names) {
        const { outcome, reason, value } = await client.getLocal(name);
        if (outcome !== "acknowledged") throw new Error(`${name} cannot be read: ${reason}`);
        if (value !== null) yield { kind: "key", name, state: hashValue(value) };
      }
    },
  };
}

/** Sends SIGTERM and waits for the member to exit. Does nothing if the member is not running. */
export async function stopMember(node: ClusterNode, run: RunContext, timeoutMs: number): Promise<void> {
  const { machine, name, process } = node;
  await machine.signal(process, "SIGTERM", "harness");

  const timeoutController = new AbortController();
  const timeout = run.clock.sleep(timeoutMs, AbortSignal.any([timeoutController.signal, run.signal])).then(() => true);
  const hasTimedOut = await Promise.race([machine.exited(process).then(() => false), timeout]);
  timeoutController.abort();

  const message = `${hostNameOf(run, name)}: ${process} still runs ${formatMs(timeoutMs)} after SIGTERM; see its log in the run's evidence`;
  if (hasTimedOut) throw new DrillError("environment", "stop", message);
}

export function recordNode(
  { clientUrl, machine, name, peerUrl, initialRole, siteAddress }: ClusterNode,
  { recorder, run }: { readonly recorder: Recorder; readonly run: RunContext },
): void {
  const { address } = machine;
  recorder.record({
    kind: "node",
    atMs: run.clock.nowMs(),
    node: name,
    address,
    ...(siteAddress !== undefined && { siteAddress }),
    clientUrl,
    peerUrl,
    initialRole,
  });
}

/** Reads a process's log from `fromByte` to the end. The log includes the output from before any restarts. */
export async function readProcessLog(
  machine: Pick<NodeDriver, "readLog">,
  process: string,
  fromByte = 0,
): Promise<Buffer> {
  const parts: Uint8Array[] = [];
  let offset = fromByte;
  for (;;) {
    const part = await machine.readLog(process, offset);
    if (part.length === 0) return Buffer.concat(parts);
    parts.push(part);
    offset += part.length;
  }
}

/** Matches a variable that describes a machine to the runbook, such as `SURVIVOR_NAME`, and captures its prefix. */
export const ROLE_VARIABLE: RegExp = /^([A-Z][A-Z\d_]*?)_(?:NAME|ADDRESS|CLIENT_URL|PEER_URL|MEMBER_ID)$/;

/** Converts a runbook's name for a machine to a variable prefix, e.g. `replacement-1` to `REPLACEMENT_1`. */
export function variablePrefix(role: string): string {
  return role.toUpperCase().replaceAll(/[.-]/g, "_");
}

/** Builds variables such as `SURVIVOR_NAME=n2`. An unassigned role gets none, so a runbook that uses it fails. */
export function roleEnvironment(
  bindings: readonly RoleBinding[],
  nodes: readonly Pick<ClusterNode, "name" | "clientUrl" | "peerUrl">[],
): Readonly<Record<string, string>> {
  const variables: Record<string, string> = {};
  for (const { node: name, role } of bindings) {
    const node = nodes.find((candidate) => candidate.name === name);
    if (node === undefined) continue;
    const prefix = variablePrefix(role);
    variables[`${prefix}_NAME`] = node.name;
    variables[`${prefix}_ADDRESS`] = currentHost(URL.parse(node.clientUrl)?.hostname ?? node.name);
    variables[`${prefix}_CLIENT_URL`] = currentUrl(node.clientUrl);
    variables[`${prefix}_PEER_URL`] = currentUrl(node.peerUrl);
  }
  return variables;
}

/** Names the nodes `node-1`, `node-2`, ... for the runbook, in name order, including nodes that do not respond. */
export const numberedNodeRoles: RoleBinder = (statuses) =>
  statuses
    .map(({ node }) => node)
    .sort()
    .map((node, index) => ({ role: `node-${index + 1}`, node, reason: `it is number ${index + 1} by name` }));

/** The directories with a member's data: its data directory, and that of its WAL if it is outside. */
export function dataDirsOf({ dataDir, walDir }: ClusterNode): readonly string[] {
  return walDir === undefined || walDir.startsWith(`${dataDir}/`) ? [dataDir] : [dataDir, walDir];
}

/** Moves a member's data off its machine, and keeps it under a name. @returns the directories that existed. */
export async function setDataAside(node: ClusterNode, name: string): Promise<readonly string[]> {
  const directories = dataDirsOf(node).filter((directory) => node.machine.disk.exists(directory));
  for (const directory of directories) await node.machine.setAside(directory, stashNameOf(directory, node, name));
  return directories;
}

/** Undoes `setDataAside` for these directories, which must be gone or be empty mount points. */
export async function moveDataBack(node: ClusterNode, name: string, directories: readonly string[]): Promise<void> {
  for (const directory of directories) await node.machine.moveBack(stashNameOf(directory, node, name), directory);
}

function stashNameOf(directory: string, { dataDir }: ClusterNode, name: string): string {
  return directory === dataDir ? name : `${name}-wal`;
}
