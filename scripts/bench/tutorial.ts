/** Compares the etcd tutorial's drill, and an RTO statement for it, with 0.8.0. */
import { globSync, readFileSync } from "node:fs";
import { join, resolve } from "node:path";
import { figuresOf, parseResult } from "../../harness/analysis/judge/index.ts";
import { measureRounds, median, resultRow } from "./figures.ts";
import { createTutorialProject, THIS_CLONE, type RunInProject } from "./tutorial-project.ts";

const RTO_RUNS = 20;
/** A statement about this share of recoveries needs all those runs, so it cannot end early. */
const RTO_PERCENTILE = 86;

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
  const args = ["rto", "restore", `--runs=${RTO_RUNS}`, `--percentile=${RTO_PERCENTILE}`, "--objective=2m", "--seed=1"];

  const before = await runOld(...args);
  const after = await runNew(...args, "--jobs=2");
  const recoveryRatio = medianRecoveryMsIn(join(folder, "after")) / medianRecoveryMsIn(join(folder, "before"));

  return [
    resultRow(`\`rto --jobs 2\` with ${RTO_RUNS} runs`, [after.seconds], "s"),
    resultRow("the same / 0.8.0, which runs one at a time", [after.seconds / before.seconds], "times", {
      atMost: 0.45,
    }),
    resultRow("median recovery time / 0.8.0", [recoveryRatio], "times", { atMost: 1.1 }),
  ];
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
