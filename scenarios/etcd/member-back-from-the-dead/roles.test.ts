import { spareMachines } from "drillbook";
import { expect, test } from "vitest";
import { healthyStatus, unreachableStatus } from "../../../fixtures/in-memory/fake-cluster.ts";
import type { RoleBinding } from "../../../harness/store/store.ts";
import { leaderAndLost, survivorAndLost } from "./roles.ts";

const spare = (node: string) => ({ ...unreachableStatus(node), reason: "connection-refused" });
const byRole = (bindings: readonly RoleBinding[]): Readonly<Record<string, string | null>> =>
  Object.fromEntries(bindings.map(({ role, node }) => [role, node]));

const BEFORE = [healthyStatus("n1"), healthyStatus("n2"), healthyStatus("n3"), spare("n4"), spare("n5")];
const AFTER = [unreachableStatus("n1"), unreachableStatus("n2"), healthyStatus("n3"), spare("n4"), spare("n5")];

test("who is spare is known from before; afterwards they are as silent as the lost ones", () => {
  const prepared = spareMachines(BEFORE);
  expect(byRole(prepared)).toEqual({ "new-1": "n4", "new-2": "n5" });
  expect(byRole(survivorAndLost(AFTER, prepared))).toEqual({ survivor: "n3", "lost-1": "n1", "lost-2": "n2" });
});

test("two members that answer are a finding, not a choice", () => {
  const statuses = AFTER.map((status) => (status.node === "n1" ? healthyStatus("n1") : status));
  expect(Object.values(byRole(survivorAndLost(statuses, spareMachines(BEFORE))))).toEqual([null, null, null]);
});

test("a healthy cluster taken for a broken one: its leader survives", () => {
  const prepared = spareMachines(BEFORE);
  expect(byRole(leaderAndLost(BEFORE, prepared))).toEqual({ survivor: "n1", "lost-1": "n2", "lost-2": "n3" });
});
