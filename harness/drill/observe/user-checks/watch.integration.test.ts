import { expect, test } from "vitest";
import { baselineDrill } from "../../../../fixtures/suites/defects/baseline.ts";
import { runInMemory } from "../../../../fixtures/fakes/in-memory/drive.ts";
import type { Phase } from "../../../ledger/index.ts";

/** Runs a sound drill with a check that gets the current phase and the number of its earlier calls. */
async function outcomeOf(check: (phase: Phase, calls: number) => unknown): Promise<string> {
  let phase: Phase = "preflight";
  let calls = 0;

  const { result } = await runInMemory((world, run) => {
    const sound = baselineDrill("survivor", world, run);
    const verify = [{ name: "mine", within: "1s", run: () => check(phase, calls++) } as const];
    const ledger: typeof sound.ledger = (live) => {
      live.subscribe((entry) => {
        if (entry.kind === "phase") phase = entry.phase;
      });
      return live;
    };
    return { ...sound, ledger, drill: { ...sound.drill, verify } };
  });
  return result.outcome;
}

test.each([
  [undefined, "passed"],
  [null, "failed"],
  [[true, false], "failed"],
  [{ seen: false }, "failed"],
])("maps a check's result %j after the restart to the outcome %s", async (value, outcome) =>
  expect(await outcomeOf((phase) => (phase === "rolling-restart" ? value : true))).toBe(outcome),
);

test("does not blame the runbook for a check that holds only once", async () =>
  expect(await outcomeOf((_phase, calls) => calls === 0)).toBe("broken"));

test("fails if a check passes again only after Drillbook's restart", async () => {
  const isRepairedByRestart = (phase: Phase): boolean => phase === "workload" || phase === "rolling-restart";

  expect(await outcomeOf(isRepairedByRestart)).toBe("failed");
});
