import { expect, test } from "vitest";
import { entriesOf, healthyLedger } from "../../../fixtures/builders/ledgers/build.ts";
import type { DrillSpec, LedgerEntry, OperationEntry } from "../../ledger/index.ts";
import { isInjectionStart } from "./recovery.ts";
import {
  addRollbackEvidence,
  endsEarlyAfterRollback,
  graceMsAfterRollback,
  NO_ROLLBACK_EVIDENCE,
} from "./rollback-proof.ts";

const HEALTHY = healthyLedger();
const SPEC = HEALTHY.header.spec;
const OPERATION = entriesOf(HEALTHY, "operation")[0] as OperationEntry;
const INJECTION = HEALTHY.entries.find(isInjectionStart) as LedgerEntry;
const WAIT = { kind: "phase", atMs: 100, phase: "convergence" } as const;
const READ_BACK = { kind: "phase", atMs: 100, phase: "read-back" } as const;

function put(revision: string, changes: Partial<OperationEntry> = {}): OperationEntry {
  return { ...OPERATION, op: "put", outcome: "acknowledged", sentAtMs: 100, revision, ...changes };
}

test.for([
  { what: "a lower revision during the wait", entries: [WAIT, put("9")], isProven: true },
  { what: "a lower revision that a higher one follows", entries: [WAIT, put("9"), put("11")], isProven: true },
  { what: "the same revision", entries: [WAIT, put("10")], isProven: false },
  { what: "a revision below one that came after the fault", entries: [put("20"), WAIT, put("15")], isProven: false },
  { what: "a lower revision during the runbook", entries: [put("9")], isProven: false },
  { what: "a lower revision after the wait", entries: [WAIT, READ_BACK, put("9")], isProven: false },
  { what: "a put that was sent before the wait", entries: [WAIT, put("9", { sentAtMs: 99 })], isProven: false },
  { what: "a read of an old key", entries: [WAIT, put("9", { op: "get" })], isProven: false },
  { what: "a put without an answer", entries: [WAIT, put("9", { outcome: "unknown" })], isProven: false },
  { what: "a lower revision in an earlier wait", entries: [WAIT, put("9"), WAIT], isProven: false },
])("decides whether $what proves a rollback", ({ entries, isProven }) => {
  const allEntries = [put("10"), put("8"), INJECTION, ...entries];

  expect(allEntries.reduce(addRollbackEvidence, NO_ROLLBACK_EVIDENCE).isProven).toBe(isProven);
});

test.for<{ run: string; changes: Partial<DrillSpec>; endsEarly: boolean }>([
  { run: "forbids it", changes: {}, endsEarly: true },
  { run: "allows it", changes: { checks: [{ id: "revision-monotonic", mayGoBack: true }] }, endsEarly: false },
  { run: "does not check revisions", changes: { checks: [] }, endsEarly: false },
  { run: "is a control", changes: { control: { kind: "no-fault" } }, endsEarly: false },
])("decides whether to end early after a rollback if the run $run", ({ changes, endsEarly }) => {
  expect(endsEarlyAfterRollback({ ...SPEC, ...changes })).toBe(endsEarly);
});

test("gives an application the time for its hold after a rollback", () => {
  expect(graceMsAfterRollback(SPEC)).toBe(30_000);
  expect(graceMsAfterRollback({ ...SPEC, applicationHoldMs: 45_000 })).toBe(75_000);
});
