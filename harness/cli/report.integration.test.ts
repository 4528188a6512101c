import { cpSync, mkdirSync, readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { expect, test } from "vitest";
import { readRecording, recordingFile } from "../../fixtures/suites/verdicts/recordings.ts";
import { setUpCommandLine } from "../../fixtures/fakes/workers/command-line.ts";
import { runCommandLine } from "./command-line.ts";

const { drillbook, terminal } = setUpCommandLine([]);

async function addRun(recording: string): Promise<string> {
  const { runId } = (await readRecording(recording)).header;
  const runDir = join(terminal().cwd, "reports", runId);
  mkdirSync(runDir, { recursive: true, mode: 0o700 });
  cpSync(recordingFile(recording), join(runDir, "ledger.ndjson.gz"));
  await drillbook("report", `reports/${runId}`);
  return runId;
}

async function openWith(browser: string): Promise<number> {
  return runCommandLine(["report", "--open"], { ...terminal(), environment: { BROWSER: browser } });
}

test("opens the latest run if none is named", async () => {
  const runIds = [await addRun("undo-deletion"), await addRun("no-chown")];
  const browser = join(terminal().cwd, "browser");
  writeFileSync(browser, '#!/bin/sh\necho "$1" >"$0.log"\n', { mode: 0o755 });

  await openWith(browser);

  expect(readFileSync(`${browser}.log`, "utf8")).toContain(`/reports/${runIds.toSorted().at(-1)}/report.html`);
});

test("keeps the verdict's exit code if no browser starts", async () => {
  await addRun("undo-deletion");

  expect(await openWith("/no/such/browser")).toBe(0);
  expect(terminal().err()).toContain("Could not start a browser");
});
