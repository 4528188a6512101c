import { expect, test } from "vitest";
import { statusAt, unreachableNodeStatus } from "../../../fixtures/builders/ledgers/world.ts";
import type { MemberStatus } from "../../ledger/index.ts";
import { isRejectionFinal } from "./final-rejection.ts";

function memberOf(clusterId: string): MemberStatus {
  return { ...statusAt("n2", 0, "1"), clusterId };
}

const SILENT = unreachableNodeStatus("n3");

test("takes a rejection as final when all other members are in one cluster", () => {
  expect(isRejectionFinal({ oldMemberCount: 3, otherStatuses: [memberOf("new"), memberOf("new")] })).toBe(true);
});

test.each([
  ["another member is silent", 3, [memberOf("new"), SILENT]],
  ["all other members are silent", 3, [SILENT, SILENT]],
  ["another member is still in the old cluster", 3, [memberOf("new"), memberOf("old")]],
  ["another member has not listed the members", 3, [{ ...memberOf("new"), members: null }]],
  ["no other member runs", 3, []],
  ["the old member can elect itself", 1, [memberOf("new"), memberOf("new")]],
])("keeps watching when %s", (_, oldMemberCount, otherStatuses) => {
  expect(isRejectionFinal({ oldMemberCount, otherStatuses })).toBe(false);
});
