/** The runner's entry point, for the command line, `runDrill` and Vitest. */
import { printableLines } from "../../core/index.ts";
import { commandOutcomeOf, exitCodeOfSuite, type SuiteResult } from "../../analysis/judge/index.ts";
import type { CatalogueEntry } from "../load/catalogue.ts";
import type { Summary } from "../reporter.ts";
import { SEED_COUNT, type RunOptions } from "../options.ts";
import { findStart, type CommandStart } from "./start.ts";
import { runEach } from "./run-each.ts";
import { Session, type Caller } from "../session.ts";

export interface SuiteRun {
  readonly suite: SuiteResult;
  readonly summary: Summary;
  readonly exitCode: number;
  readonly reporterErrors: readonly string[];
}

/** Runs the drills and writes their reports. Returns once the reporters have handled the last event. */
export async function runSuite(
  drills: readonly CatalogueEntry[],
  options: RunOptions,
  caller: Caller,
): Promise<SuiteRun> {
  const start = await findStart(drills, options, caller.cwd);
  await using session = new Session(options, caller, start.journal);
  const leftoversNoted = session.noteLeftovers();

  const suite = await runAll(session, drills, start);
  const summary = await saveAndSummarize(session, suite);
  await leftoversNoted;

  session.events.emit("onEnd", summary);
  await session.waitForReporters();
  return { suite, summary, exitCode: exitCodeOfSuite(suite), reporterErrors: session.events.reporterErrors };
}

async function runAll(
  session: Session,
  drills: readonly CatalogueEntry[],
  { origin, seed }: CommandStart,
): Promise<SuiteResult> {
  const { repeat = 1 } = session.options;
  const seeds = Array.from({ length: repeat }, (_, index) => (seed + index) % SEED_COUNT);

  const suite = await runEach(session, drills, seeds);
  return origin === undefined ? suite : { ...suite, request: { ...suite.request, origin } };
}

async function saveAndSummarize({ endedRuns: runs, events, options }: Session, suite: SuiteResult): Promise<Summary> {
  const records = suite.drills.flatMap((drill) => drill.runs);
  const messages = printableLines(records.flatMap((record) => record.messages).join("\n"));

  const outcome = commandOutcomeOf(suite);
  if (outcome === "refused") return { outcome, verdict: messages, runs, suite: undefined };

  // A single run needs no combined report in addition to its own.
  const isSingleRun = records.length <= 1 && suite.request.drills.length === 1 && options.shard === undefined;
  const { saveSuite, suiteVerdictOf } = await import("../results/stored-suite.ts");
  const savedSuite = isSingleRun ? undefined : await saveSuite(suite, options.out, events.warn);

  if (outcome === "skipped") return { outcome, verdict: messages, runs, suite: savedSuite };

  const verdicts = runs.map(({ verdict }) => verdict);
  if (!isSingleRun || runs.length === 0) verdicts.push(suiteVerdictOf(suite));
  return { outcome, verdict: verdicts.join("\n"), runs, suite: savedSuite };
}
