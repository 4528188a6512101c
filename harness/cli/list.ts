/** `list`: the drills with their purpose, usual duration and last outcome. */
import { resolve } from "node:path";
import { exitCodeOf, formatMs } from "../core/index.ts";
import type { RunRecord } from "../judge/index.ts";
import { availableDrills } from "./catalogue.ts";
import { pastRuns } from "./past-runs.ts";
import { readScenarios, type DrillSummary } from "./read-scenarios.ts";
import { printable, writeText, type Terminal } from "./terminal.ts";

export interface ListCommand {
  readonly out: string;
  readonly json: boolean;
  readonly scenariosDir?: string;
}

type ListedDrill = ReturnType<typeof toListedDrill>;

/** Prints the available drills. Returns 0, or 3 if a drill's module fails to load. */
export async function list(command: ListCommand, terminal: Terminal): Promise<number> {
  const runs = pastRuns(resolve(terminal.cwd, command.out));
  const drills = (await readScenarios(availableDrills(terminal.cwd, command.scenariosDir))).map((drill) =>
    toListedDrill(drill, runs),
  );
  await writeText(terminal.stdout, command.json ? `${JSON.stringify(drills, null, 2)}\n` : formatTable(drills));
  return drills.some(({ loadError }) => loadError !== null) ? exitCodeOf("broken") : 0;
}

/** Builds a drill's row for `list`. If its module failed to load, it has no description, only `loadError`. */
function toListedDrill(drill: DrillSummary, runs: readonly RunRecord[]) {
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

function formatTable(drills: readonly ListedDrill[]): string {
  const rows = [
    ["DRILL", "SYSTEM", "USUALLY TAKES", "LAST OUTCOME", "PROVES"],
    ...drills.map((drill) => [
      drill.drillId,
      drill.system ?? "not known",
      drill.usualDurationMs === null ? "not known" : formatMs(drill.usualDurationMs),
      lastOutcomeText(drill),
      drill.proves ?? `BROKEN: ${drill.loadError}`,
    ]),
  ].map((row) => row.map(printable));
  const columnWidths = [0, 1, 2, 3].map((column) => Math.max(...rows.map((row) => row[column]?.length ?? 0)));
  const paddedRows = rows.map((row) => row.map((cell, column) => cell.padEnd(columnWidths[column] ?? 0)));
  return paddedRows.map((row) => `${row.join("  ").trimEnd()}\n`).join("");
}

function lastOutcomeText({ lastOutcome, lastCorrectedOutcome }: ListedDrill): string {
  if (lastOutcome === null) return "never run";
  return `${lastOutcome}${lastCorrectedOutcome === null ? "" : `; corrected runbook ${lastCorrectedOutcome}`}`;
}

function medianDurationMs(runs: readonly RunRecord[]): number | null {
  const durationsMs = runs.flatMap((run) => run.durationMs ?? []).sort((a, b) => a - b);
  if (durationsMs.length === 0) return null;
  const middleIndex = (durationsMs.length - 1) / 2;
  return ((durationsMs[Math.floor(middleIndex)] ?? 0) + (durationsMs[Math.ceil(middleIndex)] ?? 0)) / 2;
}
