import type { Nodes } from "mdast";
import { fromMarkdown } from "mdast-util-from-markdown";
import { expect, test } from "vitest";
import { mapEntries, healthyLedger } from "../../../fixtures/builders/ledgers/build.ts";
import { sampleResult } from "../../../fixtures/builders/reports/hand-made-result.ts";
import { HOSTILE_STRINGS, withHostileText } from "../../../fixtures/builders/reports/hostile.ts";
import type { DrillResult } from "../judge/index.ts";
import { runReport } from "./run-report.ts";
import { renderSummary } from "./summary.ts";

const LEDGER = healthyLedger();
const summaryOf = (result: DrillResult, ledger = LEDGER): string => renderSummary(runReport(ledger, result));

/** The types of all nodes, in order, without how a text is split into pieces. */
function typesOf(node: Nodes): readonly string[] {
  if (!("children" in node)) return node.type === "text" ? [] : [node.type];
  return [node.type, ...node.children.flatMap(typesOf)];
}

function textOf(node: Nodes): string {
  if ("value" in node) return node.value;
  return "children" in node ? node.children.map(textOf).join("") : "";
}

const CHECKED = sampleResult().findings.length;
const failed = sampleResult({
  outcome: "failed",
  findings: sampleResult().findings.map((finding) => ({ ...finding, outcome: "failed", details: ["detail"] })),
  notes: ["note"],
});

test("shows the outcome, the measurements and the failed checks", () => {
  const text = textOf(fromMarkdown(summaryOf(sampleResult())));
  for (const part of [
    "PASSED: Recovered in 8.6 s",
    "Scenario: etcd loses its quorum for good",
    "8.0 to 8.6 s",
    `| checks | ${CHECKED} passed |`,
  ]) {
    expect(text).toContain(part);
  }

  const bad = textOf(fromMarkdown(summaryOf(failed)));
  expect(bad).toContain("check acknowledged-writes-kept failed: acknowledged-writes-kept holds.");
  expect(bad).toMatch(/^FAILED.*acknowledged-writes-kept.*recovery time.*note/s);
});

test("renders any output of a failed step as code", () => {
  const printed = (outputTail: string) =>
    summaryOf(
      failed,
      mapEntries(LEDGER, "step", (step) => ({ ...step, exitCode: 1, outputTail })),
    );
  for (const text of HOSTILE_STRINGS) {
    expect(typesOf(fromMarkdown(printed(`x ${text}\n\`\`\`\n# y`)))).toEqual(typesOf(fromMarkdown(printed("x"))));
  }
});

test("truncates long lists with a note", () => {
  const [first] = sampleResult().findings;
  if (first === undefined) throw new Error("the hand-made result has findings");
  const details = Array.from({ length: 1000 }, (_, index) => `key-${index}`);
  const text = summaryOf(sampleResult({ findings: [{ ...first, outcome: "failed", details }] }));
  expect(text).toContain("and 990 more");
  expect(text.length).toBeLessThan(5000);
});

test.each(HOSTILE_STRINGS)("escapes %j in every field", (text) => {
  const markdown = summaryOf(withHostileText(failed, text));
  expect(typesOf(fromMarkdown(markdown))).toEqual(typesOf(fromMarkdown(summaryOf(withHostileText(failed, "x")))));
  // No automatic links or mentions, and no more cells or lines than with plain text.
  expect(markdown.replaceAll(/^<details><summary>[\w ]+<\/summary>$|^<\/details>$/gm, "")).not.toMatch(
    /[@<]|:\/\/|www\./i,
  );
  const plain = summaryOf(withHostileText(failed, "x"));
  expect(barsByLine(markdown)).toEqual(barsByLine(plain));
});

/** How many unescaped bars each line has: the cells of its tables. */
function barsByLine(markdown: string): readonly number[] {
  return markdown.split(/\r\n|\r|\n/).map((line) => line.replace(/\\./g, "").split("|").length);
}

test.each([
  [30_000, false],
  [90_000, true],
])("says that an RPO of 1m is missed only if the loss exceeds it (%i ms)", (measured, isMissed) => {
  const result = sampleResult();
  const objectives = result.objectives.map((objective) =>
    objective.id === "rpo" ? { ...objective, limit: 60_000, measured, met: false } : objective,
  );

  expect(summaryOf({ ...result, objectives }).includes("RPO 1m missed")).toBe(isMissed);
});
