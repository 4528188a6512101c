/** The first screen of history.html, which is also all that it prints. */
import type { Element } from "hast";
import { h } from "hastscript";
import type { RunRecord } from "../judge/index.ts";
import { html } from "../report/index.ts";
import {
  cellsOf,
  COLUMNS,
  DEFAULT_MAX_AGE_MS,
  GAPS_TITLE,
  GLOSSARY,
  remarksOf,
  TEST_DATA_ADVICE,
  type Answer,
} from "./answer.ts";
import type { DrillState } from "./drill-state.ts";
import type { Trend } from "./history.ts";
import { describeLastPass, type Row } from "./rows.ts";

/** How the answer links to the rest of the page, and to the runs' reports. */
export interface AnswerLinks {
  readonly anchorOf: (trend: Trend) => string;
  readonly linkToRun: (run: RunRecord, text: string) => html.Cell;
}

/** If the nightly job stops altogether, nothing replaces the page. So the page itself stops being green. */
export const EXPIRY_SCRIPT = `const notice = document.getElementById("outdated");
if (Date.now() > Date.parse(notice.dataset.after)) {
  notice.hidden = false;
  document.querySelector(".answer .verdict").className = "verdict inconclusive";
  for (const chip of document.querySelectorAll(".chip.passed")) {
    chip.className = "chip inconclusive";
    chip.textContent = "stale";
  }
}`;

const TEST_DATA_ID = "test-data";

/** The outcome whose colour a state has. */
const TONES: Partial<Record<DrillState, string>> = { recovered: "passed", failed: "failed", "known failure": "failed" };

/** Renders the sentence, the table of drills, and what is not drilled. */
export function answerSection(answer: Answer, links: AnswerLinks): Element {
  const { headline, maxAgeMs, missingDisasters, now, otherGaps, rows } = answer;
  const day = now.toISOString().slice(0, 10);
  const expiry = new Date(now.getTime() + Math.max(maxAgeMs, DEFAULT_MAX_AGE_MS));
  const headings = COLUMNS.map((text) => h("th", { scope: "col" }, text));

  return h(".answer", [
    h(`header.verdict.${toneOf(answer)}`, [
      h("p.brand", `Are we ready for a disaster? As of ${day}`),
      h("h1", headline),
      h(
        "p#outdated.cautions",
        { hidden: true, dataAfter: expiry.toISOString() },
        `This page was last updated on ${day}. Unless there is a newer one, the drills have stopped running.`,
      ),
    ]),
    h("table", [h("thead", h("tr", headings)), ...rows.map((row) => rowGroup(row, links))]),
    h("h2", GAPS_TITLE),
    missingDisasters.length === 0
      ? null
      : html.terms(missingDisasters.map(({ initCommand, title }) => [title, h("code.copyable", initCommand)])),
    ...otherGaps.map((text) => h("p", text)),
    rows.some(({ hasOnlyTestData }) => hasOnlyTestData) ? h("p.note", { id: TEST_DATA_ID }, TEST_DATA_ADVICE) : null,
    html.note(GLOSSARY),
  ]);
}

/** Green only if every main disaster has a drill, and every drill has recovered. */
function toneOf({ isCoverageComplete, rows }: Answer): string {
  const tones = new Set(rows.map(({ state }) => TONES[state]));
  if (tones.has("failed")) return "failed";

  return isCoverageComplete && !tones.has(undefined) ? "passed" : "inconclusive";
}

function rowGroup(row: Row, { anchorOf, linkToRun }: AnswerLinks): Element {
  const { data, disaster, drillId, hasOnlyTestData, lastPass, state, trend } = row;

  const cells: html.Cell[] = [...cellsOf(row)];
  cells[1] = h("span", { className: ["chip", TONES[state] ?? "inconclusive"] }, state);
  if (lastPass !== undefined) cells[2] = linkToRun(lastPass, describeLastPass(row));
  if (hasOnlyTestData) cells[5] = h("a", { href: `#${TEST_DATA_ID}` }, data);

  const name = trend === undefined ? drillId : h("a", { href: `#${anchorOf(trend)}` }, drillId);
  const figures = cells.map((cell, column) => h("td", { dataLabel: COLUMNS[column] }, [cell])).slice(1);

  return h("tbody", [
    h("tr", [h("th", { scope: "row" }, disaster), ...figures]),
    h("tr", h("td.note", { colSpan: COLUMNS.length }, [name, ": ", remarksOf(row)])),
  ]);
}
