/** `compare` and `rto`: repeat one drill for a statistical test. Progress goes to stderr, the result to stdout. */
import { randomInt } from "node:crypto";
import { existsSync, mkdtempDisposableSync, symlinkSync } from "node:fs";
import { tmpdir } from "node:os";
import { dirname, join, relative, resolve } from "node:path";
import { execaSync } from "execa";
import { badInput, DrillError, exitCodeOf } from "../core/index.ts";
import {
  compareOutcomes,
  compareRuns,
  decideRto,
  bothHaveVerdict,
  renderComparison,
  renderRtoPage,
  renderSizes,
  runsNeeded,
  type RunPair,
  type SizeSample,
} from "../history/index.ts";
import type { DrillResult } from "../judge/index.ts";
import { entriesOf } from "../ledger/index.ts";
import { runReport } from "../report/index.ts";
import { availableDrills, selectDrills } from "./catalogue.ts";
import { timeOneCopy } from "./disks.ts";
import { runAndPrintDrill, type RunSession } from "./each-drill.ts";
import { drillUsesRunbook } from "./load-scenario.ts";
import { readScenarios, type DrillSummary } from "./read-scenarios.ts";
import type { RunOptions, RunRequest } from "./request.ts";
import { makeRunFolder, newRunId, writeAtomically } from "./run-folder.ts";
import { openSession } from "../cli/run.ts";
import type { JudgedRun } from "./stored-run.ts";
import { printableLines, pathForDisplay, type Terminal } from "../cli/terminal.ts";

/** The arguments of `compare`. Without `head`, the new version of the runbook is the one in the working tree. */
export interface CompareCommand extends RunOptions {
  readonly base: string;
  readonly head?: string;
  /** Without it, one pair shows whether the runbook still works. */
  readonly pairs?: number;
  readonly failOn?: "worse";
}

/**
 * Runs the drill with both versions of the runbook, in pairs that share a seed. An invalid pair is replaced by a
 * new one, until twice the planned number of pairs have run.
 * @returns 0, except with `failOn`: then 1 if the new version is worse, and 4 if the comparison is inconclusive.
 */
export async function compare(name: string | undefined, command: CompareCommand, terminal: Terminal): Promise<number> {
  const { base, head, pairs: pairCount = 1, seed = randomInt(2 ** 31) } = command;
  const { cwd } = terminal;
  if ((name ?? command.runbook) === undefined) throw badInput("Name a drill, or its runbook with --runbook.");
  const drill = await selectOneDrill(name, command, terminal);
  if (drill.loadError !== undefined) throw badInput(drill.loadError);
  if (drill.runbook === undefined) throw badInput(`${drill.id} has no runbook to compare.`);
  const runbook = relative(cwd, resolve(cwd, command.runbook ?? drill.runbook));
  using checkoutsDir = mkdtempDisposableSync(join(tmpdir(), "drillbook-compare-"));
  const runbookPathBySide = {
    base: checkOutRunbook(base, runbook, join(checkoutsDir.path, "base"), cwd),
    head: checkOutRunbook(head, runbook, join(checkoutsDir.path, "head"), cwd),
  };
  // These runs go into a subfolder, so that `history` does not record runs of draft runbooks.
  const out = makeRunFolder(resolve(cwd, command.out), `compare-${newRunId(drill.id)}`).runDir;
  using session = openSession({ ...command, out, json: true }, [], terminal);
  const runOnce = createDrillRunner(session);
  const pairs: RunPair[] = [];
  const runSideOfPair = async (side: keyof RunPair): Promise<RunPair["base"]> => {
    session.output.write(`\nPair ${pairs.filter(bothHaveVerdict).length + 1} of ${pairCount}: ${side}\n`);
    const { ledger, result } = await runOnce({ drill, seed: seed + pairs.length, runbook: runbookPathBySide[side] });
    // The comment names files as the repository does, not as the temporary checkout does.
    const checkout = `${relative(cwd, join(checkoutsDir.path, side))}/`;
    const inRepository = (text: string): string => text.replaceAll(checkout, "");
    const { advice, summary } = runReport(ledger, result);
    return {
      result,
      summary: inRepository(summary),
      advice: advice.map(inRepository),
      runbook: ledger.header.runbook?.text ?? "",
    };
  };
  while (pairs.filter(bothHaveVerdict).length < pairCount && pairs.length < 2 * pairCount) {
    // Alternate the order, so that a gradual change in the host's speed favours neither version.
    if (pairs.length % 2 === 0) pairs.push({ head: await runSideOfPair("head"), base: await runSideOfPair("base") });
    else pairs.push({ base: await runSideOfPair("base"), head: await runSideOfPair("head") });
  }
  const comparison = pairCount === 1 ? compareOutcomes(pairs) : compareRuns(pairs);
  const comment = renderComparison(comparison, { runbook, base, head: head ?? "working tree" });
  terminal.stdout.write(comment);
  writeAtomically(join(out, "comment.md"), comment);
  const exitCodeByVerdict = { worse: 1, inconclusive: 4, better: 0, "no difference": 0 };
  return command.failOn === undefined ? 0 : exitCodeByVerdict[comparison.verdict];
}

/** Checks out all files of a git ref, since the runbook may use scripts. Returns the runbook's path in the checkout. */
function checkOutRunbook(ref: string | undefined, runbook: string, folder: string, cwd: string): string {
  let file = resolve(cwd, runbook);
  if (ref !== undefined) {
    const env = { ...process.env, GIT_INDEX_FILE: `${folder}.index` };
    const git = (...args: string[]): string => execaSync("git", args, { cwd, env }).stdout;
    try {
      const repoRoot = git("rev-parse", "--show-toplevel");
      git("read-tree", "--end-of-options", ref);
      git("-C", repoRoot, "checkout-index", "--all", `--prefix=${folder}/`);
      file = join(folder, relative(repoRoot, file));
      // A function imports its packages from the project.
      for (const modules of [repoRoot, cwd].map((dir) => join(dir, "node_modules"))) {
        const link = join(folder, relative(repoRoot, modules));
        if (existsSync(modules) && existsSync(dirname(link)) && !existsSync(link)) symlinkSync(modules, link);
      }
    } catch (error) {
      const { message, stderr = message } = error as Error & { stderr?: string };
      throw badInput(`git cannot read ${ref}: ${stderr}\nIn a shallow clone, fetch it first.`);
    }
  }
  if (!existsSync(file)) throw badInput(`There is no ${runbook} in ${ref ?? "the working tree"}.`);
  return file;
}

/** The arguments of `rto`. `objective` is in milliseconds. */
export interface RtoCommand extends RunOptions {
  readonly objective: number;
  readonly percentile: number;
  readonly runs?: number;
  /** In gigabytes. */
  readonly sizes?: readonly number[];
}

/** Tests a recovery time objective, stopping early once it is refuted. @returns 0 if met, 1 if missed, 4 if undecided. */
export async function rto(name: string, command: RtoCommand, terminal: Terminal): Promise<number> {
  const { objective: objectiveMs, percentile, runs = runsNeeded(percentile), seed = randomInt(2 ** 31) } = command;
  if (runs < runsNeeded(percentile))
    throw badInput(
      `--runs ${runs} cannot prove percentile ${percentile}. It takes ${runsNeeded(percentile)}, or a lower --percentile.`,
    );
  const drill = await selectOneDrill(name, command, terminal);
  using session = openSession({ ...command, json: true }, [], terminal);
  const runOnce = createDrillRunner(session);
  const results: DrillResult[] = [];
  for (;;) {
    session.output.write(`\nRun ${results.length + 1}; ${runs} valid ones are planned.\n`);
    const { ledger, result } = await runOnce({ drill, seed: seed + results.length });
    results.push(result);
    const decision = decideRto(results, { objectiveMs, percentile, runs });
    if (!decision.isFinal) continue;
    const rtoReportFile = join(makeRunFolder(session.options.out, `rto-${result.runId}`).runDir, "statement.html");
    writeAtomically(rtoReportFile, renderRtoPage(decision, results[0] ?? result, result, ledger.header));
    const facts = [...decision.facts, ["statement", pathForDisplay(rtoReportFile, terminal.cwd)] as const];
    const lines = facts.map(([label, value]) => `  ${label.padEnd(18)}${value}\n`);
    terminal.stdout.write(
      printableLines(`${decision.outcome.toUpperCase()}  ${decision.statement}\n${lines.join("")}`),
    );
    return exitCodeOf(decision.outcome);
  }
}

/** Measures recovery time against the size of the data. @returns 0 if every run met the objective, 1 if not, 4 if undecided. */
export async function rtoBySize(name: string, command: RtoCommand, terminal: Terminal): Promise<number> {
  const { objective, runs = 3, seed = randomInt(2 ** 31), sizes = [] } = command;
  const drill = await selectOneDrill(name, command, terminal);
  // These runs go into a subfolder, so that `history` does not take them for a slower recovery.
  const out = makeRunFolder(resolve(terminal.cwd, command.out), `sizes-${newRunId(drill.id)}`).runDir;
  using session = openSession({ ...command, out, json: true }, [], terminal);
  const runOnce = createDrillRunner(session);
  const samples: SizeSample[] = [];
  // The largest size comes first, so that a disk that is too small is refused at once.
  for (const gigabytes of sizes.toSorted((a, b) => b - a)) {
    const finished: SizeSample["runs"][number][] = [];
    while (finished.length < runs) {
      session.output.write(`\n${gigabytes} GB, run ${finished.length + 1} of ${runs}\n`);
      const { ledger, result } = await runOnce({ drill, gigabytes, seed: seed + finished.length });
      finished.push({ result, steps: entriesOf(ledger, "step") });
    }
    samples.push({ gigabytes, runs: finished, copyMs: await timeOneCopy(gigabytes * 1e9) });
  }
  const { markdown, outcome, svg } = renderSizes(samples, objective);
  writeAtomically(join(out, "sizes.svg"), svg);
  writeAtomically(join(out, "sizes.md"), `${markdown}\n![Recovery time against the size of the data](sizes.svg)\n`);
  terminal.stdout.write(markdown);
  session.output.write(`\nWrote sizes.md and sizes.svg to ${printableLines(pathForDisplay(out, terminal.cwd))}.\n`);
  return exitCodeOf(outcome);
}

/** Returns the named drill or, without a name, the drill that uses the given runbook. */
async function selectOneDrill(
  name: string | undefined,
  { runbook = "", scenariosDir }: RunOptions,
  { cwd }: Terminal,
): Promise<DrillSummary> {
  const selection = { known: availableDrills(cwd, scenariosDir), cwd, expandCases: true, loadDrills: readScenarios };
  const candidates: DrillSummary[] = [];
  for (const entry of await selectDrills([name ?? "*"], selection))
    if (name !== undefined || (await drillUsesRunbook(entry, resolve(cwd, runbook)))) candidates.push(entry);
  if (candidates[0] === undefined)
    throw badInput(`No drill follows ${runbook}. Name one, such as: compare etcd-quorum-loss`);
  if (candidates.length > 1) throw badInput(`Name one of these drills: ${candidates.map(({ id }) => id).join(", ")}.`);
  return candidates[0];
}

/** Returns a function that runs one drill, and throws if the run has no result or the runbook changed between runs. */
function createDrillRunner(
  session: RunSession,
): (runSpec: Pick<RunRequest, "drill" | "gigabytes" | "runbook" | "seed">) => Promise<JudgedRun> {
  const defaults = {
    substrate: "process",
    ...session.options,
    control: "none",
    runbookKind: "as-written",
    pastRecovery: null,
  } as const;
  const firstRunbookJsonByPath: Record<string, string> = {};
  return async (runSpec) => {
    const run = await runAndPrintDrill(session, { ...defaults, ...runSpec, seed: runSpec.seed % 2 ** 32 });
    if (session.interrupts.graceful.aborted)
      throw new DrillError("interrupted", "repeat", "Interrupted before a decision.");
    if ("code" in run || run.problems.length > 0)
      throw new DrillError("code" in run ? run.code : "environment", "repeat", "Stopped without a decision.");
    const runbookJson = JSON.stringify(run.ledger.header.runbook);
    if ((firstRunbookJsonByPath[runSpec.runbook ?? ""] ??= runbookJson) === runbookJson) return run;
    throw new DrillError(
      "environment",
      "repeat",
      "The runbook or its binding was edited between the runs. Start again.",
    );
  };
}
