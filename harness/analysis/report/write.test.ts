import { mkdtemp, readFile, rm, writeFile } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { expect, onTestFinished, test } from "vitest";
import { healthyLedger } from "../../../fixtures/builders/ledgers/build.ts";
import { renderJunit } from "./junit.ts";
import { runReport } from "./run-report.ts";
import { renderSummary } from "./summary.ts";
import { renderHtml, writeReports } from "./write.ts";
import { sampleResult } from "../../../fixtures/builders/reports/hand-made-result.ts";

async function folder(): Promise<string> {
  const dir = await mkdtemp(join(tmpdir(), "drillbook-report-"));
  onTestFinished(() => rm(dir, { recursive: true }));
  return dir;
}

test("writes the reports to the run's folder", async () => {
  const runDir = join(await folder(), "new");
  const ledger = healthyLedger();
  const result = sampleResult();
  await writeReports({ ledger, result, runDir });
  const read = (name: string): Promise<string> => readFile(join(runDir, name), "utf8");
  expect(await read("report.html")).toBe(await renderHtml(ledger, result));
  expect(await read("junit.xml")).toBe(renderJunit(runReport(ledger, result)));
  expect(await read("summary.md")).toBe(renderSummary(runReport(ledger, result)));
});

test("throws an environment error with the path when the folder is unwritable", async () => {
  const runDir = join(await folder(), "file");
  await writeFile(runDir, "");
  const written = writeReports({ ledger: healthyLedger(), result: sampleResult(), runDir });
  await expect(written).rejects.toMatchObject({ code: "environment", message: expect.stringContaining(runDir) });
});
