import { expect, test } from "vitest";
import { pathsToLedger } from "../../../fixtures/helpers/find-ledger.ts";
import { fakeCluster } from "../../../fixtures/fakes/in-memory/fake-cluster.ts";
import { scratchRun } from "../../../fixtures/helpers/machine/scratch-run.ts";
import { defineDrill, etcd, kill } from "../../index.ts";
import { defineFault } from "../../extend.ts";
import { armFault } from "./arm-fault.ts";

test("passes neither the recorder nor the feed to a fault's functions", async () => {
  await using scratch = scratchRun();
  const cluster = fakeCluster({ nodes: ["n1"] });
  const feed = { subscribe: () => new DisposableStack() };
  const options = { cluster, feed, recorder: scratch.recorder, run: scratch.run, statuses: [] };

  const calls: unknown[][] = [];
  const spy = async (...args: unknown[]): Promise<boolean> => {
    calls.push(args);
    return true;
  };

  const fault = defineFault({
    id: "spy",
    effect: "none",
    choose: async (context) => {
      await spy(context, context.countWrites());
      return { nodes: cluster.nodes, rationale: "all" };
    },
    waitToInject: spy,
    prepare: spy,
    inject: spy,
    temporary: { forMs: 1 },
    lift: spy,
    symptoms: { spy },
  });

  const armed = await armFault(fault, options);
  await armed.inject();
  await armed.observe("after");
  await armed.temporary?.lift();

  expect(calls).toHaveLength(6);
  expect(pathsToLedger(options)).toEqual([".feed", ".recorder"]);
  expect(pathsToLedger({ calls, fault })).toEqual([]);
});

test("rejects a fault that brings an arming function of its own", () => {
  const fault = { ...kill({ targets: "one" }), handle: async () => {} };

  expect(() => defineDrill({ title: "t", cluster: etcd(), fault })).toThrow("fault: expected a call");
});

test.for([
  { stalledMoments: 0, waits: 1 },
  { stalledMoments: 1, waits: 2 },
  { stalledMoments: Infinity, waits: 3 },
])(
  "waits $waits times if writes stall at $stalledMoments of the fault's moments",
  async ({ stalledMoments, waits }) => {
    await using scratch = scratchRun();
    const cluster = fakeCluster({ nodes: ["n1"] });
    let waitCount = 0;

    const fault = defineFault({
      id: "timed",
      effect: "none",
      choose: () => ({ nodes: cluster.nodes, rationale: "all" }),
      waitToInject: async () => waitCount++,
      inject: async () => {},
      symptoms: { any: async () => true },
    });
    const armed = await armFault(fault, { cluster, recorder: scratch.recorder, run: scratch.run, statuses: [] });
    await armed.inject({ isReady: () => waitCount > stalledMoments, wait: async () => {} });

    expect(waitCount).toBe(waits);
  },
);
