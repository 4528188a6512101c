/** Measures the harness's overhead on a recovery, by timing a drill and a bash script that run the same runbook. */
import { join } from "node:path";
import { execa } from "execa";
import { parseResult } from "../../harness/judge/index.ts";
import { timeRecoveryInBash } from "./bare-cluster.ts";
import { resultRow, median, sum } from "./figures.ts";

/** A step that takes this much longer than its fastest round is assumed to have waited for an election. */
const MIN_ELECTION_DELAY_MS = 2500;

type StepTimes = Record<string, number>;

/**
 * Runs a runbook alternately in plain bash and in a drill, and sums each step's median time. Elections slow a step at
 * random, so each step is compared either in rounds with an election or in rounds without one.
 */
export async function benchRecovery(outDir: string, rounds: number): Promise<readonly string[]> {
  const bashRounds: StepTimes[] = [];
  const drillRounds: StepTimes[] = [];
  for (let round = 1; round <= rounds; round++) {
    bashRounds.push(withTimeBetweenSteps(await timeRecoveryInBash(join(outDir, `bare-${round}`))));
    drillRounds.push(withTimeBetweenSteps(await timeDrillSteps(outDir, round)));
    console.log(`round ${round}:`, { bare: bashRounds.at(-1), drill: drillRounds.at(-1) });
  }
  let [drillMs, bareMs] = [0, 0];
  for (const step of Object.keys({ ...drillRounds[0], ...bashRounds[0] })) {
    const drillAndBareTimes = [drillRounds, bashRounds].map((samples) =>
      samples.flatMap((msByStep) => msByStep[step] ?? []),
    );
    const electionCutoffMs = Math.min(...drillAndBareTimes.flat()) + MIN_ELECTION_DELAY_MS;
    const timesWithoutElection = drillAndBareTimes.map((samples) => samples.filter((ms) => ms < electionCutoffMs));
    const timesWithElection = drillAndBareTimes.map((samples) => samples.filter((ms) => ms >= electionCutoffMs));
    const smallerSampleSize = (sampleLists: number[][]): number => Math.min(...sampleLists.map(({ length }) => length));
    const [drillTimes = [], bareTimes = []] =
      smallerSampleSize(timesWithElection) > smallerSampleSize(timesWithoutElection)
        ? timesWithElection
        : timesWithoutElection;
    drillMs += median(drillTimes);
    bareMs += median(bareTimes);
  }
  const note = `${drillMs.toFixed(0)} ms / ${bareMs.toFixed(0)} ms`;
  return [resultRow("recovery in a drill / by a bash script", [drillMs / bareMs], "times", { atMost: 1.02 }, note)];
}

/** Adds the time between the steps as an extra step named `gaps`. */
function withTimeBetweenSteps({ total = NaN, ...steps }: StepTimes): StepTimes {
  return { ...steps, gaps: total - sum(Object.values(steps)) };
}

/** Runs the etcd-quorum-loss drill and returns the duration of each runbook step. Throws unless the drill passes. */
async function timeDrillSteps(outDir: string, seed: number): Promise<StepTimes> {
  const args = ["harness/cli/drillbook.js", "run", "etcd-quorum-loss", `--seed=${seed}`, `--out=${outDir}`, "--json"];
  const { runbook, timeline } = parseResult((await execa(process.execPath, args)).stdout);
  const msByStep: StepTimes = { total: (timeline.runbookEndedAtMs ?? NaN) - (timeline.runbookStartedAtMs ?? NaN) };
  for (const { line, startMs, endMs } of runbook?.steps ?? [])
    msByStep[`line-${line}`] = (msByStep[`line-${line}`] ?? 0) + (endMs ?? NaN) - (startMs ?? NaN);
  return msByStep;
}
