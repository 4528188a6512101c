/** Renders the Markdown comment for a pull request. */
import { listOf, plural, printableLines } from "../../core/index.ts";
import { collapsed, joinMarkdownBlocks, markdownTable, mdEscape } from "../report/index.ts";
import type { Comparison } from "./compare.ts";
import type { Difference } from "./fields.ts";
import type { RunPair } from "./run-pair.ts";

/** The changes that may affect the drills, the most relevant first. */
export interface ChangedLines {
  readonly files: readonly { readonly path: string; readonly hunks: string }[];
  /** How many more files have changed. */
  readonly omittedCount: number;
  readonly lockFiles?: readonly string[];
}

export interface ReportLink {
  /** Which run it is, such as `head`. */
  readonly name: string;
  readonly path: string;
  readonly url: string;
}

/** What the comment says about one drill. All of it is plain text. */
export interface CommentSection {
  readonly subject: string;
  readonly answer: string;
  /** Set if the head has failed or could not run. `paragraphs` then begin with the cause. */
  readonly hasFailed?: boolean;
  /** The changes to the drill itself that need consent. */
  readonly differences?: readonly Difference[];
  readonly paragraphs: readonly string[];
  readonly table?: { readonly columns: readonly string[]; readonly rows: Comparison["rows"]; readonly note: string };
  readonly reports: readonly ReportLink[];
}

/** One drill of the project. */
export interface DrillAccount {
  readonly drillId: string;
  /** Why it was selected, or why not. */
  readonly reason: string;
  /** Undefined if it was not selected. */
  readonly section?: CommentSection;
}

/** GitHub refuses a comment of over 65,536 characters, and the pull request itself has the whole diff. */
const MAX_LINES_PER_FILE = 20;
const MAX_LINE_LENGTH = 400;
const MAX_DIFFERENCES = 50;

export function sectionOfComparison(
  { answer, methodNote, reasons, rows }: Comparison,
  names: Record<"runbook" | keyof RunPair, string>,
  reports: readonly ReportLink[],
): CommentSection {
  const columns = ["", `base: ${names.base}`, `head: ${names.head}`];
  const table = { columns, rows, note: methodNote };
  return { subject: names.runbook, answer, paragraphs: reasons, table, reports };
}

/** Renders the comment on one drill. */
export function renderComment(section: CommentSection, changes: ChangedLines, acceptWeakened = false): string {
  const differences = renderDifferences(section.differences ?? [], acceptWeakened);
  const body = section.hasFailed ? [...bodyOf(section), ...differences] : [...differences, ...bodyOf(section)];
  return joinMarkdownBlocks([headingOf(section), ...body, renderChanges(changes)]);
}

/** Renders the comment on all drills of a project. */
export function renderProjectComment(
  accounts: readonly DrillAccount[],
  removedDrills: readonly string[],
  changes: ChangedLines,
  acceptWeakened = false,
): string {
  const entries = [
    ...removedDrills.map((drillId) => ({ drillId, answer: "removed", reason: "It was removed or renamed." })),
    ...accounts.map(({ drillId, reason, section }) => ({ drillId, answer: section?.answer ?? "not run", reason })),
  ];
  const tally = [...Map.groupBy(entries, ({ answer }) => answer)].map(([answer, group]) => {
    const subject = group.length === 1 ? mdEscape(group[0]?.drillId ?? "") : plural(group.length, "drill");
    return `${subject}: ${answer}`;
  });
  const rows = entries.map(({ answer, drillId, reason }) => [drillId, answer, reason]);

  const sections = accounts.flatMap(({ section }) => section ?? []);
  const differences = [
    ...removedDrills.map((drillId) => ({ subject: drillId, before: "a drill", after: undefined })),
    ...accounts.flatMap(({ drillId, section }) =>
      (section?.differences ?? []).map((difference) => ({
        ...difference,
        subject: `${drillId}: ${difference.subject}`,
      })),
    ),
  ];

  return joinMarkdownBlocks([
    `## ${tally.join("; ") || "No drills"}`,
    ...sections.filter(({ hasFailed }) => hasFailed).flatMap(renderSection),
    ...renderDifferences(differences, acceptWeakened),
    ...sections.filter(({ hasFailed }) => !hasFailed).flatMap(renderSection),
    markdownTable(["drill", "result", "why it was or wasn't selected"], rows).join("\n"),
    renderChanges(changes),
  ]);
}

function renderDifferences(differences: readonly Difference[], isAccepted: boolean): readonly string[] {
  if (differences.length === 0) return [];

  const consent = isAccepted
    ? "This was accepted with `--accept-weakened`. That does not cover a drill that fails."
    : "To accept this, a reviewer adds the label `accept-weakened-drills` to the pull request, or runs `compare` with `--accept-weakened`. After another push, remove the label and add it again. On GitLab, also start a new pipeline. A drill that fails cannot be accepted.";
  const rows = differences
    .slice(0, MAX_DIFFERENCES)
    .map(({ after, before, subject }) => [subject, before, after].map((text) => truncate(text ?? "none")));
  const omittedCount = differences.length - rows.length;

  return [
    `**The drills themselves have changed${isAccepted ? " (accepted)" : ""}:**`,
    markdownTable(["what", "before", "after"], rows).join("\n"),
    omittedCount > 0 ? `Not shown: ${plural(omittedCount, "more difference")}.` : "",
    consent,
  ];
}

function renderSection(section: CommentSection): readonly string[] {
  return [headingOf(section), ...bodyOf(section)];
}

function headingOf({ answer, subject }: CommentSection): string {
  return `### ${mdEscape(subject)}: ${answer}`;
}

function bodyOf({ paragraphs, reports, table }: CommentSection): readonly string[] {
  const blocks = paragraphs.map(mdEscape);
  if (table !== undefined) blocks.push(markdownTable(table.columns, table.rows).join("\n"), mdEscape(table.note));

  const links = reports.map(({ name, path, url }) => `- Report (${name}): [${mdEscape(path)}](<${url}>)`);
  return [...blocks, links.join("\n")];
}

function renderChanges({ files, lockFiles = [], omittedCount }: ChangedLines): string {
  const blocks = files.flatMap(({ hunks, path }) => [`Changed: **${mdEscape(path)}**`, renderHunks(hunks)]);
  if (omittedCount > 0) blocks.push(`Not shown: ${plural(omittedCount, "more changed file")}.`);

  const diffs = collapsed("Changed files", joinMarkdownBlocks(blocks).trim());
  if (lockFiles.length === 0) return diffs;

  const warning =
    "Both versions use the packages that are installed now, so a package that changes a drill is not listed.";
  return `**The lock file has changed:** ${mdEscape(listOf(lockFiles))}. ${warning}\n\n${diffs}`;
}

function renderHunks(hunks: string): string {
  if (hunks === "") return "";

  const lines = printableLines(hunks).split("\n");
  const shownLines = lines.slice(0, MAX_LINES_PER_FILE).map(truncate);
  if (lines.length > shownLines.length) shownLines.push(`... ${plural(lines.length - shownLines.length, "more line")}`);
  const text = shownLines.join("\n");

  // A Markdown runbook has fences of its own, which must not end this block.
  let fence = "```";
  while (text.includes(fence)) fence += "`";
  return `${fence}diff\n${text}\n${fence}`;
}

function truncate(line: string): string {
  return line.length > MAX_LINE_LENGTH ? `${line.slice(0, MAX_LINE_LENGTH)}...` : line;
}
