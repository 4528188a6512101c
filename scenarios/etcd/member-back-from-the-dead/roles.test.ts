import { spareMachines } from "drillbook";
import { expect, test } from "vitest";
import { healthyStatus, unreachableStatus } from "../../../fixtures/fakes/in-memory/fake-cluster.ts";
import type { RoleBinding } from "../../../harness/sandbox/store/store.ts";
import { leaderAndLost, survivorAndLost } from "./roles.ts";

const spare = (node: string) => ({ ...unreachableStatus(node), reason: "connection-refused" });
const byRole = (bindings: readonly RoleBinding[]): Readonly<Record<string, string | null>> =>
  Object.fromEntries(bindings.map(({ role, node }) => [role, node]));

const BEFORE = [healthyStatus("n1"), healthyStatus("n2"), healthyStatus("n3"), spare("n4"), spare("n5")];
const AFTER = [unreachableStatus("n1"), unreachableStatus("n2"), healthyStatus("n3"), spare("n4"), spare("n5")];

test("tells spares from lost members by the roles from before the fault", () => {
  const prepared = spareMachines(BEFORE);
  expect(byRole(prepared)).toEqual({ "new-1": "n4", "new-2": "n5" });
  expect(byRole(survivorAndLost(AFTER, prepared))).toEqual({ survivor: "n3", "lost-1": "n1", "lost-2": "n2" });
});

test("binds no role if two members answer", () => {
  const statuses = AFTER.map((status) => (status.node === "n1" ? healthyStatus("n1") : status));
  expect(Object.values(byRole(survivorAndLost(statuses, spareMachines(BEFORE))))).toEqual([null, null, null]);
});

test("binds survivor to the leader of a healthy cluster", () => {
  const prepared = spareMachines(BEFORE);
  expect(byRole(leaderAndLost(BEFORE, prepared))).toEqual({ survivor: "n1", "lost-1": "n2", "lost-2": "n3" });
});
