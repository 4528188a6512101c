/** Formats the results of repeated runs of all drills as a table for docs/track-record.md. */
import { z } from "zod";
import { scenarioOf } from "../../harness/cli/catalogue.ts";

/** How `npm run campaign:catalogue` runs each drill: normally, with `--controls`, or with an empty runbook. */
export const RUN_KINDS = ["drill", "controls", "empty runbook"] as const;
export type RunKind = (typeof RUN_KINDS)[number];

/** The result of one drill run by `npm run campaign:catalogue`: a line of docs/catalogue-runs.ndjson. */
export type CatalogueRow = z.infer<typeof ROW_SCHEMA>;

const ROW_SCHEMA = z.strictObject({
  drillId: z.string(),
  runKind: z.enum(RUN_KINDS),
  seed: z.int(),
  commit: z.string(),
  outcome: z.string(),
  /** Whether the run ended as it should: failed if its runbook was empty, and passed otherwise. */
  asExpected: z.boolean(),
  recoveryHighMs: z.number().nullable(),
  /** Why the run did not pass. */
  summary: z.string(),
});

/** Parses one line of docs/catalogue-runs.ndjson. @throws if it is invalid. */
export function parseRow(line: string): CatalogueRow {
  return ROW_SCHEMA.parse(JSON.parse(line));
}

/** One row per scenario: how many runs met expectations, the cases covered, and any unexpected results. */
export function catalogueTable(rows: readonly CatalogueRow[]): string {
  const runsByScenario = Map.groupBy(rows, ({ drillId }) => scenarioOf(drillId));
  return [
    "| drill | as expected | with its controls | empty runbook found out | cases | recovery time (high end) | not so |",
    "|---|---|---|---|---|---|---|",
    ...[...runsByScenario].sort(([a], [b]) => (a < b ? -1 : 1)).map(([scenario, runs]) => tableRow(scenario, runs)),
  ].join("\n");
}

function tableRow(scenario: string, rows: readonly CatalogueRow[]): string {
  const unexpectedRuns = rows.filter(({ asExpected }) => !asExpected);
  const cells = [
    `\`${scenario}\``,
    ...RUN_KINDS.map((runKind) => formatAsExpectedCount(rows.filter((row) => row.runKind === runKind))),
    String(new Set(rows.map(({ drillId }) => drillId)).size),
    timeRangeText(rows.filter((row) => row.asExpected).flatMap((row) => row.recoveryHighMs ?? [])),
    unexpectedRuns.map(unexpectedRunText).join("; "),
  ];
  return `| ${cells.join(" | ")} |`;
}

function formatAsExpectedCount(rows: readonly CatalogueRow[]): string {
  if (rows.length === 0) return "not run";
  return `${rows.filter(({ asExpected }) => asExpected).length} of ${rows.length}`;
}

function timeRangeText(timesMs: readonly number[]): string {
  if (timesMs.length === 0) return "";
  const [low, high] = [Math.min(...timesMs), Math.max(...timesMs)].map((ms) => (ms / 1000).toFixed(2));
  return low === high ? `${low} s` : `${low} to ${high} s`;
}

function unexpectedRunText({ drillId, runKind, seed, outcome, summary }: CatalogueRow): string {
  const shortSummary = summary.replaceAll(/[|\s]+/g, " ").slice(0, 160);
  return `\`${drillId}\` ${runKind === "drill" ? "" : `${runKind} `}seed ${seed}: ${outcome}, ${shortSummary}`;
}
