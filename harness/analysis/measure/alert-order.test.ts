import { expect, test } from "vitest";
import { healthyLedger } from "../../../fixtures/builders/ledgers/build.ts";
import { entriesOf } from "../../ledger/index.ts";
import { alertRule } from "./index.ts";

test("counts from the earliest failure when another thread records it later", () => {
  const ledger = healthyLedger();
  const spec = { ...ledger.header.spec, detection: { kind: "not-steady", unavailableForMs: 300 } } as const;
  const rule = alertRule(spec, entriesOf(ledger, "node"), { notBeforeMs: 0 });
  for (const atMs of [11, 1, 100, 200, 305]) {
    rule.observe({ kind: "service-probe", node: "n1", sentAtMs: atMs, atMs, ok: false, reason: "deadline" });
  }

  expect(rule.firedAtMs()).toBe(305);
});
