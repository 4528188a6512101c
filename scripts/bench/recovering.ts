/** The harness's overhead on a recovery: the drill against a bash script that runs the same runbook. */
import { join } from "node:path";
import { execa } from "execa";
import { parseResult } from "../../harness/judge/index.ts";
import { bareCluster } from "./bare-cluster.ts";
import { resultRow, median, sum } from "./figures.ts";

/** A step that takes this much longer than its fastest round is assumed to have waited for an election. */
const ELECTION_MS = 2500;

type StepTimes = Record<string, number>;

/**
 * Runs the bash script and the drill alternately, and sums the median duration of each step. Elections slow a step at
 * random, so each step is compared either in rounds with an election or in rounds without one.
 */
export async function benchRecovery(out: string, rounds: number): Promise<readonly string[]> {
  const bare: StepTimes[] = [];
  const drill: StepTimes[] = [];
  for (let round = 1; round <= rounds; round++) {
    bare.push(withGaps(await bareCluster(join(out, `bare-${round}`))));
    drill.push(withGaps(await timedDrill(out, round)));
    console.log(`round ${round}:`, { bare: bare.at(-1), drill: drill.at(-1) });
  }
  let [drillMs, bareMs] = [0, 0];
  for (const step of Object.keys({ ...drill[0], ...bare[0] })) {
    const sides = [drill, bare].map((side) => side.flatMap((times) => times[step] ?? []));
    const slowFromMs = Math.min(...sides.flat()) + ELECTION_MS;
    const fast = sides.map((side) => side.filter((ms) => ms < slowFromMs));
    const slow = sides.map((side) => side.filter((ms) => ms >= slowFromMs));
    const sampleCount = (both: number[][]): number => Math.min(...both.map(({ length }) => length));
    const [drillTimes = [], bareTimes = []] = sampleCount(slow) > sampleCount(fast) ? slow : fast;
    drillMs += median(drillTimes);
    bareMs += median(bareTimes);
  }
  const note = `${drillMs.toFixed(0)} ms / ${bareMs.toFixed(0)} ms`;
  return [resultRow("recovery in a drill / by a bash script", [drillMs / bareMs], "times", { atMost: 1.02 }, note)];
}

/** Adds the time between the steps as an extra step named `gaps`. */
function withGaps({ total = NaN, ...steps }: StepTimes): StepTimes {
  return { ...steps, gaps: total - sum(Object.values(steps)) };
}

/** Runs the drill and returns the duration of each step. Throws unless the drill passes. */
async function timedDrill(out: string, seed: number): Promise<StepTimes> {
  const args = ["harness/cli/drillbook.js", "run", "etcd-quorum-loss", `--seed=${seed}`, `--out=${out}`, "--json"];
  const { runbook, timeline } = parseResult((await execa(process.execPath, args)).stdout);
  const times: StepTimes = { total: (timeline.runbookEndedAtMs ?? NaN) - (timeline.runbookStartedAtMs ?? NaN) };
  for (const { id, startMs, endMs } of runbook?.steps ?? []) times[id] = (endMs ?? NaN) - (startMs ?? NaN);
  return times;
}
