/** What the shards of `run` and of `rto` have in common. */
import { hash } from "node:crypto";
import { cpSync, existsSync, readdirSync, realpathSync } from "node:fs";
import { join, relative, resolve } from "node:path";
import { badInput, drillbookVersion, isInside, namesIn, tryOr } from "../../core/index.ts";
import { findDifferentOrigin, type ShardOrigin } from "../../analysis/judge/index.ts";
import { digestOfFile, projectFilesIn } from "../load/digests.ts";
import { findCase, inputsOf, loadCases } from "../affected/inputs.ts";
import { gitStateOf } from "../git/changes.ts";
import { repositoryRootOf } from "../git/repository.ts";
import { SCENARIOS_DIR } from "../load/catalogue.ts";
import type { DrillSummary } from "../load/read-scenarios.ts";
import type { RunOptions } from "../options.ts";
import { isRunId, makeRunFolder, suiteTimestamp } from "./run-folder.ts";

/** Less than a day, so that last night's shard cannot stand in for one that never started. */
export const ONE_NIGHT_MS: number = 18 * 3_600_000;

/** The options that may differ between the shards of one command. */
const LOCAL_OPTIONS: ReadonlySet<string> = new Set(["image", "jobs", "out", "resume", "shard"]);

export async function originOf(
  drills: readonly DrillSummary[],
  options: RunOptions,
  cwd: string,
): Promise<ShardOrigin> {
  const digestByFlag: Record<string, string> = { "--shard": digestOf(options.shard?.of ?? 1) };

  for (const [name, value] of Object.entries(options)) {
    const flag = `--${name.replaceAll(/[A-Z]/g, "-$&").toLowerCase()}`;
    if (value !== undefined && !LOCAL_OPTIONS.has(name)) digestByFlag[flag] = digestOf(value);
  }

  return {
    git: await gitStateOf(cwd),
    options: digestByFlag,
    drillsSha256: await digestOfDrills(drills, options, realpathSync(cwd)),
  };
}

function digestOf(value: unknown): string {
  return hash("sha256", JSON.stringify(value));
}

/** Also covers the files that git does not track. */
async function digestOfDrills(drills: readonly DrillSummary[], options: RunOptions, cwd: string): Promise<string> {
  const runbook = options.runbook && resolve(cwd, options.runbook);
  const { base, snap } = options.with ?? {};
  const paths = [runbook, options.data, options.load, snap, base].flatMap((path) => (path ? resolve(cwd, path) : []));

  // Drillbook's version stands for the files of its built-in drills.
  const { scenariosDir = SCENARIOS_DIR } = options;
  const ownDrills = drills.filter(({ file }) => runbook !== undefined || !isInside(scenariosDir, file));
  for (const [file, cases] of Map.groupBy(ownDrills, (drill) => drill.file)) {
    const loaded = await loadCases({ entry: { file, id: cases[0]?.id ?? "" }, cwd, runbook });
    paths.push(file, ...cases.flatMap(({ id }) => inputsOf(findCase(loaded, id)).paths));
  }

  // A script may be copied with the whole project, which also receives the results and logs of the shards.
  const inputs = paths.filter((path) => !isInside(path, cwd));
  const root = tryOr(() => repositoryRootOf(cwd), cwd);
  const fileDigests = await Array.fromAsync(projectFilesIn(inputs, root), async (path) => [
    relative(cwd, path),
    await digestOfFile(path),
  ]);

  const drillIds = drills.map(({ id }) => id);
  return digestOf([drillbookVersion(), drillIds, fileDigests]);
}

/** @throws DrillError `usage` unless all shards ran the same command on the same files. */
export function requireSameOrigin(origins: readonly ShardOrigin[]): void {
  const difference = findDifferentOrigin(origins);
  if (difference === undefined) return;

  throw badInput(
    `These shards cannot be merged, because they ran with ${difference}. Run all shards again, with the same command and files.`,
  );
}

/** @throws DrillError `usage` if the folder has a run or a suite. */
export function requireEmptyFolder(outDir: string): void {
  const result = namesIn(outDir).find((name) => isRunId(name) || suiteTimestamp(name) !== undefined);
  if (result !== undefined) {
    throw badInput(`${outDir} already contains ${result}. Give each shard an empty --out directory.`);
  }
}

/** Copies run folders. Their names are unique across shards, so nothing is overwritten. */
export function copyRuns(sourceDir: string, targetDir: string): void {
  if (sourceDir === targetDir) return;

  for (const entry of readdirSync(sourceDir, { withFileTypes: true })) {
    const { name } = entry;
    if (!entry.isDirectory()) continue;
    if (existsSync(join(targetDir, name))) {
      throw badInput(`${join(targetDir, name)} already exists: choose another --out.`);
    }
    cpSync(join(sourceDir, name), makeRunFolder(targetDir, name).runDir, { recursive: true });
  }
}
