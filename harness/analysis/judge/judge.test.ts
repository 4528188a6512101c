import fc from "fast-check";
import { describe, expect, test } from "vitest";
import {
  AT,
  mapEntries,
  cutAt,
  entriesOf,
  healthyLedger,
  type EntryKind,
  without,
  withEntries,
  withSpec,
} from "../../../fixtures/builders/ledgers/build.ts";
import { withRollbackTo } from "../../../fixtures/builders/ledgers/rolled-back.ts";
import { type CheckSpec, type StoredKey, type Ledger, type OperationEntry } from "../../ledger/index.ts";
import { judge, lostKeysText, parseResult, serializeResult } from "./index.ts";

const healthy = healthyLedger();
const writes = entriesOf(healthy, "operation").filter((operation) => operation.op !== "get");
const lastOfKey = new Map(writes.map((write) => [write.key, write.id]));
const acknowledgedLast = writes.filter(
  (write) => write.outcome === "acknowledged" && lastOfKey.get(write.key) === write.id,
);

/** The healthy ledger in which the read-back no longer shows some keys, on one node or on all. */
function withLostKeys(keys: ReadonlySet<string>, node: string | null): Ledger {
  const isAffected = (name: string): boolean => node === null || node === name;
  const kept = (items: readonly StoredKey[]): readonly StoredKey[] => items.filter((item) => !keys.has(item.key));
  const all = entriesOf(healthy, "read-back").filter((page) => page.node === "n1" && page.pass === "after-convergence");
  const count = kept(all.flatMap((entry) => entry.items)).length;
  const parts = mapEntries(healthy, "read-back", (page) =>
    isAffected(page.node) ? { ...page, items: kept(page.items) } : page,
  );

  return mapEntries(parts, "read-back-end", (entry) => (isAffected(entry.node) ? { ...entry, keys: count } : entry));
}

/** The ledger as if nobody had answered these writes. */
function unanswered(ledger: Ledger, ids: ReadonlySet<number>): Ledger {
  return mapEntries(ledger, "operation", (operation) =>
    ids.has(operation.id) ? { ...operation, outcome: "unknown", revision: null, reason: "deadline" } : operation,
  );
}

const someWrites = fc.subarray([...acknowledgedLast], { maxLength: 20 });
const somewhere = fc.constantFrom("n1", "n2", "n3", null);

/** The healthy drill as it would be recorded had somebody pressed Ctrl-C at an instant: teardown, then the end. */
function interruptedAt(atMs: number): Ledger {
  const cut = cutAt(healthy, atMs);
  const stopped = {
    kind: "process",
    node: "n1",
    process: "etcd",
    pid: 7,
    command: null,
    variables: null,
    exitCode: null,
  } as const;

  return {
    ...cut,
    entries: [
      ...cut.entries,
      { kind: "phase", atMs, phase: "teardown" },
      { ...stopped, atMs, event: "signalled", actor: "harness", signal: "SIGKILL" },
      { ...stopped, atMs, event: "exited", actor: "harness", signal: "SIGKILL" },
      { kind: "run-error", atMs, outcome: "interrupted", phase: "run", message: "the run was cancelled" },
      { kind: "end", atMs },
      { kind: "residue", atMs, audited: true, processes: [], folders: [] },
    ],
  };
}

test("reports an interruption at any instant without a failed or broken check", () => {
  const instants = [...new Set(healthy.entries.map((entry) => entry.atMs))];
  for (const atMs of instants.filter((_, index) => index % 25 === 0)) {
    const result = judge(interruptedAt(atMs));
    expect([atMs, result.outcome]).toEqual([atMs, "interrupted"]);
    expect(result.findings.filter(({ outcome }) => outcome === "failed" || outcome === "broken")).toEqual([]);
  }
});

describe("missing evidence", () => {
  const kinds = [...new Set(healthy.entries.map((entry) => entry.kind))];

  test("starts from a healthy ledger with the kinds of entry that a pass needs", () => {
    expect(kinds.toSorted()).toMatchInlineSnapshot(`
      [
        "cluster-probe",
        "detection",
        "diagnosis",
        "end",
        "fault",
        "left-running",
        "log-scan",
        "loop-lag",
        "marker",
        "node",
        "old-data",
        "old-data-probe",
        "operation",
        "phase",
        "process",
        "processor-wait",
        "program-help",
        "read-back",
        "read-back-end",
        "recovery-point",
        "residue",
        "restart",
        "role",
        "runbook",
        "runbook-commands",
        "service-probe",
        "step",
        "upgrade",
        "watch-end",
        "watch-events",
        "watch-open",
        "watcher-stopped",
        "witness",
        "workload-stopped",
      ]
    `);
  });

  test.each(kinds)("does not pass without %s entries", (kind: EntryKind) => {
    expect(judge(without(healthy, kind)).outcome).not.toBe("passed");
  });

  test("neither passes nor fails when the ledger ends early", () => {
    fc.assert(
      fc.property(fc.integer({ min: 0, max: AT.end }), (atMs) => {
        expect(["interrupted", "broken"]).toContain(judge(cutAt(healthy, atMs)).outcome);
      }),
      { numRuns: 40 },
    );
  });

  test("does not pass with no checks, an unknown check, or only skipped checks", () => {
    expect(judge(withSpec(healthy, { checks: [] }))).toMatchObject({ outcome: "inconclusive" });
    const unknown = JSON.parse('{ "id": "never-heard-of" }') as CheckSpec;
    const result = judge(withSpec(healthy, { checks: [...healthy.header.spec.checks, unknown] }));
    expect(result.outcome).toBe("broken");
    const kept = mapEntries(healthy, "residue", (entry) => ({ ...entry, audited: false }));
    expect(judge(kept).outcome).toBe("passed");
    expect(judge(withSpec(kept, { checks: [{ id: "no-leftovers" }] })).outcome).toBe("inconclusive");
  });

  test("is inconclusive when the spec omits fault-confirmed", () => {
    const checks = healthy.header.spec.checks.filter((check) => check.id !== "fault-confirmed");
    const result = judge(withSpec(healthy, { checks }));
    expect(result).toMatchObject({ outcome: "inconclusive", fault: { proof: "inconclusive" } });
    expect(result.notes.join()).toMatch(/not confirmed/);
  });

  test("is inconclusive when no write was acknowledged", () => {
    const ids = new Set(writes.map((write) => write.id));
    const result = judge(
      withSpec(unanswered(healthy, ids), {
        checks: [
          { id: "roles-bound" },
          ...healthy.header.spec.checks.filter((check) => check.id === "fault-confirmed"),
        ],
      }),
    );

    expect(result.outcome).toBe("inconclusive");
    expect(result.notes.join()).toMatch(/No write was acknowledged/);
  });
});

describe("an aborted run", () => {
  test("takes the outcome and message of its run error, unless a failure is proven", () => {
    const withRunError = (outcome: "broken" | "interrupted"): Ledger =>
      withEntries(healthy, [{ kind: "run-error", atMs: AT.end - 1, outcome, phase: "teardown", message: "it burns" }]);
    expect(judge(withRunError("broken"))).toMatchObject({ outcome: "broken", notes: ["it burns"] });
    expect(judge(withRunError("interrupted")).outcome).toBe("interrupted");

    const lossy = withLostKeys(new Set([acknowledgedLast.find((entry) => entry.op === "put")?.key ?? ""]), "n1");
    expect(
      judge(withEntries(lossy, [{ kind: "run-error", atMs: AT.end - 1, outcome: "broken", phase: "p", message: "m" }]))
        .outcome,
    ).toBe("failed");
  });

  test("is interrupted when the ledger has no end entry", () => {
    const result = judge(without(healthy, "end"));
    expect(result.outcome).toBe("interrupted");
    expect(result.notes.join()).toMatch(/ledger is incomplete/);
  });
});

describe("the write audit", () => {
  test("adds up, and lists exactly the missing keys", () => {
    fc.assert(
      fc.property(someWrites, somewhere, (taken, node) => {
        const puts = taken.filter((entry) => entry.op === "put");
        const ledger = withLostKeys(new Set(puts.map((put) => put.key)), node);
        const result = judge(ledger);
        const { writes: audit } = result.measurements;

        expect(audit.attempted).toBe(audit.acknowledged + audit.refused + audit.unknown);
        expect(audit.acknowledged).toBe((audit.kept ?? 0) + (audit.lost?.low ?? 0));
        expect(audit.unknown).toBe((audit.unknownKept ?? 0) + (audit.unknownLost ?? 0));
        expect(audit.lost?.high).toBe((audit.lost?.low ?? 0) + (audit.unknownLost ?? 0));
        expect(result.outcome).toBe(puts.length === 0 ? "passed" : "failed");

        // lost-keys.txt lists every removed put, and names the member that lacks it.
        const lines = lostKeysText(ledger).split("\n").filter(Boolean);
        for (const put of puts) {
          const line = lines.find((text) => text.startsWith(`${put.key}: put #${put.id} `));
          expect(line).toContain(`missing on ${node ?? "n1"} after the recovery`);
        }

        const listedKeys = lines.map((line) => line.split(":")[0]);
        expect(new Set(listedKeys)).toEqual(new Set(puts.map((put) => put.key)));
      }),
      { numRuns: 40 },
    );
  });

  test("reports the counts and the lost time when one member lacks one key", () => {
    const put = acknowledgedLast.find(
      (entry) => entry.op === "put" && writes.filter((other) => other.key === entry.key).length === 1,
    ) as OperationEntry;
    const { measurements, findings, objectives } = judge(withLostKeys(new Set([put.key]), "n2"));
    const { lost, lostGuaranteed, lostAfterRecoveryPoint, lostKeys, lostTimeMs, resurrected } = measurements.writes;
    const lows = [lost, lostGuaranteed, lostAfterRecoveryPoint, lostKeys].map((range) => range?.low);

    expect([...lows, resurrected, lostTimeMs]).toEqual([1, 1, 0, 1, 0, AT.injecting - put.atMs]);
    expect(findings.find((finding) => finding.checkId === "acknowledged-writes-kept")?.details).toEqual([
      `${put.key}: put #${put.id} at revision ${put.revision} is missing on n2 after the recovery, n2 after the restart`,
    ]);
    expect(objectives[1]).toEqual({ id: "rpo", limit: 0, measured: lostTimeMs, met: false });
  });

  test("shortens long lists in the finding, never in lost-keys.txt", () => {
    const puts = acknowledgedLast.filter((entry) => entry.op === "put").slice(0, 80);
    const ledger = withLostKeys(new Set(puts.map((put) => put.key)), null);
    const details =
      judge(ledger).findings.find((finding) => finding.checkId === "acknowledged-writes-kept")?.details ?? [];
    expect(details).toHaveLength(51);
    expect(details.at(-1)).toMatch(/^and \d+ more/);
    expect(lostKeysText(ledger).split("\n").length - 1).toBeGreaterThanOrEqual(80);
  });

  test("reports null instead of 0 when a member was not read", () => {
    const result = judge(
      mapEntries(healthy, "read-back-end", (entry) => (entry.node === "n2" ? { ...entry, complete: false } : entry)),
    );

    expect(result.measurements.writes).toMatchObject({
      kept: null,
      lost: null,
      lostGuaranteed: null,
      lostAfterRecoveryPoint: null,
      lostKeys: null,
      lostTimeMs: null,
      resurrected: null,
      duplicated: null,
      unknownKept: null,
    });
    expect(result.objectives[1]).toMatchObject({ measured: null, met: null });
    expect(result.outcome).toBe("inconclusive");
  });

  test("is broken when a refused write is stored", () => {
    const refused = writes.find((write) => write.outcome === "refused" && write.op === "put") as OperationEntry;
    const item: StoredKey = { key: refused.key, valueHash: refused.valueHash ?? "", revision: "1", version: "1" };
    const shown = mapEntries(healthy, "read-back", (page, index) =>
      index % 2 === 0
        ? { ...page, items: [...page.items.filter((held) => held.key !== refused.key), item] }
        : { ...page, items: page.items.filter((held) => held.key !== refused.key) },
    );
    const counted = mapEntries(shown, "read-back-end", (entry) => ({
      ...entry,
      keys: entriesOf(shown, "read-back")
        .filter((part) => part.node === entry.node && part.pass === entry.pass)
        .flatMap((part) => part.items).length,
    }));

    const finding = judge(counted).findings.find(({ checkId }) => checkId === "no-stale-values");
    expect(finding).toMatchObject({ outcome: "broken", summary: expect.stringMatching(/misclassified an error/) });
  });
});

describe("the recovery point", () => {
  /** Remove the last writes that were acknowledged before the fault, and put the recovery point before them. */
  const tail = acknowledgedLast.filter((entry) => entry.op === "put" && entry.atMs < AT.injecting && entry.atMs > 9500);
  const point = String(
    tail.reduce(
      (least, entry) => (BigInt(entry.revision ?? 0) < least ? BigInt(entry.revision ?? 0) : least),
      2n ** 63n,
    ) - 1n,
  );
  const promised = entriesOf(healthy, "recovery-point")[0]?.revision ?? null;

  const withPoint = (ledger: Ledger, revision: string | null): Ledger =>
    mapEntries(ledger, "recovery-point", (entry) => ({ ...entry, revision }));
  const tailLost = withPoint(withRollbackTo(healthy, point), promised);
  const allowing = (ledger: Ledger, rpoMs: number): Ledger =>
    withSpec(ledger, { objectives: { ...healthy.header.spec.objectives, rpoMs } });
  const { lost, lostTimeMs } = judge(tailLost).measurements.writes;
  const lostAll = lost?.low ?? 0;
  const lostMs = lostTimeMs ?? 0;

  test("starts from a ledger that loses several writes", () => expect(lostAll).toBeGreaterThan(3));

  test("allows the loss of later writes only within the RPO", () => {
    const beyond = withPoint(tailLost, point);
    const { measurements, outcome } = judge(beyond);
    expect(measurements.writes.lostAfterRecoveryPoint?.low).toBe(lostAll);
    expect(outcome).toBe("failed");
    expect(judge(allowing(beyond, lostMs - 1)).outcome).toBe("failed");

    const within = judge(allowing(beyond, lostMs));
    expect(within.outcome).toBe("passed");
    expect(within.measurements.writes).toMatchObject({
      lost: { low: lostAll },
      lostGuaranteed: { low: 0 },
      lostAfterRecoveryPoint: { low: lostAll },
    });
    expect(within.objectives[1]).toEqual({ id: "rpo", limit: lostMs, measured: lostMs, met: true });
  });

  test("allows no loss of earlier writes, and none at all when it is unknown", () => {
    for (const ledger of [tailLost, withPoint(tailLost, null)]) {
      const result = judge(allowing(ledger, 1_000_000));
      expect(result.outcome).toBe("failed");
      expect(result.objectives[1]).toMatchObject({ measured: lostMs, met: false });
    }
    expect(judge(withPoint(tailLost, null)).measurements.writes.lostAfterRecoveryPoint).toBeNull();
  });

  test("allows no loss of writes sent after the runbook began", () => {
    const late = acknowledgedLast
      .filter((entry) => entry.op === "put" && entry.sentAtMs > AT.runbookStarted)
      .slice(0, 3);
    const ledger = allowing(withPoint(withLostKeys(new Set(late.map((entry) => entry.key)), null), "1"), 1_000_000);
    expect(judge(ledger).outcome).toBe("failed");
  });
});

test("turns no pass into a failure when writes lose their replies", () => {
  fc.assert(
    fc.property(someWrites, someWrites, somewhere, (forgotten, taken, node) => {
      const before = withLostKeys(new Set(taken.filter((entry) => entry.op === "put").map((entry) => entry.key)), node);
      const after = unanswered(before, new Set(forgotten.map((entry) => entry.id)));
      const known = judge(before);
      const less = judge(after);
      for (const [index, finding] of less.findings.entries()) {
        if (finding.outcome === "failed") expect(known.findings[index]?.outcome).toBe("failed");
      }

      if (known.outcome === "passed") expect(less.outcome).not.toBe("failed");
    }),
    { numRuns: 40 },
  );
});

describe("serializeResult", () => {
  test("gives the same bytes regardless of the order of fields", () => {
    const shuffle = (value: unknown): unknown => {
      if (Array.isArray(value)) return value.map(shuffle);
      if (typeof value !== "object" || value === null) return value;
      return Object.fromEntries(
        Object.entries(value)
          .reverse()
          .map(([key, inner]) => [key, shuffle(inner)]),
      );
    };

    const once = serializeResult(judge(healthy));
    expect(serializeResult(judge(structuredClone(healthy)))).toBe(once);
    expect(serializeResult(judge(shuffle(healthy) as Ledger))).toBe(once);
    expect(serializeResult(parseResult(once))).toBe(once);
  });

  test("serializes the result of a ledger that ends at any instant", () => {
    for (let atMs = 0; atMs < AT.end; atMs += 1500) {
      expect(() => serializeResult(judge(cutAt(healthy, atMs)))).not.toThrow();
    }
  });
});
