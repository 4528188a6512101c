import { expect, test } from "vitest";
import { healthyStatus } from "../../fixtures/fakes/in-memory/fake-cluster.ts";
import { laggingAndHealthyRoles } from "./roles.ts";

test("binds failed to the shortest log if all members answer", () => {
  const ends = { n1: 801, n2: 640, n3: 802 };
  const statuses = Object.entries(ends).map(([node, index]) => ({
    ...healthyStatus(node),
    stored: { lastTerm: "1", lastIndex: String(index), fileNameIndex: null, writtenAtUnixMs: null, flaws: [] },
  }));

  const seen = "n3 ends at term 1, index 802, n1 ends at term 1, index 801, n2 ends at term 1, index 640";

  expect(laggingAndHealthyRoles(statuses)).toEqual([
    { role: "healthy", node: "n3", reason: `the highest term and index among undamaged stores: ${seen}` },
    { role: "failed", node: "n2", reason: `the shortest log among the others: ${seen}` },
  ]);
});
