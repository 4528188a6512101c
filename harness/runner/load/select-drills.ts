/** Selects drills by name, pattern or path. */
import picomatch from "picomatch";
import { badInput, didYouMean, DrillError, PROGRAM, unique } from "../../core/index.ts";
import { scenarioAtPath, scenarioOf, type CatalogueEntry } from "./catalogue.ts";

/** Where `selectDrills` looks for drills, and how it loads them. */
export interface SelectionContext {
  /** The scenarios (folders that define drills) that can be selected by name or pattern. */
  readonly known: readonly CatalogueEntry[];
  readonly cwd: string;
  /** Imports each folder's drill.ts and lists its drills, which is slow. A file that fails to load yields one entry. */
  readonly loadDrills: (scenarios: readonly CatalogueEntry[]) => Promise<readonly CatalogueEntry[]>;
  /** If false, a single folder given by name or path is returned without importing its drill.ts. */
  readonly expandCases: boolean;
}

/**
 * Resolves names, patterns and paths to drills, in order and without duplicates. A folder yields all its drills.
 * @throws DrillError `usage` if there is no argument or one matches nothing; any error from `loadDrills`.
 */
export async function selectDrills(
  selectors: readonly string[],
  selection: SelectionContext,
): Promise<readonly CatalogueEntry[]> {
  if (selectors.length === 0) {
    throw badInput(
      `Which drill? Give a name, a pattern ('*' is all of them), or the path of a drill.ts.\n${drillsHint(selection)}`,
    );
  }

  const [firstSelector, ...otherSelectors] = selectors;
  if (!selection.expandCases && firstSelector !== undefined && otherSelectors.length === 0) {
    const scenario = findScenarioByNameOrPath(firstSelector, selection);
    if (scenario !== undefined) return [scenario];
  }

  const requests = selectors.map((selector) => requestFor(selector, selection));

  // Each call of `loadDrills` imports Drillbook anew, which takes far longer than a drill.ts does.
  const scenarioByFile = new Map(requests.flatMap(({ scenarios }) => scenarios.map((entry) => [entry.file, entry])));
  const drillsByFile = Map.groupBy(await selection.loadDrills([...scenarioByFile.values()]), ({ file }) => file);

  return unique(
    requests.flatMap(({ pick, scenarios }) => pick(scenarios.flatMap(({ file }) => drillsByFile.get(file) ?? []))),
  );
}

/** What a selector asks for: the scenarios to load, and which of their drills it means. */
interface Request {
  readonly scenarios: readonly CatalogueEntry[];
  readonly pick: (drills: readonly CatalogueEntry[]) => readonly CatalogueEntry[];
}

function findScenarioByNameOrPath(selector: string, { known, cwd }: SelectionContext): CatalogueEntry | undefined {
  return /[/\\]|\.[jt]s$/.test(selector) ? scenarioAtPath(selector, cwd) : known.find((entry) => entry.id === selector);
}

function requestFor(selector: string, selection: SelectionContext): Request {
  const scenario = findScenarioByNameOrPath(selector, selection);
  if (scenario !== undefined) return { scenarios: [scenario], pick: (drills) => drills };

  if (picomatch.scan(selector).isGlob) {
    return { scenarios: selection.known, pick: (drills) => findByPattern(selector, drills, selection) };
  }

  const names = selection.known.map((entry) => entry.id);
  const parentScenario = selection.known.find((entry) => entry.id === scenarioOf(selector));
  if (parentScenario === undefined) {
    throw badInput(
      `There is no drill ${JSON.stringify(selector)}.${didYouMean(selector, names)}\n${drillsHint(selection)}`,
    );
  }

  return { scenarios: [parentScenario], pick: (drills) => [findCase(selector, drills)] };
}

function findCase(selector: string, drills: readonly CatalogueEntry[]): CatalogueEntry {
  const drill = drills.find((entry) => entry.id === selector);
  if (drill !== undefined) return drill;

  // A drill.ts that fails to load lists no cases, and its error says more than that the case is unknown.
  const { isBadInput, loadError } = drills[0] ?? {};
  if (loadError !== undefined) {
    throw isBadInput === true ? badInput(loadError) : new DrillError("harness", "load scenario", loadError);
  }

  const cases = drills.map((entry) => entry.id);
  throw badInput(
    `There is no drill ${JSON.stringify(selector)}.${didYouMean(selector, cases)}\nDrills: ${cases.join(", ")}.`,
  );
}

function findByPattern(
  pattern: string,
  allDrills: readonly CatalogueEntry[],
  selection: SelectionContext,
): readonly CatalogueEntry[] {
  const isMatch = picomatch(pattern);
  const matchingDrills = allDrills.filter(({ id }) => isMatch(id) || isMatch(scenarioOf(id)));
  if (matchingDrills.length === 0) {
    throw badInput(`No drill matches the pattern ${JSON.stringify(pattern)}.\n${drillsHint(selection)}`);
  }

  return matchingDrills;
}

function drillsHint({ known }: SelectionContext): string {
  return known.length === 0
    ? `There are no drills. To create one: ${PROGRAM} init`
    : `To see the drills: ${PROGRAM} list`;
}
