/** `list`: the drills with their last outcome and title. */
import { relative, resolve } from "node:path";
import type { RunRecord } from "../../analysis/judge/index.ts";
import {
  availableDrills,
  NAME,
  SCENARIOS_DIR,
  scenarioOf,
  STARTER_DRILLS,
  type CatalogueEntry,
} from "../load/catalogue.ts";
import { pastRuns } from "./past-runs.ts";
import { readScenarios, type DrillSummary } from "../load/read-scenarios.ts";
import { selectDrills } from "../load/select-drills.ts";

interface ListOptions {
  readonly cwd: string;
  readonly out: string;
  /** Without selectors, lists every drill with all its cases. */
  readonly all: boolean;
  readonly scenariosDir?: string;
}

/** An item of `list --json`. */
export interface ListedDrill {
  readonly drillId: string;
  readonly title: string | null;
  readonly system: string | null;
  readonly proves: string | null;
  readonly file: string;
  readonly runbook: string | null;
  readonly needs: readonly string[];
  /** The Debian packages that it needs in Drillbook's image. */
  readonly packages: readonly string[];
  /** The image from which Docker builds its machines. */
  readonly baseImage: string | null;
  readonly loadError: string | null;
  readonly usualDurationMs: number | null;
  readonly runs: number;
  readonly lastRunId: string | null;
  readonly lastOutcome: RunRecord["outcome"] | "failed as expected" | null;
  readonly lastCorrectedOutcome: RunRecord["outcome"] | null;
}

export interface Listing {
  readonly drills: readonly ListedDrill[];
  /** What the pattern `*` would add. */
  readonly omitted?: "cases" | "built-in";
  /** The built-in drills to try first. Only the overview of the built-in drills has them. */
  readonly starters?: readonly ListedDrill[];
}

/**
 * Lists the drills that the selectors name or, failing that, describe. By default, lists the project's own drills or,
 * without any, one for each built-in folder.
 */
export async function listDrills(
  selectors: readonly string[],
  { all, cwd, out, scenariosDir }: ListOptions,
): Promise<Listing> {
  const known = availableDrills(cwd, scenariosDir);
  const own = known.filter(({ file }) => !file.startsWith(SCENARIOS_DIR));
  const runs = pastRuns(resolve(cwd, out));
  const describe = (drills: readonly DrillSummary[]): ListedDrill[] =>
    drills.map((drill) => toListedDrill(drill, runs, cwd));

  if (selectors.length > 0) {
    const found = await searchDrills(selectors, known);
    if (found.length > 0) return { drills: describe(found) };

    const selected = await selectDrills(selectors, { known, cwd, expandCases: true, loadDrills: readScenarios });
    return { drills: describe(selected) };
  }

  if (all || own.length === known.length) return { drills: describe(await readScenarios(known)) };
  if (own.length > 0) return { drills: describe(await readScenarios(own)), omitted: "built-in" };

  const builtIns = describe(await readScenarios(known));
  const starters = builtIns.filter(({ drillId }) => Object.values(STARTER_DRILLS).includes(drillId));
  return { drills: foldCases(builtIns), omitted: "cases", starters };
}

/** Finds the drills whose name or title contains every word. Returns none if a selector is a name, pattern or path. */
async function searchDrills(
  selectors: readonly string[],
  known: readonly CatalogueEntry[],
): Promise<readonly DrillSummary[]> {
  const words = selectors.flatMap((selector) => selector.toLowerCase().split(" "));
  const isSearchWord = (word: string): boolean => NAME.test(word) && !known.some(({ id }) => id === word);
  if (!words.every(isSearchWord)) return [];

  const drills = await readScenarios(known);
  return drills.filter(({ id, title = "" }) => {
    const text = `${id} ${title}`.toLowerCase();
    return words.every((word) => text.includes(word));
  });
}

/** One row for each folder, with the title of its first case. */
function foldCases(drills: readonly ListedDrill[]): readonly ListedDrill[] {
  const casesByScenario = Map.groupBy(drills, ({ drillId }) => scenarioOf(drillId));

  return [...casesByScenario].flatMap(([drillId, cases]) => {
    const [first] = cases;
    if (first === undefined) return [];
    if (cases.length === 1) return { ...first, drillId };
    return { ...first, drillId, title: `${first.title} (1 of ${cases.length} cases)`, lastOutcome: null };
  });
}

/** Builds a drill's row for `list`. If its module failed to load, it has no description, only `loadError`. */
function toListedDrill(drill: DrillSummary, runs: readonly RunRecord[], cwd: string): ListedDrill {
  const drillId = drill.id;
  const drillRuns = runs.filter((run) => run.drillId === drillId && run.control === "none");
  const asWrittenRuns = drillRuns.filter((run) => (run.runbook?.kind ?? "as-written") === "as-written");
  const correctedRuns = drillRuns.filter((run) => run.runbook?.kind === "corrected");

  const lastRun = asWrittenRuns.at(-1);
  const asWrittenMedianMs = medianDurationMs(asWrittenRuns.filter((run) => run.outcome === "passed"));
  const correctedMedianMs = medianDurationMs(correctedRuns.filter((run) => run.outcome === "passed"));
  return {
    drillId,
    title: drill.title ?? null,
    system: drill.system ?? null,
    proves: drill.proves ?? null,
    file: relative(cwd, drill.file),
    runbook: drill.runbook === undefined ? null : relative(cwd, drill.runbook),
    needs: drill.needs ?? [],
    packages: drill.packages ?? [],
    baseImage: drill.baseImage ?? null,
    loadError: drill.loadError ?? null,
    usualDurationMs: asWrittenMedianMs === null ? null : asWrittenMedianMs + (correctedMedianMs ?? 0),
    runs: asWrittenRuns.length,
    lastRunId: lastRun?.runId ?? null,
    lastOutcome:
      lastRun?.expectsFailure && lastRun.outcome === "passed" ? "failed as expected" : (lastRun?.outcome ?? null),
    lastCorrectedOutcome: correctedRuns.at(-1)?.outcome ?? null,
  };
}

function medianDurationMs(runs: readonly RunRecord[]): number | null {
  const durationsMs = runs.flatMap((run) => run.durationMs ?? []).sort((a, b) => a - b);
  if (durationsMs.length === 0) return null;
  const middleIndex = (durationsMs.length - 1) / 2;
  return ((durationsMs[Math.floor(middleIndex)] ?? 0) + (durationsMs[Math.ceil(middleIndex)] ?? 0)) / 2;
}
