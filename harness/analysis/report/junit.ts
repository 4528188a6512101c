/**
 * Renders `junit.xml`: one test suite per drill, with one case for the verdict and one for each check. A check that did
 * not apply is `skipped`. Any other outcome except `passed` is a failure or an error.
 */
import junitReportBuilder, { type Builder, type TestSuite } from "junit-report-builder";
import { figuresOf, type DrillResult, type Finding } from "../judge/index.ts";
import { ciOutcome, detailsOf, objectiveFacts, type RunReport } from "./run-report.ts";
import { escapeControls, escapeLine } from "./escape.ts";

/** Renders one run as JUnit XML. Characters that XML forbids are shown as `\u{…}`. */
export function renderJunit(runReport: RunReport): string {
  const { facts, result, summary } = runReport;
  const report = newJunitReport();
  const { findings, runId, seed, startedAt } = result;
  const name = suiteNameOf(result);
  const suite = report.testSuite().name(escapeLine(name)).timestamp(escapeLine(startedAt));

  const { recovery } = figuresOf(result);
  const recoveryMs = recovery.state === "recovered" ? Math.ceil(recovery.timeMs.high) : null;
  if (recoveryMs !== null) suite.time(recoveryMs / 1000);

  suite.property("run", escapeLine(runId));
  suite.property("seed", String(seed));
  for (const { label, value } of [...objectiveFacts(runReport), ...facts]) {
    suite.property(label, escapeLine(value));
  }

  const details = detailsOf(runReport);
  const verdict = { name: "verdict", outcome: ciOutcome(result, result), summary, details: [...details, result.title] };
  addTestCase(suite, name, verdict, recoveryMs);
  for (const finding of findings) {
    addTestCase(suite, name, { ...finding, outcome: ciOutcome(result, finding), name: finding.checkId }, null);
  }

  return report.build();
}

function suiteNameOf({ control, drillId, isRecording }: DrillResult): string {
  if (isRecording) return `${drillId} (RECORDED)`;
  return control === "none" ? drillId : `${drillId} (control ${control})`;
}

/** Renders a drill that was not run as JUnit XML with one skipped test case. */
export function renderSkippedJunit(skippedRun: { readonly drillId: string; readonly reason: string }): string {
  const report = newJunitReport();
  const suite = report.testSuite().name(escapeLine(skippedRun.drillId));
  const verdict: TestCaseData = {
    name: "verdict",
    outcome: "skipped",
    summary: skippedRun.reason,
    details: ["The drill did not run, so the runbook was not tested."],
  };
  addTestCase(suite, skippedRun.drillId, verdict, null);
  return report.build();
}

/** Creates the builder of an empty JUnit report. */
export function newJunitReport(): Builder {
  // The types declare a default export, but the CommonJS module is the builder itself.
  return (junitReportBuilder as unknown as Builder).newBuilder();
}

/** The content of one test case. */
export interface TestCaseData extends Pick<Finding, "outcome" | "summary" | "details"> {
  readonly name: string;
}

/** Adds a test case to the suite, and marks it as passed, skipped, failure or error according to the outcome. */
export function addTestCase(suite: TestSuite, className: string, verdict: TestCaseData, timeMs: number | null): void {
  const testCase = suite.testCase().className(escapeLine(className)).name(escapeLine(verdict.name));
  if (timeMs !== null) testCase.time(timeMs / 1000);
  const { details, outcome, summary } = verdict;
  const message = `${outcome}: ${escapeControls(summary)}`;
  const text = escapeCdata([message, ...details].join("\n"));

  if (outcome === "passed") {
    testCase.standardOutput(text);
  } else if (outcome === "skipped") {
    // The builder cannot give <skipped> a message, so the reason goes into the output.
    testCase.skipped().standardOutput(text);
  } else if (outcome === "failed") {
    testCase.failure(message, outcome).stacktrace(text);
  } else {
    testCase.error(message, outcome, text);
  }
}

/**
 * Escapes text for a CDATA section. xmlbuilder 15 escapes only the first `]]>` (XMLStringifier.cdata), so this function
 * escapes the later ones.
 */
function escapeCdata(text: string): string {
  const [first = "", ...rest] = escapeControls(text).split("]]>");
  return rest.length === 0 ? first : `${first}]]>${rest.join("]]]]><![CDATA[>")}`;
}
