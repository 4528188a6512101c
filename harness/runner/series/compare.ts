/** Compares two versions of a runbook. */
import { randomInt } from "node:crypto";
import { existsSync, mkdtempDisposableSync, symlinkSync } from "node:fs";
import { tmpdir } from "node:os";
import { dirname, join, relative, resolve } from "node:path";
import { execaSync } from "execa";
import { badInput } from "../../core/index.ts";
import { bothHaveVerdict, compareOutcomes, compareRuns, renderComparison, type RunPair } from "../../history/index.ts";
import { runReport } from "../../report/index.ts";
import type { RunOptions } from "../request.ts";
import { makeRunFolder, newRunId, writeAtomically } from "../results/run-folder.ts";
import { selectOneDrill, Series } from "./series.ts";
import type { Caller } from "../session.ts";
import type { JudgedRun } from "../results/stored-run.ts";

export interface CompareOptions extends RunOptions {
  /** The git ref of the old version. */
  readonly base: string;
  /** The git ref of the new version. Default: the working tree. */
  readonly head?: string;
  /** Without it, one pair shows whether the runbook still works. */
  readonly pairs?: number;
}

export interface RunbookComparison {
  readonly verdict: ReturnType<typeof compareRuns>["verdict"];
  /** Markdown for the pull request. */
  readonly comment: string;
}

type Side = keyof RunPair;

/**
 * Runs the drill with both versions of the runbook, in pairs that share a seed. An invalid pair is replaced by a
 * new one, until twice the planned number of pairs have run.
 */
export async function compareRunbooks(
  name: string | undefined,
  options: CompareOptions,
  caller: Caller,
): Promise<RunbookComparison> {
  const { base, head, pairs: pairCount = 1, seed = randomInt(2 ** 31) } = options;
  const { cwd } = caller;
  if (name === undefined && options.runbook === undefined) {
    throw badInput("Name a drill, or its runbook with --runbook.");
  }

  const drill = await selectOneDrill(name, options, cwd);
  if (drill.loadError !== undefined) throw badInput(drill.loadError);
  if (drill.runbook === undefined) throw badInput(`${drill.id} has no runbook to compare.`);

  const runbook = relative(cwd, resolve(cwd, options.runbook ?? drill.runbook));
  using checkouts = mkdtempDisposableSync(join(tmpdir(), "drillbook-compare-"));
  const runbookBySide = {
    base: runbookAt(base, runbook, join(checkouts.path, "base"), cwd),
    head: runbookAt(head, runbook, join(checkouts.path, "head"), cwd),
  };

  // These runs go into a subfolder, so that `history` does not record runs of draft runbooks.
  const out = makeRunFolder(resolve(cwd, options.out), `compare-${newRunId(drill.id)}`).runDir;
  await using series = new Series({ ...options, out }, caller);
  const pairs: RunPair[] = [];
  const validPairCount = (): number => pairs.filter(bothHaveVerdict).length;

  async function runSide(side: Side): Promise<RunPair[Side]> {
    const heading = `Pair ${validPairCount() + 1} of ${pairCount}: ${side}`;
    const run = await series.run(heading, { drill, seed: seed + pairs.length, runbook: runbookBySide[side] });
    return describeSide(run, relative(cwd, join(checkouts.path, side)));
  }

  while (validPairCount() < pairCount && pairs.length < 2 * pairCount) {
    // Alternate the order, so that a gradual change in the host's speed favours neither version.
    if (pairs.length % 2 === 0) {
      pairs.push({ head: await runSide("head"), base: await runSide("base") });
    } else {
      pairs.push({ base: await runSide("base"), head: await runSide("head") });
    }
  }

  const comparison = pairCount === 1 ? compareOutcomes(pairs) : compareRuns(pairs);
  const comment = renderComparison(comparison, { runbook, base, head: head ?? "working tree" });
  writeAtomically(join(out, "comment.md"), comment);
  return { verdict: comparison.verdict, comment };
}

function describeSide({ ledger, result }: JudgedRun, checkout: string): RunPair[Side] {
  // The comment names files as the repository does, not as the temporary checkout does.
  const inRepository = (text: string): string => text.replaceAll(`${checkout}/`, "");
  const { advice, stop, summary } = runReport(ledger, result);

  return {
    result,
    summary: inRepository(summary),
    advice: [...advice, ...(stop === null ? [] : [stop])].map(inRepository),
    runbook: ledger.header.runbook?.text ?? "",
  };
}

/** Returns the path of the runbook as it is in a git ref, which is checked out into `folder`, or in the working tree. */
function runbookAt(ref: string | undefined, runbook: string, folder: string, cwd: string): string {
  let file = resolve(cwd, runbook);
  if (ref !== undefined) {
    const repositoryRoot = checkOut(ref, folder, cwd);
    file = join(folder, relative(repositoryRoot, file));
  }

  if (!existsSync(file)) throw badInput(`There is no ${runbook} in ${ref ?? "the working tree"}.`);
  return file;
}

/** Checks out all files of a git ref, since the runbook may use scripts. Returns the root of the repository. */
function checkOut(ref: string, folder: string, cwd: string): string {
  const env = { GIT_INDEX_FILE: `${folder}.index` };
  const git = (...args: string[]): string => execaSync("git", args, { cwd, env }).stdout;

  try {
    const repositoryRoot = git("rev-parse", "--show-toplevel");
    git("read-tree", "--end-of-options", ref);
    git("-C", repositoryRoot, "checkout-index", "--all", `--prefix=${folder}/`);

    // A function imports its packages from the project.
    for (const dir of [repositoryRoot, cwd]) {
      const modules = join(dir, "node_modules");
      const link = join(folder, relative(repositoryRoot, modules));
      if (existsSync(modules) && existsSync(dirname(link)) && !existsSync(link)) symlinkSync(modules, link);
    }

    return repositoryRoot;
  } catch (error) {
    const { message, stderr = message } = error as Error & { stderr?: string };
    throw badInput(`git cannot read ${ref}: ${stderr}\nIn a shallow clone, fetch it first.`);
  }
}
