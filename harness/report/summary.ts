/**
 * Renders `summary.md` for a CI job's summary page: the failures, then the numbers, then collapsed details. Untrusted
 * text is escaped, so it cannot create links, HTML elements or table cells.
 */
import { formatSecondsOr } from "./format.ts";
import { stepDurationMs, stepOutcome, type RunReport } from "./run-report.ts";
import { keepFirstItems, keepFirstChars, escapeLine } from "./escape.ts";

/** The maximum number of details listed per check. report.html and result.json have the rest. */
const MAX_DETAILS_PER_CHECK = 10;
/** The length limit for untrusted text. */
const MAX_TEXT_CHARS = 500;

/** Renders a run's summary.md in GitHub-flavoured Markdown. */
export function renderSummary(report: RunReport): string {
  const { consequences, failedStep, problems, result, skipped, undecided } = report;
  const stepRows = (result.runbook?.steps ?? []).map((step) => [
    step.part === "preparation" ? `${step.id} (before the disaster)` : step.id,
    [step.file, step.line].filter(Boolean).join(":"),
    step.node ?? "",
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
  return joinMarkdownBlocks([
    `## ${report.verdict.toUpperCase()}: ${mdEscape(result.title)}`,
    `**${mdEscape(report.summary)}**`,
    ...report.advice.map(mdEscape),
    codeBlock(report.source?.lines),
    codeBlock(failedStep?.output.split("\n")),
    codeBlock(report.logs),
    ...[...report.remarks, ...report.tips].map((text) => `> ${mdEscape(text)}`),
    ...problems.map((item) => `- check ${mdEscape(item.checkId)} **${item.outcome}**: ${mdEscape(item.summary)}`),
    collapsedTable("Details", ["check", "detail"], details),
    table(["measurement", "value"], report.facts).join("\n"),
    collapsedTable("Other checks that did not pass", ["check", "outcome", "reason"], otherCheckRows),
    collapsedTable("Steps", ["step", "line", "node", "result", "duration"], stepRows),
    `Fault: ${mdEscape(result.fault.effect)} (${result.fault.proof}). Run ${mdEscape(result.runId)}, seed ${result.seed}, ${mdEscape(result.system)} on ${mdEscape(result.substrate)}.`,
  ]);
}

/** Joins the non-blank Markdown blocks into one document. */
export function joinMarkdownBlocks(blockTexts: readonly string[]): string {
  return `${blockTexts.filter((text) => text.trim() !== "").join("\n\n")}\n`;
}

/** Renders an indented code block, in which Markdown interprets no markup. */
function codeBlock(lines: readonly string[] = []): string {
  return lines.map((line) => `    ${escapeLine(line)}`).join("\n");
}

function collapsedTable(title: string, columnTitles: readonly string[], rows: readonly (readonly string[])[]): string {
  if (rows.length === 0) return "";
  return [`<details><summary>${title}</summary>`, "", ...table(columnTitles, rows), "", "</details>"].join("\n");
}

/** Renders the lines of a Markdown table, and escapes its cells. */
export function table(columnTitles: readonly string[], rows: readonly (readonly string[])[]): readonly string[] {
  const formatRow = (cells: readonly string[]): string => `| ${cells.map(mdEscape).join(" | ")} |`;
  return [formatRow(columnTitles), `| ${columnTitles.map(() => "---").join(" | ")} |`, ...rows.map(formatRow)];
}

/** Escapes Markdown and HTML in one line of text. Also encodes `@` and `://`, which GitHub would turn into mentions and links. */
export function mdEscape(text: string): string {
  return escapeLine(keepFirstChars(text, MAX_TEXT_CHARS))
    .replace(/[\\`*_{}[\]()#+!|~$^]/g, "\\$&")
    .replaceAll("&", "&amp;")
    .replaceAll("<", "&lt;")
    .replaceAll(">", "&gt;")
    .replaceAll("@", "&#64;")
    .replaceAll("://", "&#58;//")
    .replace(/www\./gi, "www&#46;");
}
