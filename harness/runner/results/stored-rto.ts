/** Writes the RTO statement from stored runs, which may come from several shards. */
import { existsSync, readFileSync } from "node:fs";
import { join, resolve } from "node:path";
import { z } from "zod";
import {
  badInput,
  DrillError,
  namesIn,
  pathForDisplay,
  printableLines,
  tryOr,
  unique,
  type Outcome,
} from "../../core/index.ts";
import {
  renderRtoPage,
  renderRtoText,
  rtoStatement,
  type RtoRun,
  type RtoStatement,
} from "../../analysis/rto/index.ts";
import { SHARD_ORIGIN, UNCHECKED_COMMIT } from "../../analysis/judge/index.ts";
import { concessionsOf, runReport } from "../../analysis/report/index.ts";
import { isRunId, makeRunFolder, writeAtomically } from "./run-folder.ts";
import { copyRuns, requireSameOrigin } from "./shard.ts";
import { judgeStoredRun, type JudgedRun } from "./stored-run.ts";

const SHARD_FILE = "rto-shard.json";

const RTO_SHARD = z.strictObject({
  origin: SHARD_ORIGIN,
  claim: z.strictObject({ objectiveMs: z.number(), percentile: z.number(), runs: z.int() }),
  shard: z.strictObject({ index: z.int(), of: z.int() }),
  /** Null until the shard has finished. */
  runIds: z.array(z.string().refine(isRunId)).nullable(),
});
type RtoShard = z.infer<typeof RTO_SHARD>;

interface StoredShard extends RtoShard {
  readonly path: string;
}

export interface RtoResult {
  /** For one shard, `passed` only means that it has finished. */
  readonly outcome: Outcome;
  /** For the terminal. */
  readonly text: string;
}

interface Destination {
  readonly cwd: string;
  readonly out: string;
}

export function saveRtoShard(outDir: string, shard: RtoShard): void {
  writeAtomically(join(outDir, SHARD_FILE), `${JSON.stringify(shard, null, 2)}\n`);
}

export function isRtoShard(folder: string): boolean {
  return existsSync(join(folder, SHARD_FILE));
}

/** Keeps only a summary of the ledger, since ledgers are large. */
export function rtoRunOf({ ledger, result }: JudgedRun): RtoRun {
  const caveats = runReport(ledger, result).caveats.map(({ label, value }) => [label, value] as const);
  return { header: ledger.header, result, caveats, concessions: concessionsOf(ledger, result) };
}

/** @throws DrillError if a ledger is missing or was changed. */
async function readRtoRuns(outDir: string, runIds: readonly string[]): Promise<readonly RtoRun[]> {
  const runs: RtoRun[] = [];

  for (const runId of runIds) {
    const runDir = join(outDir, runId);
    const run = rtoRunOf(await judgeStoredRun(runDir));
    const { result } = run;
    if (result.runId !== runId) {
      throw new DrillError("environment", "judge", `${runDir} holds the ledger of another run, ${result.runId}.`);
    }

    runs.push(run);
  }

  return runs;
}

/** The folders of the runs must be in `out`, because the statement links to them. */
export function saveRtoStatement(statement: RtoStatement, { cwd, out }: Destination): RtoResult {
  const { runDir } = makeRunFolder(resolve(cwd, out), `rto-${statement.runs.at(-1)?.result.runId}`);
  const file = join(runDir, "statement.html");
  writeAtomically(file, renderRtoPage(statement));

  return { outcome: statement.outcome, text: printableLines(renderRtoText(statement, pathForDisplay(file, cwd))) };
}

/**
 * Copies the runs of all shards into `out`, and writes the statement. Writes nothing while a shard is missing.
 * @throws DrillError `usage` unless the folders hold shards of the same command, each once.
 */
export async function mergeRtoShards(folders: readonly string[], { cwd, out }: Destination): Promise<RtoResult> {
  const shards = folders.flatMap((folder) => readShard(resolve(cwd, folder)) ?? []);
  const [firstShard] = shards;
  const indexes = unique(shards.map(({ shard }) => shard.index));
  if (firstShard === undefined || indexes.length < shards.length) {
    throw badInput("These shards cannot be merged. Each shard may appear only once.");
  }
  requireSameOrigin(shards.map(({ origin }) => origin));

  const missingShards = describeMissingShards(shards, firstShard.shard.of);
  if (missingShards.length > 0) {
    const lines = ["INCONCLUSIVE  There is no RTO statement until every shard has finished.", ...missingShards];
    return { outcome: "inconclusive", text: `${lines.join("\n  ")}\n` };
  }

  const runs: RtoRun[] = [];
  for (const { path, runIds } of shards) runs.push(...(await readRtoRuns(path, runIds ?? [])));
  assertSameConditions(runs);

  for (const { path } of shards) copyRuns(path, resolve(cwd, out));

  const statement = rtoStatement(runs, firstShard.claim);
  const warnings = shards.some(({ origin }) => origin.git === null) ? [UNCHECKED_COMMIT] : [];
  return saveRtoStatement({ ...statement, summary: [...statement.summary, ...warnings] }, { cwd, out });
}

/** Returns undefined for the empty folder of a shard that died at once. */
function readShard(path: string): StoredShard | undefined {
  const storedRunIds = namesIn(path).filter(isRunId);
  if (!isRtoShard(path) && storedRunIds.length === 0) return undefined;

  const shard = tryOr(() => RTO_SHARD.parse(JSON.parse(readFileSync(join(path, SHARD_FILE), "utf8"))), undefined);
  if (shard === undefined) throw badInput(`${path} is not a shard of \`rto\`: ${SHARD_FILE} is missing or damaged.`);

  // The statement would hide this run's result.
  const unlistedRunId = storedRunIds.find((runId) => shard.runIds?.includes(runId) === false);
  if (unlistedRunId !== undefined) {
    throw badInput(`The run ${unlistedRunId} does not belong to ${path}. Give each shard an empty --out directory.`);
  }

  return { ...shard, path };
}

function describeMissingShards(shards: readonly RtoShard[], shardCount: number): readonly string[] {
  const finishedShards = shards.filter(({ runIds }) => runIds !== null);
  const finishedIndexes = new Set(finishedShards.map(({ shard }) => shard.index));

  return Array.from({ length: shardCount }, (_, position) => position + 1)
    .filter((index) => !finishedIndexes.has(index))
    .map((index) => `Shard ${index}/${shardCount} did not finish, or never started. See its log.`);
}

/** The same command can still meet other inputs on another host, such as another plan or version of etcd. */
function assertSameConditions(runs: readonly RtoRun[]): void {
  const valuesByCondition = {
    runbooks: runs.map(({ header: { runbook } }) => [runbook?.sha256, runbook?.plan?.sha256]),
    "server versions": runs.map(({ result }) => result.serverVersions ?? []).filter(({ length }) => length > 0),
    machines: runs.map(({ header }) => [header.substrate, header.spec.hasOwnSite]),
  };

  for (const [condition, values] of Object.entries(valuesByCondition)) {
    const distinctValues = unique(values.map((value) => JSON.stringify(value)));
    if (distinctValues.length > 1) {
      throw badInput(`The shards used different ${condition}, so their runs cannot be combined.`);
    }
  }
}
