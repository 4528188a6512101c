/** Decides during a drill that a wait cannot succeed, so that it can end sooner. If in doubt, the wait goes on. */
import { tryOr } from "../../core/index.ts";
import type { EntryOf, LedgerEntry } from "../../ledger/index.ts";

/** Logs are read twice a second, so an earlier line may come from the member's previous process. */
const LOG_DELAY_MS = 2000;

const START_KINDS = ["process", "member-state", "cluster-id-mismatch"] as const;

/** An entry that `isRefusedByAllPeers` reads. */
export type StartEntry = EntryOf<(typeof START_KINDS)[number]>;

/** What is known about the members' starts. */
export interface StartEvidence {
  readonly nodes: readonly { readonly name: string; readonly address: string }[];
  readonly entries: readonly StartEntry[];
}

/** Whether `isRefusedByAllPeers` needs this entry. */
export function isStartEntry(entry: LedgerEntry): entry is StartEntry {
  return START_KINDS.some((kind) => kind === entry.kind);
}

/**
 * Whether a member that was started after `sinceMs` cannot get a quorum, because all other members in its database run
 * in other clusters. A running member never changes its cluster ID.
 */
export function isRefusedByAllPeers({ entries, nodes }: StartEvidence, node: string, sinceMs: number): boolean {
  const own = refusedMemberOn(entries, node);
  if (own === undefined || own.startedAtMs < sinceMs) return false;

  // With this setting, the member drops the peers that its database lists.
  if ("force-new-cluster" in own.state.settings) return false;

  const listedNodes = (own.state.data?.peerUrls ?? []).map((url) => nodeAt(nodes, url));
  const peers = listedNodes.filter((listed) => listed !== node);

  const isInOtherCluster = (peer: string | undefined): boolean => {
    const member = peer === undefined ? undefined : refusedMemberOn(entries, peer);
    return member !== undefined && member.clusterId !== own.clusterId;
  };
  return peers.length > 0 && peers.every(isInOtherCluster);
}

/**
 * The cluster of a running member that has no quorum, and so answers no probe. Undefined unless its log names it. The log
 * has the id in hex, and this returns it in decimal, as a status does.
 */
export function loggedClusterIdOf(entries: readonly StartEntry[], node: string): string | undefined {
  const hexId = refusedMemberOn(entries, node)?.clusterId;
  return hexId === undefined ? undefined : tryOr(() => String(BigInt(`0x${hexId}`)), undefined);
}

interface RefusedMember {
  readonly startedAtMs: number;
  readonly clusterId: string;
  readonly state: EntryOf<"member-state">;
}

/** Undefined unless the node's member runs, and has logged a cluster ID mismatch since its start. */
function refusedMemberOn(entries: readonly StartEntry[], node: string): RefusedMember | undefined {
  const ownEntries = entries.filter((entry) => entry.node === node);
  const state = ownEntries.findLast((entry) => entry.kind === "member-state");
  if (state === undefined) return undefined;

  const processEvents = ownEntries.filter((entry) => entry.kind === "process");
  const lastEvent = processEvents.findLast(({ process }) => process === state.process);
  if (lastEvent?.event !== "started") return undefined;

  const mismatch = ownEntries.findLast((entry) => entry.kind === "cluster-id-mismatch");
  if (mismatch === undefined || mismatch.atMs < lastEvent.atMs + LOG_DELAY_MS) return undefined;

  return { startedAtMs: lastEvent.startedAtMs ?? lastEvent.atMs, clusterId: mismatch.clusterId, state };
}

function nodeAt(nodes: StartEvidence["nodes"], peerUrl: string): string | undefined {
  const host = URL.parse(peerUrl)?.hostname;
  return nodes.find(({ address, name }) => address === host || name === host)?.name;
}
