/** The public `runDrill`: checks its options and calls the runner. */
import { z } from "zod";
import { badInput, parseInput, type OptionSchemas, type Outcome } from "./core/index.ts";
import { runDrills } from "./runner/in-container/run-drills.ts";
import type { DrillResult } from "./analysis/judge/index.ts";
import { drillsToRun } from "./runner/load/drills-to-run.ts";
import { checkReporter } from "./runner/load/load-reporters.ts";
import type { Reporter } from "./runner/reporter.ts";
import { MAX_RETRIES } from "./runner/options.ts";

/** The options of `runDrill`. They mean the same as the flags of `drillbook run`. */
export interface RunDrillOptions {
  /** Stops the drill gracefully. The result is then `interrupted`. */
  readonly signal?: AbortSignal;
  /** From 0 to 2^32 - 1. Default: random. */
  readonly seed?: number;
  /** The directory for the reports. Default: `reports`. */
  readonly out?: string;
  /** The path of a runbook to follow instead of the drill's own. */
  readonly runbook?: string;
  /** The workload's writes per second. Default: the drill's own. */
  readonly rate?: number;
  /** Versions of programs, e.g. `{ etcd: "3.5.21" }`. */
  readonly with?: Readonly<Record<string, string>>;
  /** Whether to run the drill's control experiments, too. Default: false. */
  readonly controls?: boolean;
  /** How many times to retry if the run lacked evidence, as on a busy host, or Drillbook itself failed. Default: 0. */
  readonly retries?: number;
  /** Whether the result can be `passed` although this host had to skip some drills. Default: false. */
  readonly allowSkips?: boolean;
  /** Whether to store all output of the steps, even if they get secrets from outside the repository. Default: false. */
  readonly showData?: boolean;
  /** Receive the progress and the verdicts. Default: none, so nothing is printed. */
  readonly reporters?: readonly Reporter[];
}

/** What `runDrill` returns. */
export interface RunDrillResult {
  /** The outcome of all runs together. `skipped` if the host can run none of them. */
  readonly outcome: Outcome | "skipped";
  /** The verdict, as the terminal shows it. */
  readonly verdict: string;
  /** The runs that started: one, or more for several cases, a corrected runbook, controls or retries. */
  readonly runs: readonly { readonly result: DrillResult; readonly reportDir: string }[];
  /** Errors from your reporters. They do not affect the outcome. */
  readonly reporterErrors: readonly string[];
}

const OPTIONS_SCHEMA = z
  .strictObject({
    signal: z.instanceof(AbortSignal),
    seed: z.uint32(),
    out: z.string(),
    runbook: z.string(),
    rate: z.int().min(1).max(5000),
    with: z.record(z.string(), z.string()),
    controls: z.boolean(),
    retries: z.int().min(0).max(MAX_RETRIES),
    allowSkips: z.boolean(),
    showData: z.boolean(),
    reporters: z.array(z.custom<Reporter>()),
  } satisfies OptionSchemas<RunDrillOptions>)
  .partial();

export async function runFromCode(name: string, options: RunDrillOptions): Promise<RunDrillResult> {
  parseInput("runDrill", OPTIONS_SCHEMA, options);
  const neverAborted = new AbortController().signal;
  const { out = "reports", reporters = [], signal = neverAborted, ...otherOptions } = options;
  for (const [index, reporter] of reporters.entries()) {
    checkReporter(reporter, `runDrill: reporters.${index}`);
  }

  const cwd = process.cwd();
  const runOptions = { ...otherOptions, out };
  const drills = await drillsToRun([name], runOptions, cwd);
  const interrupts = { graceful: signal, forced: neverAborted };
  const { reporterErrors, summary } = await runDrills(drills, runOptions, { cwd, reporters, interrupts });

  const { outcome, verdict } = summary;
  if (outcome === "refused") throw badInput(verdict);

  const runs = summary.runs.map(({ reportDir, result }) => ({ result, reportDir }));
  return { outcome, verdict, runs, reporterErrors };
}
