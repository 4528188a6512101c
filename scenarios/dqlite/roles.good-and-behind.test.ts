import { expect, test } from "vitest";
import type { MemberStatus, StoredLog } from "../../harness/ledger/index.ts";
import { unreachableStatus } from "../../fixtures/fakes/in-memory/fake-cluster.ts";
import { goodAndBehindRoles, type CopySourceStrategy } from "./roles.ts";

/** A stopped node with this end of its log. `named` is the highest number in its file names. */
function down(
  node: string,
  term: number,
  index: number,
  named: number | null,
  flaws: readonly string[] = [],
  writtenAtUnixMs: number | null = null,
): MemberStatus {
  const stored: StoredLog = {
    lastTerm: String(term),
    lastIndex: String(index),
    fileNameIndex: named === null ? null : String(named),
    writtenAtUnixMs,
    flaws,
  };

  return { ...unreachableStatus(node), stored };
}

const roles = (by: CopySourceStrategy, statuses: readonly MemberStatus[]): Readonly<Record<string, string | null>> =>
  Object.fromEntries(goodAndBehindRoles(by)(statuses).map(({ role, node }) => [role, node]));

test("picks the highest term and index with the strategy log", () => {
  const statuses = [down("n1", 2, 90, 1), down("n2", 3, 80, null), down("n3", 2, 100, 100)];
  expect(roles("log", statuses)).toEqual({ good: "n2", other: "n3", behind: "n1" });
});

test("picks the highest number in a file name with the strategy names", () => {
  const statuses = [down("n1", 1, 90, 1), down("n2", 1, 90, null), down("n3", 1, 40, 40)];
  expect(roles("names", statuses)).toEqual({ good: "n3", other: "n1", behind: "n2" });
  expect(roles("log", statuses)).toEqual({ good: "n1", other: "n2", behind: "n3" });
});

test("compares indexes as numbers, and breaks ties by node name", () => {
  expect(roles("names", [down("n3", 1, 1, 9), down("n2", 1, 1, 10), down("n1", 1, 1, 10)])).toEqual({
    good: "n1",
    other: "n2",
    behind: "n3",
  });
});

test("breaks a tie of file names by the write time in microseconds", () => {
  const statuses = [down("n1", 1, 40, 9, [], 1000.5), down("n2", 1, 90, 9, [], 1000.6), down("n3", 1, 90, 8, [], 2000)];
  expect(roles("names", statuses)).toEqual({ good: "n2", other: "n3", behind: "n1" });
});

test("picks a damaged store only with the strategy names", () => {
  const statuses = [
    down("n1", 1, 90, 80, ["a batch does not match its checksum"]),
    down("n2", 1, 80, 70),
    down("n3", 1, 60, 60),
  ];

  expect(roles("log", statuses)).toEqual({ good: "n2", other: "n3", behind: "n1" });
  expect(roles("names", statuses)["good"]).toBe("n1");
});

test("picks the shortest log with the strategy mistaken", () => {
  const statuses = [down("n1", 1, 90, 90), down("n2", 1, 90, 90), down("n3", 1, 40, 40)];
  expect(roles("mistaken", statuses)).toEqual({ good: "n3", other: "n1", behind: "n2" });
});

test("never picks a node without a store", () => {
  const fresh = (node: string): MemberStatus => unreachableStatus(node);
  for (const by of ["names", "log", "mistaken"] as const) {
    expect(roles(by, [fresh("n1"), down("n2", 1, 5, null), fresh("n3")])).toEqual({
      good: "n2",
      other: "n1",
      behind: "n3",
    });
  }

  expect(roles("log", [fresh("n1"), fresh("n2")])).toEqual({ good: null, other: "n1", behind: "n2" });
});
