/**
 * Writes `allure-results/`: one test per drill, with the runbook's steps. Ids and times come from the ledger, so the
 * output is reproducible.
 */
import { join } from "node:path";
import {
  type Attachment,
  ContentType,
  LabelName,
  Stage,
  Status,
  type StepResult,
  type TestResult,
} from "allure-js-commons";
import { createStepResult, createTestResult, FileSystemWriter, md5, type Writer } from "allure-js-commons/sdk/reporter";
import { OUTCOMES_WORST_FIRST, type Outcome } from "../../core/index.ts";
import { figuresOf, type DrillResult } from "../judge/index.ts";
import { hostName, type EnvironmentRecord, type Ledger, type StepEntry } from "../../ledger/index.ts";
import { stepOutcome } from "./steps.ts";
import { ciOutcome, detailsOf, figureFacts, type RunReport } from "./run-report.ts";
import { mdEscape } from "./markdown.ts";
import { escapeControls, escapeLine, escapeOutput } from "./escape.ts";
import { unwritableReportError } from "./files.ts";

/** Allure's plugins for CI systems look for a folder of this name. */
export const ALLURE_FOLDER = "allure-results";

/** The label that has a test's exact outcome, since several outcomes share a status. */
export const OUTCOME_LABEL = "outcome";

/** Allure has no inconclusive status. Such runs map to `broken`, which neither passes nor blames the runbook. */
const ALLURE_STATUS_BY_OUTCOME: Readonly<Record<Outcome | "skipped", Status>> = {
  passed: Status.PASSED,
  failed: Status.FAILED,
  broken: Status.BROKEN,
  interrupted: Status.BROKEN,
  inconclusive: Status.BROKEN,
  skipped: Status.SKIPPED,
};

/** Categories for the outcomes that Allure's statuses cannot distinguish. */
export const ALLURE_CATEGORIES: readonly { readonly name: string; readonly messageRegex: string }[] = [
  ...OUTCOMES_WORST_FIRST.filter((outcome) => outcome !== "passed"),
  "skipped",
].map((name) => ({ name, messageRegex: `${name}: .*` }));

/**
 * Writes allure-results/ into the folder of a run, or of the combined report of several runs.
 * @throws DrillError `environment` when it cannot be written.
 */
export function writeAllure(runDir: string, addResults: (writer: Writer) => void): void {
  const resultsDir = join(runDir, ALLURE_FOLDER);
  const writer = new FileSystemWriter({ resultsDir });
  try {
    addResults(writer);
    writer.writeCategoriesDefinitions([...ALLURE_CATEGORIES]);
  } catch (error) {
    throw unwritableReportError(runDir, resultsDir, error);
  }
}

/** Writes one run as an Allure test, with its HTML report attached. */
export function addRunToAllure(
  writer: Writer,
  run: { readonly ledger: Ledger; readonly report: RunReport; readonly html: string },
): void {
  const { ledger, report, html } = run;
  const { result } = report;
  const test = allureTestOfRun(report);
  const attachFile = (name: string, type: ContentType, fileName: string, content: string): Attachment => {
    writer.writeAttachment(fileName, Buffer.from(content));
    return { name, type, source: fileName };
  };
  const steps = ledger.entries
    .filter((entry) => entry.kind === "step")
    .map((entry, index): StepResult => {
      const output = escapeOutput(entry.outputTail);
      const fileName = `${test.uuid}-${index + 1}-attachment.txt`;
      const attachments = output === "" ? [] : [attachFile("output", ContentType.TEXT, fileName, output)];
      return { ...allureStep(ledger, entry, result), attachments };
    });
  const attachments = [attachFile("report.html", ContentType.HTML, `${test.uuid}-attachment.html`, html)];
  writer.writeResult({ ...test, steps, attachments });
  writer.writeEnvironmentInfo(environmentInfo(result.environment));
}

/** Builds the Allure test of one run, without steps. As in junit.xml, the test's duration is the recovery time, if there is one. */
function allureTestOfRun(report: RunReport): TestResult {
  const { problems, result, summary } = report;
  const { environment, seed, system, timeline } = result;
  const startMs = timeline.injectedAtMs ?? 0;
  const { conditions, recovery } = figuresOf(result);
  const runDurationMs = Object.values(conditions.timeSpentMs).reduce((sum, ms) => sum + ms, 0);
  const endMs = recovery.state === "recovered" ? startMs + recovery.timeMs.high : runDurationMs;
  const versions = (result.serverVersions ?? environment.programs)
    .map(({ name, version }) => `${name} ${version}`)
    .join(", ");

  const problemLines = problems.map((problem) => `check ${problem.checkId} ${problem.outcome}: ${problem.summary}`);
  const reasons = [summary, ...detailsOf(report), ...problemLines];
  const identity = { id: result.runId, name: allureTestNameOf(result) };

  const test = allureTestWithOutcome(identity, ciOutcome(result, result), reasons);
  const parameters = [
    ...figureFacts(report).map(({ label, value }) => ({ name: label, value })),
    { name: "seed", value: String(seed) },
    { name: "versions", value: versions },
  ];

  return {
    ...test,
    description: `${mdEscape(result.title)}. A pass proves ${mdEscape(result.proves)}.\n\n${mdEscape(summary)}`,
    start: toEpochMs(result, startMs),
    stop: toEpochMs(result, endMs),
    labels: [...test.labels, { name: LabelName.SUITE, value: escapeLine(system) }],
    // Exclude them from Allure's history id, so that all runs of a drill share one history.
    parameters: parameters.map(({ name, value }) => ({ name, value: escapeLine(value), excluded: true })),
  };
}

/** Builds an Allure test. Its message starts with the outcome, which the categories in categories.json match on. */
export function allureTestWithOutcome(
  test: { readonly id: string; readonly name: string },
  outcome: Outcome | "skipped",
  reasons: readonly string[],
): TestResult {
  const name = escapeLine(test.name);
  const caseId = md5(name);
  return {
    // Hash the id, because it comes from an untrusted ledger and becomes part of file names.
    ...createTestResult(md5(test.id), caseId),
    name,
    fullName: name,
    testCaseId: caseId,
    stage: Stage.FINISHED,
    status: ALLURE_STATUS_BY_OUTCOME[outcome],
    labels: [{ name: OUTCOME_LABEL, value: outcome }],
    statusDetails: { message: escapeControls(`${outcome}: ${reasons.join("\n")}`) },
  };
}

function allureTestNameOf({ control, drillId, runbookKind }: DrillResult): string {
  if (control !== "none") return `${drillId} (control ${control})`;
  return runbookKind === "as-written" ? drillId : `${drillId} (${runbookKind} runbook)`;
}

function allureStep(ledger: Ledger, entry: StepEntry, result: DrillResult): StepResult {
  const { ok, text } = stepOutcome(entry);
  const didRun = entry.status !== "skipped" && entry.status !== "not-chosen";
  const nodeNote = entry.node === null ? "" : ` on ${hostName(ledger, entry.node)}`;
  const failureNote = ok ? "" : ` (${text})`;

  const step: StepResult = {
    ...createStepResult(),
    name: escapeLine(`${entry.id}${nodeNote}${failureNote}`),
    stage: Stage.FINISHED,
    status: didRun ? ALLURE_STATUS_BY_OUTCOME[ok ? "passed" : "failed"] : Status.SKIPPED,
    parameters: [{ name: "line", value: escapeLine(`${entry.file ?? result.runbook?.file}:${entry.line}`) }],
  };
  if (entry.startMs !== null) step.start = toEpochMs(result, entry.startMs);
  if (entry.endMs !== null) step.stop = toEpochMs(result, entry.endMs);
  return step;
}

function environmentInfo(environment: EnvironmentRecord): Record<string, string> {
  const { drillbook, node, os, kernel, arch, cpus, memoryBytes, isolation, packages = [], programs } = environment;
  const memory = `${Math.round(memoryBytes / 2 ** 30)} GiB`;
  const versions = Object.fromEntries([...packages, ...programs].map(({ name, version }) => [name, version]));
  return { drillbook, node, os, kernel, arch, cpus: String(cpus), memory, isolation, ...versions };
}

/** Converts a time since the start of the run to milliseconds since the Unix epoch. */
function toEpochMs({ startedAt }: DrillResult, atMs: number): number {
  return Date.parse(startedAt) + Math.round(atMs);
}
