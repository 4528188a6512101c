/** `list`: the drills with their purpose, usual duration and last outcome. */
import { resolve } from "node:path";
import { exitCodeOf, formatMs, type Outcome } from "../core/index.ts";
import { knownScenarios } from "./catalogue.ts";
import { pastRuns, type PastRun } from "./past-runs.ts";
import { printable, writeText, type Terminal } from "./terminal.ts";
import { readScenarios, type KnownDrill } from "./read-scenarios.ts";

export interface ListCommand {
  readonly out: string;
  readonly json: boolean;
  readonly scenariosDir?: string;
}

/** A scenario that fails to load has only its name and `flaw`. */
interface ListedDrill extends Pick<KnownDrill, "title" | "system" | "proves"> {
  readonly drillId: string;
  readonly flaw: string | null;
  /** Median over the runs with the expected outcome, plus that of the corrected runbook. Null without such runs. */
  readonly usualDurationMs: number | null;
  readonly runs: number;
  readonly lastRunId: string | null;
  readonly lastOutcome: Outcome | "skipped" | null;
  /** Whether the last run failed as expected. Null if undecided or a pass is expected. */
  readonly lastAsExpected: boolean | null;
  /** Of the last run of the corrected runbook, where there is one. */
  readonly lastCorrectedOutcome: Outcome | "skipped" | null;
}

/** Prints the list. Returns 0, or 3 if a scenario fails to load. */
export async function list(command: ListCommand, terminal: Terminal): Promise<number> {
  const runs = pastRuns(resolve(terminal.cwd, command.out));
  const drills = (await readScenarios(knownScenarios(terminal.cwd, command.scenariosDir))).map((drill) =>
    listed(drill, runs),
  );
  await writeText(terminal.stdout, command.json ? `${JSON.stringify(drills, null, 2)}\n` : table(drills));
  return drills.some(({ flaw }) => flaw !== null) ? exitCodeOf("broken") : 0;
}

function listed(drill: KnownDrill, runs: readonly PastRun[]): ListedDrill {
  const drillId = drill.id;
  const all = runs.filter((run) => run.drillId === drillId && run.control === "none");
  const own = all.filter((run) => run.runbookKind === "as-written");
  const corrected = all.filter((run) => run.runbookKind === "corrected");
  const last = own.at(-1);
  const first = usual(own.filter((run) => (drill.expected === "failed" ? run.asExpected : run.outcome === "passed")));
  const second = usual(corrected.filter((run) => run.outcome === "passed"));
  return {
    drillId,
    title: drill.title,
    system: drill.system,
    proves: drill.proves,
    flaw: drill.flaw ?? null,
    usualDurationMs: first === null ? null : first + (second ?? 0),
    runs: own.length,
    lastRunId: last?.runId ?? null,
    lastOutcome: last?.outcome ?? null,
    lastAsExpected: last?.asExpected ?? null,
    lastCorrectedOutcome: corrected.at(-1)?.outcome ?? null,
  };
}

function table(drills: readonly ListedDrill[]): string {
  const rows = [
    ["DRILL", "SYSTEM", "USUALLY TAKES", "LAST OUTCOME", "PROVES"],
    ...drills.map((drill) => [
      drill.drillId,
      drill.system ?? "not known",
      drill.usualDurationMs === null ? "not known" : formatMs(drill.usualDurationMs),
      cameOut(drill),
      drill.proves ?? `BROKEN: ${drill.flaw}`,
    ]),
  ].map((row) => row.map(printable));
  const widths = [0, 1, 2, 3].map((column) => Math.max(...rows.map((row) => row[column]?.length ?? 0)));
  return rows
    .map(
      (row) =>
        `${row
          .map((cell, column) => cell.padEnd(widths[column] ?? 0))
          .join("  ")
          .trimEnd()}\n`,
    )
    .join("");
}

function cameOut({ lastOutcome, lastAsExpected, lastCorrectedOutcome }: ListedDrill): string {
  if (lastOutcome === null) return "never run";
  const expected = lastAsExpected === null ? "" : lastAsExpected ? " as expected" : ", which is not as expected";
  return `${lastOutcome}${expected}${lastCorrectedOutcome === null ? "" : `; corrected runbook ${lastCorrectedOutcome}`}`;
}

function usual(runs: readonly PastRun[]): number | null {
  return median(runs.flatMap((run) => run.durationMs ?? []));
}

function median(values: readonly number[]): number | null {
  if (values.length === 0) return null;
  const sorted = values.toSorted((a, b) => a - b);
  const middle = (sorted.length - 1) / 2;
  return ((sorted[Math.floor(middle)] ?? 0) + (sorted[Math.ceil(middle)] ?? 0)) / 2;
}
