import { memberNodes, startingNodes, type NodePlace } from "../measure/index.ts";
import type { ClusterNode } from "../system/index.ts";
import { viewsOf } from "./views.ts";
import type { Stage } from "./stage.ts";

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
