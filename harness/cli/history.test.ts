import { mkdirSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { expect, test } from "vitest";
import { setUpCommandLine } from "../../fixtures/workers/command-line.ts";
import { readLedger } from "../ledger/index.ts";

const { drillbook, terminal } = setUpCommandLine([]);
const at = (path: string): string => join(terminal().cwd, path);

test("history adds a run that was killed, once its ledger is too old for it to be running", async () => {
  const ledger = await readLedger(
    join(import.meta.dirname, "../../fixtures/ledgers/recorded/etcd-two-to-one.passed.ndjson"),
  );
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
