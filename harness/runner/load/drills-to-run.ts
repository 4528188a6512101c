/** Selects the drills of a run, and refuses options that do not fit them or each other. */
import { statSync } from "node:fs";
import { resolve } from "node:path";
import { badInput } from "../../core/index.ts";
import { availableDrills, type CatalogueEntry } from "./catalogue.ts";
import { readScenarios } from "./read-scenarios.ts";
import type { RunOptions } from "../options.ts";
import { selectDrills } from "./select-drills.ts";

/** @throws DrillError `usage`. */
export async function drillsToRun(
  selectors: readonly string[],
  options: RunOptions,
  cwd: string,
): Promise<readonly CatalogueEntry[]> {
  rejectConflictingVersions(options);
  rejectConflictingControls(options);

  // To start quickly, only the worker loads a single drill, unless an option depends on the number of its cases.
  const hasManualIntervention = options.debug === true || options.practice === true;
  const expandCases = hasManualIntervention || (options.runbook ?? options.shard ?? options.eachMember) !== undefined;
  const known = availableDrills(cwd, options.scenariosDir);
  const drills = await selectDrills(selectors, { known, cwd, expandCases, loadDrills: readScenarios });

  if (hasManualIntervention) rejectSeveralDrills(drills);
  rejectEmptyShard(options, drills);
  rejectUnusableRunbook(options, drills, cwd);
  return drills;
}

function rejectUnusableRunbook({ runbook }: RunOptions, drills: readonly CatalogueEntry[], cwd: string): void {
  if (runbook === undefined) return;

  if (drills.length !== 1) {
    throw badInput(`--runbook works with only one drill, but you selected ${drills.length}.`);
  }
  if (!statSync(resolve(cwd, runbook), { throwIfNoEntry: false })?.isFile()) {
    throw badInput(`--runbook ${runbook}: there is no such file. Nothing was started.`);
  }
}

function rejectSeveralDrills(drills: readonly CatalogueEntry[]): void {
  if (drills.length <= 1) return;
  throw badInput(
    `An interactive run works with one drill at a time, but you selected ${drills.length}. Name one, such as ${drills[0]?.id}.`,
  );
}

function rejectEmptyShard({ shard }: RunOptions, { length }: readonly CatalogueEntry[]): void {
  if (shard === undefined || shard.of <= length) return;
  throw badInput(
    `--shard ${shard.index}/${shard.of}: there are more shards than selected drills (${length}). Use fewer shards.`,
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
