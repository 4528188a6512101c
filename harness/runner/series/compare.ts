/** Runs a drill with two versions of the repository. */
import { randomInt } from "node:crypto";
import { existsSync, mkdirSync, mkdtempDisposableSync, realpathSync } from "node:fs";
import { tmpdir } from "node:os";
import { basename, join, relative, resolve } from "node:path";
import { badInput, DrillError, isInside } from "../../core/index.ts";
import {
  bothHaveVerdict,
  compareOutcomes,
  outcomeForMember,
  type Comparison,
  type PartialPair,
  type RunPair,
} from "../../analysis/compare/index.ts";
import type { DrillResult } from "../../analysis/judge/index.ts";
import { concessionsOf, proseOf, runReport } from "../../analysis/report/index.ts";
import type { DrillInputs } from "../affected/inputs.ts";
import type { Refs } from "../git/changes.ts";
import { checkOut } from "../git/checkout.ts";
import { repositoryRootOf } from "../git/repository.ts";
import { MultipleCasesError, scenarioOf, SCENARIOS_DIR } from "../load/catalogue.ts";
import { membersToTry } from "../load/members-to-try.ts";
import { readScenarios, type DrillSummary } from "../load/read-scenarios.ts";
import { SEED_COUNT, type RunOptions } from "../options.ts";
import { makeRunFolder, newRunId } from "../results/run-folder.ts";
import type { JudgedRun } from "../results/stored-run.ts";
import type { Caller } from "../session.ts";
import type { RunSpec } from "../supervisor/run-once.ts";
import { InterruptedRunError, Series } from "./series.ts";

export interface CompareOptions extends RunOptions, Refs {
  /** Lets the comparison pass although the change has changed or removed a drill. */
  readonly acceptWeakened?: boolean;
}

export interface CompareRequest {
  readonly drill: DrillSummary;
  readonly inputs: DrillInputs;
  readonly options: CompareOptions;
}

export interface RunbookComparison extends Comparison {
  /** Relative to the working directory. */
  readonly runbook: string;
  /** Set if a signal ended the comparison. The result then covers the runs that had finished. */
  readonly isInterrupted: boolean;
  readonly headResults: readonly DrillResult[];
  /** All runs, including the discarded ones. `reportDir` is absolute. */
  readonly runs: readonly { readonly name: string; readonly reportDir: string }[];
}

type Side = keyof RunPair;
type Version = Pick<RunSpec, "drill" | "runbook"> & { readonly cwd: string };

type RunChoice = Pick<RunSpec, "member" | "seed">;

/** A pair or a run without a verdict gets one replacement. */
const MAX_ATTEMPTS = 2;

/**
 * Runs both versions with the same seed. With `--each-member`, it then runs the head for the remaining members.
 * @throws DrillError `usage` if a version lacks the drill or cannot run it.
 */
export async function compareRunbooks(request: CompareRequest, caller: Caller): Promise<RunbookComparison> {
  const { drill, options } = request;
  const { seed = randomInt(2 ** 31) } = options;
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
  const members = membersToTry(drill, options);

  const runs = new ComparedRuns(series, seed, members, async (side, label, choice) => {
    try {
      return describeSide(await series.run(`${label}: ${side}`, { ...versions[side], ...choice }));
    } catch (error) {
      const isSkipped = error instanceof DrillError && error.code === "skipped";
      if (isSkipped) await refuseRemovedPackages(drill, versions[side], options[side]);

      const isRefused = error instanceof MultipleCasesError || (error instanceof DrillError && error.code === "usage");
      throw isRefused ? badInput(`${drill.id} cannot run as it is in ${options[side] ?? "the working tree"}.`) : error;
    }
  });

  try {
    await runs.runPair();
    await series.runJobs(members, async (member) => runs.runUnlessDecided(member));
  } catch (error) {
    // A job that runs out of time still reports the failures that it has found.
    if (!series.isInterrupted || runs.pairs.length === 0) throw withFailuresOfHead(error, runs, out);
  }

  const comparison = compareOutcomes(runs.pairs, { members, extraRuns: runs.extraRuns });
  const runbook = relative(cwd, resolve(cwd, options.runbook ?? drill.runbook));
  const headResults = runs.heads.map(({ result }) => result);
  return { ...comparison, runbook, headResults, isInterrupted: series.isInterrupted, runs: listRuns(runs, out) };
}

/** An error must not hide that the head has failed. It is then no `usage` error, after which the head would run again. */
function withFailuresOfHead(error: unknown, { heads }: ComparedRuns, out: string): unknown {
  const failures = heads
    .filter(({ result }) => result.outcome === "failed")
    .map(({ result, summary }) => `The head failed in ${join(basename(out), result.runId)}: ${summary}`);
  if (failures.length === 0 || !(error instanceof DrillError)) return error;

  const code = error.code === "harness" ? "harness" : "environment";
  return new DrillError(code, "compare", [error.message, ...failures].join("\n"));
}

/** Both versions share an image. If it had a package that the working tree has removed, the removal would go untested. */
async function refuseRemovedPackages(
  current: DrillSummary,
  { drill }: Version,
  ref: string | undefined,
): Promise<void> {
  if (ref === undefined) return;

  const cases = await readScenarios([{ id: scenarioOf(drill.id), file: drill.file }]);
  const packages = cases.find(({ id }) => id === drill.id)?.packages ?? [];
  const removed = packages.filter((name) => !current.packages?.includes(name));
  if (removed.length === 0) return;

  throw badInput(
    `The site in ${ref} lists packages (${removed.join(", ")}) that the working tree does not. Both versions must run in one image.`,
  );
}

type RunSide = (side: Side, label: string, choice: RunChoice) => Promise<RunPair[Side]>;

/** Decides which runs a comparison needs, and keeps those that have finished. */
class ComparedRuns {
  readonly pairs: RunPair[] = [];
  readonly #extraRuns: PartialPair[] = [];
  readonly #series: Series;
  readonly #seed: number;
  readonly #members: readonly string[];
  readonly #runSide: RunSide;

  constructor(series: Series, seed: number, members: readonly string[], runSide: RunSide) {
    this.#series = series;
    this.#seed = seed;
    this.#members = members;
    this.#runSide = runSide;
  }

  /** In the order of the members, whichever run has ended first. */
  get extraRuns(): readonly PartialPair[] {
    const positionOf = ({ head }: PartialPair): number => this.#members.indexOf(head.result.member ?? "");
    return this.#extraRuns.toSorted((a, b) => positionOf(a) - positionOf(b));
  }

  get heads(): readonly RunPair[Side][] {
    return [...this.pairs, ...this.extraRuns].map(({ head }) => head);
  }

  async runPair(): Promise<void> {
    for (let attempt = 0; attempt < MAX_ATTEMPTS; attempt++) {
      const choice = { seed: (this.#seed + attempt) % SEED_COUNT, member: this.#members[0] };
      await this.#runBothSides(`Pair ${attempt + 1}`, choice);
      if (this.pairs.some(bothHaveVerdict)) return;
    }
  }

  /** No other run is under way meanwhile. So each side has the host to itself, or with `--jobs` both share it. */
  async #runBothSides(label: string, choice: RunChoice): Promise<void> {
    const sides: Partial<Record<Side, RunPair[Side]>> = {};

    try {
      // The base starts first, so that the head does not run if the base is refused.
      await this.#series.runJobs(["base", "head"] as const, async (side) => {
        sides[side] = await this.#runSide(side, label, choice);
      });
    } catch (error) {
      // The head may have finished before a signal ended the base.
      if (error instanceof InterruptedRunError && error.run !== undefined) sides.base ??= describeSide(error.run);
      throw error;
    } finally {
      const { base, head } = sides;
      if (head !== undefined && base !== undefined) this.pairs.push({ base, head });
      if (head !== undefined && base === undefined) this.#extraRuns.push({ head });
    }
  }

  async runUnlessDecided(member: string): Promise<void> {
    const run = async (side: Side) => this.#runSide(side, `Member ${member}`, { seed: this.#seed, member });

    for (let attempt = 0; attempt < MAX_ATTEMPTS; attempt++) {
      if (outcomeForMember(member, [...this.pairs, ...this.extraRuns]) !== "inconclusive") return;

      const pair: { head: RunPair[Side]; base?: RunPair[Side] } = { head: await run("head") };
      this.#extraRuns.push(pair);
      if (pair.head.result.outcome !== "failed") continue;

      // The base only tells whether the failure is new. It may not have this member at all.
      try {
        pair.base = await run("base");
      } catch (error) {
        if (!(error instanceof DrillError) || error.code !== "usage") throw error;
      }
    }
  }
}

function listRuns({ extraRuns, pairs }: ComparedRuns, out: string): RunbookComparison["runs"] {
  return [...pairs, ...extraRuns].flatMap((pair, index) => {
    const pairSuffix = pairs.length > 1 && index < pairs.length ? ` of pair ${index + 1}` : "";

    return Object.entries(pair).map(([side, { result }]) => ({
      name: [side + pairSuffix, result.member].filter(Boolean).join(", "),
      reportDir: join(out, result.runId),
    }));
  });
}

function describeSide({ ledger, result }: JudgedRun): RunPair[Side] {
  return {
    result,
    ...proseOf(runReport(ledger, result)),
    concessions: concessionsOf(ledger, result),
  };
}

/**
 * Says how to run the drill as it is in the working tree, or in `ref`, which is checked out into `checkoutDir`. The
 * drill's file loads the site, so each version needs its own.
 */
export function prepareVersion(
  ref: string | undefined,
  request: CompareRequest,
  checkoutDir: string,
  cwd: string,
): Version {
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

  const givenRunbook = runbookToPass(drill, options);
  if (givenRunbook === undefined) return { cwd: versionCwd, drill: { id: drill.id, file: requireFile(drill.file) } };

  // A runbook can be older than its drill.
  const hasOwnDrill = !isInside(SCENARIOS_DIR, drill.file) && existsSync(locate(drill.file));
  const file = hasOwnDrill ? locate(drill.file) : drill.file;
  return { cwd: versionCwd, drill: { id: drill.id, file }, runbook: requireFile(givenRunbook) };
}

/** The runbook that a comparison passes to the drill, if any. It must pass, even if the drill declares that it fails. */
export function runbookToPass(drill: DrillSummary, options: RunOptions): string | undefined {
  const isBuiltIn = isInside(SCENARIOS_DIR, drill.file);
  return options.runbook ?? (isBuiltIn || drill.expected === "failed" ? drill.runbook : undefined);
}
