/** Renders the combined report of several runs as terminal text, Markdown and JUnit XML. All numbers come from suite.json. */
import { OUTCOMES_WORST_FIRST } from "../../core/index.ts";
import type { SuiteDrill, SuiteResult, RunRecord } from "../../judge/index.ts";
import { addTestCase, newJunitReport } from "../junit.ts";
import { count, describeData, UNKNOWN_TEXT, formatRecoveryTime, seconds } from "../format.ts";
import { joinMarkdownBlocks, mdEscape, table } from "../summary.ts";
import { escapeLine } from "../escape.ts";
import { writeReport } from "../write.ts";

/** Sorts drills by outcome: failures first, skipped drills last. */
export function sortWorstFirst(drills: readonly SuiteDrill[]): readonly SuiteDrill[] {
  return [...OUTCOMES_WORST_FIRST, "skipped"].flatMap((outcome) => drills.filter((drill) => drill.outcome === outcome));
}

/** Whether the drill neither passed nor was skipped. */
export function needsAttention({ outcome }: SuiteDrill): boolean {
  return outcome !== "passed" && outcome !== "skipped";
}

/** Returns the headline of a report on several runs, e.g. "3 drills: 1 failed, 2 passed, shard 1/2". */
export function suiteHeadline({ request: { shard }, drills }: SuiteResult): string {
  const drillsByOutcome = Map.groupBy(sortWorstFirst(drills), ({ outcome }) => outcome);
  const tally = [...drillsByOutcome].map(([outcome, group]) => `${group.length} ${outcome}`).join(", ");
  const shardSuffix = shard === null ? "" : `, shard ${shard.index}/${shard.of}`;
  return `${drills.length} ${drills.length === 1 ? "drill" : "drills"}: ${tally}${shardSuffix}`;
}

/** Returns the drill's name, followed by the program version if `--matrix` set one. */
export function drillLabel({ drillId, version }: Pick<SuiteDrill, "drillId" | "version">): string {
  return version === null ? drillId : `${drillId}, ${version}`;
}

/** Describes a run and its outcome in one line, e.g. "seed 7, control no-fault: passed". */
export function describeRun({ control, expectsFailure, interruption, outcome, runbook, seed }: RunRecord): string {
  const labels = [
    seed === null ? "no result" : `seed ${seed}`,
    ...(control === "none" ? [] : [`control ${control}`]),
    ...(interruption ? [`interrupted after ${interruption.after}`] : []),
    ...(runbook === null || runbook.kind === "as-written" ? [] : [`${runbook.kind} runbook`]),
  ];
  return `${labels.join(", ")}: ${expectsFailure && outcome === "passed" ? "failed as expected" : (interruption?.secondStart ?? outcome)}`;
}

/** Lists the reasons for a drill's outcome: the drill's own, then the messages and problems of each run. */
export function outcomeReasons({ reasons, runs }: SuiteDrill): readonly string[] {
  const runReasons = runs.flatMap((run) =>
    [...run.messages, ...run.problems].map((reason) => (runs.length === 1 ? reason : `${describeRun(run)}: ${reason}`)),
  );
  return [...reasons, ...runReasons];
}

const INTERRUPTION_COLUMNS = ["step", "interrupted after", "a second start", "details"];

/** The table of `--interrupt` with its header. Empty without such runs. */
export function interruptionTable({ drills }: SuiteResult): readonly (readonly string[])[] {
  const rows = drills
    .flatMap(({ runs }) => runs.flatMap(({ interruption }) => interruption ?? []))
    .sort((a, b) => a.unit - b.unit)
    .map(({ after, secondStart, summary, unit }) => [String(unit), after, secondStart, summary]);
  return rows.length === 0 ? [] : [INTERRUPTION_COLUMNS, ...rows];
}

/** Formats a drill's recovery time. For several runs, gives the median and an upper bound. Names the data. */
export function describeRecoveryTime({ recovery: { bound, medianMs, runs }, runs: records }: SuiteDrill): string {
  const sized = records.find(({ control, dataBytes }) => control === "none" && dataBytes !== undefined);
  const data = sized === undefined ? "" : `; data ${describeData(sized)}`;
  const median = medianMs === null ? UNKNOWN_TEXT : formatRecoveryTime(medianMs);
  if (runs <= 1) return median + data;
  const boundText =
    bound === null
      ? "no upper bound"
      : `at least ${Math.floor(bound.share * 100)} of 100 recoveries take at most ${seconds(bound.atMostMs, "up")} (95 % confidence)`;
  return `median ${median} of ${runs} runs; ${boundText}${data}`;
}

/** Formats the number of acknowledged writes that the drill lost. */
export function lossText({ lostWrites }: SuiteDrill): string {
  return count(lostWrites?.low ?? null);
}

/** Renders the result of several runs for a terminal: the overall verdict, then each drill with its reasons. */
export function renderSuiteVerdict(suite: SuiteResult): string {
  const labelWidth = Math.max(...suite.drills.map((drill) => drillLabel(drill).length));
  const rows = interruptionTable(suite);
  const pad = (cell: string, column: number): string =>
    cell.padEnd(Math.max(...rows.map((row) => row[column]?.length ?? 0)));
  return [
    `${suite.outcome.toUpperCase()}  ${suiteHeadline(suite)}`,
    ...sortWorstFirst(suite.drills).flatMap((drill) => [
      `  ${drillLabel(drill).padEnd(labelWidth)}  ${drill.outcome.padEnd(12)}  ${drill.outcome === "skipped" ? "" : describeRecoveryTime(drill)}`.trimEnd(),
      ...outcomeReasons(drill).map((reason) => `    ${reason}`),
    ]),
    ...rows.map((row) => `  ${row.map(pad).join("  ").trimEnd()}`),
    "",
  ].join("\n");
}

/** Renders the combined summary.md of several runs in GitHub-flavoured Markdown. */
export function renderSuiteSummary(suite: SuiteResult): string {
  const drills = sortWorstFirst(suite.drills);
  const rows = drills.map((drill) => [drillLabel(drill), drill.outcome, describeRecoveryTime(drill), lossText(drill)]);
  const [columns, ...interruptions] = interruptionTable(suite);
  const formatReasons = (drill: SuiteDrill): string => {
    const reasons = outcomeReasons(drill).map((text) => `\n  - ${mdEscape(text)}`);
    return reasons.length === 0 ? "" : `- **${drill.outcome}** ${mdEscape(drillLabel(drill))}${reasons.join("")}`;
  };
  return joinMarkdownBlocks([
    `## ${suite.outcome.toUpperCase()}: ${mdEscape(suiteHeadline(suite))}`,
    ...drills.filter(needsAttention).map(formatReasons),
    table(["drill", "outcome", "recovery time", "lost writes"], rows).join("\n"),
    columns === undefined ? "" : table(columns, interruptions).join("\n"),
    ...drills.filter((drill) => !needsAttention(drill)).map(formatReasons),
  ]);
}

/** Renders JUnit XML with one test case per drill. Only a drill whose outcome is `passed` becomes a passing case. */
export function renderSuiteJunit({ drills, suiteId }: SuiteResult): string {
  const report = newJunitReport();
  const suite = report.testSuite().name("drillbook").property("suite", escapeLine(suiteId));
  for (const drill of drills) {
    const metricsText = `recovery time ${describeRecoveryTime(drill)}; lost writes ${lossText(drill)}`;
    const [summary = metricsText, ...details] = [...outcomeReasons(drill), metricsText, ...drill.runs.map(describeRun)];
    const verdict = { name: drillLabel(drill), outcome: drill.outcome, summary, details };
    addTestCase(suite, "drillbook", verdict, drill.recovery.medianMs?.high ?? null);
  }
  return report.build();
}

/**
 * Writes the combined junit.xml, summary.md, report.html and allure-results/ of several runs to `dir`.
 * @param shardDirs the folder names of merged shards.
 * @throws DrillError `environment` if writing fails.
 */
export async function writeSuiteReports(suite: SuiteResult, dir: string, shardDirs: readonly string[]): Promise<void> {
  await writeReport(dir, "junit.xml", renderSuiteJunit(suite));
  await writeReport(dir, "summary.md", renderSuiteSummary(suite));
  const { renderSuitePage } = await import("./page.ts");
  await writeReport(dir, "report.html", renderSuitePage(suite));
  const { writeSuiteAllure } = await import("./allure.ts");
  writeSuiteAllure(suite, dir, shardDirs);
}
