/**
 * `npm run campaign:catalogue`: runs each drill with many seeds, with `--controls`, and with an empty runbook.
 * The seed selects the drill's case. Each result is appended to docs/catalogue-runs.ndjson at once, and a recorded run
 * is never repeated, even a bad one. `--write` updates docs/track-record.md. `--reports` keeps the run folders.
 */
import { appendFileSync, existsSync, readFileSync } from "node:fs";
import { mkdtempDisposable, writeFile } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { fileURLToPath } from "node:url";
import picomatch from "picomatch";
import { $ } from "zx";
import { listScenariosIn } from "../harness/cli/catalogue.ts";
import { loadScenario } from "../harness/cli/load-scenario.ts";
import { mapConcurrently } from "../harness/cli/map-concurrently.ts";
import { drillName } from "../harness/drill/index.ts";
import type { DrillResult, SuiteResult } from "../harness/judge/index.ts";
import { outcomeReasons } from "../harness/report/index.ts";
import { catalogueTable, RUN_KINDS, parseRow, type CatalogueRow } from "./record/catalogue-table.ts";
import { writeTrackRecordSection } from "./record/track-record.ts";
import { parseScriptOptions } from "./script-options.ts";

type PlannedRun = Pick<CatalogueRow, "drillId" | "runKind" | "seed">;

/** The recorded runs, one per line. The table in docs/track-record.md is generated from this file. */
const RESULTS_FILE = fileURLToPath(new URL("../docs/catalogue-runs.ndjson", import.meta.url));

const USAGE = `Usage: npm run campaign:catalogue -- [--record FILE] [--drills 'etcd-*'] [--seeds 10] [--first 1] [--controls 0] [--empty-runbooks 0] [--jobs 1] [--reports FOLDER] [--write]`;
const NUMERIC_OPTION_DEFAULTS = { seeds: "10", first: "1", controls: "0", "empty-runbooks": "0", jobs: "1" };
const options = parseScriptOptions(
  USAGE,
  { ...NUMERIC_OPTION_DEFAULTS, drills: "*", record: RESULTS_FILE, reports: "" },
  ["write"],
);
$.nothrow = true;
$.quiet = true;

const commit = (await $`git describe --always --dirty`).stdout.trim();
await using scratch = await mkdtempDisposable(join(tmpdir(), "drillbook-catalogue-"));
const reportsDir = options.reports === "" ? join(scratch.path, "reports") : options.reports;
const emptyRunbook = join(scratch.path, "empty.md");
// A runbook needs at least one step to pass validation.
await writeFile(emptyRunbook, "```sh step=nothing on=workstation\ntrue\n```\n");

const recordedKeys = new Set(readRecordedRows(options.record).map(runKeyOf));
const pendingRuns = (await plannedRuns()).filter((run) => !recordedKeys.has(runKeyOf(run)));
await mapConcurrently(pendingRuns, Number(options.jobs), async (run) => {
  const row = await runDrill(run);
  appendFileSync(options.record, `${JSON.stringify(row)}\n`);
  console.log(
    `${row.asExpected ? "ok " : "BAD"} ${row.drillId} ${row.runKind} ${row.seed}: ${row.outcome} ${row.summary}`,
  );
});
const rows = readRecordedRows(options.record);
const table = catalogueTable(rows);
console.log(table);
if (options.write) await writeTrackRecordSection("catalogue", table);
process.exitCode = rows.every(({ asExpected }) => asExpected) ? 0 : 1;

/** Lists the runs to make, ordered by seed, so that every drill is covered even if this script is interrupted. */
async function plannedRuns(): Promise<readonly PlannedRun[]> {
  const isSelected = picomatch(options.drills);
  const scenarioEntries = listScenariosIn().filter(({ id }) => isSelected(id));
  const scenarios = await Promise.all(scenarioEntries.map(loadScenario));
  const firstSeed = Number(options.first);
  const runCountByKind = {
    drill: options.seeds,
    controls: options.controls,
    "empty runbook": options["empty-runbooks"],
  };
  return RUN_KINDS.flatMap((runKind) =>
    Array.from({ length: Number(runCountByKind[runKind]) }, (_, index) => firstSeed + index).flatMap((seed) =>
      scenarios.flatMap((drills) => {
        const cases = drills.filter(({ runbook }) => runKind !== "empty runbook" || runbook !== null);
        const drill = cases[seed % cases.length];
        return drill === undefined ? [] : [{ drillId: drillName(drill), runKind, seed }];
      }),
    ),
  );
}

async function runDrill({ drillId, runKind, seed }: PlannedRun): Promise<CatalogueRow> {
  const extraArgs = { drill: [], controls: ["--controls"], "empty runbook": ["--runbook", emptyRunbook] }[runKind];
  const { exitCode, stdout, stderr } =
    await $`${process.execPath} harness/cli/drillbook.js run ${drillId} ${extraArgs} --seed ${seed} --out ${reportsDir} --json`;
  const { outcome, summary, recoveryHighMs } = readVerdict(stdout, stderr);
  const passed = outcome === "passed" && exitCode === 0;
  // An empty runbook must fail; inconclusive is not enough.
  const asExpected = runKind === "empty runbook" ? outcome === "failed" && exitCode === 1 : passed;
  return { drillId, runKind, seed, commit, outcome, asExpected, recoveryHighMs, summary };
}

function readVerdict(stdout: string, stderr: string): Pick<CatalogueRow, "outcome" | "summary" | "recoveryHighMs"> {
  if (stdout === "") return { outcome: "no verdict", summary: stderr.trim().slice(-300), recoveryHighMs: null };
  const result = JSON.parse(stdout) as DrillResult | SuiteResult;
  const { outcome } = result;
  const summary =
    "drills" in result
      ? result.drills.flatMap(outcomeReasons)
      : result.findings
          .filter((finding) => finding.outcome !== "passed" && finding.outcome !== "skipped")
          .map((item) => `${item.checkId}: ${item.outcome}: ${item.summary}`);
  const recoveryTimeMs = "drills" in result ? result.drills[0]?.recovery.medianMs : result.measurements.recoveryTimeMs;
  return {
    outcome,
    summary: outcome === "passed" ? "" : summary.join(" ").slice(0, 1000),
    recoveryHighMs: recoveryTimeMs?.high ?? null,
  };
}

function readRecordedRows(file: string): readonly CatalogueRow[] {
  if (!existsSync(file)) return [];
  return readFileSync(file, "utf8").split("\n").filter(Boolean).map(parseRow);
}

function runKeyOf({ drillId, runKind, seed }: PlannedRun): string {
  return `${drillId} ${runKind} ${seed}`;
}
