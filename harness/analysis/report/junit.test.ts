import { XMLParser, XMLValidator } from "fast-xml-parser";
import { expect, test } from "vitest";
import type { DrillResult, Finding } from "../judge/index.ts";
import { renderJunit } from "./junit.ts";
import { runReport } from "./run-report.ts";
import { healthyLedger } from "../../../fixtures/builders/ledgers/build.ts";
import { sampleResult } from "../../../fixtures/builders/reports/hand-made-result.ts";
import { HOSTILE_STRINGS, withHostileText } from "../../../fixtures/builders/reports/hostile.ts";
import { escapeControls, escapeLine } from "./escape.ts";

interface Case {
  readonly "@name": string;
  readonly "@time"?: string;
  readonly failure?: FailureElement;
  readonly error?: FailureElement;
  readonly skipped?: unknown;
  readonly "system-out"?: string;
}

interface FailureElement {
  readonly "@message": string;
  readonly "#text": string;
}

const LEDGER = healthyLedger();
const junitOf = (result: DrillResult): string => renderJunit(runReport(LEDGER, result));

/** Parses the XML strictly and returns its only suite. */
function suiteOf(xml: string) {
  expect(XMLValidator.validate(xml)).toBe(true);
  // What XML 1.0 forbids (https://www.w3.org/TR/xml/#charsets); the parser used here would let it pass.
  expect(xml).not.toMatch(/[^\t\n\r\u0020-\ud7ff\ue000-\ufffd\u{10000}-\u{10ffff}]/u);
  const parser = new XMLParser({
    ignoreAttributes: false,
    attributeNamePrefix: "@",
    parseTagValue: false,
    trimValues: false,
    htmlEntities: true,
    isArray: (name) => name === "testcase",
  });

  const suite = parser.parse(xml).testsuites.testsuite;
  return { ...suite, testcase: suite.testcase as readonly Case[] };
}

const isPassing = (testCase: Case): boolean =>
  testCase.failure === undefined && testCase.error === undefined && testCase.skipped === undefined;

function withFinding(changes: Partial<Finding>): DrillResult {
  const result = sampleResult();
  return {
    ...result,
    findings: result.findings.map((finding, index) => (index === 0 ? { ...finding, ...changes } : finding)),
  };
}

test("writes a case for the verdict and each check, with the recovery time", () => {
  const result = sampleResult();
  const suite = suiteOf(junitOf(result));
  expect(suite.testcase.map((testCase: Case) => testCase["@name"])).toEqual([
    "verdict",
    ...result.findings.map((finding) => finding.checkId),
  ]);
  expect(suite.testcase.every(isPassing)).toBe(true);
  expect(suite["@time"]).toBe("8.508");
  expect(suite["@failures"]).toBe("0");
});

test("marks a case as passing only when its outcome is passed", () => {
  const cases = {
    failed: "failure",
    broken: "error",
    interrupted: "error",
    inconclusive: "error",
    skipped: "skipped",
  } as const;
  for (const outcome of ["failed", "broken", "interrupted", "inconclusive", "skipped"] as const) {
    const suite = suiteOf(junitOf(withFinding({ outcome, summary: "because of it", details: ["one", "two"] })));
    const bad = suite.testcase.filter((testCase: Case) => !isPassing(testCase));

    expect(bad).toHaveLength(1);
    expect(bad[0]).toHaveProperty(cases[outcome]);
    expect(JSON.stringify(bad[0])).toContain(`${outcome}: because of it`);
  }
});

test("fails a drill that did not pass, even without findings", () => {
  for (const outcome of ["failed", "broken", "interrupted", "inconclusive"] as const) {
    const suite = suiteOf(junitOf(sampleResult({ outcome, findings: [], notes: ["no record"] })));
    expect(Number(suite["@failures"]) + Number(suite["@errors"])).toBe(1);
    expect(JSON.stringify(suite.testcase)).toMatch(/no record/i);
  }
});

test("omits the time when the cluster never recovered", () => {
  const { measurements } = sampleResult();
  const xml = junitOf(
    sampleResult({
      measurements: { ...measurements, recoveryTimeMs: { low: 300_000, high: null, censored: true }, parts: [] },
    }),
  );
  expect(suiteOf(xml)["@time"]).toBeUndefined();
  expect(xml).toContain("not recovered after 300.0 s");
});

test.each(HOSTILE_STRINGS)("escapes %j in every field", (text) => {
  const plain = suiteOf(junitOf(withHostileText(withFinding({ outcome: "failed", details: ["d"] }), "x")));
  const suite = suiteOf(junitOf(withHostileText(withFinding({ outcome: "failed", details: ["d"] }), text)));
  expect(shapeOf(suite)).toEqual(shapeOf(plain));
  const bad = suite.testcase.find((testCase: Case) => testCase.failure !== undefined)?.failure;
  expect(bad?.["#text"].replaceAll("\r\n", "\n")).toContain(escapeControls(text));
  expect(suite["@name"]).toBe(escapeLine(text));
});

/** Names of elements and attributes, without what they hold. */
function shapeOf(value: unknown): unknown {
  if (Array.isArray(value)) return value.map(shapeOf);
  if (typeof value !== "object" || value === null) return "text";
  return Object.fromEntries(Object.entries(value).map(([key, inner]) => [key, shapeOf(inner)]));
}
