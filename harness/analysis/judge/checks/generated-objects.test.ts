import { expect, test } from "vitest";
import { memoryLedger } from "../../../../fixtures/in-memory/ledger.ts";
import type { Evidence } from "../evidence.ts";
import { judgeStartData } from "./start-data.ts";

const COMPARED = { kind: "start-data-compared", atMs: 1, pass: "after-convergence", node: "n1", reason: null } as const;
const LOSS = { kind: "object" as const, change: "gone" as const, count: 1, names: [] };

test.for([
  { state: "intact", differences: [], outcome: "passed" },
  { state: "incomplete", differences: [LOSS], outcome: "failed" },
  { state: "unread", differences: undefined, outcome: "inconclusive" },
])("gives $outcome if the generated objects are $state", ({ differences, outcome }) => {
  const { all, record } = memoryLedger();
  record({ kind: "start-data", atMs: 0, itemCount: 3 });
  record({ kind: "generated-objects", atMs: 0, itemCount: 100 });
  record({ ...COMPARED, differences: [] });
  if (differences !== undefined) record({ ...COMPARED, isOfObjects: true, differences });

  // The check reads only these fields.
  const evidence = { all, nodes: ["n1"], spec: {}, timeline: { steadyAgainSinceMs: 1 } } as unknown as Evidence;

  expect(judgeStartData(evidence).outcome).toBe(outcome);
});
