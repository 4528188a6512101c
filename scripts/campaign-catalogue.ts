/**
 * `npm run campaign:catalogue`: each drill of the catalogue with many seeds, with its controls, and with an empty runbook in the place
 * of its own. Takes hours, on more than one machine, so what came of each run is appended to a record at once, which is kept in
 * docs/catalogue-runs.ndjson; a run that is there already is not made again, however it came out: a bad one stays.
 *
 * The seed chooses the case, so that consecutive seeds come by all cases of a scenario. `--write` puts the table over the whole
 * record into docs/track-record.md. The folders of runs that did not come out as expected are kept in --reports.
 */
import { appendFileSync, existsSync, readFileSync } from "node:fs";
import { mkdtemp, rm, writeFile } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { fileURLToPath } from "node:url";
import picomatch from "picomatch";
import { $ } from "zx";
import { catalogue } from "../harness/cli/catalogue.ts";
import { loadScenario } from "../harness/cli/load-scenario.ts";
import { mapConcurrently } from "../harness/cli/map-concurrently.ts";
import { drillName } from "../harness/drill/index.ts";
import type { DrillResult, SuiteResult } from "../harness/integrity/index.ts";
import { outcomeReasons } from "../harness/report/index.ts";
import { COURSES, catalogueTable, readRow, type CatalogueRow, type Course } from "./record/catalogue-table.ts";
import { writeTrackRecord } from "./record/track-record.ts";
import { scriptOptions } from "./script-options.ts";

interface WantedRun {
  readonly drillId: string;
  readonly course: Course;
  readonly seed: number;
}

/** The table in docs/track-record.md is over this one. */
const RECORD = fileURLToPath(new URL("../docs/catalogue-runs.ndjson", import.meta.url));

const USAGE = `Usage: npm run campaign:catalogue -- [--record FILE] [--drills 'etcd-*'] [--seeds 10] [--first 1] [--controls 0] [--empty-runbooks 0] [--jobs 1] [--reports FOLDER] [--write]`;
const options = scriptOptions(
  USAGE,
  {
    drills: "*",
    seeds: "10",
    first: "1",
    controls: "0",
    "empty-runbooks": "0",
    jobs: "1",
    record: RECORD,
    reports: "",
  },
  ["write"],
);
$.nothrow = true;
$.quiet = true;

const recordFile = options.record;
const commit = (await $`git describe --always --dirty`).stdout.trim();
const scratch = await mkdtemp(join(tmpdir(), "drillbook-catalogue-"));
const reports = options.reports === "" ? join(scratch, "reports") : options.reports;
const emptyRunbook = join(scratch, "empty.md");
// One without any step would be refused before the drill starts.
await writeFile(emptyRunbook, "```sh step=nothing on=workstation\ntrue\n```\n");
try {
  const there = new Set(rowsOf(recordFile).map(keyOf));
  const wanted = (await wantedRuns()).filter((run) => !there.has(keyOf(run)));
  await mapConcurrently(wanted, Number(options.jobs), async (run) => {
    const row = await runOnce(run);
    appendFileSync(recordFile, `${JSON.stringify(row)}\n`);
    console.log(
      `${row.asExpected ? "ok " : "BAD"} ${row.drillId} ${row.course} ${row.seed}: ${row.outcome} ${row.says}`,
    );
  });
  const rows = rowsOf(recordFile);
  const table = catalogueTable(rows);
  console.log(table);
  if (options.write) await writeTrackRecord("catalogue", table);
  process.exitCode = rows.every(({ asExpected }) => asExpected) ? 0 : 1;
} finally {
  await rm(scratch, { recursive: true, force: true });
}

/** Seed by seed, so that a campaign that is cut short has something of each drill. */
async function wantedRuns(): Promise<readonly WantedRun[]> {
  const isWanted = picomatch(options.drills);
  const scenarios = await Promise.all(
    catalogue()
      .filter(({ id }) => isWanted(id))
      .map(async (entry) => {
        const drills = await loadScenario(entry);
        return {
          cases: drills.map(drillName),
          withRunbook: drills.filter(({ runbook }) => runbook !== null).map(drillName),
        };
      }),
  );
  const first = Number(options.first);
  const counts = { drill: options.seeds, controls: options.controls, "empty runbook": options["empty-runbooks"] };
  return COURSES.flatMap((course) =>
    Array.from({ length: Number(counts[course]) }, (_, index) => first + index).flatMap((seed) =>
      scenarios.flatMap(({ cases, withRunbook }) => {
        const of = course === "empty runbook" ? withRunbook : cases;
        const drillId = of[seed % of.length];
        return drillId === undefined ? [] : [{ drillId, course, seed }];
      }),
    ),
  );
}

async function runOnce({ drillId, course, seed }: WantedRun): Promise<CatalogueRow> {
  const extra = { drill: [], controls: ["--controls"], "empty runbook": ["--runbook", emptyRunbook] }[course];
  const { exitCode, stdout, stderr } =
    await $`${process.execPath} harness/cli/drillbook.js run ${drillId} ${extra} --seed ${seed} --out ${reports} --json`;
  const { outcome, says, recoveryHighMs } = readVerdict(stdout, stderr);
  const passed = outcome === "passed" && exitCode === 0;
  // An empty runbook must be found out, and not only be undecided.
  const asExpected = course === "empty runbook" ? outcome === "failed" && exitCode === 1 : passed;
  return { drillId, course, seed, commit, outcome, asExpected, recoveryHighMs, says };
}

function readVerdict(stdout: string, stderr: string): Pick<CatalogueRow, "outcome" | "says" | "recoveryHighMs"> {
  if (stdout === "") return { outcome: "no verdict", says: stderr.trim().slice(-300), recoveryHighMs: null };
  const printed = JSON.parse(stdout) as DrillResult | SuiteResult;
  const { outcome } = printed;
  const says =
    "drills" in printed
      ? printed.drills.flatMap(outcomeReasons)
      : printed.findings
          .filter((one) => one.outcome !== "passed" && one.outcome !== "skipped")
          .map((one) => `${one.checkId}: ${one.outcome}: ${one.summary}`);
  const time = "drills" in printed ? printed.drills[0]?.recovery.medianMs : printed.measurements.recoveryTimeMs;
  return {
    outcome,
    says: outcome === "passed" ? "" : says.join(" ").slice(0, 1000),
    recoveryHighMs: time?.high ?? null,
  };
}

function rowsOf(file: string): readonly CatalogueRow[] {
  if (!existsSync(file)) return [];
  return readFileSync(file, "utf8").split("\n").filter(Boolean).map(readRow);
}

function keyOf({ drillId, course, seed }: WantedRun): string {
  return `${drillId} ${course} ${seed}`;
}
