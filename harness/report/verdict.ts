/** The short verdict at the end of a run, for a terminal: what happened, the objectives, the report, and tips. */
import { styleText } from "node:util";
import { printable, type Outcome } from "../core/index.ts";
import type { Finding } from "../judge/index.ts";
import { summarizeLastingChanges } from "./changes.ts";
import { SIGN_BY_OUTCOME } from "./objectives.ts";
import { plainText } from "./plain-text.ts";
import { newsOf, type RunReport } from "./run-report.ts";
import { keepFirstItems, keepFirstChars, escapeLine } from "./escape.ts";

export interface RenderVerdictOptions {
  /** Whether to colour with escape sequences. */
  readonly color: boolean;
  /** Display path of report.html, or null if writing it failed. */
  readonly reportFile: string | null;
}

/** The number of findings to list. The rest are only named. */
const MAX_FINDINGS = 6;
/** The length limit for a line of untrusted text. */
const MAX_TEXT_CHARS = 300;
/** The limit for Drillbook's own sentences. They may list harms or what was not tested, of which none should be cut. */
const MAX_SENTENCES_CHARS = 1500;
/** The maximum number of lines shown of a step's source or output. */
const MAX_EXCERPT_LINES = 5;
const MAX_DETAILS = 3;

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
  const paragraphs = [
    [
      ...openingLines(report, options),
      ...causeLines(report),
      ...problemLines(report, options),
      ...report.remarks.map(sentenceLine),
    ],
    tableLines(report, options),
    report.tips.map((tip) => `Tip: ${toSafeLine(tip)}`),
  ];

  const texts = paragraphs.filter((lines) => lines.length > 0).map((lines) => lines.join("\n"));
  return `${texts.join("\n\n")}\n`;
}

/** Explains the failure of a drill that is paused. Leaves out the outcome and the figures, which are not final. */
export function renderCause(report: RunReport): string {
  const { failedStep, headline, tips } = report;
  // After a failed step, the checks have not run yet.
  const opening = failedStep === null || report.stop === null ? [toSafeLine(headline, MAX_SENTENCES_CHARS)] : [];
  return [...opening, ...causeLines(report), ...tips.map((tip) => `Tip: ${toSafeLine(tip)}`)].join("\n");
}

function openingLines({ context, headline, result, verdict }: RunReport, options: RenderVerdictOptions): string[] {
  const outcome = colorize(result.outcome, verdict.toUpperCase(), options);

  return [
    `${outcome}  ${toSafeLine(result.title)} (${toSafeLine(result.drillId)}, seed ${result.seed})`,
    toSafeLine(headline, MAX_SENTENCES_CHARS),
    ...(context === "" ? [] : [sentenceLine(context)]),
  ];
}

function causeLines({ advice, failedStep, logs, source, stop }: RunReport): readonly string[] {
  const output = failedStep?.output.split("\n").filter((line) => line !== "") ?? [];
  const quote = indent(4, keepFirstItems(source?.lines ?? [], MAX_EXCERPT_LINES));
  const stopLines = indent(2, stop === null ? [] : [stop]);
  // A quote follows the sentence that names its line.
  const isQuoteOfStop = source !== null && source.at === failedStep?.at && stop?.includes(source.at) === true;

  return [
    ...advice.map(sentenceLine),
    ...(isQuoteOfStop ? [...stopLines, ...quote] : [...quote, ...stopLines]),
    ...indent(4, output.slice(-MAX_EXCERPT_LINES)),
    ...indent(2, logs),
  ];
}

function problemLines(report: RunReport, options: RenderVerdictOptions): readonly string[] {
  const { consequences, problems, source } = report;
  const lines: string[] = [];

  for (const [index, finding] of problems.slice(0, MAX_FINDINGS).entries()) {
    const heading = `  check ${toSafeLine(finding.checkId)} ${colorize(finding.outcome, finding.outcome, options)}`;
    const news = newsOf(finding, report);
    lines.push(news === "" ? heading : `${heading}: ${toSafeLine(news)}`);

    const details = finding.details.map(plainText).filter((detail) => !report.headline.includes(detail));
    if (index === 0 && source === null) lines.push(...indent(4, keepFirstItems(details, MAX_DETAILS)));
  }

  const idsOf = (findings: readonly Finding[]): string => toSafeLine(findings.map(({ checkId }) => checkId).join(", "));
  const unlisted = problems.slice(MAX_FINDINGS);
  if (unlisted.length > 0) lines.push(`  further checks that did not pass: ${idsOf(unlisted)}`);
  if (consequences.length > 0) lines.push(`  failed as a result: ${idsOf(consequences)}`);
  return lines;
}

function tableLines({ facts, objectives, result }: RunReport, options: RenderVerdictOptions): readonly string[] {
  const objectiveRows = objectives.map(({ label, note, outcome, value }) => {
    const sign = colorize(outcome, SIGN_BY_OUTCOME[outcome], options);
    return formatRow(sign, label, note === "" ? value : `${value} (${note})`);
  });
  const factRows = facts
    .filter(({ isInVerdict }) => isInVerdict)
    .map(({ label, value }) => formatRow(" ", label, toSafeLine(value)));
  const lasting = summarizeLastingChanges(result);
  if (lasting !== "") factRows.push(formatRow(" ", "left different", toSafeLine(lasting)));

  const reportFile = options.reportFile === null ? "not written" : escapeLine(options.reportFile);

  return [...objectiveRows, ...factRows, formatRow(" ", "report", reportFile)];
}

function colorize(outcome: Outcome | "skipped", text: string, { color }: RenderVerdictOptions): string {
  return color ? styleText(TEXT_STYLE_BY_OUTCOME[outcome], text, { validateStream: false }) : text;
}

function indent(spaces: number, lines: readonly string[]): readonly string[] {
  return lines.map((line) => " ".repeat(spaces) + toSafeLine(line));
}

function sentenceLine(text: string): string {
  return `  ${toSafeLine(text, MAX_SENTENCES_CHARS)}`;
}

function formatRow(sign: string, label: string, text: string): string {
  return `  ${sign} ${label.padEnd(14)} ${text}`;
}

/** Truncates untrusted text and escapes it, so that it prints as one line. */
function toSafeLine(text: string, maxChars = MAX_TEXT_CHARS): string {
  return printable(escapeLine(keepFirstChars(text, maxChars).replaceAll(/[\n\t]/g, " ")));
}
