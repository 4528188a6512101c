import { expect, test } from "vitest";
import { baselineDrill } from "../../../fixtures/suites/defects/baseline.ts";
import { withCluster } from "../../../fixtures/suites/defects/plant.ts";
import { runInMemory, type LiveLedger, type MemoryDrill } from "../../../fixtures/fakes/in-memory/drive.ts";
import { entriesOf } from "../../ledger/index.ts";
import { BootError, ShutdownError } from "../../sandbox/machine/index.ts";

test.for([
  { when: "a service does not start at boot", error: new BootError("etcd"), outcome: "failed" },
  { when: "Drillbook cannot shut a machine down", error: new ShutdownError("no stop", "timeout"), outcome: "broken" },
])("ends as $outcome if $when", async ({ error, outcome }) => {
  const withFailingRestart = withCluster((cluster) => ({ ...cluster, restart: async () => Promise.reject(error) }));

  const { result } = await runInMemory((world, run) => withFailingRestart(baselineDrill("survivor", world, run)));

  expect(result.outcome).toBe(outcome);
});

test.for([
  { enabledUnits: [], expected: { event: "restarted", startedByHarness: "memory" } },
  { enabledUnits: ["memory.service"], expected: { event: "failed", notStartedAtBoot: "memory" } },
])(
  "records $expected if a member stays down, with $enabledUnits enabled before",
  async ({ enabledUnits, expected }) => {
    const { ledger } = await runInMemory((world, run) => {
      const baseline = baselineDrill("survivor", world, run);
      let live: LiveLedger | undefined;

      const cluster: MemoryDrill["cluster"] = (started) => ({
        ...started,
        restart: async (node) => {
          const state = { when: "before", node, user: null, enabledUnits, keyModes: {} } as const;
          live?.record({ kind: "machine-state", atMs: run.clock.nowMs(), ...state });

          await started.restart(node);
          throw new BootError("memory");
        },
      });
      return { ...baseline, cluster, ledger: (opened) => (live = opened) };
    });

    expect(entriesOf(ledger, "restart")[0]).toMatchObject(expected);
  },
);
