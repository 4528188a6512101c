import { expect, test } from "vitest";
import { mapEntries, withEntries } from "../../../fixtures/builders/ledgers/build.ts";
import { readRecording } from "../../../fixtures/suites/verdicts/recordings.ts";
import { suspectTimerRuns } from "./timer-runs.ts";

// markdown.force adds a flag to the survivor's configuration, and removes it again.
test.for([
  { title: "ignores a site's timer", recording: "markdown.restore.no-bump", timer: "site.timer", count: 0 },
  { title: "suspects a new timer", recording: "markdown.restore.no-bump", timer: "new.timer", count: 3 },
  {
    title: "suspects a site's timer where a file was reverted",
    recording: "markdown.force",
    timer: "site.timer",
    count: 1,
  },
])("$title", async ({ count, recording, timer }) => {
  const job = { kind: "background-job", startedBy: "timer", timer, atMs: 1, fromMs: 0, untilMs: Infinity } as const;
  const jobs = ["n1", "n2", "n3"].map((node) => ({ ...job, node }));
  const ledger = mapEntries(await readRecording(recording), "machine-state", (state) => ({
    ...state,
    activeTimers: ["site.timer"],
  }));

  expect(suspectTimerRuns(withEntries(ledger, jobs))).toHaveLength(count);
});
