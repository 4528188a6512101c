/** Selects the drills that a pull request may affect. */
import { globSync, realpathSync } from "node:fs";
import { resolve } from "node:path";
import { changedFiles, untrackedPaths } from "../git/changes.ts";
import { repositoryRootOf } from "../git/repository.ts";
import { projectDrillsDir, scenarioAtPath, type CatalogueEntry } from "../load/catalogue.ts";
import { readScenarios, type DrillSummary } from "../load/read-scenarios.ts";
import { describeCauses, findCauses, type SelectionCause } from "./causes.ts";
import { findCase, inputsOf, loadCases, type DrillInputs, type LoadedDrill } from "./inputs.ts";

export interface DrillDecision {
  readonly drill: DrillSummary;
  readonly loaded: LoadedDrill | undefined;
  readonly inputs: DrillInputs;
  /** Empty if the drill need not run. */
  readonly causes: readonly SelectionCause[];
  /** Why it runs or does not, for the user. */
  readonly reason: string;
}

/** The nightly job runs these, too. Unlike `list`, it includes a directory whose name is not in kebab case. */
const DRILL_FILES = "{*,*/*}/drill.{ts,js}";

/**
 * Decides for each drill whether the difference between `base` and the working tree may affect it.
 * @throws DrillError `usage` for an unknown ref.
 */
export async function selectAffectedDrills(base: string, workingDir: string): Promise<readonly DrillDecision[]> {
  const cwd = realpathSync(workingDir);
  const root = repositoryRootOf(cwd);
  const state = { root, changed: changedFiles({ base }, root), untracked: untrackedPaths(root) };

  const decisions: DrillDecision[] = [];

  for (const entry of listProjectScenarios(cwd)) {
    const cases = await loadCases({ entry, cwd, roots: [root] });
    const summaries = cases.flatMap((loaded) => ("summary" in loaded ? loaded.summary : []));
    // A second import is slow, but tells a mistake in drill.ts from one in its runbook.
    const drills = summaries.length === cases.length ? summaries : await readScenarios([entry]);

    for (const drill of drills) {
      const loaded = findCase(cases, drill.id);
      const inputs = inputsOf(loaded);
      const causes = findCauses(drill.file, inputs, state);
      decisions.push({ drill, loaded, inputs, causes, reason: describeCauses(causes, inputs) });
    }
  }

  return decisions;
}

export function listProjectScenarios(cwd: string): readonly CatalogueEntry[] {
  const drillsDir = projectDrillsDir(cwd);
  const files = globSync(DRILL_FILES, { cwd: drillsDir, exclude: ["**/node_modules"] }).toSorted();
  return files.map((file) => scenarioAtPath(resolve(drillsDir, file), cwd));
}
