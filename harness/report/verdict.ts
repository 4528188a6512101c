/** The short verdict at the end of a run, for a terminal: what happened, the objectives, the report, and tips. */
import { styleText } from "node:util";
import type { Outcome } from "../core/index.ts";
import { SIGN_BY_OUTCOME } from "./objectives.ts";
import type { RunReport } from "./run-report.ts";
import { keepFirstItems, keepFirstChars, escapeLine } from "./escape.ts";

export interface RenderVerdictOptions {
  /** Whether to colour with escape sequences. */
  readonly color: boolean;
  /** Display path of report.html, or null if writing it failed. */
  readonly reportFile: string | null;
}

/** The number of findings to list. The rest are only counted. */
const MAX_FINDINGS = 6;
/** The length limit for a line of untrusted text. */
const MAX_TEXT_CHARS = 300;
/** The maximum number of lines shown of a step's source, a step's output or a check's details. */
const MAX_EXCERPT_LINES = 5;

const TEXT_STYLE_BY_OUTCOME: Readonly<Record<Outcome | "skipped", Parameters<typeof styleText>[0]>> = {
  passed: ["bold", "green"],
  failed: ["bold", "red"],
  broken: ["bold", "magenta"],
  interrupted: ["bold", "yellow"],
  inconclusive: ["bold", "yellow"],
  skipped: ["dim"],
};

/** Renders the verdict with a trailing newline. */
export function renderVerdict(report: RunReport, options: RenderVerdictOptions): string {
  const { consequences, failedStep, problems, result, source } = report;
  const colorize = (outcome: Outcome | "skipped", text: string): string =>
    options.color ? styleText(TEXT_STYLE_BY_OUTCOME[outcome], text, { validateStream: false }) : text;
  const indentLines = (lines: readonly string[] = []): readonly string[] =>
    lines.map((line) => `    ${toSafeLine(line)}`);
  const output = failedStep?.output.split("\n").filter((line) => line !== "");
  const omittedCount = problems.length - MAX_FINDINGS;
  // The figures of --reaction, --load and --data. The report has all others.
  const wasAskedFor = (label: string): boolean =>
    /^(?:with people|load, )/.test(label) || (label === "data" && result.startBackup !== undefined);
  const lines = [
    `${colorize(result.outcome, report.verdict.toUpperCase())}  ${toSafeLine(result.title)} (${toSafeLine(result.drillId)}, seed ${result.seed})`,
    escapeLine(keepFirstChars(report.summary, 2 * MAX_TEXT_CHARS)),
    ...report.advice.map((text) => `  ${toSafeLine(text)}`),
    ...indentLines(keepFirstItems(source?.lines ?? [], MAX_EXCERPT_LINES)),
    ...indentLines(output?.slice(-MAX_EXCERPT_LINES)),
    ...[...report.logs, ...report.remarks].map((text) => `  ${toSafeLine(text)}`),
    ...problems
      .slice(0, MAX_FINDINGS)
      .flatMap(({ checkId, details, outcome, summary }, index) => [
        `  check ${toSafeLine(checkId)} ${colorize(outcome, outcome)}${report.summary.startsWith(summary) ? "" : `: ${toSafeLine(summary)}`}`,
        ...indentLines(index === 0 && source === null ? keepFirstItems(details, MAX_EXCERPT_LINES) : []),
      ]),
    ...(omittedCount > 0 ? [`  and ${omittedCount} more, in the report`] : []),
    ...(consequences.length > 0
      ? [`  failed as a result: ${consequences.map(({ checkId }) => checkId).join(", ")}`]
      : []),
    "",
    ...report.objectives.map(({ label, note, outcome, value }) =>
      formatRow(colorize(outcome, SIGN_BY_OUTCOME[outcome]), label, note === "" ? value : `${value} (${note})`),
    ),
    ...report.facts
      .filter(([label]) => wasAskedFor(label))
      .map(([label, text]) => formatRow(" ", label, toSafeLine(text))),
    formatRow(" ", "report", options.reportFile === null ? "not written" : escapeLine(options.reportFile)),
    ...(report.tips.length > 0 ? [""] : []),
    ...report.tips.map((tip) => `Tip: ${toSafeLine(tip)}`),
  ];
  return `${lines.join("\n")}\n`;
}

function formatRow(sign: string, label: string, text: string): string {
  return `  ${sign} ${label.padEnd(14)} ${text}`;
}

/** Truncates untrusted text and escapes it, so that it prints as one line. */
function toSafeLine(text: string): string {
  return escapeLine(keepFirstChars(text, MAX_TEXT_CHARS));
}
