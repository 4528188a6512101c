/** Renders the combined report of several runs as terminal text, Markdown and JUnit XML. All numbers come from suite.json. */
import type { SuiteDrill, SuiteResult } from "../../judge/index.ts";
import { addTestCase, newJunitReport } from "../junit.ts";
import { joinMarkdownBlocks, mdEscape, table } from "../markdown.ts";
import { escapeLine } from "../escape.ts";
import { writeReport } from "../files.ts";
import { describeRecordedLoss } from "../records.ts";
import {
  describeRecoveryTime,
  describeRun,
  drillLabel,
  needsAttention,
  outcomeReasons,
  sortWorstFirst,
  suiteHeadline,
  suiteWarnings,
} from "./describe.ts";

/** Renders the result of several runs for a terminal: the overall verdict, then each drill with its reasons. */
export function renderSuiteVerdict(suite: SuiteResult): string {
  const lines = [`${suite.outcome.toUpperCase()}  ${suiteHeadline(suite)}`, ...suiteWarnings(suite)];

  const labelWidth = Math.max(...suite.drills.map((drill) => drillLabel(drill).length));
  for (const drill of sortWorstFirst(suite.drills)) {
    const time = drill.outcome === "skipped" ? "" : describeRecoveryTime(drill);
    lines.push(`  ${drillLabel(drill).padEnd(labelWidth)}  ${drill.outcome.padEnd(12)}  ${time}`.trimEnd());
    lines.push(...outcomeReasons(drill).map((reason) => `    ${reason}`));
  }

  return `${lines.join("\n")}\n`;
}

/** Renders the combined summary.md of several runs in GitHub-flavoured Markdown. */
export function renderSuiteSummary(suite: SuiteResult): string {
  const drills = sortWorstFirst(suite.drills);
  const rows = drills.map((drill) => [
    drillLabel(drill),
    drill.outcome,
    describeRecoveryTime(drill),
    describeRecordedLoss(drill),
  ]);
  const formatReasons = (drill: SuiteDrill): string => {
    const reasons = outcomeReasons(drill).map((text) => `\n  - ${mdEscape(text)}`);
    return reasons.length === 0 ? "" : `- **${drill.outcome}** ${mdEscape(drillLabel(drill))}${reasons.join("")}`;
  };

  return joinMarkdownBlocks([
    `## ${suite.outcome.toUpperCase()}: ${mdEscape(suiteHeadline(suite))}`,
    ...suiteWarnings(suite).map(mdEscape),
    ...drills.filter(needsAttention).map(formatReasons),
    table(["drill", "outcome", "recovery time", "lost writes"], rows).join("\n"),
    ...drills.filter((drill) => !needsAttention(drill)).map(formatReasons),
  ]);
}

/** Renders JUnit XML with one test case per drill. Only a drill whose outcome is `passed` becomes a passing case. */
export function renderSuiteJunit({ drills, suiteId }: SuiteResult): string {
  const report = newJunitReport();
  const suite = report.testSuite().name("drillbook").property("suite", escapeLine(suiteId));
  for (const drill of drills) {
    const metricsText = `recovery time ${describeRecoveryTime(drill)}; lost writes ${describeRecordedLoss(drill)}`;
    const runLines = drill.runs.map((run) => describeRun(run, drill.runs));
    const [summary = metricsText, ...details] = [...outcomeReasons(drill), metricsText, ...runLines];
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
