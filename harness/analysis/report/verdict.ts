/** The short verdict at the end of a run, for a terminal. docs/reference/reports.md describes its parts. */
import { styleText } from "node:util";
import { printable, type Outcome } from "../../core/index.ts";
import { needsOtherHost } from "../judge/index.ts";
import { numberBlocks, paragraphsOfBlock } from "./blocks.ts";
import { describeHowToRecover } from "./causes.ts";
import { escapeLine, keepFirstChars } from "./escape.ts";
import type { Fact } from "./facts.ts";
import { capitalize, toClause } from "./format.ts";
import { objectiveFacts, type RunReport } from "./run-report.ts";

export interface RenderVerdictOptions {
  /** Whether to colour with escape sequences. */
  readonly color: boolean;
  /** Display path of report.html, or null if writing it failed. */
  readonly reportFile: string | null;
  /** The command that repeats this run. Without it, the verdict offers none. */
  readonly rerunCommand?: string | undefined;
}

/** Limits untrusted text. It is long enough for a member's error, and for a list of what was not tested. */
const MAX_LINE_CHARS = 1500;

const TEXT_STYLE_BY_OUTCOME: Readonly<Record<Outcome, Parameters<typeof styleText>[0]>> = {
  passed: ["bold", "green"],
  failed: ["bold", "red"],
  broken: ["bold", "magenta"],
  interrupted: ["bold", "yellow"],
  inconclusive: ["bold", "yellow"],
};

/** Renders the verdict with a trailing newline. */
export function renderVerdict(report: RunReport, options: RenderVerdictOptions): string {
  const { blocks, headline, result, verdict } = report;

  const label = verdict.toUpperCase();
  const style = TEXT_STYLE_BY_OUTCOME[result.outcome];
  const outcome = options.color ? styleText(style, label, { validateStream: false }) : label;
  const heading = `${outcome}  ${toSafeLine(`${result.drillId}: ${toClause(headline)}`)}`;

  // If nothing else explains why members are down, their last errors may.
  const hasFrame = blocks.some(({ frame }) => frame.length > 0);
  const isUnexplained = !hasFrame && result.troubles === undefined && result.outcome !== "interrupted";
  const logs = isUnexplained ? report.logs : [];

  const tables = [figureRows(report), nextStepRows(report, options)].map(alignRows);
  const parts = [
    heading,
    renderParagraphs(failureParagraphs(report)),
    // Indented lines would belong to the last key of the file into which they are pasted.
    report.siteYaml.map(toSafeLine).join("\n"),
    renderParagraphs([logs, ...tables]),
  ];
  return `${parts.filter((part) => part !== "").join("\n\n")}\n`;
}

/** Explains the failure of a drill that is paused. Leaves out the outcome and the figures, which are not final. */
export function renderCause(report: RunReport): string {
  const paragraphs = [...failureParagraphs(report), describeHowToRecover(report.result)];
  return `${toSafeLine(report.headline)}\n\n${renderParagraphs(paragraphs)}`.trimEnd();
}

function failureParagraphs({ blocks, explanation }: RunReport): readonly (readonly string[])[] {
  return [explanation, ...numberBlocks(blocks).flatMap(paragraphsOfBlock)];
}

function figureRows(report: RunReport): readonly Fact[] {
  const { caveats, facts, result } = report;
  const scenario = { label: "scenario", value: `${result.title} (seed ${result.seed})` };

  return [
    ...(result.outcome === "passed" ? [scenario] : []),
    ...objectiveFacts(report),
    ...[...facts, ...caveats].filter(({ isInVerdict }) => isInVerdict),
  ];
}

function nextStepRows(
  { hasInstallFailed, result }: RunReport,
  { reportFile, rerunCommand }: RenderVerdictOptions,
): readonly Fact[] {
  const reportRow = { label: "report", value: reportFile ?? "not written" };
  if (rerunCommand === undefined || result.outcome === "passed" || needsOtherHost(result)) return [reportRow];

  const canDebug = result.outcome === "failed" && result.control === "none" && result.runbookKind !== "corrected";
  const rerunRow =
    canDebug || hasInstallFailed
      ? { label: "debug", value: `${rerunCommand} --debug` }
      : { label: "retry", value: rerunCommand };
  return [rerunRow, reportRow];
}

/** Rows with the same label stand together, and only the first shows it. */
function alignRows(rows: readonly Fact[]): readonly string[] {
  const width = Math.max(...rows.map(({ label }) => label.length));

  return [...Map.groupBy(rows, ({ label }) => capitalize(label))].flatMap(([label, group]) =>
    group.map(({ value }, index) => `${(index === 0 ? label : "").padEnd(width)}  ${value}`),
  );
}

function renderParagraphs(paragraphs: readonly (readonly string[])[]): string {
  return paragraphs
    .filter((lines) => lines.length > 0)
    .map((lines) => lines.map((line) => `  ${toSafeLine(line)}`).join("\n"))
    .join("\n\n");
}

/** Truncates untrusted text and escapes it, so that it prints as one line. */
function toSafeLine(text: string): string {
  return printable(escapeLine(keepFirstChars(text, MAX_LINE_CHARS).replaceAll(/[\n\t]/g, " ")));
}
