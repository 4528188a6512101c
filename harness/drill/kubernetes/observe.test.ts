import { expect, test } from "vitest";
import { SCALED } from "./application.ts";
import { OBSERVERS, type Scene } from "./observe.ts";

test.each([
  ["runs on a node that has left the control plane", "master-0", true, []],
  ["does not start there", "master-0", false, ["a Deployment does not scale"]],
  ["runs only according to the API, on a node that is observed", "master-2", true, ["a Deployment does not scale"]],
])("new-pods-run when the Deployment's pod %s", async (_, nodeName, isRunning, problems) => {
  const pod = {
    metadata: { name: `${SCALED.name}-1` },
    spec: { nodeName },
    status: { containerStatuses: [{ state: isRunning ? { running: {} } : {} }] },
  };
  const scene = {
    nodes: [{ name: "master-2" }],
    pods: async () => [pod],
    runningOn: async () => new Map([["uid", "default/drillbook-new-1"]]),
    call: async () => ({ status: 200, body: { items: [] } }),
  };
  expect(await OBSERVERS["new-pods-run"](scene as unknown as Scene)).toEqual(problems);
});
