import { expect, test, vi } from "vitest";
import { baselineDrill } from "../../../fixtures/suites/defects/baseline.ts";
import { rewriteLedger, withDrill } from "../../../fixtures/suites/defects/plant.ts";
import { runInMemory } from "../../../fixtures/fakes/in-memory/drive.ts";
import { ObserverGroup } from "../observe/observer-group.ts";

test("goes on to the restart if a service works only after the limit for the cluster", async () => {
  using service = vi.spyOn(ObserverGroup.prototype, "service", "get");
  const withRto = withDrill({ objectives: { rto: "40s", rpo: "0s" } });

  const { result } = await runInMemory((world, run) => {
    service.mockReturnValue({
      limit: { minMs: 15_000, setting: "kubernetesWithinMs" },
      awaitWorking: async () => {
        await run.clock.sleep(30_000, run.signal);
        return { holds: true, problems: [] };
      },
    });
    return withRto(baselineDrill("survivor", world, run));
  });

  const restart = result.findings.find(({ checkId }) => checkId === "survives-rolling-restart");
  expect(restart?.outcome).toBe("passed");
});

test("counts the cluster as recovered if a probe fails while the observers stop after the wait", async () => {
  using stopObservers = vi.spyOn(ObserverGroup.prototype, "afterRecovery");
  let failsNextProbe = false;
  const failOneProbe = rewriteLedger((entry) => {
    if (!failsNextProbe || entry.kind !== "service-probe") return entry;

    failsNextProbe = false;
    return { ...entry, ok: false, reason: "deadline" };
  });

  const { result } = await runInMemory((world, run) => {
    stopObservers.mockImplementation(async () => {
      failsNextProbe = true;
      await run.clock.sleep(1000, run.signal);
    });
    return failOneProbe(baselineDrill("survivor", world, run));
  });

  const convergence = result.findings.find(({ checkId }) => checkId === "converged");
  expect(convergence?.outcome).toBe("passed");
});
