import { stripVTControlCharacters } from "node:util";
import { expect, test } from "vitest";
import { sampleResult } from "../../fixtures/reports/hand-made-result.ts";
import { HOSTILE_STRINGS, withHostileText } from "../../fixtures/reports/hostile.ts";
import { mapEntries, healthyLedger } from "../../fixtures/ledgers/build.ts";
import type { DrillResult } from "../judge/index.ts";
import { runReport } from "./run-report.ts";
import { renderVerdict, type RenderVerdictOptions } from "./verdict.ts";

const CHECKED = sampleResult().findings.length;
const LEDGER = healthyLedger();
const PLAIN = { color: false, reportFile: "reports/run/report.html" };

const verdictOf = (result: DrillResult, options: RenderVerdictOptions = PLAIN, ledger = LEDGER): string =>
  renderVerdict(runReport(ledger, result), options);

test("the verdict of a drill that passed fits a small screen and holds its numbers", () => {
  const text = verdictOf(sampleResult());
  expect(text.trimEnd().split("\n").length).toBeLessThanOrEqual(13);
  expect(text).toMatch(
    /^PASSED .*\nRecovered in 8\.51 s; writes were possible after 4\.60 s\. No acknowledged write was lost\.\n/,
  );
  expect(text).toContain("force-new-cluster (line 15) 1.70 s; replace-second (line 29) 1.10 s");
  expect(text).toContain(`${CHECKED} of ${CHECKED} passed`);
  expect(text).toContain("reports/run/report.html");
});

test("a failed drill names the failed checks and counts those that could not be decided", () => {
  const findings = sampleResult().findings.map((one, index) => ({
    ...one,
    outcome:
      index === 3 ? ("inconclusive" as const) : one.checkId === "every-step-ran" ? ("failed" as const) : one.outcome,
  }));
  const text = verdictOf(sampleResult({ outcome: "failed", findings, notes: ["the record was cut"] }));
  expect(text).toContain("check every-step-ran failed");
  expect(text).toContain("could not be decided: 1");
  expect(text).not.toContain("no-interference");
  expect(text).toContain("the record was cut");
});

test("the source of a failed step and the end of its output follow the reason", () => {
  const outputTail = `${"first\n".repeat(9)}no \u001b[31mquorum\n`;
  const ledger = mapEntries(LEDGER, "step", (one) => ({ ...one, exitCode: 1, outputTail }));
  const text = verdictOf(sampleResult({ outcome: "failed" }), PLAIN, ledger);
  expect(text).toMatch(/\nStep .*\n(    \d+ \| .*\n)+(    first\n){4}    no quorum\n/);
});

test("a control run says that it is one", () => {
  expect(verdictOf(sampleResult({ control: "no-fault" }))).toContain("Control run “no-fault”");
});

test("colour is an addition, and only on request", () => {
  const colored = verdictOf(sampleResult(), { ...PLAIN, color: true });
  expect(colored).toContain("\u001b[");
  expect(stripVTControlCharacters(colored)).toBe(verdictOf(sampleResult()));
});

test.each(HOSTILE_STRINGS)("%j everywhere neither acts on the terminal nor adds a line", (text) => {
  const failed = sampleResult({ outcome: "failed", notes: ["note"] });
  const spoil = (by: string): string => verdictOf(withHostileText(failed, by));
  expect(spoil(text)).not.toMatch(/[^\P{C}\n]|[\p{Zl}\p{Zp}]/u);
  expect(spoil(text).split("\n").length).toBe(spoil("x").split("\n").length);
});

test("a text of a megabyte is cut", () => {
  expect(verdictOf(withHostileText(sampleResult(), "x".repeat(1_000_000))).length).toBeLessThan(10_000);
});
