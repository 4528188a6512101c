/** Tests a recovery time objective. */
import { randomInt } from "node:crypto";
import { join, resolve } from "node:path";
import { badInput, type Outcome } from "../../core/index.ts";
import { decideRto, renderRtoPage, renderSizes, runsNeeded, type SizeSample } from "../../history/index.ts";
import type { DrillResult } from "../../judge/index.ts";
import { entriesOf } from "../../ledger/index.ts";
import { timeOneCopy } from "../disks.ts";
import type { RunOptions } from "../request.ts";
import { makeRunFolder, newRunId, writeAtomically } from "../results/run-folder.ts";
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

export interface RtoResult {
  readonly decision: ReturnType<typeof decideRto>;
  readonly statementFile: string;
}

export interface SizesResult {
  readonly outcome: Outcome;
  /** For the terminal. */
  readonly text: string;
  /** Holds sizes.md and sizes.svg. */
  readonly reportDir: string;
}

/** Repeats the drill until the objective is proven or refuted, and writes a statement. */
export async function testRto(name: string, options: RtoOptions, caller: Caller): Promise<RtoResult> {
  const { objective: objectiveMs, percentile, seed = randomInt(2 ** 31) } = options;
  const fewestRuns = runsNeeded(percentile);
  const runs = options.runs ?? fewestRuns;
  if (runs < fewestRuns) {
    throw badInput(
      `--runs ${runs} cannot prove percentile ${percentile}. It takes ${fewestRuns}, or a lower --percentile.`,
    );
  }

  const drill = await selectOneDrill(name, options, caller.cwd);
  await using series = new Series(options, caller);
  const results: DrillResult[] = [];

  for (;;) {
    const heading = `Run ${results.length + 1}; ${runs} valid ones are planned.`;
    const { ledger, result } = await series.run(heading, { drill, seed: seed + results.length });
    results.push(result);

    const decision = decideRto(results, { objectiveMs, percentile, runs });
    if (!decision.isFinal) continue;

    const { runDir } = makeRunFolder(series.options.out, `rto-${result.runId}`);
    const statementFile = join(runDir, "statement.html");
    writeAtomically(statementFile, renderRtoPage(decision, results[0] ?? result, result, ledger.header));
    return { decision, statementFile };
  }
}

/** Measures recovery time against the size of the data. It passes if every run met the objective. */
export async function measureSizes(name: string, options: RtoOptions, caller: Caller): Promise<SizesResult> {
  const { objective, runs: runsPerSize = 3, seed = randomInt(2 ** 31), sizes = [] } = options;
  const drill = await selectOneDrill(name, options, caller.cwd);

  // These runs go into a subfolder, so that `history` does not take them for a slower recovery.
  const out = makeRunFolder(resolve(caller.cwd, options.out), `sizes-${newRunId(drill.id)}`).runDir;
  await using series = new Series({ ...options, out }, caller);
  const samples: SizeSample[] = [];

  // The largest size comes first, so that a disk that is too small is refused at once.
  for (const gigabytes of sizes.toSorted((a, b) => b - a)) {
    const runs: SizeSample["runs"][number][] = [];
    for (let index = 0; index < runsPerSize; index++) {
      const heading = `${gigabytes} GB, run ${index + 1} of ${runsPerSize}`;
      const { ledger, result } = await series.run(heading, { drill, gigabytes, seed: seed + index });
      runs.push({ result, steps: entriesOf(ledger, "step") });
    }

    samples.push({ gigabytes, runs, copyMs: await timeOneCopy(gigabytes * 1e9) });
  }

  const { markdown, outcome, svg, text } = renderSizes(samples, objective);
  writeAtomically(join(out, "sizes.svg"), svg);
  writeAtomically(join(out, "sizes.md"), `${markdown}\n![Recovery time against the size of the data](sizes.svg)\n`);
  return { outcome, text, reportDir: out };
}
