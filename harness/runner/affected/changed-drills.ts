/** Finds the drills that a change has removed or changed, without running them. */
import { mkdirSync, mkdtempDisposableSync, realpathSync } from "node:fs";
import { tmpdir } from "node:os";
import { join, relative } from "node:path";
import { findDifferences, type Difference } from "../../analysis/compare/index.ts";
import { checkOut } from "../git/checkout.ts";
import { repositoryRootOf } from "../git/repository.ts";
import { scenarioOf } from "../load/catalogue.ts";
import { prepareVersion, type CompareRequest } from "../series/compare.ts";
import { findCase, loadCases, type LoadedDrill } from "./inputs.ts";
import { listProjectScenarios, type DrillDecision } from "./select.ts";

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

/** Compares the two versions that `compareRunbooks` runs for this request. */
export async function findDifferencesOf(request: CompareRequest, cwd: string): Promise<readonly Difference[]> {
  using checkouts = mkdtempDisposableSync(join(realpathSync(tmpdir()), "drillbook-compare-"));

  async function load(side: "base" | "head"): Promise<LoadedDrill | undefined> {
    const checkoutDir = join(checkouts.path, side);
    const { drill: entry, ...version } = prepareVersion(request.options[side], request, checkoutDir, cwd);
    const cases = await loadCases({ ...version, entry, roots: [checkoutDir, repositoryRootOf(cwd)] });
    return findCase(cases, entry.id);
  }

  return compareDrills(await load("base"), await load("head"));
}

/** A new drill needs no consent. A version that does not load does, because it may differ in any way. */
export function compareDrills(base: LoadedDrill | undefined, head: LoadedDrill | undefined): readonly Difference[] {
  if (base === undefined) return [];
  if (head !== undefined && "description" in base && "description" in head) {
    return findDifferences(base.description, head.description);
  }

  const stateOf = (drill: LoadedDrill): string => ("error" in drill ? `does not load: ${drill.error}` : "loads");
  return [{ subject: "the drill", before: stateOf(base), after: head && stateOf(head) }];
}
