/** Runs a drill with two versions of the repository. */
import { randomInt } from "node:crypto";
import { existsSync, mkdirSync, mkdtempDisposableSync, realpathSync } from "node:fs";
import { tmpdir } from "node:os";
import { join, relative, resolve } from "node:path";
import { badInput, DrillError, isInside } from "../../core/index.ts";
import { bothHaveVerdict, compareOutcomes, compareRuns, type Comparison, type RunPair } from "../../history/index.ts";
import { runReport } from "../../report/index.ts";
import type { DrillInputs } from "../affected/inputs.ts";
import type { Refs } from "../git/changes.ts";
import { checkOut } from "../git/checkout.ts";
import { repositoryRootOf } from "../git/repository.ts";
import { MultipleCasesError, SCENARIOS_DIR } from "../load/catalogue.ts";
import type { DrillSummary } from "../load/read-scenarios.ts";
import type { RunOptions } from "../request.ts";
import { makeRunFolder, newRunId } from "../results/run-folder.ts";
import type { JudgedRun } from "../results/stored-run.ts";
import type { Caller } from "../session.ts";
import type { RunSpec } from "../supervisor/run-once.ts";
import { Series } from "./series.ts";

export interface CompareOptions extends RunOptions, Refs {
  /** Without it, one pair shows whether the runbook still works. */
  readonly pairs?: number;
}

export interface CompareRequest {
  readonly drill: DrillSummary;
  readonly inputs: DrillInputs;
  readonly options: CompareOptions;
}

export interface RunbookComparison extends Comparison {
  /** Relative to the working directory. */
  readonly runbook: string;
  /** All runs, including the discarded ones. `reportDir` is absolute. */
  readonly runs: readonly { readonly name: string; readonly reportDir: string }[];
}

type Side = keyof RunPair;
type Version = Pick<RunSpec, "cwd" | "drill" | "runbook">;

/**
 * Runs both versions in pairs that share a seed. A pair without two verdicts is replaced by a new one, until twice the
 * planned number of pairs have run.
 * @throws DrillError `usage` if a version lacks the drill or cannot run it.
 */
export async function compareRunbooks(request: CompareRequest, caller: Caller): Promise<RunbookComparison> {
  const { drill, options } = request;
  const { pairs: pairCount = 1, seed = randomInt(2 ** 31) } = options;
  const { cwd } = caller;
  if (drill.loadError !== undefined) throw badInput(drill.loadError);
  if (drill.runbook === undefined) throw badInput(`${drill.id} has no runbook to compare.`);

  using checkouts = mkdtempDisposableSync(join(realpathSync(tmpdir()), "drillbook-compare-"));
  const versions = {
    base: prepareVersion(options.base, request, join(checkouts.path, "base"), cwd),
    head: prepareVersion(options.head, request, join(checkouts.path, "head"), cwd),
  };

  // These runs go into a subfolder, so that `history` does not record runs of draft runbooks.
  const out = makeRunFolder(resolve(cwd, options.out), `compare-${newRunId(drill.id)}`).runDir;
  await using series = new Series({ ...options, out }, caller);
  const pairs: RunPair[] = [];
  const validPairCount = (): number => pairs.filter(bothHaveVerdict).length;

  async function runSide(side: Side): Promise<RunPair[Side]> {
    const heading = `Pair ${validPairCount() + 1} of ${pairCount}: ${side}`;

    try {
      return describeSide(await series.run(heading, { ...versions[side], seed: seed + pairs.length }));
    } catch (error) {
      const isRefused = error instanceof MultipleCasesError || (error instanceof DrillError && error.code === "usage");
      throw isRefused ? badInput(`${drill.id} cannot run as it is in ${options[side] ?? "the working tree"}.`) : error;
    }
  }

  while (validPairCount() < pairCount && pairs.length < 2 * pairCount) {
    // Alternate the order, so that a gradual change in the host's speed favours neither version.
    // The base goes first: if it cannot run, no result of the head is lost with the error.
    if (pairs.length % 2 === 0) {
      pairs.push({ base: await runSide("base"), head: await runSide("head") });
    } else {
      pairs.push({ head: await runSide("head"), base: await runSide("base") });
    }
  }

  const comparison = pairCount === 1 ? compareOutcomes(pairs) : compareRuns(pairs);
  const runbook = relative(cwd, resolve(cwd, options.runbook ?? drill.runbook));
  return { ...comparison, runbook, runs: listRuns(pairs, out) };
}

function listRuns(pairs: readonly RunPair[], out: string): RunbookComparison["runs"] {
  return pairs.flatMap((pair, index) =>
    Object.entries(pair).map(([side, { result }]) => ({
      name: pairs.length === 1 ? side : `${side} of pair ${index + 1}`,
      reportDir: join(out, result.runId),
    })),
  );
}

function describeSide({ ledger, result }: JudgedRun): RunPair[Side] {
  const { advice, stop, summary } = runReport(ledger, result);

  return {
    result,
    summary,
    advice: stop === null ? advice : [...advice, stop],
    runbook: ledger.header.runbook?.text ?? "",
  };
}

/**
 * Says how to run the drill as it is in the working tree, or in `ref`, which is checked out into `checkoutDir`. The
 * drill's file loads the site, so each version needs its own.
 */
function prepareVersion(ref: string | undefined, request: CompareRequest, checkoutDir: string, cwd: string): Version {
  const { drill, inputs, options } = request;
  const root = repositoryRootOf(cwd);
  if (ref !== undefined) checkOut(ref, root, checkoutDir, inputs);

  function locate(path: string): string {
    const absolutePath = resolve(realpathSync(cwd), relative(cwd, resolve(cwd, path)));
    const isCheckedOut = ref !== undefined && isInside(root, absolutePath);
    return isCheckedOut ? join(checkoutDir, relative(root, absolutePath)) : resolve(cwd, path);
  }

  function requireFile(path: string): string {
    if (existsSync(locate(path))) return locate(path);
    throw badInput(`There is no ${relative(cwd, resolve(cwd, path))} in ${ref ?? "the working tree"}.`);
  }

  const versionCwd = locate(".");
  mkdirSync(versionCwd, { recursive: true });

  // A runbook that is given must pass, even if the drill declares that it fails.
  const isBuiltIn = isInside(SCENARIOS_DIR, drill.file);
  const givenRunbook = options.runbook ?? (isBuiltIn || drill.expected === "failed" ? drill.runbook : undefined);
  if (givenRunbook === undefined) return { cwd: versionCwd, drill: { id: drill.id, file: requireFile(drill.file) } };

  // A runbook can be older than its drill.
  const hasOwnDrill = !isBuiltIn && existsSync(locate(drill.file));
  const file = hasOwnDrill ? locate(drill.file) : drill.file;
  return { cwd: versionCwd, drill: { id: drill.id, file }, runbook: requireFile(givenRunbook) };
}
