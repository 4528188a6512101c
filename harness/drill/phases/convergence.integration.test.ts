import { expect, test } from "vitest";
import { baselineDrill } from "../../../fixtures/suites/defects/baseline.ts";
import { rewriteLedger, withSettings } from "../../../fixtures/suites/defects/plant.ts";
import { runInMemory } from "../../../fixtures/fakes/in-memory/drive.ts";
import { entriesOf } from "../../ledger/index.ts";

/** Leaves less than a hold of 2 s between two gaps. */
const GAP_EVERY_MS = 2000;
const GAP_MS = 400;

test.for([
  { gaps: 1, outcome: "passed" },
  { gaps: 3, outcome: "passed" },
  { gaps: 4, outcome: "inconclusive" },
])("is $outcome if the probes pause in $gaps holds", async ({ gaps, outcome }) => {
  let firstGapAtMs = Infinity;
  const dropProbes = rewriteLedger((entry) => {
    if (entry.kind === "phase" && entry.phase === "convergence") firstGapAtMs = entry.atMs + 1500;
    if (entry.kind !== "service-probe" || entry.sentAtMs < firstGapAtMs) return entry;

    const elapsedMs = entry.sentAtMs - firstGapAtMs;
    const isInGap = elapsedMs < gaps * GAP_EVERY_MS && elapsedMs % GAP_EVERY_MS < GAP_MS;
    return isInGap ? null : entry;
  });
  const waitLong = withSettings({ convergeWithinMs: 30_000 });

  const { result } = await runInMemory((world, run) => dropProbes(waitLong(baselineDrill("survivor", world, run))));

  expect(result.outcome).toBe(outcome);
  expect(result.timeline.holdRestartedAtMs !== undefined).toBe(outcome === "passed");
});

// Times are relative to the start of the wait. Until then, every write through n1 fails after 100 ms.
test.for([
  { answers: "one late answer", earlyProbes: [{ sentMs: -50, answeredMs: 400 }] },
  {
    answers: "an answer to a probe from before the last failure, and then a late answer",
    earlyProbes: [
      { sentMs: -300, answeredMs: 100 },
      { sentMs: -50, answeredMs: 400 },
    ],
  },
])("waits as long as the judge needs after $answers", async ({ earlyProbes }) => {
  let phase = "";
  let phaseAtMs = 0;
  const backdateProbes = rewriteLedger((entry) => {
    if (entry.kind === "phase") ({ phase, atMs: phaseAtMs } = entry);
    if (entry.kind !== "service-probe" || entry.node !== "n1") return entry;
    if (phase === "runbook") return { ...entry, ok: false, reason: "deadline", sentAtMs: entry.atMs - 100 };
    if (phase !== "convergence") return entry;

    const early = earlyProbes.find(({ answeredMs }) => entry.atMs === phaseAtMs + answeredMs);
    return early === undefined ? entry : { ...entry, sentAtMs: phaseAtMs + early.sentMs };
  });

  const { ledger, result } = await runInMemory((world, run) => backdateProbes(baselineDrill("survivor", world, run)));

  const waitAtMs = entriesOf(ledger, "phase").find((entry) => entry.phase === "convergence")?.atMs ?? NaN;
  expect(result.outcome).toBe("passed");
  expect(result.timeline.steadyAgainSinceMs).toBe(waitAtMs + 400);
});
