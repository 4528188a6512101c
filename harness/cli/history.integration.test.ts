import { mkdirSync, utimesSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { expect, test } from "vitest";
import { recordingFile } from "../../fixtures/suites/verdicts/recordings.ts";
import { setUpCommandLine } from "../../fixtures/fakes/workers/command-line.ts";
import { readLedger } from "../ledger/index.ts";

const { drillbook, terminal } = setUpCommandLine([]);
const at = (path: string): string => join(terminal().cwd, path);
const RECORDED = recordingFile("etcd-two-to-one.passed");

test("history adds a run that was killed, once its ledger is too old for it to be running", async () => {
  const ledger = await readLedger(RECORDED);
  const write = (startedAt: string): void => {
    const lines = [{ ...ledger.header, startedAt }, ...ledger.entries.slice(0, 50)].map((line) => JSON.stringify(line));
    mkdirSync(at(`reports/${ledger.header.runId}`), { recursive: true, mode: 0o700 });
    writeFileSync(at(`reports/${ledger.header.runId}/ledger.ndjson`), `${lines.join("\n")}\n`);
  };
  write(new Date().toISOString());
  await drillbook("history");
  expect(terminal().err()).toContain(`${ledger.header.runId} has no result yet`);
  write("2001-01-01T00:00:00.000Z");
  expect(await drillbook("history"), terminal().err()).toBe(0);
  expect(terminal().out()).toContain("interrupted");
});

test("history fails for a killed run whose ledger it cannot read, but not for one that has just started", async () => {
  const { entries, header } = await readLedger(RECORDED);
  const good = header.runId;
  const bad = header.runId.replace(/^\d{4}/, "2001");
  const lines = [{ ...header, startedAt: "2001-01-01T00:00:00.000Z" }, ...entries].map((line) => JSON.stringify(line));
  for (const [runId, text] of Object.entries({ [good]: `${lines.join("\n")}\n`, [bad]: "" })) {
    mkdirSync(at(`reports/${runId}`), { recursive: true, mode: 0o700 });
    writeFileSync(at(`reports/${runId}/ledger.ndjson`), text);
  }
  expect(await drillbook("history"), terminal().err()).toBe(0);
  utimesSync(at(`reports/${bad}/ledger.ndjson`), 0, 0);
  expect(await drillbook("history")).toBe(3);
  expect(terminal().err()).toContain(`${bad} was not added`);
});
