import fc from "fast-check";
import { describe, expect, test } from "vitest";
import { fakeCluster, healthyStatus, unreachableStatus } from "../../../fixtures/fakes/in-memory/fake-cluster.ts";
import { seededRandom } from "../../core/index.ts";
import type { MemberStatus } from "../../ledger/index.ts";
import type { TargetSelector } from "./fault.ts";
import { chooseTargets } from "./targets.ts";
import "../../../fixtures/helpers/vitest/property-seed.ts";

const nodeNames = (count: number): readonly string[] => Array.from({ length: count }, (_, index) => `n${index + 1}`);

function chosenBy(selector: TargetSelector, statuses: readonly MemberStatus[], seed = 1): readonly string[] {
  const { nodes } = fakeCluster({ nodes: statuses.map((status) => status.node) });

  return chooseTargets(selector, { cluster: { nodes }, statuses, run: { random: seededRandom(seed) } }).nodes.map(
    (node) => node.name,
  );
}

describe("a selector", () => {
  test.each([
    [1, 1, 0],
    [2, 2, 0],
    [3, 2, 1],
    [4, 3, 1],
    [5, 3, 2],
    [9, 5, 4],
  ])("picks from %i members a majority of %i and a minority of %i", (members, majority, minority) => {
    const statuses = nodeNames(members).map((node) => healthyStatus(node));
    expect(chosenBy("majority", statuses)).toHaveLength(majority);
    expect(chosenBy("all", statuses)).toHaveLength(members);

    if (minority === 0) expect(() => chosenBy("minority", statuses)).toThrow("matches no member");
    else expect(chosenBy("minority", statuses)).toHaveLength(minority);
  });

  test("picks the leader and the followers by what the members report", () => {
    const statuses = nodeNames(3).map((node) => ({ ...healthyStatus(node), leaderId: "2" }));
    expect(chosenBy("leader", statuses)).toEqual(["n2"]);
    expect(chosenBy("followers", statuses, 1)).toEqual(["n1", "n3"]);

    const followers = new Set(Array.from({ length: 30 }, (_, seed) => chosenBy("a-follower", statuses, seed)[0]));
    expect(followers).toEqual(new Set(["n1", "n3"]));
    expect(() => chosenBy("leader", [...statuses.slice(1), { ...healthyStatus("n1"), leaderId: "1" }])).toThrow(
      "do not agree",
    );
  });

  test("matches no node without a member", () => {
    const statuses = [...nodeNames(2).map((node) => healthyStatus(node)), unreachableStatus("n3")];
    expect(chosenBy("all", statuses)).toEqual(["n1", "n2"]);
    expect(() => chosenBy("one", [unreachableStatus("n1")])).toThrow("matches no member");
  });
});

test("chooses the same distinct nodes for the same seed, and says so", () => {
  const selector = fc.constantFrom<TargetSelector>("one", "a-follower", "minority", "majority", "all");
  fc.assert(
    fc.property(selector, fc.integer({ min: 3, max: 9 }), fc.integer(), (targets, members, seed) => {
      const statuses = nodeNames(members).map((node) => healthyStatus(node));
      const names = chosenBy(targets, statuses, seed);
      expect(names).toEqual(chosenBy(targets, statuses.toReversed(), seed));
      expect(new Set(names).size).toBe(names.length);

      const { nodes } = fakeCluster({ nodes: nodeNames(members) });
      const { rationale: chosen } = chooseTargets(targets, {
        cluster: { nodes },
        statuses,
        run: { random: seededRandom(seed) },
      });

      expect(chosen.startsWith(targets)).toBe(true);
      expect(chosen.includes("the seed chose")).toBe(targets !== "all");
    }),
  );
});

test("picks a worker only by its name", () => {
  const { nodes } = fakeCluster({ nodes: ["n1"] });
  const workers = fakeCluster({ nodes: ["worker-0"] }).nodes;
  const context = { cluster: { nodes, workers }, statuses: [healthyStatus("n1")], run: { random: seededRandom(1) } };

  expect(chooseTargets({ nodes: ["worker-0"] }, context).nodes).toEqual(workers);
  expect(chooseTargets("all", context).nodes).toEqual(nodes);
});

test("resolves names even without a member, and rejects an unknown name", () => {
  const { nodes } = fakeCluster({ nodes: nodeNames(3) });
  const context = { cluster: { nodes }, statuses: [], run: { random: seededRandom(1) } };
  expect(chooseTargets({ nodes: ["n3"] }, context).nodes.map((node) => node.name)).toEqual(["n3"]);
  expect(() => chooseTargets({ nodes: ["n4"] }, context)).toThrow("no node n4");
});
