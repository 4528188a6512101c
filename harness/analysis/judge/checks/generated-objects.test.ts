import { expect, test } from "vitest";
import { memoryLedger } from "../../../../fixtures/in-memory/ledger.ts";
import { readRecording } from "../../../../fixtures/verdicts/recordings.ts";
import type { Evidence } from "../evidence.ts";
import { judge } from "../index.ts";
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

test("names the loss of older data if acknowledged writes are lost too", async () => {
  const ledger = await readRecording("backup-of-the-wrong-etcd");
  const entries = ledger.entries.map((entry) =>
    entry.kind === "start-data-compared" ? { ...entry, differences: [LOSS] } : entry,
  );

  const { findings } = judge({ ...ledger, entries });

  const summary = findings.find(({ checkId }) => checkId === "acknowledged-writes-kept")?.summary;
  expect(summary).toMatch(/acknowledged writes are lost.* Data from before the drill was not kept: 1 object/);
});
