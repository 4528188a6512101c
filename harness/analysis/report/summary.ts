/**
 * Renders `summary.md` for a CI job's summary page: the failures, then the numbers, then collapsed details. Untrusted
 * text is escaped, so it cannot create links, HTML elements or table cells.
 */
import type { Finding } from "../judge/index.ts";
import { numberBlocks, type FailureBlock } from "./blocks.ts";
import { diffLines, diffOfSteps, LASTING_CHANGES_TITLE, lastingChanges } from "./changes.ts";
import { keepFirstItems } from "./escape.ts";
import { formatSecondsOr } from "./format.ts";
import { codeBlock, collapsed, collapsedTable, joinMarkdownBlocks, mdEscape, table } from "./markdown.ts";
import { plainText } from "./plain-text.ts";
import { objectiveFacts, type RunReport } from "./run-report.ts";
import { stepDurationMs, stepOutcome } from "./steps.ts";

/** The maximum number of details listed per check. report.html and result.json have the rest. */
const MAX_DETAILS_PER_CHECK = 10;
const MAX_DIFF_LINES = 200;

/** Renders a run's summary.md in GitHub-flavoured Markdown. */
export function renderSummary(report: RunReport): string {
  const { consequences, failedStep, hostNames, problems, result, skipped, undecided } = report;
  const stepRows = (result.runbook?.steps ?? []).map((step) => [
    step.part === "preparation" ? `${step.id} (before the fault)` : step.id,
    step.isOwn ? "" : [step.file, step.line].filter(Boolean).join(":"),
    step.node === null ? "" : (hostNames.get(step.node) ?? step.node),
    stepOutcome(step).text,
    formatSecondsOr(stepDurationMs(step), ""),
  ]);

  const otherCheckRows = [...consequences, ...undecided, ...skipped].map((finding) => [
    finding.checkId,
    finding.outcome,
    finding.summary,
  ]);
  const details = problems.flatMap((finding) =>
    keepFirstItems(finding.details, MAX_DETAILS_PER_CHECK).map((text) => [finding.checkId, text]),
  );

  const factRows = [...objectiveFacts(report), ...report.facts, ...report.caveats].map(({ label, value }) => [
    label,
    value,
  ]);

  return joinMarkdownBlocks([
    `## ${report.verdict.toUpperCase()}: ${mdEscape(report.headline)}`,
    `Scenario: ${mdEscape(result.title)}`,
    ...report.explanation.map(mdEscape),
    codeBlock(report.siteYaml),
    ...numberBlocks(report.blocks).flatMap(renderBlock),
    report.blocks.length > 0 && problems.length > 0 ? "### Checks" : "",
    ...problems.map(describeProblem),
    collapsed("Output of the failed step", codeBlock(failedStep?.output.split("\n"))),
    collapsed("Last errors of the members", codeBlock(report.logs)),
    collapsedTable("Details", ["check", "detail"], details),
    table(["measurement", "value"], factRows).join("\n"),
    collapsedTable("Other checks that did not pass", ["check", "outcome", "reason"], otherCheckRows),
    collapsedTable("Steps", ["step", "line", "host", "result", "duration"], stepRows),
    collapsed("What each step changed", codeBlock(keepFirstItems(diffOfSteps(result, hostNames), MAX_DIFF_LINES))),
    collapsed(LASTING_CHANGES_TITLE, codeBlock(diffLines(lastingChanges(result), hostNames).map(({ text }) => text))),
    `Fault: ${mdEscape(result.fault.effect)} (${result.fault.proof}). Run ${mdEscape(result.runId)}, seed ${result.seed}, ${mdEscape(result.system)} on ${mdEscape(result.substrate)}.`,
  ]);
}

function renderBlock({ explanation, frame, help, title }: FailureBlock): readonly string[] {
  return [
    title === undefined ? "" : `### ${mdEscape(title)}`,
    codeBlock(frame),
    ...explanation.map(mdEscape),
    ...help.map((text) => `> ${mdEscape(text)}`),
  ];
}

function describeProblem({ checkId, outcome, summary }: Finding): string {
  return `- check ${mdEscape(checkId)} **${outcome}**: ${mdEscape(plainText(summary))}`;
}
