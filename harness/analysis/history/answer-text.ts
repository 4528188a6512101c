/** Renders the answer, and the trends below it, for the terminal and for a CI job's summary. */
import { printable } from "../../core/index.ts";
import { codeBlock, collapsed, joinMarkdownBlocks, markdownTable, mdEscape, textTable } from "../report/index.ts";
import { cellsOf, COLUMNS, GAPS_TITLE, GLOSSARY, remarksOf, TEST_DATA_ADVICE, type Answer } from "./answer.ts";
import { renderHistory } from "./render.ts";
import type { Row } from "./rows.ts";

/** GitHub's Markdown has no colours. */
const MARKS: Partial<Record<Row["state"], string>> = { recovered: "✅", failed: "❌", "known failure": "❌" };

/** To fit a terminal, the columns begin with the drill's name. Its disaster and the remarks follow on their own lines. */
export function renderAnswerText(answer: Answer): string {
  const { headline, missingDisasters, now, otherGaps, rows, trends } = answer;

  const cells = rows.map((row) => cellsOf(row).with(0, row.drillId).map(printable));
  const [heading = "", ...lines] = textTable([COLUMNS.with(0, "Drill"), ...cells]);
  const table = rows.flatMap((row, index) => {
    const details = [row.disaster === row.drillId ? "" : row.disaster, remarksOf(row)].filter((text) => text !== "");
    return [lines[index] ?? "", ...details.map((text) => `      ${printable(text)}`)];
  });

  const gaps = [
    ...textTable(missingDisasters.map(({ initCommand, title }) => [title, initCommand].map(printable))),
    ...otherGaps.map((text) => `  ${printable(text)}`),
  ];

  const blocks = [
    headline,
    [heading, ...table].join("\n"),
    [`${GAPS_TITLE}:`, ...gaps].join("\n"),
    ...adviceOf(answer),
    ...(trends.length === 0 ? [] : [renderHistory(trends, now).trimEnd()]),
  ];
  return `${blocks.join("\n\n")}\n`;
}

/** The trends are folded away, so that the night's own verdict can follow. */
export function renderAnswerMarkdown(answer: Answer): string {
  const { headline, missingDisasters, now, otherGaps, rows, trends } = answer;

  const cells = rows.map((row) => {
    const disaster = row.disaster === row.drillId ? row.disaster : `${row.disaster} (${row.drillId})`;
    const state = `${MARKS[row.state] ?? "⚠️"} ${row.state}`;
    return [...cellsOf(row).with(0, disaster).with(1, state), remarksOf(row)];
  });

  return joinMarkdownBlocks([
    `## ${mdEscape(headline)}`,
    markdownTable([...COLUMNS, "What the runs show"], cells).join("\n"),
    `### ${GAPS_TITLE}`,
    ...missingDisasters.flatMap(({ initCommand, title }) => [`${mdEscape(title)}:`, codeBlock([initCommand])]),
    ...[...otherGaps, ...adviceOf(answer), GLOSSARY].map(mdEscape),
    collapsed("Trends", trends.length === 0 ? "" : codeBlock(renderHistory(trends, now).trimEnd().split("\n"))),
  ]);
}

function adviceOf({ rows }: Answer): readonly string[] {
  return rows.some(({ hasOnlyTestData }) => hasOnlyTestData) ? [TEST_DATA_ADVICE] : [];
}
