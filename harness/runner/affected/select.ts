/** Selects the drills that a pull request may affect. */
import { globSync, realpathSync } from "node:fs";
import { join, matchesGlob, relative, resolve } from "node:path";
import { badInput, PROGRAM } from "../../core/index.ts";
import { changedFiles, untrackedPaths } from "../git/changes.ts";
import { repositoryRootOf } from "../git/repository.ts";
import { projectDrillsDir, scenarioAtPath } from "../load/catalogue.ts";
import { readScenarios, type DrillSummary } from "../load/read-scenarios.ts";
import { describeCauses, findCauses, type Cause } from "./causes.ts";
import { findInputs, type DrillInputs } from "./inputs.ts";

export interface DrillDecision {
  readonly drill: DrillSummary;
  readonly inputs: DrillInputs;
  /** Empty if the drill need not run. */
  readonly causes: readonly Cause[];
  /** Why it runs or does not, for the user. */
  readonly reason: string;
}

export interface Selection {
  /** One for each of the project's own drills. */
  readonly decisions: readonly DrillDecision[];
  /** The drill files that only the base has, relative to the repository's root. */
  readonly deletedDrills: readonly string[];
}

/** The nightly job runs these, too. Unlike `list`, it includes a directory whose name is not in kebab case. */
const DRILL_FILES = "{*,*/*}/drill.{ts,js}";

/**
 * Decides for each drill whether the difference between `base` and the working tree may affect it.
 * @throws DrillError `usage` for an unknown ref, or if the project has no drills.
 */
export async function selectAffectedDrills(base: string, workingDir: string): Promise<Selection> {
  const cwd = realpathSync(workingDir);
  const root = repositoryRootOf(cwd);
  const state = { root, changed: changedFiles({ base }, root), untracked: untrackedPaths(root) };

  const drillsDir = projectDrillsDir(cwd);
  const files = globSync(DRILL_FILES, { cwd: drillsDir, exclude: ["**/node_modules"] }).toSorted();
  if (files.length === 0) {
    throw badInput(`There are no drills in ${drillsDir}. Name a drill, or create one with: ${PROGRAM} init`);
  }

  const scenarios = files.map((file) => scenarioAtPath(resolve(drillsDir, file), cwd));
  const decisions: DrillDecision[] = [];
  for (const drill of await readScenarios(scenarios)) {
    const inputs = await findInputs(drill);
    const causes = findCauses(drill.file, inputs, state);
    decisions.push({ drill, inputs, causes, reason: describeCauses(causes, inputs) });
  }

  const deletedPaths = state.changed.filter(({ isDeleted }) => isDeleted).map(({ path }) => path);
  const deletedDrills = deletedPaths.filter((path) => matchesGlob(relative(drillsDir, join(root, path)), DRILL_FILES));
  return { decisions, deletedDrills };
}
