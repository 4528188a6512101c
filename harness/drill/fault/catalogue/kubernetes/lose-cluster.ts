/** The whole cluster is lost, and an empty one takes its place. */
import { noRoles, type ClusterNode } from "../../../../sandbox/store/index.ts";
import { defineFault } from "../../define-fault.ts";
import { faultType } from "../../fault-type.ts";
import type { ChosenTargets, FaultContext, Observation } from "../../fault.ts";

interface OldCluster extends ChosenTargets {
  readonly objectIds: ReadonlySet<string>;
  readonly diskIds: ReadonlySet<string>;
}

/**
 * Deletes all nodes with their volumes, and creates an empty cluster with the same images. Only the workstation, with a
 * new kubeconfig, and the bucket remain. `setup`, `manifests` and `charts` are not applied again. The recovery time
 * counts from when the new cluster is ready. The drill needs an `application`; see docs/reference/application.md.
 * @example
 * loseCluster();
 */
export const loseCluster = faultType(
  "loseCluster",
  {
    requires: ["kubeadm"],
    options: {},
    disasters: [
      {
        name: "cluster-lost",
        title: "The cluster is lost, and an empty one takes its place",
        scope: "kubernetes",
        destroysBackups: true,
        needsApplication: true,
      },
    ],
  },
  () => {
    const fault = defineFault({
      id: "cluster-loss",
      effect: "all nodes are deleted with their volumes, and an empty cluster takes their place",
      noRestartReason: "the members' machines were deleted",
      choose: describeCluster,
      blastRadius: ({ nodes }) =>
        nodes.map(({ name }) => ({ node: name, effect: "deletes the machine with its volumes" })),
      inject: async (_, { cluster }) => cluster.replace?.(),
      symptoms: {
        "objects-are-gone": async ({ objectIds }, context) =>
          noneLeft("namespaces, nodes and volumes", objectIds, await listObjectIds(context)),
        "disks-are-gone": async ({ diskIds, nodes }) => noneLeft("disks", diskIds, listDiskIds(nodes)),
      },
      drillDefaults: {
        roles: noRoles,
        detection: { kind: "none", reason: "the runbook starts once the new cluster is ready" },
      },
    });

    return { ...fault, replacesCluster: true };
  },
);

async function describeCluster(context: FaultContext): Promise<OldCluster> {
  const { nodes: members, workers = [] } = context.cluster;
  const nodes = [...members, ...workers];

  const ids = { objectIds: await listObjectIds(context), diskIds: listDiskIds(nodes) };
  return { nodes, rationale: "every node", isByName: true, ...ids };
}

/** It asks as the runbook will, so it also shows that the workstation's kubeconfig works. */
async function listObjectIds({ workstation }: FaultContext): Promise<ReadonlySet<string>> {
  const output = await workstation.run("kubectl get namespaces,nodes,pv --output='jsonpath={.items[*].metadata.uid}'");
  return new Set(output.trim().split(" "));
}

/** A node's /var holds etcd and the volumes. It is known by its time of birth. */
function listDiskIds(nodes: readonly ClusterNode[]): ReadonlySet<string> {
  return new Set(nodes.map(({ disk, name }) => `${name}:${disk.stat("/var").createdAtUnixNs}`));
}

function noneLeft(things: string, before: ReadonlySet<string>, now: ReadonlySet<string>): Observation {
  const keptCount = before.intersection(now).size;
  return { seen: keptCount === 0, detail: `${keptCount} of the cluster's ${before.size} ${things} are there` };
}
