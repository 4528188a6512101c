/** Compares the etcd tutorial's drill, and an RTO statement for it, with 0.8.0. */
import { globSync, readFileSync } from "node:fs";
import { join, resolve } from "node:path";
import { figuresOf, parseResult } from "../../harness/analysis/judge/index.ts";
import { measureRounds, median, resultRow } from "./figures.ts";
import { createTutorialProject, THIS_CLONE, type RunInProject } from "./tutorial-project.ts";

/** A statement about such a share of recoveries needs all its runs, so it cannot end early. */
const STATEMENT = { runs: 20, percentile: 86 };
/** 0.8.0 runs one drill at a time, so a few runs give its time for twenty. */
const BASELINE_STATEMENT = { runs: 5, percentile: 50 };

/** Runs the two versions in turn. @param baseline the path of an installed clone of 0.8.0. */
export async function benchTutorial(baseline: string, folder: string, rounds: number): Promise<readonly string[]> {
  const { runNew, runOld } = await createProjects(baseline, folder);

  const figures = await measureRounds(rounds, async (seed) => {
    const before = await runOld("run", "restore", `--seed=${seed}`);
    const after = await runNew("run", "restore", `--seed=${seed}`);

    return {
      seconds: after.seconds,
      cpuSeconds: after.cpuSeconds,
      ratio: after.seconds / before.seconds,
      cpuRatio: after.cpuSeconds / before.cpuSeconds,
    };
  });

  return [
    resultRow("the tutorial's drill", figures.seconds, "s"),
    resultRow("the same / 0.8.0", figures.ratio, "times", { atMost: 0.8 }),
    resultRow("its CPU time, for all processes", figures.cpuSeconds, "s"),
    resultRow("the same / 0.8.0", figures.cpuRatio, "times", { atMost: 0.6 }),
  ];
}

/** Makes one statement with each version. Each has many runs, so there are no further rounds. */
export async function benchRto(baseline: string, folder: string): Promise<readonly string[]> {
  const { runNew, runOld } = await createProjects(baseline, folder);

  const before = await runOld(...rtoArgumentsOf(BASELINE_STATEMENT));
  const after = await runNew(...rtoArgumentsOf(STATEMENT), "--jobs=2");

  const baselineSeconds = (before.seconds * STATEMENT.runs) / BASELINE_STATEMENT.runs;
  const recoveryRatio = medianRecoveryMsIn(join(folder, "after")) / medianRecoveryMsIn(join(folder, "before"));
  const scaling = `scaled from ${BASELINE_STATEMENT.runs} runs of 0.8.0`;

  return [
    resultRow(`\`rto --jobs 2\` with ${STATEMENT.runs} runs`, [after.seconds], "s"),
    resultRow("the same / 0.8.0", [after.seconds / baselineSeconds], "times", { atMost: 0.45 }, scaling),
    resultRow("median recovery time / 0.8.0", [recoveryRatio], "times", { atMost: 1.1 }),
  ];
}

function rtoArgumentsOf({ percentile, runs }: typeof STATEMENT): readonly string[] {
  return ["rto", "restore", `--runs=${runs}`, `--percentile=${percentile}`, "--objective=2m", "--seed=1"];
}

async function createProjects(baseline: string, folder: string): Promise<Record<"runNew" | "runOld", RunInProject>> {
  return {
    runOld: await createTutorialProject(resolve(baseline), join(folder, "before")),
    runNew: await createTutorialProject(THIS_CLONE, join(folder, "after")),
  };
}

function medianRecoveryMsIn(project: string): number {
  const results = globSync(join(project, "reports/**/result.json")).map((file) =>
    parseResult(readFileSync(file, "utf8")),
  );
  const recoveries = results.map((result) => figuresOf(result).recovery);

  return median(recoveries.map((recovery) => (recovery.state === "recovered" ? recovery.timeMs.high : Infinity)));
}
