/** Runs drills directly or in Drillbook's container image. The command line, `runDrill` and Vitest all start here. */
import { resolve } from "node:path";
import { unique } from "../../core/index.ts";
import { scenarioOf, type CatalogueEntry } from "../load/catalogue.ts";
import { Events } from "../events.ts";
import { readScenarios, type DrillSummary } from "../load/read-scenarios.ts";
import type { RunOptions } from "../options.ts";
import type { SuiteRun } from "../suite/run-suite.ts";
import { chooseExecutionMode, type Needs } from "./execution-mode.ts";
import { imageMode } from "./consent.ts";
import { runTask, type TaskJob, type TaskCaller } from "./run-task.ts";
import type { RequestOf, ResultOf, TaskName } from "./tasks.ts";

/** Root beside a Docker engine, with Go and gcc. */
const HIGHEST_NEEDS: Needs = { needsContainers: true, programs: ["kine-dqlite"] };

/** If one of the drills needs the image, they all run there. */
export async function runDrills(
  drills: readonly CatalogueEntry[],
  options: RunOptions,
  caller: TaskCaller,
): Promise<SuiteRun> {
  const events = new Events(caller.reporters);
  const inputs = await inputsOf(async () => summariesOf(drills), options, caller.cwd);

  const suiteRun = await runTask({ task: "run", request: { drills, options }, ...inputs }, caller, events);
  return { ...suiteRun, reporterErrors: [...suiteRun.reporterErrors, ...events.reporterErrors] };
}

export async function runComparison(request: RequestOf<"compare">, caller: TaskCaller): Promise<ResultOf<"compare">> {
  const inputs = await inputsOf(async () => [request.drill], request.options, caller.cwd);
  return runTask({ task: "compare", request, ...inputs }, caller);
}

/** For the tasks that repeat one drill. */
export async function runSeries<Name extends "rto" | "sizes">(
  task: Name,
  request: RequestOf<Name>,
  caller: TaskCaller,
): Promise<ResultOf<Name>> {
  const { drill, options } = request;
  const { selectOneDrill } = await import("../series/series.ts");

  const load = async () => [await selectOneDrill(drill, options, caller.cwd)];
  return runTask({ task, request, ...(await inputsOf(load, options, caller.cwd)) }, caller);
}

async function inputsOf(
  loadDrills: () => Promise<readonly DrillSummary[]>,
  { data, image, load, out, runbook, substrate, with: { base, snap } = {} }: RunOptions,
  cwd: string,
): Promise<Omit<TaskJob<TaskName>, "task" | "request">> {
  const mode = imageMode(image);
  if (mode === "never") return { image: false, needs: {} };

  // Loading the drills takes half a second, so find out first whether their needs matter.
  const executionMode = mode === "always" ? undefined : await chooseExecutionMode(HIGHEST_NEEDS);
  // Without Docker, only an ordinary user needs other advice than the runner's, which is to become root.
  if (executionMode?.kind === "neither" && process.getuid?.() === 0) return { image, needs: {} };

  const drills = await loadDrills();
  const packages = substrate === "docker" ? [] : unique(drills.flatMap((drill) => drill.packages ?? []));
  if (executionMode?.kind === "direct" && packages.length === 0) return { image: false, needs: {} };

  const paths = [data, load, snap, base, ...drills.flatMap(({ file, files = [] }) => [file, ...files])];
  if (runbook !== undefined) {
    const { filesOfRunbook } = await import("../load/drill-inputs.ts");
    paths.push(...filesOfRunbook(resolve(cwd, runbook)));
  }

  return {
    image,
    outDir: resolve(cwd, out),
    paths: paths.filter((path) => path !== undefined).map((path) => resolve(cwd, path)),
    needs: {
      needsContainers: substrate === "docker",
      capabilities: unique(drills.flatMap(({ needs = [] }) => needs)),
      programs: unique(drills.flatMap(({ programs = [] }) => programs)),
      packages,
    },
  };
}

async function summariesOf(drills: readonly CatalogueEntry[]): Promise<readonly DrillSummary[]> {
  const scenarioByFile = new Map(drills.map(({ file, id }) => [file, { file, id: scenarioOf(id) }]));
  const summaries = await readScenarios([...scenarioByFile.values()]);

  const ids = new Set(drills.map(({ id }) => id));
  return summaries.filter(({ id, loadError }) => ids.has(id) || ids.has(scenarioOf(id)) || loadError !== undefined);
}
