/** Tests a recovery time objective. */
import { randomInt } from "node:crypto";
import { join, resolve } from "node:path";
import { badInput, plural, PROGRAM, type Outcome } from "../../core/index.ts";
import {
  decideRto,
  renderSizes,
  rtoStatement,
  runsNeeded,
  type RtoClaim,
  type RtoDecision,
  type RtoRun,
  type SizeSample,
} from "../../analysis/rto/index.ts";
import { entriesOf, type Shard } from "../../ledger/index.ts";
import { concessionsOf } from "../../analysis/report/index.ts";
import { timeOneCopy } from "../disks.ts";
import { SEED_COUNT, type RunOptions } from "../options.ts";
import { makeRunFolder, newRunId, SIZES_FOLDER_PREFIX, writeAtomically } from "../results/run-folder.ts";
import { requireEmptyFolder } from "../results/shard.ts";
import { rtoRunOf, saveRtoShard, saveRtoStatement, type RtoResult } from "../results/stored-rto.ts";
import { assertLedgerUnchanged } from "../results/stored-run.ts";
import { hasEarlierAttempt } from "../suite/run-with-retries.ts";
import { findStart } from "../suite/start.ts";
import type { RunSpec } from "../supervisor/run-once.ts";
import { defaultJobs } from "./default-jobs.ts";
import { selectOneDrill, Series } from "./series.ts";
import type { Caller } from "../session.ts";

export interface RtoOptions extends RunOptions {
  /** In milliseconds. */
  readonly objective: number;
  readonly percentile: number;
  readonly runs?: number;
  /** In gigabytes. */
  readonly sizes?: readonly number[];
}

export interface SizesResult {
  readonly outcome: Outcome;
  /** For the terminal. */
  readonly text: string;
  /** Holds sizes.md and sizes.svg. */
  readonly reportDir: string;
}

/** Repeats the drill until the objective is proven or refuted, and writes a statement. A shard leaves that to `merge`. */
export async function testRto(name: string, options: RtoOptions, caller: Caller): Promise<RtoResult> {
  const { cwd } = caller;
  const { resume, shard } = options;
  const claim = claimOf(options);
  const drill = await selectOneDrill(name, options, cwd);

  const { journal, origin, seed } = await findStart([drill], options, cwd);
  const jobs = Math.min(options.jobs ?? defaultJobs(drill, options), quotaOf(claim, shard));
  await using series = new Series({ ...options, jobs }, caller, journal);
  const { out } = series.options;

  if (shard === undefined || origin === undefined) {
    const runs = await runUntilDecided(series, { drill, seed }, claim);
    for (const { result } of runs) await assertLedgerUnchanged(join(out, result.runId));
    return saveRtoStatement(rtoStatement(runs, claim), { cwd, out });
  }

  if (!resume) requireEmptyFolder(out);
  saveRtoShard(out, { origin, claim, shard, runIds: null });

  const runs = await runUntilDecided(series, { drill, seed }, claim);
  const runIds = runs.flatMap(({ header, result }) => [...(header.earlierAttempts ?? []), result.runId]);
  saveRtoShard(out, { origin, claim, shard, runIds });

  const summary = `Shard ${shard.index}/${shard.of} has finished after ${plural(runIds.length, "run")}.`;
  const nextStep = `For the verdict and the statement, merge all shards: ${PROGRAM} merge DIRECTORY... --out reports`;
  return { outcome: "passed", text: `${summary}\n${nextStep}\n` };
}

function claimOf(options: RtoOptions): RtoClaim {
  const { objective: objectiveMs, percentile, shard } = options;
  const fewestRuns = runsNeeded(percentile);
  const runs = options.runs ?? fewestRuns;
  if (runs < fewestRuns) {
    throw badInput(
      `--runs ${runs} is too few for --percentile ${percentile}. Use at least ${fewestRuns} runs, or a lower --percentile.`,
    );
  }

  if (shard !== undefined && shard.of > runs) {
    throw badInput(`--shard ${shard.index}/${shard.of}: ${runs} runs are planned. Use at most one shard per run.`);
  }

  return { objectiveMs, percentile, runs };
}

const ONLY_SHARD: Shard = { index: 1, of: 1 };

/** A shard's share of the planned runs. */
function quotaOf({ runs }: RtoClaim, { index, of: shardCount }: Shard = ONLY_SHARD): number {
  return Math.ceil((runs - (index - 1)) / shardCount);
}

/**
 * Returns each seed's last attempt. The shards take the seeds in turn, so together they use those of an unsharded test.
 * Each round has only as many runs as the sample still lacks, because the test is valid only for the planned size.
 */
async function runUntilDecided(series: Series, { drill, seed }: RunSpec, claim: RtoClaim): Promise<readonly RtoRun[]> {
  const { shard = ONLY_SHARD } = series.options;
  const quota = quotaOf(claim, shard);
  const runByPosition = new Map<number, RtoRun>();

  function decide(): RtoDecision {
    const results = Array.from(runByPosition.values(), ({ result }) => result);
    return decideRto(results, claim, quota);
  }

  async function runUnlessDecided(position: number): Promise<void> {
    const spec = { drill, seed: (seed + shard.index - 1 + position * shard.of) % SEED_COUNT };
    // Before `--resume`, this run may have been under way beside the deciding one. It still counts.
    if (decide().isFinal && !hasEarlierAttempt(series, spec)) return;

    const run = await series.run(`Run ${position + 1} (${quota} planned)`, spec);
    runByPosition.set(position, rtoRunOf(run));
  }

  while (!decide().isFinal) {
    const sampleSize = runByPosition.size - decide().tally.invalid;
    const positions = Array.from({ length: quota - sampleSize }, (_, index) => runByPosition.size + index);
    await series.runJobs(positions, runUnlessDecided);
  }

  return [...runByPosition].toSorted(([a], [b]) => a - b).map(([, run]) => run);
}

/** Measures recovery time against the size of the data. It passes if every run met the objective. */
export async function measureSizes(name: string, options: RtoOptions, caller: Caller): Promise<SizesResult> {
  const { objective, runs: runsPerSize = 3, seed = randomInt(2 ** 31), sizes = [] } = options;
  const drill = await selectOneDrill(name, options, caller.cwd);

  const out = makeRunFolder(resolve(caller.cwd, options.out), `${SIZES_FOLDER_PREFIX}${newRunId(drill.id)}`).runDir;
  const jobs = Math.min(options.jobs ?? 1, runsPerSize);
  await using series = new Series({ ...options, jobs, out }, caller);
  const samples: SizeSample[] = [];

  // The largest size comes first, so that a disk that is too small is refused at once.
  for (const gigabytes of sizes.toSorted((a, b) => b - a)) {
    const indexes = Array.from({ length: runsPerSize }, (_, index) => index);
    const runs = await series.runJobs(indexes, async (index) => {
      const heading = `${gigabytes} GB, run ${index + 1} of ${runsPerSize}`;
      const spec = { drill, size: gigabytes, seed: (seed + index) % SEED_COUNT };

      const { ledger, result } = await series.run(heading, spec);
      return { result, steps: entriesOf(ledger, "step"), concessions: concessionsOf(ledger, result) };
    });

    samples.push({ gigabytes, runs, copyMs: await timeOneCopy(gigabytes * 1e9) });
  }

  const { markdown, outcome, svg, text } = renderSizes(samples, objective, jobs);
  writeAtomically(join(out, "sizes.svg"), svg);
  writeAtomically(join(out, "sizes.md"), `${markdown}\n![Recovery time against the size of the data](sizes.svg)\n`);
  return { outcome, text, reportDir: out };
}
