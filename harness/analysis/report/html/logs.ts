/** The log lines of all machines on one time axis. */
import type { Element } from "hast";
import { h } from "hastscript";
import { memoize, unique } from "../../../core/index.ts";
import { LOG_LEVELS, entriesOf, hostName, type Ledger, type LogLevel } from "../../../ledger/index.ts";
import type { DrillResult } from "../../judge/index.ts";
import { escapeOutput } from "../escape.ts";
import { sinceFault } from "../format.ts";
import { toMemberEvent } from "../member-events.ts";
import { fileLink, linkRow, note, section } from "./parts.ts";

export interface LogLine {
  /** The line's anchor in the page. */
  readonly id: string;
  readonly node: string;
  readonly service: string;
  /** The line was written between these times. */
  readonly fromMs: number;
  readonly toMs: number;
  readonly level: LogLevel;
  readonly text: string;
}

const MAX_MEMBER_EVENTS = 200;

/** In the order of time. */
export const logLinesOf = memoize((ledger: Ledger): readonly LogLine[] => {
  const logged = entriesOf(ledger, "log-excerpt").flatMap(({ lines, node, service }) =>
    lines.flatMap(({ text, ...line }) => (text === null ? [] : { ...line, node, service, text })),
  );

  // The other kinds of event quote a log. They stand in for it in a run that was killed, or recorded before 0.7.0.
  const events = ledger.entries
    .filter(({ kind }) => kind === "process" || logged.length === 0)
    .flatMap((entry) => toMemberEvent(ledger, entry) ?? [])
    .slice(0, MAX_MEMBER_EVENTS);
  const observed = events.map(({ atMs, node, text, type }) => {
    const level: LogLevel = type === "error" ? "error" : "info";
    return { node, service: "Drillbook", fromMs: atMs, toMs: atMs, level, text };
  });

  return [...logged, ...observed]
    .toSorted((a, b) => a.fromMs - b.fromMs)
    .map((line, index) => ({ ...line, id: `log-${index + 1}` }));
});

export function logSection(ledger: Ledger, result: DrillResult, files: readonly string[]): Element {
  const lines = logLinesOf(ledger);
  const items = lines.map((line) => {
    const properties = { id: line.id, className: line.level, dataNode: line.node };
    return h("li", properties, logCells(ledger, result, line));
  });

  const logFiles = files.filter((file) => file.startsWith("evidence/nodes/"));
  const links = logFiles.map((file) => fileLink(file, file.replace("evidence/nodes/", "")));

  return section("logs", "Logs", [
    note(describeOmissions(ledger) ?? "Long lines are truncated."),
    renderFilters(ledger, lines),
    h("ol.log", { tabIndex: 0, ariaLabel: "Log lines" }, items),
    linkRow("Full logs:", links),
  ]);
}

/** Says why lines are missing. Undefined if the page has them all. */
export const describeOmissions = memoize((ledger: Ledger): string | undefined => {
  const excerpts = entriesOf(ledger, "log-excerpt");
  if (excerpts.length === 0) return "This run's ledger has only the members' starts, exits and fatal errors.";

  const isHidden = excerpts.some(({ lines }) => lines.some(({ text }) => text === null));
  if (isHidden) return "The logs are left out, because they may quote your data. --show-data keeps them.";

  if (excerpts.every(({ isComplete }) => isComplete)) return undefined;
  return "The logs are too long for this page, so some lines are left out.";
});

export function logCells(ledger: Ledger, { timeline }: DrillResult, line: LogLine): (Element | string)[] {
  const { fromMs, level, node, service, text, toMs } = line;
  const time = (fromMs === toMs ? "" : "≈") + sinceFault(fromMs, timeline);

  // The spaces separate the cells where a CI server blocks the style sheet.
  const cells = [time, `${hostName(ledger, node)} ${service}`, level, escapeOutput(text)];
  return cells.flatMap((cell) => [h("span", cell), " "]);
}

/** Hidden until script.js runs, because they would do nothing without it. */
function renderFilters(ledger: Ledger, lines: readonly LogLine[]): Element {
  const nodes = unique(lines.map(({ node }) => node)).toSorted();
  const machines = nodes.map((node) => h("option", { value: node }, hostName(ledger, node)));
  const levels = [
    h("option", { value: LOG_LEVELS.join(" ") }, "all"),
    h("option", { value: "warning error" }, "warnings and errors"),
    h("option", { value: "error" }, "errors"),
  ];

  return h("form#log-filters", { hidden: true, role: "search" }, [
    h("label", ["Machine ", h("select", { name: "node" }, [h("option", { value: "" }, "all"), ...machines])]),
    h("label", ["Level ", h("select", { name: "levels" }, levels)]),
    h("label", ["Text ", h("input", { name: "text", type: "search" })]),
    h("output", { name: "count" }),
  ]);
}
