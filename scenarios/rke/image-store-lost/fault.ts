import { defineFault, probes, steps, type Fault } from "drillbook";

/** A host cleanup on the wrong node (https://github.com/rancher/docs/issues/75). Data and certificates stay. */
export const loseImageStore: Fault = defineFault({
  id: "image-store-loss",
  effect: "all containers and images of a follower's Docker engine are removed",
  noRestartReason: "the containers and their images are gone",
  targets: "a-follower",
  inject: async ({ nodes }) => {
    // Kill the member first, so that its exit is recorded as the fault's doing.
    await steps.killAll(nodes);
    const script =
      "docker rm --force --volumes $(docker ps -aq); docker image rm --force $(docker images -q | sort -u)";
    await Promise.all(nodes.map(async (node) => node.run(script)));
  },
  symptoms: {
    "no-container": probes.onEveryNode(async (node) => probes.probeDockerEmpty(node, "containers")),
    "no-image": probes.onEveryNode(async (node) => probes.probeDockerEmpty(node, "images")),
    ...probes.CLOSED_PORT_SYMPTOMS,
  },
});
