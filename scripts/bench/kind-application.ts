/** Measures how long an application's drill on kind takes outside its runbook, against 0.8.0. */
import { join, resolve } from "node:path";
import { execa } from "execa";
import { entriesOf, readLedger } from "../../harness/ledger/index.ts";
import { measureRounds, resultRow } from "./figures.ts";
import { THIS_CLONE } from "./tutorial-project.ts";

const DRILL = "kubeadm-postgres.volume-lost";
/** The aim, as a share of the time that 0.8.0 takes. */
const MAX_RATIO = 0.75;

/**
 * Runs the drill in both clones in turn, because two clusters at once would overload two cores.
 * @param baseline the path of an installed clone of 0.8.0.
 */
export async function benchKindApplication(
  baseline: string,
  folder: string,
  rounds: number,
): Promise<readonly string[]> {
  const figures = await measureRounds(rounds, async (seed) => {
    const before = await secondsOutsideRunbook(resolve(baseline), join(folder, "before"), seed);
    const after = await secondsOutsideRunbook(THIS_CLONE, join(folder, "after"), seed);
    return { before, after, ratio: after / before };
  });

  return [
    resultRow("time outside the runbook in 0.8.0", figures.before, "s"),
    resultRow("time outside the runbook now", figures.after, "s"),
    resultRow("now / 0.8.0", figures.ratio, "times", { atMost: MAX_RATIO }),
  ];
}

/** The time from the command's start to its exit, less the runbook's. Throws unless the drill passes. */
async function secondsOutsideRunbook(clone: string, reports: string, seed: number): Promise<number> {
  const flags = ["--with=kubernetes=1.34", `--seed=${seed}`, `--out=${reports}`, "--json"];
  const args = ["harness/cli/drillbook.js", "run", DRILL, ...flags];
  const { durationMs, stdout } = await execa(process.execPath, args, { cwd: clone });

  const { runId } = JSON.parse(stdout) as { runId: string };
  const ledger = await readLedger(join(reports, runId, "ledger.ndjson"));
  const [start, end] = entriesOf(ledger, "runbook").filter(({ part }) => part === "recovery");
  if (start === undefined || end === undefined) throw new Error(`the runbook of ${runId} did not finish`);

  const runbookMs = end.atMs - start.atMs;
  return (durationMs - runbookMs) / 1000;
}
