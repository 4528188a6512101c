/** A run at a glance: its objectives and its checks, each met, missed or not evaluated. */
import { formatLimit, formatProbed } from "../../core/index.ts";
import {
  defectOfRecovery,
  isAboutDeadService,
  isAboutLostData,
  lostWritesOf,
  totalOmittedMs,
  type DrillResult,
  type ObjectiveResult,
} from "../judge/index.ts";
import { describeApplicationRecovery } from "./application.ts";
import { count, describeApplicationLoss, formatUpperBound, toStore, UNKNOWN_TEXT } from "./format.ts";
import { lostSpansOf } from "./lost-span.ts";

export interface Objective {
  readonly label: string;
  readonly outcome: "passed" | "failed" | "inconclusive";
  readonly value: string;
  /** The limit, or the other counts. */
  readonly note: string;
}

/** The sign of each outcome, so that colour is never the only difference. */
export const SIGN_BY_OUTCOME = { passed: "✓", failed: "✗", inconclusive: "?" } as const;

/** Control runs have no objectives, and a run that ended before the fault has measured none. */
export function objectivesOf(result: DrillResult): readonly Objective[] {
  const objectives = result.fault.injectedAtMs === null ? [] : result.objectives;
  const rows = objectives.map((objective) => describeObjective(objective, result));

  const application = describeApplicationRecovery(result);
  return application === undefined || rows.length === 0 ? rows : [{ label: "application", ...application }, ...rows];
}

/** What the reports say in place of "RPO met" if `isMetByOwnBackup`. */
export function describeOwnBackup({ findings, measurements }: DrillResult): string {
  const dataCheck = measurements.application === undefined ? "acknowledged-writes-kept" : "application-data-kept";
  const isRestored = findings.some(({ checkId, outcome }) => checkId === dataCheck && outcome === "passed");

  const limit = "the backup schedule was not tested";
  return isRestored ? `every write in the backup was restored, but ${limit}` : limit;
}

/** A backup that the drill took seconds before the fault meets any RPO, even if the real backup runs once a week. */
export function isMetByOwnBackup({ id, met }: ObjectiveResult, { measurements }: DrillResult): boolean {
  return id === "rpo" && met === true && measurements.backupAgeMs !== undefined;
}

/** Whether the probes or a short wait leave open if the cluster has recovered. */
export function isRecoveryUndecided({ findings }: DrillResult): boolean {
  if (findings.some(({ checkId, outcome }) => checkId === "converged" && outcome === "inconclusive")) return true;

  const outages = findings.filter(isAboutDeadService);
  return outages.some(({ reason }) => reason === "cut-short") && outages.every(({ outcome }) => outcome !== "failed");
}

const CLAUSE_BY_DEFECT = {
  "lost-data": "but data is lost",
  "dead-service": "but the service did not stay available",
  "new-volume": "but a volume is gone",
};

/** Says why the cluster has not recovered although it became healthy. Undefined if that is not so. */
export function describeDefectiveRecovery(result: DrillResult): string | undefined {
  const defect = defectOfRecovery(result);
  return (
    defect &&
    `the cluster was healthy after ${formatUpperBound(result.measurements.recoveryTimeMs)}, ${CLAUSE_BY_DEFECT[defect]}`
  );
}

/** Says why a measured time is not yet a recovery time. Undefined unless the application's hold period is incomplete. */
export function describeUnconfirmedRecovery({ criteria, findings, measurements }: DrillResult): string | undefined {
  const { application, recoveryTimeMs } = measurements;
  const time = formatUpperBound(recoveryTimeMs);
  const isOpen = findings.some(({ checkId, outcome }) => checkId === "application-answers" && outcome !== "passed");
  if (time === undefined || criteria.applicationHoldMs === undefined || !isOpen) return undefined;

  const hold = formatLimit(criteria.applicationHoldMs);
  return `the cluster was healthy after ${time}, but ${application?.name} was not seen to keep working for ${hold}`;
}

/** Follows a measured recovery time, e.g. " + 38.0 s assumed". Empty if no wait was omitted. */
export function omittedWaitsNote(result: DrillResult): string {
  const omittedMs = totalOmittedMs(result);
  return omittedMs === 0 ? "" : ` + ${formatProbed(omittedMs)} assumed`;
}

/** An objective can be unmet although the measurement is within its limit, for example if restored data is lost again. */
export function exceedsLimit({ id, limit, measured, met }: ObjectiveResult, result: DrillResult): boolean {
  const assumedMs = id === "rto" && measured !== null ? totalOmittedMs(result) : 0;
  return met === false && (measured ?? 0) + assumedMs > (limit ?? Infinity);
}

function describeObjective(objective: ObjectiveResult, result: DrillResult): Objective {
  const { id, limit } = objective;
  const target = limit === null ? `no ${id.toUpperCase()}` : `${id.toUpperCase()} ${formatLimit(limit)}`;
  const note = exceedsLimit(objective, result) ? `${target} missed` : target;
  const row = { outcome: outcomeOf(objective), note };

  return id === "rto"
    ? { label: "recovery time", ...describeTime(row, result) }
    : { label: "data loss", ...describeLoss(row, objective, result) };
}

type Row = Omit<Objective, "label">;

function describeTime({ note, outcome }: Omit<Row, "value">, result: DrillResult): Row {
  const defect = describeDefectiveRecovery(result);
  const reservation = defect ?? describeUnconfirmedRecovery(result);
  if (reservation !== undefined) {
    return {
      outcome: outcome === "passed" ? "inconclusive" : outcome,
      value: defect === undefined ? "not confirmed" : "not recovered",
      note: `${reservation}; ${note}`,
    };
  }

  const { recoveryTimeMs } = result.measurements;
  const time = formatUpperBound(recoveryTimeMs);
  if (time !== undefined) {
    const scope = result.measurements.application === undefined ? "" : "application and cluster; ";
    const value = time + omittedWaitsNote(result);
    return { outcome, value, note: scope + (outcome === "inconclusive" ? `${note} not evaluated` : note) };
  }

  // After a stop, the drill does not wait for a recovery.
  if (result.stop !== undefined) return { outcome, value: "not measured", note };

  const { low } = recoveryTimeMs;
  const state = isRecoveryUndecided(result) ? "not confirmed" : "not recovered";
  return { outcome, value: low === null ? "not measured" : `${state} after ${formatProbed(low, "down")}`, note };
}

function describeLoss({ note, outcome }: Omit<Row, "value">, objective: ObjectiveResult, result: DrillResult): Row {
  const { application, newClusterMs, writes } = result.measurements;
  const { acknowledged, lost } = writes;
  const ofStore =
    lost === null
      ? describeUnknownLoss(result)
      : `${count(lost.low)} of ${count(acknowledged)} writes${toStore(result)}`;
  const isStoreIntact = application !== undefined && lost?.low === 0;
  const countsStore = newClusterMs === undefined && !isStoreIntact;
  const losses = [...(application ? [describeApplicationLoss(application)] : []), ...(countsStore ? [ofStore] : [])];
  const counts = losses.join(", and ");

  const hasLoss = (countsStore && Boolean(lost?.low)) || Boolean(application?.lost?.writes);
  const span = describeLostSpan(result, countsStore);

  const notes = span === undefined ? [note] : [note, counts];
  if (isMetByOwnBackup(objective, result)) notes.push(describeOwnBackup(result));

  const row = { outcome, value: span ?? counts, note: notes.join("; ") };
  return outcome === "passed" ? withOtherData(row, hasLoss, result) : row;
}

/** The longer span of the application's and the store's. Undefined unless it covers all that is lost. */
function describeLostSpan(result: DrillResult, countsStore: boolean): string | undefined {
  const { application } = result.measurements;
  const { applicationMs, storeMs } = lostSpansOf(result);
  const countsApplication = application !== undefined && lostWritesOf(result)?.low !== 0;

  const spansMs = [...(countsApplication ? [applicationMs] : []), ...(countsStore ? [storeMs] : [])];
  if (spansMs.length === 0 || !spansMs.every((spanMs) => spanMs !== undefined)) return undefined;

  const bound = spansMs.length > 1 ? "up to " : "";
  const owner = countsApplication || toStore(result) === "" ? "" : ` in ${result.storeProgram}`;
  return `${bound}${formatProbed(Math.max(...spansMs), "up")} of data${owner}`;
}

/** The RPO covers only the clients' writes, and not the data from before the drill or Kubernetes' objects. */
function withOtherData(row: Row, hasLostWrites: boolean, { findings }: DrillResult): Row {
  const outcomes = new Set(findings.filter(isAboutLostData).map(({ outcome }) => outcome));
  if (outcomes.has("failed")) {
    const link = hasLostWrites ? "including" : "although Drillbook's test clients lost";
    return { ...row, outcome: "failed", value: `some data is lost, ${link} ${row.value}` };
  }

  const isUnchecked = outcomes.has("inconclusive");
  return isUnchecked ? { ...row, outcome: "inconclusive", note: `${row.note}; other data was not checked` } : row;
}

/** The members that could be read may lack writes, although the total is not known. */
function describeUnknownLoss(result: DrillResult): string {
  const { application, writes } = result.measurements;
  if (writes.lostAtLeast !== undefined) {
    return `at least ${count(writes.lostAtLeast)} of ${count(writes.acknowledged)} writes${toStore(result)}`;
  }
  return application ? `${UNKNOWN_TEXT} for ${result.storeProgram}` : "could not be measured";
}

function outcomeOf({ met }: ObjectiveResult): Objective["outcome"] {
  if (met === null) return "inconclusive";
  return met ? "passed" : "failed";
}

export function describeChecks({ findings }: DrillResult): Objective {
  const countOf = (...outcomes: readonly string[]): number =>
    findings.filter(({ outcome }) => outcomes.includes(outcome)).length;
  const counts = {
    failed: countOf("failed"),
    "not evaluated": countOf("broken", "inconclusive", "interrupted"),
    passed: countOf("passed"),
    skipped: countOf("skipped"),
  };

  const tallies = Object.entries(counts)
    .filter(([, total]) => total > 0)
    .map(([name, total]) => `${total} ${name}`);
  const checks = { label: "checks", value: tallies[0] ?? "none ran", note: tallies.slice(1).join(", ") };
  if (counts.failed > 0) return { ...checks, outcome: "failed" };

  const isDecided = counts["not evaluated"] === 0 && counts.passed > 0;
  return { ...checks, outcome: isDecided ? "passed" : "inconclusive" };
}
