/** Tests the detection of writes that were applied twice. */
import { describe, expect, test } from "vitest";
import {
  AT,
  mapEntries,
  entriesOf,
  healthyLedger,
  withReadBackKeys,
  withSpec,
} from "../../../../fixtures/builders/ledgers/build.ts";
import { historyFromShorthand as history } from "../../../../fixtures/builders/ledgers/short-history.ts";
import type { StoredKey, Ledger } from "../../../ledger/index.ts";
import { findDuplicatePut } from "./analyze-keys.ts";
import { explainKey, type WriteEntry } from "./key-histories.ts";
import { judge, type Finding } from "../index.ts";

describe("findDuplicatePut", () => {
  test.each<
    readonly [writes: string, storedKey: number, revision: string, version: string | null, expected: string | null]
  >([
    ["+a", 0, "10", "1", null],
    ["+a", 0, "10", null, null],
    ["+a", 0, "11", "1", "rewritten"],
    ["+a", 0, "11", null, "rewritten"],
    ["+a", 0, "10", "2", "put-again"],
    ["+a", 0, "11", "2", "rewritten"],
    ["+a +a", 1, "11", "2", null],
    ["+a +a", 1, "11", "3", "put-again"],
    // An unanswered put has no known revision, but the key's version still shows whether it was applied twice.
    ["+u", 0, "99", "1", null],
    ["+u", 0, "99", "2", "put-again"],
    ["+a +u", 1, "99", "2", null],
    ["+a +u", 1, "99", "3", "put-again"],
    // The unanswered put was sent after the stored one, so it does not count towards the key's version.
    ["+a +u", 0, "10", "1", null],
    ["+a +u", 0, "10", "2", "put-again"],
    // Whatever was sent before may have been applied, refused or not, and a delete may have been lost.
    ["+r +a", 1, "11", "2", null],
    ["+r +a", 1, "11", "3", "put-again"],
    ["+a -a +a", 2, "12", "1", null],
    ["+a -a +a", 2, "12", "2", null],
    ["+a -a +a", 2, "12", "3", "put-again"],
    // A version above Number.MAX_SAFE_INTEGER.
    ["+a", 0, "10", "9007199254740993", "put-again"],
  ])(
    "classifies %s with v%i stored at revision %s and version %s as %s",
    (writes, value, revision, version, expected) => {
      const storedKey: StoredKey = { key: "k", valueHash: `v${value}`, revision, version };
      const keyHistory = history(writes);
      expect(
        findDuplicatePut(keyHistory, storedKey, explainKey(keyHistory, storedKey), () => false)?.kind ?? null,
      ).toBe(expected);
      expect(findDuplicatePut(keyHistory, storedKey, explainKey(keyHistory, storedKey), () => true)).toBeNull();
    },
  );

  test("ignores the version after a revision reset, but compares the revision of a later put", () => {
    const keyHistory = history("+a +a");
    const storedKey = (revision: string): StoredKey => ({ key: "k", valueHash: "v1", revision, version: "7" });
    const isPreReset = (write: WriteEntry): boolean => write.id === 0;
    expect(
      findDuplicatePut(keyHistory, storedKey("11"), explainKey(keyHistory, storedKey("11")), isPreReset),
    ).toBeNull();
    expect(
      findDuplicatePut(keyHistory, storedKey("12"), explainKey(keyHistory, storedKey("12")), isPreReset)?.kind,
    ).toBe("rewritten");
  });

  test("ignores a value that nobody wrote", () => {
    const storedKey: StoredKey = { key: "k", valueHash: "foreign", revision: "1", version: "9" };
    expect(findDuplicatePut(history("+a"), storedKey, explainKey(history("+a"), storedKey), () => false)).toBeNull();
  });
});

describe("no-duplicate-writes", () => {
  const healthy = healthyLedger();
  const writes = entriesOf(healthy, "operation").filter((operation) => operation.op !== "get");
  const storedKeys = entriesOf(healthy, "read-back").flatMap((page) => page.items);
  const unknown = storedKeys.find(({ valueHash }) =>
    writes.some((write) => write.valueHash === valueHash && write.outcome === "unknown" && write.transaction === null),
  ) as StoredKey;
  const late = storedKeys.find(({ key }) =>
    writes.every((write) => write.key !== key || write.sentAtMs > AT.runbookEnded),
  ) as StoredKey;

  const early = storedKeys.find(({ key }) =>
    writes.some((write) => write.key === key && write.atMs < AT.injecting),
  ) as StoredKey;
  const atVersion = (key: string, version: string | null, node?: string): Ledger =>
    withReadBackKeys(
      healthy,
      (items) => items.map((item) => (item.key === key ? { ...item, version } : item)),
      node === undefined ? {} : { node },
    );

  const mayGoBack = (ledger: Ledger): Ledger =>
    withSpec(ledger, {
      checks: ledger.header.spec.checks.map((check) =>
        check.id === "revision-monotonic" ? { ...check, mayGoBack: true } : check,
      ),
    });
  const judgeDuplicates = (ledger: Ledger): Finding =>
    judge(ledger).findings.find((finding) => finding.checkId === "no-duplicate-writes") as Finding;

  test("fails for a put of unknown outcome that one member applied twice, and only that member is named", () => {
    const ledger = atVersion(unknown.key, String(Number(unknown.version) + 1), "n3");
    const { outcome, details } = judgeDuplicates(ledger);
    expect(outcome).toBe("failed");
    expect(details).toHaveLength(2);
    expect(details[0]).toMatch(/n3 after the recovery holds it at version \d+, and/);
    expect(details[0]).toMatch(/version \d+, and \d+ puts? (was|were) sent/);
    expect(judge(ledger).measurements.writes.duplicated).toBe(1);
  });

  test("is the only failing check when all members applied a put twice", () => {
    const { findings, outcome } = judge(atVersion(early.key, "1000"));
    expect(findings.filter((finding) => finding.outcome !== "passed").map((finding) => finding.checkId)).toEqual([
      "no-duplicate-writes",
    ]);
    expect(outcome).toBe("failed");
  });

  test("passes without versions, and for puts before a declared revision reset", () => {
    const uncounted = withReadBackKeys(healthy, (items) => items.map((item) => ({ ...item, version: null })));
    expect(judgeDuplicates(uncounted).outcome).toBe("passed");
    expect(judgeDuplicates(mayGoBack(atVersion(early.key, "1000"))).outcome).toBe("passed");
    expect(judgeDuplicates(mayGoBack(atVersion(late.key, "1000"))).outcome).toBe("failed");
  });

  test("is inconclusive when no key could show a duplicate", () => {
    const before = new Set(writes.filter((write) => write.sentAtMs < AT.runbookStarted).map((entry) => entry.key));
    const onlyEarly = withReadBackKeys(healthy, (items) => items.filter((item) => before.has(item.key)));
    expect(judgeDuplicates(mayGoBack(onlyEarly)).outcome).toBe("inconclusive");
    expect(judgeDuplicates(onlyEarly).outcome).toBe("passed");
    const unread = mapEntries(healthy, "read-back-end", (entry) => ({ ...entry, complete: false, reason: "deadline" }));
    expect(judgeDuplicates(unread).outcome).toBe("inconclusive");
    expect(judge(unread).measurements.writes.duplicated).toBeNull();
  });
});
