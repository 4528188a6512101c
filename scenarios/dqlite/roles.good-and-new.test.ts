import { expect, test } from "vitest";
import type { MemberStatus } from "../../harness/ledger/index.ts";
import { healthyStatus, unreachableStatus } from "../../fixtures/fakes/in-memory/fake-cluster.ts";
import { goodAndNewRoles } from "./roles.ts";

const withStore = (status: MemberStatus): MemberStatus => ({
  ...status,
  stored: { lastTerm: "1", lastIndex: "9", fileNameIndex: null, writtenAtUnixMs: null, flaws: [] },
});
const roles = (statuses: readonly MemberStatus[]): Readonly<Record<string, string | null>> =>
  Object.fromEntries(goodAndNewRoles(statuses).map(({ role, node }) => [role, node]));

test("binds good to the only node with a store, even if it is down", () => {
  for (const left of [healthyStatus("n2"), unreachableStatus("n2")]) {
    expect(roles([unreachableStatus("n3"), withStore(left), unreachableStatus("n1")])).toEqual({
      good: "n2",
      "new-1": "n1",
      "new-2": "n3",
    });
  }
});

test("leaves good unbound if no node or several have a store", () => {
  expect(roles([unreachableStatus("n1"), unreachableStatus("n2")])["good"]).toBeNull();
  expect(
    roles([withStore(unreachableStatus("n1")), withStore(unreachableStatus("n2")), unreachableStatus("n3")]),
  ).toEqual({
    good: null,
    "new-1": "n3",
  });
});
