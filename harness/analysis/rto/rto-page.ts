/** Renders the RTO statement for a terminal, and as a printable page. */
import { h } from "hastscript";
import { plural } from "../../core/index.ts";
import { figuresOf, type DrillResult } from "../judge/index.ts";
import { capitalize, html, renderDocument, textTable } from "../report/index.ts";
import { formatMeasured } from "./durations.ts";
import { describeMiss, hostOf, type ListedRun, type StatementRow, type RtoStatement } from "./rto-statement.ts";

const LIMITATIONS = [
  "The result applies to this fault, runbook, software version, amount of data and hardware. Production may differ in each.",
  "The machines of a run shared one kernel, clock and disk, so the network between them was faster than a real one.",
  "The time to detect is that of Drillbook's simulated alert. Your monitoring may take longer.",
  "The confidence assumes independent runs under equal conditions (exact binomial test, one-sided).",
];

const TEXT_BY_CLASSIFICATION: Readonly<Record<ListedRun["classification"], string>> = {
  met: "met",
  missed: "missed",
  slow: "unreliable, may have missed the RTO",
  invalid: "unreliable, not counted",
  repeated: "interrupted and repeated",
};

export function renderRtoText(statement: RtoStatement, pageFile: string): string {
  const { assumed, concessions, conditions, headline, measured, outcome, summary } = statement;
  const table = textTable([...measured, ...assumed, ...conditions, ["Statement", pageFile]]);

  const subject = textTable(subjectRows(statement)).join("\n");
  const blocks = [
    `${outcome.toUpperCase()}  ${headline}`,
    subject,
    ...summary,
    concessions.join("\n"),
    table.join("\n"),
  ];
  return `${blocks.filter(Boolean).join("\n\n")}\n`;
}

/** The page's folder must be next to the folders of its runs. */
export function renderRtoPage(statement: RtoStatement): string {
  const { assumed, concessions, conditions, dates, headline, measured, outcome, runs, scenario, summary } = statement;
  const paragraphs = [...summary, ...concessions].map((text) => h("p", text));
  const measuredTimes = measured.length === 0 ? h("p", "None.") : html.terms(measured);
  const application = runs[0]?.header.spec.application;
  const lossTitle = application === undefined ? "Data loss" : `Data loss in ${application}`;
  const runTable = html.table(["Run", "Host", "Seed", "RTO", "Measured time", lossTitle], runs.map(cellsOf), [2, 4, 5]);

  return renderDocument({
    title: `Disaster recovery test: ${scenario}, ${dates}`,
    main: [
      html.banner(outcome, outcome, headline, [html.terms(subjectRows(statement)), ...paragraphs]),
      html.section("measured", "Measured in the successful recoveries", [measuredTimes]),
      html.section("assumed", "Assumed, not measured", [html.terms(assumed)]),
      html.section("conditions", "Conditions", [html.terms(conditions)]),
      html.section("limitations", "Limitations", [html.list("limitations", LIMITATIONS)]),
      h("p", { style: "margin-top: 3rem; border-top: 1px solid" }, "Name, role, date and signature"),
      html.section("runs", "Runs", [runTable]),
      html.section("notes", "Notes from the runs' reports", [html.terms(tallyCaveats(runs))]),
    ],
    footer: "Dates are in UTC. Measured times are rounded up.",
  });
}

function subjectRows({ dates, inputs, scenario }: RtoStatement): readonly StatementRow[] {
  return [["Scenario", scenario], ["Tested", dates], ...inputs];
}

function describeLoss(result: DrillResult): string {
  const { isLowerBound, lost, spanMs } = figuresOf(result).mainLoss;
  if (lost === undefined) return "not known";

  const amount = (isLowerBound ? "at least " : "") + plural(lost, "write");
  return spanMs === undefined ? amount : `${formatMeasured(spanMs)} (${amount})`;
}

function cellsOf({ result, classification }: ListedRun): readonly html.Cell[] {
  const { recovery } = figuresOf(result);
  const reason = classification === "missed" ? `: ${describeMiss(result)}` : "";

  return [
    h("a", { href: `../${encodeURIComponent(result.runId)}/report.html` }, result.runId),
    hostOf(result),
    String(result.seed),
    TEXT_BY_CLASSIFICATION[classification] + reason,
    recovery.state === "recovered" ? formatMeasured(recovery.timeMs.high) : recovery.state,
    describeLoss(result),
  ];
}

/** Lists each caveat once, with the number of runs that have it. */
function tallyCaveats(runs: readonly ListedRun[]): readonly StatementRow[] {
  const caveatsByLabel = Map.groupBy(
    runs.flatMap(({ caveats }) => caveats),
    ([label]) => capitalize(label),
  );

  return [...caveatsByLabel].flatMap(([label, caveats]) => {
    const caveatsByText = Map.groupBy(caveats, ([, text]) => text);
    return [...caveatsByText].map(([text, { length }]): StatementRow => [
      label,
      `${text} (${length} of ${runs.length} runs)`,
    ]);
  });
}
