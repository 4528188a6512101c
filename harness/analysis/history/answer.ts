/** The answer to "are we ready?". The page, the terminal and the CI job's summary all show this content. */
import { formatAge, listOf, plural, unique } from "../../core/index.ts";
import type { RunRecord } from "../judge/index.ts";
import { findStaleness, STATES_WORST_FIRST, type Moment } from "./drill-state.ts";
import { listMainDisasters, listUndrilledSections, type ClusterDisaster, type UndrilledSections } from "./gaps.ts";
import { trendsOf, type Trend } from "./history.ts";
import type { ProjectDrill } from "./project.ts";
import { describeLastPass, latestOf, rowOf, type DrillRuns, type Row } from "./rows.ts";

/** How old a drill's last run may be by default. A nightly job that starts late is still within this. */
export const DEFAULT_MAX_AGE_MS: number = 36 * 3_600_000;

/** The whole content, in words. */
export interface Answer extends Moment {
  /** One sentence. */
  readonly headline: string;
  /** The worst first. */
  readonly rows: readonly Row[];
  /** The main disasters that have no drill. */
  readonly missingDisasters: readonly ClusterDisaster[];
  /** Sentences on what else is not drilled, and on what is not known. */
  readonly otherGaps: readonly string[];
  /** Whether it is known that the drills cover every main disaster, and every section of their runbooks. */
  readonly isCoverageComplete: boolean;
  readonly trends: readonly Trend[];
}

export const COLUMNS: readonly string[] = [
  "Disaster",
  "State",
  "Last pass",
  "Recovery time",
  "Data lost",
  "Amount of data",
];

export const GAPS_TITLE = "Not drilled";

const NO_GAPS = "Every main disaster has a drill, and the drills run every section of their runbooks.";

export const GLOSSARY =
  "A drill causes a disaster on test machines, and follows your recovery instructions (the runbook). The RTO is the longest acceptable recovery time. The RPO is the most recent data that you can afford to lose.";

export const TEST_DATA_ADVICE =
  "With only test data, a recovery is likely to be quicker than in production. Run the drills with --size GIGABYTES to generate as much data as you have, or with --data FILE to start from your own backup.";

/** The texts of a row, in the order of `COLUMNS`. */
export function cellsOf(row: Row): readonly string[] {
  return [row.disaster, row.state, describeLastPass(row), row.recovery, row.loss, row.data];
}

/** What follows a row's cells: why it is not ready, and what its runs prove. */
export function remarksOf({ proof, reasons }: Row): string {
  return [...reasons.map((reason) => reason.replace(/(?<![.!?])$/, ".")), proof].join(" ").trim();
}

/** @param project empty if the history was made outside a project, or in one without drills of its own. */
export function answerOf(records: readonly RunRecord[], project: readonly ProjectDrill[], moment: Moment): Answer {
  const trends = trendsOf(records.filter(hasStarted));
  const drills = groupByDrill(trends, records, project);

  // A drill that was removed or renamed would otherwise stay stale for ever.
  const isRetired = (runs: DrillRuns): boolean => project.length > 0 && !runs.drill && !hasRecentRun(runs, moment);
  const rows = drills
    .filter((runs) => !isRetired(runs))
    .map((runs) => rowOf(runs, moment))
    .toSorted((a, b) => STATES_WORST_FIRST.indexOf(a.state) - STATES_WORST_FIRST.indexOf(b.state));

  const disasters = listMainDisasters(project);
  const missingDisasters = disasters.filter(({ drillIds }) => drillIds.length === 0);
  const gaps = [...listUndrilledSections(project).map(describeSections), ...describeUnknowns(project, disasters)];
  const isCoverageComplete = gaps.length + missingDisasters.length === 0;

  return {
    ...moment,
    headline: headlineOf(rows, disasters, moment),
    rows,
    missingDisasters,
    otherGaps: [...(isCoverageComplete ? [NO_GAPS] : gaps), ...describeRetired(drills.filter(isRetired))],
    isCoverageComplete,
    trends,
  };
}

/** A run that was skipped or refused, or whose shard died, has no runbook. */
function hasStarted({ runbook }: RunRecord): boolean {
  return runbook !== null;
}

function groupByDrill(
  trends: readonly Trend[],
  records: readonly RunRecord[],
  project: readonly ProjectDrill[],
): readonly DrillRuns[] {
  const trendsById = Map.groupBy(trends, rowIdOf);
  const unstartedById = Map.groupBy(
    records.filter((run) => !hasStarted(run)),
    ({ drillId }) => drillId,
  );

  // A drill.ts that does not load stands for all its cases.
  const findDrill = (id: string): ProjectDrill | undefined =>
    project.find((drill) => drill.id === id || (drill.fault === undefined && id.startsWith(`${drill.id}.`)));

  const recordedIds = [...trendsById.keys(), ...unstartedById.keys()];
  const unrecordedDrills = project.filter((drill) => !recordedIds.some((id) => findDrill(id) === drill));

  return unique([...recordedIds, ...unrecordedDrills.map(({ id }) => id)])
    .toSorted()
    .map((id) => ({
      id,
      drill: findDrill(id),
      trends: trendsById.get(id) ?? [],
      unstarted: latestOf(unstartedById.get(id) ?? []),
    }));
}

/** A run with `--runbook` says nothing about the drill's own runbook. */
function rowIdOf({ last, runs }: Trend): string {
  const isOtherRunbook = runs.every(({ runbook }) => runbook?.kind === "given");
  return isOtherRunbook ? `${last.drillId} with ${last.runbook?.file}` : last.drillId;
}

function hasRecentRun({ trends, unstarted }: DrillRuns, moment: Moment): boolean {
  const last = latestOf([...trends.map((trend) => trend.last), unstarted]);
  return last !== undefined && findStaleness(last, moment).length === 0;
}

function headlineOf(rows: readonly Row[], disasters: readonly ClusterDisaster[], { maxAgeMs }: Moment): string {
  const recoveredCount = rows.filter(({ state }) => state === "recovered").length;
  const recoveries = `${recoveredCount} of ${plural(rows.length, "drill")} recovered in the last ${formatAge(maxAgeMs)}.`;
  if (disasters.length === 0) return recoveries;

  const drilledIds = new Set(rows.filter(({ isDrilled }) => isDrilled).map(({ drillId }) => drillId));
  const drilledCount = disasters.filter(({ drillIds }) => drillIds.some((id) => drilledIds.has(id))).length;
  const verb = drilledCount === 1 ? "is" : "are";
  return `${drilledCount} of ${plural(disasters.length, "main disaster")} ${verb} drilled, and ${recoveries}`;
}

function describeSections({ file, sections }: UndrilledSections): string {
  const names = sections.map(
    ({ heading, line }) => `${heading === undefined ? "its start" : `“${heading}”`} (line ${line})`,
  );
  return `No drill runs these sections of ${file}: ${names.join(", ")}.`;
}

function describeUnknowns(project: readonly ProjectDrill[], disasters: readonly ClusterDisaster[]): readonly string[] {
  if (project.length === 0) {
    return [
      "It is not known which disasters have no drill, or whether the drills have changed since they ran, because this was made in a directory without the project's drills.",
    ];
  }

  const unreadableIds = project.filter(({ digests }) => digests === undefined).map(({ id }) => id);
  if (unreadableIds.length > 0) return [`This list may be wrong, because ${listOf(unreadableIds)} cannot be read.`];

  return disasters.length === 0 ? ["Drillbook does not know the main disasters of your platform."] : [];
}

function describeRetired(drills: readonly DrillRuns[]): readonly string[] {
  if (drills.length === 0) return [];
  return [`These ran earlier, but are not among the project's drills: ${listOf(drills.map(({ id }) => id))}.`];
}
