import { expect, test } from "vitest";
import type { LedgerEntry } from "../../ledger/index.ts";
import { watchEnabledUnits } from "./enabled-units.ts";

const NODES = [
  { name: "n1", initialRole: "member" },
  { name: "n2", initialRole: "member" },
  { name: "spare", initialRole: "spare" },
];

test.for([
  { node: "n1", enabledOn: ["n2"], expected: true },
  { node: "n2", enabledOn: ["n2"], expected: false },
  { node: "spare", enabledOn: ["n2"], expected: false },
  { node: "spare", enabledOn: [], expected: true },
])("lets Drillbook start $node if the unit was enabled on $enabledOn: $expected", ({ enabledOn, expected, node }) => {
  const states = NODES.flatMap(({ name }) => [
    { node: name, when: "before", enabledUnits: enabledOn.includes(name) ? ["kv.service"] : [] },
    { node: name, when: "after", enabledUnits: [] },
  ]);
  const subscribe = (listener: (entry: LedgerEntry) => void): Disposable => {
    for (const state of states) listener({ kind: "machine-state", ...state } as unknown as LedgerEntry);
    return new DisposableStack();
  };

  using units = watchEnabledUnits({ cluster: { nodes: NODES }, ledger: { subscribe } } as never);

  expect(units.wasNeverEnabled(node, "kv")).toBe(expected);
});
