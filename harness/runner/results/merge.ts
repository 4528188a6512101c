/** `merge`: combines the shards of one command into one verdict. */
import { existsSync, readdirSync } from "node:fs";
import { join, resolve } from "node:path";
import { badInput, DrillError, messageOf, namesIn, type Outcome } from "../../core/index.ts";
import {
  judgeSuite,
  unstartedRun,
  type RunRecord,
  type ShardOrigin,
  type SuiteResult,
} from "../../analysis/judge/index.ts";
import { isInShard } from "../../ledger/index.ts";
import { pastRuns } from "./past-runs.ts";
import type { Summary } from "../reporter.ts";
import { isRunId, newSuiteId, RECORD_FILE, SUITE_FILE, suiteTimestamp } from "./run-folder.ts";
import { recordOf } from "./record.ts";
import { copyRuns, ONE_NIGHT_MS, requireSameOrigin } from "./shard.ts";
import { assertLedgerUnchanged, hasLedger, judgeStoredRun, writeRunFiles } from "./stored-run.ts";
import { readSuite, saveSuite } from "./stored-suite.ts";

interface ShardFolder {
  readonly path: string;
  /** Null if the shard died. */
  readonly suite: SuiteResult | null;
}

interface MergeOptions {
  readonly out: string;
  readonly cwd: string;
  readonly warn: (text: string) => void;
}

interface MergedSuite extends NonNullable<Summary["suite"]> {
  /** No pass if a shard died or is missing. */
  readonly outcome: Outcome;
}

/**
 * Copies the runs of all folders into `out` and judges them together.
 * @throws DrillError `usage` unless each folder has one shard of the same command and night; `environment` if a ledger
 * was modified or is missing. Nothing is written then.
 */
export async function mergeShards(folders: readonly string[], { cwd, out, warn }: MergeOptions): Promise<MergedSuite> {
  const shards = folders.map((folder): ShardFolder => {
    const path = resolve(cwd, folder);
    return { path, suite: readShardSuite(path, folder) };
  });
  const suites = shards.flatMap(({ suite }) => suite ?? []);

  const [template] = suites;
  if (template === undefined) throw badInput(`No shard has finished: there are no results in ${folders.join(", ")}.`);

  const origin = commonOriginOf(suites);
  assertOneCommand(suites, shards.length);
  assertOneNight(suites);
  await assertLedgersUnchanged(shards);
  const runs = [...shards.flatMap(finishedRunsOf), ...runsOfLostShards(template, suites)];

  const outDir = resolve(cwd, out);
  for (const { path } of shards) {
    copyRuns(path, outDir);
    runs.push(...(await failuresOfKilledRuns(path, outDir, warn)));
  }

  const interrupted = suites.some((suite) => suite.interrupted);
  const request = { ...template.request, shard: null, origin };
  const merged = judgeSuite({ ...template, suiteId: newSuiteId(), interrupted, request }, runs);

  const shardSuiteIds = suites.map(({ suiteId }) => suiteId);
  const saved = await saveSuite(merged, outDir, warn, shardSuiteIds);
  return { ...saved, outcome: merged.outcome };
}

/** The result has a commit only if every shard has recorded it. */
function commonOriginOf(suites: readonly SuiteResult[]): ShardOrigin | undefined {
  const origins = suites.flatMap(({ request }) => request.origin ?? []);
  if (suites.length > 1 && origins.length < suites.length) {
    throw badInput("These results cannot be merged. Each must come from `run --shard` with this version of Drillbook.");
  }

  requireSameOrigin(origins);
  return origins.find(({ git }) => git === null) ?? origins[0];
}

function assertOneCommand(suites: readonly SuiteResult[], folderCount: number): void {
  const commandOf = ({ request }: SuiteResult): string =>
    JSON.stringify({ ...request, origin: undefined, shard: request.shard?.of });
  const commands = new Set(suites.map(commandOf));
  const indexes = new Set(suites.map(({ request }) => request.shard?.index));
  const shardCount = suites[0]?.request.shard?.of ?? 1;

  if (commands.size > 1 || indexes.size < suites.length || folderCount > shardCount) {
    throw badInput(
      "These shards cannot be merged. They must all use the same drills and options, and each shard may appear only once.",
    );
  }
}

function assertOneNight(suites: readonly SuiteResult[]): void {
  const starts = suites.map(({ startedAt }) => startedAt).sort();
  const startsMs = starts.map((start) => Date.parse(start));

  if (Math.max(...startsMs) - Math.min(...startsMs) > ONE_NIGHT_MS) {
    throw badInput(`These shards started too far apart to be merged: ${starts.join(", ")}. Run them all again.`);
  }
}

async function assertLedgersUnchanged(shards: readonly ShardFolder[]): Promise<void> {
  for (const { path } of shards) {
    for (const name of readdirSync(path)) {
      await assertLedgerUnchanged(join(path, name));
    }
  }
}

/** What a shard finished before it died still counts, so that its death cannot hide a failure. */
function finishedRunsOf({ path, suite }: ShardFolder): readonly RunRecord[] {
  const runs = suite?.drills.flatMap((drill) => drill.runs) ?? pastRuns(path);
  assertPassesHaveLedgers(path, runs);

  // Nor can a second start in the same folder, whose suite does not list the runs of the first.
  const listedRunIds = new Set(runs.map(({ runId }) => runId));
  const unlistedFailures = pastRuns(path).filter(
    ({ outcome, runId }) => outcome === "failed" && !listedRunIds.has(runId),
  );
  return [...unlistedFailures, ...runs];
}

/** Judges the runs that have a ledger but no record, and writes their reports into the copies in `outDir`. */
async function failuresOfKilledRuns(
  shardDir: string,
  outDir: string,
  warn: MergeOptions["warn"],
): Promise<readonly RunRecord[]> {
  const records: RunRecord[] = [];

  for (const runId of namesIn(shardDir).filter(isRunId)) {
    const runDir = join(outDir, runId);
    if (!hasLedger(runDir) || existsSync(join(runDir, RECORD_FILE))) continue;

    try {
      const run = await judgeStoredRun(runDir);
      records.push(recordOf(run));
      await writeRunFiles(runDir, run);
    } catch (error) {
      warn(messageOf(error));
    }
  }

  return records.filter(({ outcome }) => outcome === "failed");
}

/** For each drill of a shard that has not finished, an inconclusive run that names the shard. */
function runsOfLostShards({ request, startedAt }: SuiteResult, suites: readonly SuiteResult[]): readonly RunRecord[] {
  const shardCount = request.shard?.of ?? 0;
  const versions = request.versions.length === 0 ? [null] : request.versions;
  const lostRun = { control: "none", outcome: "inconclusive", seed: null, startedAt } as const;
  const runs: RunRecord[] = [];

  for (let index = 1; index <= shardCount; index++) {
    const suite = suites.find((candidate) => candidate.request.shard?.index === index);
    if (suite?.interrupted === false) continue;

    const reason = `Shard ${index}/${shardCount} ${suite ? "was interrupted" : "died or never started"}. See its log.`;
    const drillIds = request.drills.filter((_, position) => isInShard(position, { index, of: shardCount }));
    for (const drillId of drillIds) {
      runs.push(...versions.map((version) => unstartedRun({ ...lostRun, drillId, version }, reason)));
    }
  }

  return runs;
}

function assertPassesHaveLedgers(path: string, runs: readonly RunRecord[]): void {
  for (const { outcome, runId } of runs) {
    const runDir = join(path, runId ?? "");
    if (outcome === "passed" && !hasLedger(runDir)) {
      throw new DrillError("environment", "merge", `${runDir} has no ledger. Copy the shard's whole folder.`);
    }
  }
}

function readShardSuite(path: string, folder: string): SuiteResult | null {
  if (!existsSync(path)) throw badInput(`There is no folder ${folder}.`);
  const names = namesIn(path).filter((name) => existsSync(join(path, name, SUITE_FILE)));
  const [suiteId] = names;
  if (suiteId === undefined) return null;
  if (names.length > 1) {
    throw badInput(
      `${folder} holds ${names.length} suites (${names.join(", ")}): expected the --out directory of a single \`run --shard\` command.`,
    );
  }

  const endedAt = suiteTimestamp(suiteId);
  const laterRun = namesIn(path).find((name) => endedAt && isRunId(name) && name.slice(0, endedAt.length) > endedAt);
  if (laterRun !== undefined) {
    throw badInput(`In ${folder}, the run ${laterRun} started after its suite. Give each shard an empty --out folder.`);
  }

  return readSuite(join(path, suiteId, SUITE_FILE));
}
