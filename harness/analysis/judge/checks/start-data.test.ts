import { expect, test } from "vitest";
import { memoryLedger } from "../../../../fixtures/fakes/in-memory/ledger.ts";
import { readRecording } from "../../../../fixtures/suites/verdicts/recordings.ts";
import type { EntryOf, LedgerEntry } from "../../../ledger/index.ts";
import type { CheckResult } from "../check.ts";
import type { Evidence } from "../evidence.ts";
import { judge } from "../index.ts";
import { judgeStartData } from "./start-data.ts";

const COMPARED = { kind: "start-data-compared", atMs: 1, pass: "after-convergence", node: "n1", reason: null } as const;
const LOSS = { kind: "object" as const, change: "gone" as const, count: 1, names: [] };

function resultOf(entries: readonly LedgerEntry[], overrides: object = {}): CheckResult {
  const { all, record } = memoryLedger();
  for (const entry of entries) record(entry);

  // The check reads only these fields.
  const hostOf = (node: string): string => node;
  const evidence = { all, hostOf, nodes: ["n1"], spec: {}, timeline: { steadyAgainSinceMs: 1 }, ...overrides };
  return judgeStartData(evidence as unknown as Evidence);
}

const START_DATA = { kind: "start-data", atMs: 0, itemCount: 3 } as const;
const INTACT = { ...COMPARED, differences: [] };

test.for([
  { state: "intact", differences: [], outcome: "passed" },
  { state: "incomplete", differences: [LOSS], outcome: "failed" },
  { state: "unread", differences: undefined, outcome: "inconclusive" },
])("gives $outcome if the generated objects are $state", ({ differences, outcome }) => {
  const entries: LedgerEntry[] = [START_DATA, { kind: "generated-objects", atMs: 0, itemCount: 100 }, INTACT];
  if (differences !== undefined) entries.push({ ...COMPARED, isOfObjects: true, differences });

  expect(resultOf(entries).outcome).toBe(outcome);
});

test.for<[string, string, Partial<EntryOf<"start-data-compared">>]>([
  ["passed", "has all its data", {}],
  ["passed", "has a new user", { differences: [{ ...LOSS, kind: "user", change: "added" }] }],
  ["failed", "has a changed key", { differences: [{ ...LOSS, kind: "key", change: "changed" }] }],
  ["inconclusive", "was read only in part", { reason: "deadline" }],
  ["inconclusive", "was not read", { node: "n1" }],
])("gives %s if the second member %s", ([outcome, , comparison]) => {
  const entries = [START_DATA, INTACT, { ...INTACT, node: "n2", ...comparison }];

  expect(resultOf(entries, { nodes: ["n1", "n2"] }).outcome).toBe(outcome);
});

test("does not pass intact data if the cluster has not recovered", () => {
  expect(resultOf([START_DATA, INTACT], { timeline: { steadyAgainSinceMs: null } }).outcome).toBe("inconclusive");
});

test("shows the deletions that the plan allows, and only then", () => {
  const newUser = { ...LOSS, kind: "user", change: "added" } as const;
  const deletions = { ...LOSS, kind: "key", change: "allowed", count: 2 } as const;

  expect(resultOf([START_DATA, { ...COMPARED, differences: [newUser] }]).allowed).toBeUndefined();
  expect(resultOf([START_DATA, { ...COMPARED, differences: [newUser, deletions] }])).toMatchObject({
    outcome: "passed",
    allowed: "The runbook deleted 2 keys, as the plan allows.",
  });
});

test("says that other clients' keys were not compared, but only in a pass", () => {
  const overrides = { spec: { clientPrefixes: ["/service/"] } };

  expect(resultOf([START_DATA, INTACT], overrides)).toMatchObject({
    outcome: "passed",
    allowed: expect.stringMatching(/^Other clients own the keys below \/service\//) as string,
  });
  expect(resultOf([START_DATA, { ...COMPARED, differences: [LOSS] }], overrides).allowed).toBeUndefined();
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
