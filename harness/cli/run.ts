/** `run`: runs the selected drills and returns one exit code. */
import { randomInt } from "node:crypto";
import { statSync } from "node:fs";
import { resolve } from "node:path";
import { badInput, EXIT_USAGE, exitCodeOf } from "../core/index.ts";
import type { HostSupport, SubstrateKind } from "../machine/index.ts";
import { availableDrills, selectDrills, type CatalogueEntry } from "../runner/catalogue.ts";
import { runDrills, type RunSession } from "../runner/each-drill.ts";
import { watchInterrupts, type Interrupts } from "./interrupts.ts";
import type { RunOptions } from "../runner/request.ts";
import { writeText, type Terminal } from "./terminal.ts";

/**
 * Runs the selected drills.
 * @returns the exit code of the worst outcome, which may be an interruption.
 * @throws DrillError `usage` before anything is started.
 */
export async function run(selectors: readonly string[], options: RunOptions, terminal: Terminal): Promise<number> {
  rejectConflictingVersions(options);
  rejectConflictingControls(options);
  const drills = await selectDrillsToRun(selectors, options, terminal);
  rejectEmptyShard(options, drills);
  if (options.runbook !== undefined && drills.length !== 1)
    throw badInput(`--runbook gives the runbook of one drill, and ${drills.length} were asked for.`);
  if (
    options.runbook !== undefined &&
    !statSync(resolve(terminal.cwd, options.runbook), { throwIfNoEntry: false })?.isFile()
  )
    throw badInput(`--runbook ${options.runbook}: there is no such file. Nothing was started.`);
  using session = openSession(options, seedsOf(options), terminal);
  const runAll = options.interrupt ? (await import("../runner/interrupt-runbook.ts")).runInterrupted : runDrills;
  const suite = await runAll(drills, session);
  const runs = suite.drills.flatMap((drill) => drill.runs);
  if (runs.length > 0 && runs.every(({ outcome }) => outcome === "refused")) return EXIT_USAGE;
  // A single run needs no combined report in addition to its own.
  const isSingleRun = runs.length <= 1 && suite.request.drills.length === 1 && options.shard === undefined;
  const { serializeResult } = await import("../judge/index.ts");
  let [jsonOutput = ""] = session.finishedRuns.slice(0, 1).map(({ result }) => serializeResult(result));
  if (!isSingleRun) {
    const { printAndWriteSuite } = await import("../runner/stored-run.ts");
    jsonOutput = await printAndWriteSuite(suite, session.options.out, session.output, terminal);
  }
  if (options.json) await writeText(terminal.stdout, jsonOutput);
  return exitCodeOf(suite.outcome);
}

/** Sets up a `run` command: resolves paths, handles Ctrl-C, and starts checking what the host supports. */
export function openSession(
  flags: RunOptions,
  seeds: readonly number[],
  terminal: Terminal,
  interrupts: Interrupts = watchInterrupts(),
): RunSession & Disposable {
  const toAbsolutePath = (path: string | undefined): string | undefined => path && resolve(terminal.cwd, path);
  const options = {
    ...flags,
    out: resolve(terminal.cwd, flags.out),
    runbook: toAbsolutePath(flags.runbook),
    load: toAbsolutePath(flags.load),
    data: toAbsolutePath(flags.data),
  };
  const supportCache: Partial<Record<SubstrateKind, Promise<HostSupport>>> = {};
  const hostSupport = async (kind: SubstrateKind): Promise<HostSupport> =>
    (supportCache[kind] ??= import("../machine/index.ts").then(async ({ SUBSTRATES }) => SUBSTRATES[kind].find()));
  hostSupport(options.substrate ?? "process").catch(() => {}); // each run reports this error later
  const textStream = options.json ? terminal.stderr : terminal.stdout;
  return {
    options,
    terminal,
    output: textStream,
    seeds,
    hostSupport,
    interrupts,
    finishedRuns: [],
    [Symbol.dispose]: interrupts[Symbol.dispose],
  };
}

const POSSIBLE_SEED_COUNT = 2 ** 32;

/** Returns the seeds to run. With `--repeat` they are consecutive, and wrap to 0 after the largest seed. */
function seedsOf({ repeat = 1, seed = randomInt(POSSIBLE_SEED_COUNT) }: RunOptions): readonly number[] {
  return Array.from({ length: repeat }, (_, index) => (seed + index) % POSSIBLE_SEED_COUNT);
}

/** Selects the drills. To keep startup fast, a single drill is loaded here only if an option requires that. */
async function selectDrillsToRun(
  selectors: readonly string[],
  options: RunOptions,
  { cwd }: Terminal,
): Promise<readonly CatalogueEntry[]> {
  const { interrupt, runbook, shard } = options;
  const canDeferLoadingDrills = (runbook ?? shard ?? interrupt) === undefined;
  return selectDrills(selectors, {
    known: availableDrills(cwd, options.scenariosDir),
    cwd,
    expandCases: !canDeferLoadingDrills,
    loadDrills: async (scenarios) => (await import("../runner/read-scenarios.ts")).readScenarios(scenarios),
  });
}

function rejectEmptyShard({ interrupt, shard }: RunOptions, { length }: readonly CatalogueEntry[]): void {
  if (shard === undefined || interrupt || shard.of <= length) return;
  throw badInput(
    `--shard ${shard.index}/${shard.of}: ${length} drills were asked for, and some of ${shard.of} shards would have none.`,
  );
}

function rejectConflictingVersions({ matrix, with: versions = {} }: RunOptions): void {
  if (matrix === undefined || !Object.hasOwn(versions, matrix.program)) return;
  throw badInput(`--with and --matrix both give versions of ${matrix.program}: leave one of them out.`);
}

function rejectConflictingControls({ controls, keep, load }: RunOptions): void {
  if (controls === true && keep) {
    throw badInput("--keep keeps the cluster of one run. Name one control, such as --controls no-recovery.");
  }
  if (typeof controls === "string" && load !== undefined) {
    throw badInput(`--controls ${controls} runs no k6 script: leave out --load.`);
  }
}
