/** Resolves names, patterns and paths to drills. */
import picomatch from "picomatch";
import { didYouMean, DrillError, PROGRAM } from "../core/index.ts";
import { folderOf, scenarioAtPath, type CatalogueEntry } from "./catalogue.ts";

/** Where drills are looked for. */
export interface Selection {
  /** The scenarios of the package. */
  readonly known: readonly CatalogueEntry[];
  readonly cwd: string;
  /** Loads scenarios, which is slow. One that fails to load yields a single entry. */
  readonly drillsIn: (scenarios: readonly CatalogueEntry[]) => Promise<readonly CatalogueEntry[]>;
  /** If false, a single scenario given by name or path is returned without loading it. */
  readonly expand: boolean;
}

/**
 * Resolves names, patterns and paths to drills, in order and without duplicates. A matching scenario selects all its drills.
 * @throws DrillError `usage` when nothing was asked for, or a name, pattern or path fits no drill; what `drillsIn` throws.
 */
export async function selectDrills(
  wanted: readonly string[],
  selection: Selection,
): Promise<readonly CatalogueEntry[]> {
  if (wanted.length === 0)
    throw usage(
      `Which drill? Give a name, a pattern ('*' is all of them), or the path of a drill.ts.\n${listed(selection)}`,
    );
  const [alone, ...others] = wanted;
  if (!selection.expand && alone !== undefined && others.length === 0) {
    const scenario = scenarioOf(alone, selection);
    if (scenario !== undefined) return [scenario];
  }
  const selected = new Map<string, CatalogueEntry>();
  for (const word of wanted) {
    for (const entry of await fitting(word, selection)) selected.set(`${entry.file} ${entry.id}`, entry);
  }
  return [...selected.values()];
}

function scenarioOf(word: string, { known, cwd }: Selection): CatalogueEntry | undefined {
  return /[/\\]|\.[jt]s$/.test(word) ? scenarioAtPath(word, cwd) : known.find((entry) => entry.id === word);
}

async function fitting(word: string, selection: Selection): Promise<readonly CatalogueEntry[]> {
  const scenario = scenarioOf(word, selection);
  if (scenario !== undefined) return selection.drillsIn([scenario]);
  if (picomatch.scan(word).isGlob) return matching(word, selection);
  const names = selection.known.map((entry) => entry.id);
  const itsScenario = selection.known.find((entry) => entry.id === folderOf(word));
  if (itsScenario === undefined)
    throw usage(`There is no drill ${JSON.stringify(word)}.${didYouMean(word, names)}\n${listed(selection)}`);
  const drills = await selection.drillsIn([itsScenario]);
  const drill = drills.find((entry) => entry.id === word);
  if (drill !== undefined) return [drill];
  const cases = drills.map((entry) => entry.id);
  throw usage(`There is no drill ${JSON.stringify(word)}.${didYouMean(word, cases)}\nDrills: ${cases.join(", ")}.`);
}

async function matching(pattern: string, selection: Selection): Promise<readonly CatalogueEntry[]> {
  const fits = picomatch(pattern);
  const all = await selection.drillsIn(selection.known);
  const found = all.filter(({ id }) => fits(id) || fits(folderOf(id)));
  if (found.length === 0) throw usage(`No drill fits the pattern ${JSON.stringify(pattern)}.\n${listed(selection)}`);
  return found;
}

function listed({ known }: Selection): string {
  return known.length === 0
    ? "There are no drills in this package."
    : `Drills: ${known.map((entry) => entry.id).join(", ")} (${PROGRAM} list says what each proves).`;
}

function usage(message: string): DrillError {
  return new DrillError("usage", "command line", message);
}
