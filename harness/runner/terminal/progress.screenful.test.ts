import { basename, join } from "node:path";
import { expect, test } from "vitest";
import { readRecording } from "../../../fixtures/suites/verdicts/recordings.ts";
import { capturedTerminal } from "../../../fixtures/fakes/workers/captured-terminal.ts";
import { entriesOf } from "../../ledger/index.ts";
import { readSource, resolvePlan } from "../../runbook/index.ts";
import { isAlwaysForwarded } from "../progress-entry.ts";
import { Progress } from "./progress.ts";

const ROOT = join(import.meta.dirname, "../../..");
/** The heading and the verdict take the other half of a screen. */
const MAX_PROGRESS_LINES = 14;

test("logs etcd-quorum-loss in a screenful, with one line for each numbered heading", async () => {
  const ledger = await readRecording("etcd-quorum-loss.passed");
  const { plannedCommands } = resolvePlan(
    readSource(join(ROOT, "scenarios/etcd/quorum-loss/runbook.md"), basename),
    null,
  );
  const [firstStep] = entriesOf(ledger, "step");

  using terminal = capturedTerminal();
  using progress = new Progress(terminal.stdout, { mode: "lines" });
  for (const entry of ledger.entries.filter(isAlwaysForwarded)) {
    // The recording gives the phases, and today's runbook the steps.
    if (entry === firstStep) plannedCommands.forEach(({ line, name }) => progress.entry({ ...entry, id: name, line }));
    if (entry.kind !== "step") progress.entry(entry);
  }

  const log = terminal.out().trimEnd();
  expect(log.match(/(?<=✓ )\w+/g)?.join("")).toBe("123456789");
  expect(log.split("\n").length).toBeLessThanOrEqual(MAX_PROGRESS_LINES);
});
