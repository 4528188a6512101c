/** Finds the drills that a change has removed or changed, without running them. */
import { mkdirSync, mkdtempDisposableSync, realpathSync } from "node:fs";
import { tmpdir } from "node:os";
import { join, relative } from "node:path";
import { findDifferences, type Difference } from "../../analysis/compare/index.ts";
import { checkOut } from "../git/checkout.ts";
import { repositoryRootOf } from "../git/repository.ts";
import { scenarioOf } from "../load/catalogue.ts";
import { prepareVersion, type CompareRequest } from "./compare.ts";
import type { SelectionCause } from "../affected/causes.ts";
import { findCase, loadCases, type LoadedDrill } from "../affected/inputs.ts";
import { listProjectScenarios, type DrillDecision } from "../affected/select.ts";

/** Reads the drills that the project has in `base`, except those that the change cannot have affected. */
export async function readBaseDrills(
  base: string,
  decisions: readonly DrillDecision[],
  cwd: string,
): Promise<readonly LoadedDrill[]> {
  const root = repositoryRootOf(cwd);
  using checkout = mkdtempDisposableSync(join(realpathSync(tmpdir()), "drillbook-compare-"));
  checkOut(base, root, checkout.path, ...decisions.map(({ inputs }) => inputs));

  const baseCwd = join(checkout.path, relative(root, realpathSync(cwd)));
  mkdirSync(baseCwd, { recursive: true });

  const drills: LoadedDrill[] = [];
  for (const entry of listProjectScenarios(baseCwd)) {
    const headCases = decisions.filter(({ drill }) => scenarioOf(drill.id) === entry.id);
    const isUnaffected = headCases.length > 0 && headCases.every(({ causes }) => causes.length === 0);
    if (!isUnaffected) drills.push(...(await loadCases({ entry, cwd: baseCwd, roots: [checkout.path, root] })));
  }
  return drills;
}

/** Returns the names that only the base has. The cases of a drill.ts that does not load are unknown, and not listed. */
export function findRemovedDrills(
  baseDrills: readonly LoadedDrill[],
  decisions: readonly DrillDecision[],
): readonly string[] {
  const isInHead = (base: LoadedDrill): boolean =>
    decisions.some(({ drill }) => {
      const isUnknown = drill.loadError !== undefined && drill.id === scenarioOf(base.drillId);
      return isUnknown || findCase([base], drill.id) !== undefined;
    });

  return baseDrills.filter((base) => !isInHead(base)).map(({ drillId }) => drillId);
}

/** Loads the version that `compareRunbooks` runs for `ref`, or for the working tree. */
export async function loadVersion(
  ref: string | undefined,
  request: CompareRequest,
  cwd: string,
): Promise<LoadedDrill | undefined> {
  using checkout = mkdtempDisposableSync(join(realpathSync(tmpdir()), "drillbook-compare-"));

  const { drill: entry, ...version } = prepareVersion(ref, request, checkout.path, cwd);
  const cases = await loadCases({ ...version, entry, roots: [checkout.path, repositoryRootOf(cwd)] });
  return findCase(cases, entry.id);
}

/** Lists the changed tracked files, except the runbooks and the drill.ts of `drills`. Each of those has its own gate. */
export function findOtherChangedFiles(
  causes: readonly SelectionCause[],
  drills: readonly (LoadedDrill | undefined)[],
  root: string,
): readonly string[] {
  const described = drills.filter((drill) => drill !== undefined && "summary" in drill);
  const ownFiles = new Set(described.flatMap(({ runbookPaths, summary }) => [summary.file, ...runbookPaths]));

  const paths = causes.filter(({ kind }) => kind !== "untracked-input").map(({ path }) => path);
  return paths.filter((path) => !ownFiles.has(join(root, path)));
}

/**
 * A new drill needs no consent. A version that does not load does, because it may differ in any way.
 * @param otherFiles these need consent if the drill has a check, because any command can read them, as `make` does.
 */
export function compareDrills(
  base: LoadedDrill | undefined,
  head: LoadedDrill | undefined,
  otherFiles: readonly string[] = [],
): readonly Difference[] {
  if (base === undefined) return [];
  if (head === undefined || "error" in base || "error" in head) {
    const stateOf = (drill: LoadedDrill): string => ("error" in drill ? `does not load: ${drill.error}` : "loads");
    return [{ subject: "the drill", before: stateOf(base), after: head && stateOf(head) }];
  }

  const digests = { ...base.description.files, ...head.description.files };
  const readableFiles = head.hasUserCode ? otherFiles.filter((path) => !(`file ${path}` in digests)) : [];
  return [
    ...findDifferences(base.description, head.description),
    ...readableFiles.map((path) => ({ subject: `file ${path}`, before: "a check may read it", after: "changed" })),
  ];
}
