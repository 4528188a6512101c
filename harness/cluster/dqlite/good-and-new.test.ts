import { expect, test } from "vitest";
import type { MemberView } from "../../ledger/index.ts";
import { healthyView, unreachableView } from "../../../fixtures/in-memory/fake-cluster.ts";
import { goodAndNew } from "./roles.ts";

const withStore = (view: MemberView): MemberView => ({
  ...view,
  stored: { lastTerm: "1", lastIndex: "9", namedIndex: null, writtenAtUnixMs: null, flaws: [] },
});
const roles = (views: readonly MemberView[]): Readonly<Record<string, string | null>> =>
  Object.fromEntries(goodAndNew(views).map(({ role, node }) => [role, node]));

test("the one with a store is good, whether it answers or not, and the others are new", () => {
  for (const left of [healthyView("n2"), unreachableView("n2")])
    expect(roles([unreachableView("n3"), withStore(left), unreachableView("n1")])).toEqual({
      good: "n2",
      "new-1": "n1",
      "new-2": "n3",
    });
});

test("nobody is good where no node has a store, and where two have", () => {
  expect(roles([unreachableView("n1"), unreachableView("n2")])["good"]).toBeNull();
  expect(roles([withStore(unreachableView("n1")), withStore(unreachableView("n2")), unreachableView("n3")])).toEqual({
    good: null,
    "new-1": "n3",
  });
});
