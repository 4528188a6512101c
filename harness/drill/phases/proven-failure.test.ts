import { expect, test } from "vitest";
import { AT, healthyLedger, mapEntries, withSpec } from "../../../fixtures/builders/ledgers/build.ts";
import { judge } from "../../analysis/judge/index.ts";
import type { DrillSpec, Ledger, LedgerEntry } from "../../ledger/index.ts";
import type { ObservedService } from "../observe/observer.ts";
import { watchForProvenFailure } from "./proven-failure.ts";

const SERVICE: ObservedService = {
  limit: { minMs: 15_000, setting: "kubernetesWithinMs" },
  awaitWorking: async () => ({ holds: true, problems: [] }),
};

const healthy = healthyLedger();
const wentBack = mapEntries(healthy, "operation", (operation) =>
  operation.sentAtMs > AT.runbookEnded && operation.revision !== null ? { ...operation, revision: "2" } : operation,
);

/** Plays the ledger's entries, and returns what the watch records. */
function proofsIn({ entries, header: { spec } }: Ledger, service?: ObservedService): readonly LedgerEntry[] {
  const recorded: LedgerEntry[] = [];
  const ledger = {
    record: (entry: LedgerEntry) => void recorded.push(entry),
    flush: () => {},
    subscribe: (listener: (entry: LedgerEntry) => void) => {
      entries.forEach(listener);
      return { [Symbol.dispose]: () => {} };
    },
  };

  watchForProvenFailure({ ledger, spec, observers: { service } });
  return recorded;
}

test("records once that the revision went back, which the judge confirms", () => {
  expect(proofsIn(wentBack, SERVICE)).toMatchObject([{ check: "revision-monotonic", graceMs: 30_000 }]);
  expect(judge(wentBack).findings).toContainEqual(
    expect.objectContaining({ checkId: "revision-monotonic", outcome: "failed" }),
  );
});

test("shortens no wait without a service besides the store", () => {
  expect(proofsIn(wentBack)).toEqual([
    { kind: "failure-proven", atMs: expect.any(Number), check: "revision-monotonic" },
  ]);
});

test("records nothing if the revision goes on, or may go back", () => {
  const checks = healthy.header.spec.checks.map((check) =>
    check.id === "revision-monotonic" ? { ...check, mayGoBack: true } : check,
  );

  expect(proofsIn(healthy, SERVICE)).toEqual([]);
  expect(proofsIn(withSpec(wentBack, { checks }), SERVICE)).toEqual([]);
});

test("keeps the waits of a drill that expects its failure", () => {
  const expected: DrillSpec["expected"] = {
    kind: "failed",
    findings: ["revision-monotonic"],
    mayAlsoFail: [],
    stopsAt: null,
    reason: "There is no bump.",
    docsHeading: "Bump",
  };

  expect(proofsIn(withSpec(wentBack, { expected }), SERVICE)).toEqual([]);
});
