/** Queries the status of each member. */
import type { MemberView } from "../ledger/index.ts";
import { memberNodes, startingNodes, type NodePlace } from "../measure/index.ts";
import type { ClusterNode, ViewOptions } from "../system/index.ts";
import type { Stage } from "./stage.ts";

/** A fresh view of every node. */
export async function viewsOf(
  stage: Pick<Stage, "cluster" | "settings">,
  options: Pick<ViewOptions, "withStored"> = {},
): Promise<readonly MemberView[]> {
  const asked = { timeoutMs: stage.settings.clusterProbeTimeoutMs, ...options };
  return Promise.all(stage.cluster.nodes.map(async (node) => stage.cluster.view(node.name, asked)));
}

/** Like `viewsOf`, but also inspects the data folders of stores that report little. */
export async function viewsWithStoredData(stage: Pick<Stage, "cluster" | "settings">): Promise<readonly MemberView[]> {
  return viewsOf(stage, { withStored: true });
}

/** Adds data hashes at the lowest reported revision, to detect divergence. Skips members that did not answer. */
export async function withHashes(
  { cluster, settings }: Pick<Stage, "cluster" | "settings">,
  views: readonly MemberView[],
): Promise<readonly MemberView[]> {
  const told = views.flatMap((view) => (view.revision === null ? [] : [BigInt(view.revision)]));
  const [first, ...rest] = told;
  if (first === undefined) return views;
  const hashAtRevision = String(rest.reduce((lowest, revision) => (revision < lowest ? revision : lowest), first));
  const options = { timeoutMs: settings.clusterProbeTimeoutMs, hashAtRevision };
  return Promise.all(views.map(async (view) => (view.answered ? cluster.view(view.node, options) : view)));
}

/** The nodes as the ledger records them. */
export function placesOf({ cluster }: Pick<Stage, "cluster">): readonly NodePlace[] {
  return cluster.nodes.map(({ name, peerUrl, startsAs }) => ({ node: name, peerUrl, startsAs }));
}

/** The nodes in the current member list, or the initial members if no list is available. Uses the judge's rule. */
export async function membersNow(stage: Pick<Stage, "cluster" | "settings">): Promise<readonly ClusterNode[]> {
  const places = placesOf(stage);
  const names = memberNodes(await viewsOf(stage), places) ?? startingNodes(places);
  return stage.cluster.nodes.filter((node) => names.includes(node.name));
}
