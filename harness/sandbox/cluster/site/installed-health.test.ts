import { expect, test } from "vitest";
import type { MemberStatus } from "../../../ledger/index.ts";
import { EMPTY_STATUS } from "../../store/index.ts";
import { healthProblemOf } from "./installed-health.ts";

function listed(memberId: string, isLearner = false): NonNullable<MemberStatus["members"]>[number] {
  return { memberId, name: memberId, peerUrls: [`https://${memberId}:2380`], clientUrls: [], isLearner };
}

function statusOf(node: string, fields: Partial<MemberStatus> = {}): MemberStatus {
  const members = [listed("a"), listed("b")];
  return {
    ...EMPTY_STATUS,
    node,
    answered: true,
    reason: null,
    memberId: node,
    clusterId: "1",
    leaderId: "a",
    members,
    ...fields,
  };
}

test.for([
  [{}, undefined],
  [{ answered: false, reason: "refused" }, "does not answer (refused)"],
  [{ leaderId: null }, "has no leader"],
  [{ alarms: ["NOSPACE"] }, "reports NOSPACE"],
  [{ clusterId: "2" }, expect.stringContaining("is in another cluster than a")],
  [{ members: [listed("a"), listed("b", true)] }, "is still a learner"],
  [{ members: [listed("a"), listed("b"), listed("c")] }, expect.stringContaining("a member at https://c:2380")],
] as [Partial<MemberStatus>, unknown][])("describes a member with %o", ([fields, problem]) => {
  const status = statusOf("b", fields);

  expect(healthProblemOf(status, [statusOf("a"), status])).toEqual(problem);
});
