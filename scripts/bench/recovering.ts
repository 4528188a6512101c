/** Measures the harness's overhead on a recovery, by timing a drill and a bash script that run the same runbook. */
import { join } from "node:path";
import { execa } from "execa";
import { parseResult } from "../../harness/analysis/judge/index.ts";
import { readLedger } from "../../harness/ledger/index.ts";
import { timeRecoveryInBash } from "./bare-cluster.ts";
import { resultRow, median, sum } from "./figures.ts";
import { startupOf, startupRows, type Startup } from "./starting.ts";

/** A step that takes this much longer than its fastest round is assumed to have waited for an election. */
const MIN_ELECTION_DELAY_MS = 2500;

const RUNBOOK = "scenarios/etcd/quorum-loss/runbook.md";

type StepTimes = Record<string, number>;

/**
 * Runs a runbook alternately in plain bash and in a drill, and sums each step's median time. Elections slow a step at
 * random, so each step is compared either in rounds with an election or in rounds without one.
 */
export async function benchRecovery(outDir: string, rounds: number): Promise<readonly string[]> {
  const bashRounds: StepTimes[] = [];
  const drillRounds: StepTimes[] = [];
  const startups: Startup[] = [];

  for (let round = 1; round <= rounds; round++) {
    bashRounds.push(withTimeBetweenSteps(await timeRecoveryInBash(join(outDir, `bare-${round}`), RUNBOOK)));

    const { msByStep, startup } = await timeDrill(outDir, round);
    drillRounds.push(withTimeBetweenSteps(msByStep));
    startups.push(startup);
    console.log(`round ${round}:`, { bare: bashRounds.at(-1), drill: drillRounds.at(-1) });
  }

  let drillMs = 0;
  let bareMs = 0;

  for (const step of Object.keys({ ...drillRounds[0], ...bashRounds[0] })) {
    const timesOf = (samples: readonly StepTimes[]): number[] => samples.flatMap((msByStep) => msByStep[step] ?? []);
    const { drill, bare } = comparableTimes({ drill: timesOf(drillRounds), bare: timesOf(bashRounds) });
    drillMs += median(drill);
    bareMs += median(bare);
  }

  const gapsMs = drillRounds.map(({ gaps = NaN }) => gaps);
  const note = `${drillMs.toFixed(0)} ms / ${bareMs.toFixed(0)} ms`;
  return [
    resultRow("recovery in a drill / by a bash script", [drillMs / bareMs], "times", { atMost: 1.05 }, note),
    resultRow("time between the steps of the drill", gapsMs, "ms"),
    ...startupRows(startups),
  ];
}

/** One step's durations in each round, in milliseconds. */
interface Samples {
  readonly drill: readonly number[];
  readonly bare: readonly number[];
}

/** Keeps the rounds with an election or those without one, whichever leaves more to compare. */
function comparableTimes({ drill, bare }: Samples): Samples {
  const cutoffMs = Math.min(...drill, ...bare) + MIN_ELECTION_DELAY_MS;
  const select = (keep: (ms: number) => boolean): Samples => ({ drill: drill.filter(keep), bare: bare.filter(keep) });
  const withElection = select((ms) => ms >= cutoffMs);
  const withoutElection = select((ms) => ms < cutoffMs);

  const sizeOf = (samples: Samples): number => Math.min(samples.drill.length, samples.bare.length);
  return sizeOf(withElection) > sizeOf(withoutElection) ? withElection : withoutElection;
}

/** Adds the time between the steps as an extra step named `gaps`. */
function withTimeBetweenSteps({ total = NaN, ...steps }: StepTimes): StepTimes {
  return { ...steps, gaps: total - sum(Object.values(steps)) };
}

/** Runs the etcd-quorum-loss drill and times its startup and each runbook step. Throws unless the drill passes. */
async function timeDrill(outDir: string, seed: number): Promise<{ msByStep: StepTimes; startup: Startup }> {
  const args = ["harness/cli/drillbook.js", "run", "etcd-quorum-loss", `--seed=${seed}`, `--out=${outDir}`, "--json"];
  const launchedAtMs = Date.now();
  const { stdout } = await execa(process.execPath, args);
  const { runbook, runId, timeline } = parseResult(stdout);

  const msByStep: StepTimes = { total: (timeline.runbookEndedAtMs ?? NaN) - (timeline.runbookStartedAtMs ?? NaN) };
  for (const { line, startMs, endMs } of runbook?.steps ?? []) {
    msByStep[`line-${line}`] = (msByStep[`line-${line}`] ?? 0) + (endMs ?? NaN) - (startMs ?? NaN);
  }

  const ledger = await readLedger(join(outDir, runId, "ledger.ndjson"));
  return { msByStep, startup: startupOf(ledger, launchedAtMs) };
}
