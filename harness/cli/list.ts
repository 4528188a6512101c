/** `list`: the drills with their last outcome and title. */
import { relative, resolve } from "node:path";
import { exitCodeOf, PROGRAM } from "../core/index.ts";
import type { RunRecord } from "../judge/index.ts";
import { availableDrills, SCENARIOS_DIR, scenarioOf, selectDrills } from "../runner/catalogue.ts";
import { pastRuns } from "../runner/past-runs.ts";
import { readScenarios, type DrillSummary } from "../runner/read-scenarios.ts";
import { printable, printableLines, truncate, writeText, type Terminal } from "./terminal.ts";

export interface ListCommand {
  readonly out: string;
  readonly json: boolean;
  readonly scenariosDir?: string;
}

type ListedDrill = ReturnType<typeof toListedDrill>;

/** The width of the list where the output is no terminal. */
const DEFAULT_COLUMNS = 120;

/**
 * Prints the selected drills; by default the project's own or, without any, one line for each built-in folder.
 * @returns 0, or 3 if a drill's module fails to load.
 */
export async function list(selectors: readonly string[], command: ListCommand, terminal: Terminal): Promise<number> {
  const { cwd, stdout } = terminal;
  const known = availableDrills(cwd, command.scenariosDir);
  const own = known.filter(({ file }) => !file.startsWith(SCENARIOS_DIR));
  const summaries: readonly DrillSummary[] = await (selectors.length > 0
    ? selectDrills(selectors, { known, cwd, expandCases: true, loadDrills: readScenarios })
    : readScenarios(own.length > 0 && !command.json ? own : known));
  const runs = pastRuns(resolve(cwd, command.out));
  const drills = summaries.map((drill) => toListedDrill(drill, runs, cwd));
  const isOverview = selectors.length === 0 && own.length === 0;
  const hasMore = selectors.length === 0 && own.length < known.length;
  const lines = [
    ...formatTable(isOverview ? foldCases(drills) : drills, stdout.columns || DEFAULT_COLUMNS),
    ...drills.flatMap(({ loadError }) => (loadError === null ? [] : ["", printableLines(loadError)])),
    ...(hasMore ? ["", `${isOverview ? "With all cases" : "With the built-in drills"}: ${PROGRAM} list '*'`] : []),
  ];
  await writeText(stdout, `${command.json ? JSON.stringify(drills, null, 2) : lines.join("\n")}\n`);
  return drills.some(({ loadError }) => loadError !== null) ? exitCodeOf("broken") : 0;
}

/** Builds a drill's row for `list`. If its module failed to load, it has no description, only `loadError`. */
function toListedDrill(drill: DrillSummary, runs: readonly RunRecord[], cwd: string) {
  const drillId = drill.id;
  const drillRuns = runs.filter((run) => run.drillId === drillId && run.control === "none" && !run.interruption);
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
    loadError: drill.loadError ?? null,
    usualDurationMs: asWrittenMedianMs === null ? null : asWrittenMedianMs + (correctedMedianMs ?? 0),
    runs: asWrittenRuns.length,
    lastRunId: lastRun?.runId ?? null,
    lastOutcome:
      lastRun?.expectsFailure && lastRun.outcome === "passed" ? "failed as expected" : (lastRun?.outcome ?? null),
    lastCorrectedOutcome: correctedRuns.at(-1)?.outcome ?? null,
  };
}

/** One row for each folder, with the title of its first case. */
function foldCases(drills: readonly ListedDrill[]): readonly ListedDrill[] {
  return [...Map.groupBy(drills, ({ drillId }) => scenarioOf(drillId))].flatMap(([drillId, [first, ...others]]) => {
    if (first === undefined) return [];
    const cases = { title: `${first.title} (1 of ${others.length + 1} cases)`, lastOutcome: null };
    return { ...first, drillId, ...(others.length > 0 && cases) };
  });
}

function formatTable(drills: readonly ListedDrill[], columns: number): readonly string[] {
  const hasRuns = drills.some(({ lastOutcome }) => lastOutcome !== null);
  const rows = [
    ["DRILL", "LAST RUN", "TITLE"],
    ...drills.map((drill) => [drill.drillId, lastOutcomeText(drill), drill.title ?? "BROKEN: see below"]),
  ].map((row) => row.filter((_, column) => hasRuns || column !== 1).map(printable));
  const widthOf = (column: number): number => Math.max(...rows.map((row) => row[column]?.length ?? 0));
  return rows.map((row) =>
    truncate(
      row
        .map((cell, column) => cell.padEnd(widthOf(column)))
        .join("  ")
        .trimEnd(),
      columns,
    ),
  );
}

function lastOutcomeText({ lastOutcome, lastCorrectedOutcome }: ListedDrill): string {
  if (lastOutcome === null) return "";
  return (lastCorrectedOutcome ?? "passed") === "passed" ? lastOutcome : `corrected runbook ${lastCorrectedOutcome}`;
}

function medianDurationMs(runs: readonly RunRecord[]): number | null {
  const durationsMs = runs.flatMap((run) => run.durationMs ?? []).sort((a, b) => a - b);
  if (durationsMs.length === 0) return null;
  const middleIndex = (durationsMs.length - 1) / 2;
  return ((durationsMs[Math.floor(middleIndex)] ?? 0) + (durationsMs[Math.ceil(middleIndex)] ?? 0)) / 2;
}
