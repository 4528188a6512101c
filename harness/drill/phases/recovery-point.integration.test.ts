import { expect, test } from "vitest";
import { runInMemory } from "../../../fixtures/fakes/in-memory/drive.ts";
import { baselineDrill } from "../../../fixtures/suites/defects/baseline.ts";

test("records the survivor's keys before the runbook when the store has no revisions", async () => {
  const { ledger, result } = await runInMemory((world, run) => {
    const sound = baselineDrill("plain", world, run);
    const recoveryPoint = { kind: "survivor-commit", description: "what the survivor holds" } as const;
    return { ...sound, drill: { ...sound.drill, recoveryPoint } };
  });
  const at = ledger.entries.findIndex((entry) => entry.kind === "recovery-point");
  const held = ledger.entries
    .slice(0, at)
    .flatMap((entry) => (entry.kind === "recovery-point-keys" ? entry.items : []));
  expect(held.length).toBeGreaterThan(50);
  expect(ledger.entries[at]).toMatchObject({ revision: null, values: { node: "n1", keys: held.length } });
  expect(ledger.entries.findIndex((entry) => entry.kind === "runbook")).toBeGreaterThan(at);
  expect(result.outcome).toBe("passed");
});
