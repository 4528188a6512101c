/** `report.html` of several runs: the verdict, then each drill with links to its runs, failures first. */
import type { Element } from "hast";
import { h } from "hastscript";
import type { SuiteDrill, SuiteResult } from "../../judge/index.ts";
import { renderDocument } from "../html/document.ts";
import { banner, foldedSection, list, note, outcomeChip } from "../html/parts.ts";
import { formatCountRange, RECOVERY_TIME_CAVEAT } from "../format.ts";
import { describeRecordedLoss } from "../records.ts";
import {
  suiteHeadline,
  suiteWarnings,
  drillLabel,
  needsAttention,
  describeRun,
  outcomeReasons,
  describeRecoveryTime,
  sortWorstFirst,
} from "./describe.ts";

/** Renders the combined report.html of several runs. */
export function renderSuitePage(suite: SuiteResult): string {
  const drills = sortWorstFirst(suite.drills);
  const sections = [...Map.groupBy(drills, ({ outcome }) => outcome)].map(([outcome, group]) => {
    const isOpen = group.some(needsAttention) || !drills.some(needsAttention);
    return foldedSection(outcome, `${group.length} ${outcome}`, isOpen, group.map(renderDrillCard));
  });

  return renderDocument({
    title: `${suite.outcome.toUpperCase()}: ${suiteHeadline(suite)} (Drillbook)`,
    main: [
      banner(suite.outcome, suite.outcome, suiteHeadline(suite), [
        ...suiteWarnings(suite).map((text) => h("p", text)),
        note(`Drillbook · ${suite.startedAt}`),
      ]),
      ...sections,
    ],
    footer: `${RECOVERY_TIME_CAVEAT} All numbers come from suite.json.`,
  });
}

function renderDrillCard(drill: SuiteDrill): Element {
  const runItems = drill.runs.map((run) =>
    run.runId === null
      ? describeRun(run, drill.runs)
      : h("a", { href: `../${encodeURIComponent(run.runId)}/report.html` }, describeRun(run, drill.runs)),
  );
  const { lostWrites: lost } = drill;
  const noReplyNote = lost?.low === lost?.high ? "" : ` (${formatCountRange(lost)} if writes without a reply counted)`;
  const proves = drill.runs[0]?.proves ?? null;

  return h(`.finding.${drill.outcome}`, [
    h("p", [outcomeChip(drill.outcome), " ", h("strong", drillLabel(drill))]),
    list("details", [...outcomeReasons(drill), ...runItems]),
    note(
      `Recovery time: ${describeRecoveryTime(drill)}. Acknowledged writes lost: ${describeRecordedLoss(drill)}${noReplyNote}.`,
    ),
    proves === null ? null : note(`A pass proves ${proves}.`),
  ]);
}
