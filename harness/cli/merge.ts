/** `merge`: combines the shards of one command into one verdict. */
import { cpSync, existsSync, readdirSync } from "node:fs";
import { join, resolve } from "node:path";
import { badInput, DrillError, exitCodeOf } from "../core/index.ts";
import { judgeSuite, unstartedRun, type RunRecord, type SuiteResult } from "../judge/index.ts";
import { isInShard, resolveLedgerFile } from "../ledger/index.ts";
import { pastRuns } from "../runner/past-runs.ts";
import {
  isRunId,
  LEDGER_FILE,
  makeRunFolder,
  namesIn,
  newSuiteId,
  SUITE_FILE,
  suiteTimestamp,
} from "../runner/run-folder.ts";
import { assertLedgerUnchanged, printAndWriteSuite, readSuite } from "../runner/stored-run.ts";
import type { Terminal } from "./terminal.ts";

/** Less than a day, so that last night's shard cannot stand in for one that never started. */
const ONE_NIGHT_MS = 18 * 3_600_000;

/**
 * Copies the runs of all folders into `out` and judges them together. A shard that died has a folder without a suite.
 * @returns the exit code of the verdict, which is no pass if a shard died or is missing.
 * @throws DrillError `usage` unless each folder has one shard of the same command and night; `environment` if a ledger was modified
 * or is missing. Nothing is written then.
 */
export async function merge(
  { folders, out }: { readonly folders: readonly string[]; readonly out: string },
  terminal: Terminal,
): Promise<number> {
  const shards = folders.map((folder) => {
    const path = resolve(terminal.cwd, folder);
    return { path, suite: readShardSuite(path, folder) };
  });
  const suites = shards.flatMap(({ suite }) => suite ?? []);
  // A shard whose first drill failed knows no places to interrupt.
  const [first] = suites.toSorted((a, b) => (b.request.interruptions?.of ?? 0) - (a.request.interruptions?.of ?? 0));
  if (first === undefined) throw badInput(`No shard has finished: there is no suite in ${folders.join(", ")}.`);
  const requests = new Set(
    suites.map(({ request }) =>
      JSON.stringify({ ...request, shard: request.shard?.of, interruptions: request.interruptions && true }),
    ),
  );
  const indexes = new Set(suites.map(({ request }) => request.shard?.index));
  if (requests.size > 1 || indexes.size < suites.length || shards.length > (first.request.shard?.of ?? 1))
    throw badInput(
      "These are not the shards of one command: expected the same drills and options, and each shard once.",
    );
  const starts = suites.map(({ startedAt }) => startedAt).sort();
  if (Date.parse(starts.at(-1) ?? "") - Date.parse(starts[0] ?? "") > ONE_NIGHT_MS)
    throw badInput(`These are not the shards of one night: they started at ${starts.join(", ")}. Run them all again.`);
  for (const { path } of shards) for (const name of readdirSync(path)) await assertLedgerUnchanged(join(path, name));
  // What a shard finished before it died still counts, so that its death cannot hide a failure.
  const runs = shards.flatMap(({ path, suite }) => {
    const finished: readonly RunRecord[] = suite?.drills.flatMap((drill) => drill.runs) ?? pastRuns(path);
    assertPassesHaveLedgers(path, finished);
    return finished;
  });
  const outDir = resolve(terminal.cwd, out);
  for (const { path } of shards) if (path !== outDir) copyRuns(path, outDir);
  const interrupted = suites.some((part) => part.interrupted);
  const about = { ...first, suiteId: newSuiteId(), interrupted, request: { ...first.request, shard: null } };
  const suite = judgeSuite(about, [...runs, ...runsOfLostShards(first, suites)]);
  await printAndWriteSuite(
    suite,
    outDir,
    terminal.stdout,
    terminal,
    suites.map(({ suiteId }) => suiteId),
  );
  return exitCodeOf(suite.outcome);
}

/** For each drill of a shard that has not finished, an inconclusive run that names the shard. */
function runsOfLostShards({ request, startedAt }: SuiteResult, suites: readonly SuiteResult[]): readonly RunRecord[] {
  const of = request.shard?.of ?? 0;
  return Array.from({ length: of }, (_, at) => ({ index: at + 1, of })).flatMap((shard) => {
    const suite = suites.find((one) => one.request.shard?.index === shard.index);
    if (suite?.interrupted === false) return [];
    const reason = `Shard ${shard.index}/${of} ${suite ? "was interrupted" : "died or never started"}. See its log.`;
    const run = { control: "none", outcome: "inconclusive", seed: null, startedAt } as const;
    const versions = request.versions.length === 0 ? [null] : request.versions;
    return request.drills
      .filter((_, index) => isInShard(index, shard))
      .flatMap((drillId) => versions.map((version) => unstartedRun({ ...run, drillId, version }, reason)));
  });
}

function assertPassesHaveLedgers(path: string, runs: readonly RunRecord[]): void {
  for (const { outcome, runId } of runs) {
    const runDir = join(path, runId ?? "");
    if (outcome === "passed" && !existsSync(resolveLedgerFile(join(runDir, LEDGER_FILE))))
      throw new DrillError("environment", "merge", `${runDir} has no ledger. Copy the shard's whole folder.`);
  }
}

function readShardSuite(path: string, folder: string): SuiteResult | null {
  if (!existsSync(path)) throw badInput(`There is no folder ${folder}.`);
  const names = namesIn(path).filter((name) => existsSync(join(path, name, SUITE_FILE)));
  const ended = suiteTimestamp(names[0] ?? "");
  const later = namesIn(path).find((name) => ended && isRunId(name) && name.slice(0, ended.length) > ended);
  if (names.length === 1 && later !== undefined)
    throw badInput(`In ${folder}, the run ${later} started after its suite. Give each shard an empty --out folder.`);
  if (names.length <= 1) return names[0] === undefined ? null : readSuite(join(path, names[0], SUITE_FILE));
  throw badInput(
    `${folder} holds ${names.length} suites (${names.join(", ")}): expected the folder that --out of one sharded \`run\` wrote into.`,
  );
}

/** Copies run folders. Their names are unique across shards, so nothing is overwritten. */
function copyRuns(sourceDir: string, targetDir: string): void {
  for (const entry of readdirSync(sourceDir, { withFileTypes: true })) {
    const { name } = entry;
    if (!entry.isDirectory()) continue;
    if (existsSync(join(targetDir, name)))
      throw badInput(`${join(targetDir, name)} already exists: choose another --out.`);
    cpSync(join(sourceDir, name), makeRunFolder(targetDir, name).runDir, { recursive: true });
  }
}
