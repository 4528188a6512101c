import { expect, test } from "vitest";
import { baselineDrill } from "../../../fixtures/suites/defects/baseline.ts";
import { runInMemory } from "../../../fixtures/fakes/in-memory/drive.ts";

test("probes each member after the restart, even if the read-back is shorter than the probe period", async () => {
  const { ledger } = await runInMemory((world, run) => {
    const sound = baselineDrill("survivor", world, run);
    const settings = { ...sound.drill.settings, serviceProbePeriodMs: 1500, clusterProbePeriodMs: 50 };
    return { ...sound, drill: { ...sound.drill, settings } };
  });
  const steadyAtMs = ledger.entries.findLast(({ kind }) => kind === "restart")?.atMs ?? Infinity;
  const probedNodes = ledger.entries.flatMap((entry) =>
    entry.kind === "service-probe" && entry.sentAtMs > steadyAtMs ? [entry.node] : [],
  );
  expect(new Set(probedNodes)).toEqual(new Set(["n1", "n2", "n3"]));
});
