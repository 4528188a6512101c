import { expect, test } from "vitest";
import { baselineDrill } from "../../../fixtures/defects/baseline.ts";
import { withCluster } from "../../../fixtures/defects/plant.ts";
import { runInMemory } from "../../../fixtures/in-memory/drive.ts";
import { BootError, ShutdownError } from "../../sandbox/machine/index.ts";

test.for([
  { when: "a service does not start at boot", error: new BootError("etcd"), outcome: "failed" },
  { when: "Drillbook cannot shut a machine down", error: new ShutdownError("no stop", "timeout"), outcome: "broken" },
])("ends as $outcome if $when", async ({ error, outcome }) => {
  const withFailingRestart = withCluster((cluster) => ({ ...cluster, restart: async () => Promise.reject(error) }));

  const { result } = await runInMemory((world, run) => withFailingRestart(baselineDrill("survivor", world, run)));

  expect(result.outcome).toBe(outcome);
});
