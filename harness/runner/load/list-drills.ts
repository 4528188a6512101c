/** `list`: the drills with their last outcome and title. */
import { relative, resolve } from "node:path";
import type { RunRecord } from "../../analysis/judge/index.ts";
import { availableDrills, SCENARIOS_DIR, scenarioOf } from "./catalogue.ts";
import { pastRuns } from "../results/past-runs.ts";
import { readScenarios, type DrillSummary } from "./read-scenarios.ts";
import { selectDrills } from "./select-drills.ts";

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
}

/** Lists the selected drills; by default the project's own or, without any, one for each built-in folder. */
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
    const selected = await selectDrills(selectors, { known, cwd, expandCases: true, loadDrills: readScenarios });
    return { drills: describe(selected) };
  }

  if (all || own.length === known.length) return { drills: describe(await readScenarios(known)) };
  if (own.length > 0) return { drills: describe(await readScenarios(own)), omitted: "built-in" };
  return { drills: foldCases(describe(await readScenarios(known))), omitted: "cases" };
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
