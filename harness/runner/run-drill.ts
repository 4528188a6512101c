/** Runs a drill from code. */
import { randomInt } from "node:crypto";
import { Writable } from "node:stream";
import { z } from "zod";
import { badInput, parseInput, type OptionSchemas, type Outcome } from "../core/index.ts";
import type { DrillResult } from "../judge/index.ts";
import { renderSuiteVerdict } from "../report/index.ts";
import { availableDrills, selectDrills, type CatalogueEntry } from "./catalogue.ts";
import { runDrills } from "./each-drill.ts";
import { readScenarios } from "./read-scenarios.ts";
import type { RunOptions } from "./request.ts";
import { openSession } from "../cli/run.ts";
import { currentTerminal, printableLines } from "../cli/terminal.ts";

/** The options of `runDrill`. They mean the same as the flags of `drillbook run`. */
export interface RunDrillOptions {
  /** Stops the drill gracefully. The result is then `interrupted`. */
  readonly signal?: AbortSignal;
  /** From 0 to 2^32 - 1. Default: random. */
  readonly seed?: number;
  /** The folder for the reports. Default: `reports`. */
  readonly out?: string;
  /** The path of a runbook to follow instead of the drill's own. */
  readonly runbook?: string;
  /** The workload's writes per second. Default: the drill's own. */
  readonly rate?: number;
  /** Versions of programs, e.g. `{ etcd: "3.5.21" }`. */
  readonly with?: Readonly<Record<string, string>>;
  /** Whether to run the drill's control experiments, too. Default: false. */
  readonly controls?: boolean;
  /** Receives the progress, e.g. `process.stderr.write`. Default: nothing is printed. */
  readonly onOutput?: (text: string) => void;
}

/** What `runDrill` returns. */
export interface RunDrillResult {
  /** `passed` exactly if `drillbook run` would exit with 0. `skipped` if this computer cannot run the drill. */
  readonly outcome: Outcome | "skipped";
  /** The verdict, as the terminal shows it. */
  readonly verdict: string;
  /** The runs that started: one, or more for several cases, a corrected runbook or controls. */
  readonly runs: readonly { readonly result: DrillResult; readonly reportDir: string }[];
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
    onOutput: z.custom((value) => typeof value === "function", "expected a function."),
  } satisfies OptionSchemas<RunDrillOptions>)
  .partial();

export async function runDrill(name: string, options: RunDrillOptions): Promise<RunDrillResult> {
  parseInput("runDrill", OPTIONS_SCHEMA, options);
  const cwd = process.cwd();
  const selection = { known: availableDrills(cwd), cwd, expandCases: true, loadDrills: readScenarios };
  return runEntries(await selectDrills([name], selection), options);
}

/** @throws DrillError `usage` if every drill is refused. */
export async function runEntries(
  drills: readonly CatalogueEntry[],
  {
    onOutput,
    out = "reports",
    seed = randomInt(2 ** 32),
    signal,
    ...options
  }: RunDrillOptions & Pick<RunOptions, "workerModule">,
): Promise<RunDrillResult> {
  const output = new Writable({ write: (chunk, _encoding, done) => (onOutput?.(String(chunk)), done()) });
  const never = new AbortController().signal;
  const interrupts = { graceful: signal ?? never, forced: never, [Symbol.dispose]: () => {} };
  const terminal = { ...currentTerminal(), stdout: output, stderr: output };
  const session = openSession({ ...options, out, keep: false }, [seed], terminal, interrupts);
  const suite = await runDrills(drills, session);
  const records = suite.drills.flatMap(({ runs }) => runs);
  const messages = printableLines(records.flatMap((record) => record.messages).join("\n"));
  if (records.length > 0 && records.every(({ outcome }) => outcome === "refused")) throw badInput(messages);
  const isSkipped = !suite.interrupted && suite.drills.every(({ outcome }) => outcome === "skipped");
  const verdicts = session.finishedRuns.map(({ verdict }) => verdict);
  const isSingleRun = records.length === 1 && verdicts.length === 1;
  return {
    outcome: isSkipped ? "skipped" : suite.outcome,
    verdict: isSkipped
      ? messages
      : [...verdicts, ...(isSingleRun ? [] : [printableLines(renderSuiteVerdict(suite))])].join("\n"),
    runs: session.finishedRuns.map(({ result, runDir }) => ({ result, reportDir: runDir })),
  };
}
