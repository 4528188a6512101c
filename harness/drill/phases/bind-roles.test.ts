import { describe, expect, test } from "vitest";
import { healthyStatus, unreachableStatus } from "../../../fixtures/fakes/in-memory/fake-cluster.ts";
import { survivorAndLost } from "../../../scenarios/etcd/member-back-from-the-dead/roles.ts";
import { failedAndHealthy, survivorAndReplacements, type RoleBinder } from "../../sandbox/store/index.ts";
import { bindRoles, withoutIdleSpares } from "./bind-roles.ts";

const VIEWS = [unreachableStatus("n1"), healthyStatus("n2"), unreachableStatus("n3")];

test("accepts roles that follow from member status", () => {
  expect(bindRoles(survivorAndReplacements, VIEWS).map(({ role, node }) => [role, node])).toEqual([
    ["survivor", "n2"],
    ["replacement-1", "n1"],
    ["replacement-2", "n3"],
  ]);
});

test("accepts a role without a node", () => {
  const nobody = [unreachableStatus("n1"), unreachableStatus("n2")];
  expect(bindRoles(survivorAndReplacements, nobody).map(({ node }) => node)).toEqual([null, null]);
});

test("lets a binder use the preparation's roles", () => {
  const prepared = [{ role: "new-1", node: "n3", reason: "" }];
  expect(bindRoles(survivorAndLost, VIEWS, prepared).map(({ role, node }) => [role, node])).toEqual([
    ["survivor", "n2"],
    ["lost-1", "n1"],
  ]);
});

test("finds the failed member beside a spare that has no role", () => {
  const candidates = withoutIdleSpares(VIEWS, ["n3"], []);
  expect(bindRoles(failedAndHealthy, candidates).map(({ node }) => node)).toEqual(["n1", "n2"]);
});

describe("bindRoles", () => {
  const bound = (node: string | undefined): ReturnType<RoleBinder> => [
    { role: "survivor", node: node ?? null, reason: "" },
  ];
  test.each<readonly [string, RoleBinder]>([
    ["the name of the node that the fault spares", () => bound("n2")],
    [
      "the name, and looks only whether it answers",
      (statuses) => bound(statuses.find((status) => status.node === "n2" && status.answered)?.node),
    ],
    [
      "the place of the node that the fault spares",
      (statuses) => bound(statuses[1]?.node === "n2" ? statuses[1].node : statuses[0]?.node),
    ],
    ["the place alone", (statuses) => bound(statuses[0]?.node)],
  ])("rejects a binder that knows %s", (_, binder) => {
    expect(() => bindRoles(binder, VIEWS)).toThrow("must follow from member status alone");
  });
});
