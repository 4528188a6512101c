import { assert, expect, test } from "vitest";
import { fakeCluster } from "../../../fixtures/in-memory/fake-cluster.ts";
import { instantRun } from "../../../fixtures/in-memory/instant-run.ts";
import type { StoreClient } from "../../sandbox/store/index.ts";
import type { ProbeContext } from "./fault.ts";
import { onEveryNode, rejectsWrites } from "./probes.ts";

test.each([
  ["after", false],
  ["recovered", true],
] as const)("combines two nodes of which one shows the symptom (%s: %s)", async (when, seen) => {
  const probe = onEveryNode(async ({ name }) => Promise.resolve(name === "n2"));
  const targets = { nodes: [{ name: "n1" }, { name: "n2" }] } as unknown as Parameters<typeof probe>[0];
  const context = { when, run: { hostNames: new Map([["n2", "etcd-b"]]) } } as unknown as ProbeContext;

  expect(await probe(targets, context)).toEqual({ seen, detail: "n1: absent, etcd-b: present" });
});

test.for([
  { title: "sees no symptom before the fault if only one write fails", when: "before", failedWrites: 1, seen: false },
  {
    title: "sees the symptom before the fault if every write fails",
    when: "before",
    failedWrites: Infinity,
    seen: true,
  },
  { title: "sees the symptom after the fault if the first write fails", when: "after", failedWrites: 1, seen: true },
])("$title", async ({ failedWrites, seen, when }) => {
  let sentCount = 0;
  const put = async () => {
    sentCount++;
    return sentCount <= failedWrites ? { outcome: "unknown", reason: "locked" } : { outcome: "acknowledged" };
  };

  const client = { put, [Symbol.asyncDispose]: async () => undefined } as unknown as StoreClient;
  const cluster = { ...fakeCluster({ nodes: ["n1"] }), openClient: () => client };
  const context = { cluster, run: instantRun(), when } as unknown as ProbeContext;
  const [node] = cluster.nodes;
  assert(node !== undefined);

  expect(await rejectsWrites(node, context)).toMatchObject({ seen });
});
