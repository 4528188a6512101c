import { InMemoryWriter } from "allure-js-commons/sdk/reporter";
import { expect, test } from "vitest";
import { mapEntries, healthyLedger } from "../../../fixtures/builders/ledgers/build.ts";
import { sampleResult } from "../../../fixtures/builders/reports/hand-made-result.ts";
import { HOSTILE_STRINGS, withHostileText } from "../../../fixtures/builders/reports/hostile.ts";
import type { DrillResult } from "../judge/index.ts";
import type { Ledger } from "../../ledger/index.ts";
import { addRunToAllure, ALLURE_CATEGORIES, allureTestWithOutcome } from "./allure.ts";
import { runReport } from "./run-report.ts";
import { escapeControls } from "./escape.ts";

function written(result: DrillResult, ledger: Ledger = healthyLedger()) {
  const writer = new InMemoryWriter();
  addRunToAllure(writer, { ledger, report: runReport(ledger, result), html: "<p>report</p>" });
  const [drill, ...others] = writer.tests;
  if (drill === undefined || others.length > 0) throw new Error("a run is one test");
  return { drill, writer };
}

test.each([
  ["passed", "passed", []],
  ["failed", "failed", ["failed"]],
  ["broken", "broken", ["broken"]],
  ["interrupted", "broken", ["interrupted"]],
  ["inconclusive", "broken", ["inconclusive"]],
  ["skipped", "skipped", ["skipped"]],
] as const)("maps %s to the status %s and the categories %j", (outcome, status, categories) => {
  const { statusDetails, ...verdict } = allureTestWithOutcome({ id: "1", name: "a" }, outcome, [
    "failed",
    "passed: broken: x",
  ]);
  expect(verdict.status).toBe(status);

  // Allure matches the whole message, and its dot matches newlines.
  const isOf = (expression: string): boolean =>
    new RegExp(`^(?:${expression})$`, "s").test(statusDetails.message ?? "");
  expect(ALLURE_CATEGORIES.filter(({ messageRegex }) => isOf(messageRegex)).map(({ name }) => name)).toEqual(
    categories,
  );
});

test("shares a history across seeds, dates and versions, but not across controls and runbooks", () => {
  const result = sampleResult();
  const idsOf = (changes: Partial<DrillResult>) => {
    const { historyId, testCaseId, parameters } = written({ ...result, ...changes }).drill;

    // Allure adds each parameter that is not excluded to the history id.
    return JSON.stringify([historyId, testCaseId, parameters.filter(({ excluded }) => excluded !== true)]);
  };
  const environment = { ...result.environment, programs: [] };
  const later = { seed: 8, runId: "another", startedAt: "2027-01-01T00:00:00.000Z", environment };
  expect(idsOf(later)).toBe(idsOf({}));

  const others = [
    {},
    { drillId: "b" },
    { control: "no-fault" },
    { runbookKind: "corrected" },
    { runbookKind: "given" },
  ] as const;
  expect(new Set(others.map(idsOf)).size).toBe(others.length);
});

test("records each step's wall-clock time, output and status", () => {
  const ledger = mapEntries(healthyLedger(), "step", (step, index) =>
    index === 0
      ? { ...step, exitCode: 3, startMs: 1000.4, endMs: 2500, outputTail: "\u001b[31mno quorum\u001b[0m" }
      : { ...step, status: "skipped", node: null, exitCode: null, startMs: null, endMs: null, outputTail: "" },
  );
  const result = sampleResult({ startedAt: "2026-01-02T03:04:05.000Z" });
  const { drill, writer } = written(result, ledger);
  const [first, second] = drill.steps;
  const start = Date.parse("2026-01-02T03:04:06.000Z");

  expect(first).toMatchObject({ status: "failed", start, stop: start + 1500, name: expect.stringContaining("exit 3") });
  const [output] = first?.attachments ?? [];
  expect(writer.attachments[output?.source ?? ""]?.toString()).toBe("no quorum");
  expect(second).toMatchObject({ status: "skipped", attachments: [] });
  expect(second).not.toHaveProperty("start");

  const [report] = drill.attachments;
  expect(writer.attachments[report?.source ?? ""]?.toString()).toBe("<p>report</p>");
});

test("uses the recovery time as the duration, or else the end of the run", () => {
  const temporary = (result: DrillResult): number => {
    const { start = 0, stop = 0 } = written(result).drill;
    return stop - start;
  };
  const result = sampleResult();
  expect(temporary(result)).toBe(8508);

  const recoveryTimeMs = { low: 8005, high: null, censored: true };
  const spentMs = Object.values(result.measurements.timeSpentMs).reduce((sum, ms) => sum + ms, 0);
  const measurements = { ...result.measurements, recoveryTimeMs };
  expect(temporary({ ...result, measurements })).toBe(spentMs - (result.timeline.injectedAtMs ?? 0));
});

test("lists problems in the message, and writes the same files for the same ledger", () => {
  const [finding, ...others] = sampleResult().findings;
  if (finding === undefined) throw new Error("no finding");
  const findings = [...others, { ...finding, outcome: "inconclusive" as const, summary: "nobody was asked" }];
  const result = sampleResult({ outcome: "inconclusive", findings, notes: ["a note"] });
  const { drill, writer } = written(result);
  expect(drill.statusDetails.message?.split("\n")).toEqual([
    expect.stringMatching(/^inconclusive: A note\./),
    "environment: single host",
    expect.stringMatching(/^check \S+ inconclusive: nobody was asked$/),
  ]);

  expect(written(result).writer).toEqual(writer);
});

test.each(HOSTILE_STRINGS)("escapes %j in every field", (text) => {
  const { drill, writer } = written(withHostileText(sampleResult(), text), withHostileText(healthyLedger(), text));
  const messages = [drill.name, drill.description, drill.statusDetails.message, ...drill.steps.map(({ name }) => name)];
  for (const message of messages) expect(message).toBe(escapeControls(message ?? ""));
  expect(drill.description).not.toMatch(/<|(?<!\\)[`*[]/);
  for (const file of [drill.uuid, ...Object.keys(writer.attachments)]) expect(file).toMatch(/^[a-z0-9.-]+$/);
});
