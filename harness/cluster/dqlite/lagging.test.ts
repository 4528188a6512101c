import { expect, test } from "vitest";
import { healthyView } from "../../../fixtures/in-memory/fake-cluster.ts";
import { laggingAndHealthy } from "./roles.ts";

test("of members that all answer, the one whose log ends first has failed", () => {
  const ends = { n1: 801, n2: 640, n3: 802 };
  const views = Object.entries(ends).map(([node, index]) => ({
    ...healthyView(node),
    stored: { lastTerm: "1", lastIndex: String(index), namedIndex: null, writtenAtUnixMs: null, flaws: [] },
  }));
  const seen = "n3 ends at term 1, index 802, n1 ends at term 1, index 801, n2 ends at term 1, index 640";
  expect(laggingAndHealthy(views)).toEqual([
    { role: "healthy", node: "n3", because: `the highest term and index among undamaged stores: ${seen}` },
    { role: "failed", node: "n2", because: `the shortest log among the others: ${seen}` },
  ]);
});
