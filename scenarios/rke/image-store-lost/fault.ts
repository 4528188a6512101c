import type { Fault } from "drillbook";
import { defineFault, killAll, onEveryNode, probeDockerEmpty, refusesConnections } from "drillbook/extend";

/** A host cleanup on the wrong node (https://github.com/rancher/docs/issues/75). Data and certificates stay. */
export const loseImageStore: Fault = defineFault({
  id: "image-store-loss",
  effect: "all containers and images of a follower's Docker engine are removed",
  noRestartReason: "the containers and their images are gone",
  targets: "a-follower",
  inject: async ({ nodes }) => {
    // Kill the member first, so that its exit is recorded as the fault's doing.
    await killAll(nodes);
    const script =
      "docker rm --force --volumes $(docker ps -aq); docker image rm --force $(docker images -q | sort -u)";
    await Promise.all(nodes.map(async (node) => node.run(script)));
  },
  symptoms: {
    "no-container": onEveryNode(async (node) => probeDockerEmpty(node, "containers")),
    "no-image": onEveryNode(async (node) => probeDockerEmpty(node, "images")),
    "client-port-closed": refusesConnections("clientUrl"),
    "peer-port-closed": refusesConnections("peerUrl"),
  },
});
