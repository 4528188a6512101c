/** A run at a glance: its recovery time, data loss and downtime in words. Every format shows these rows. */
import { formatLimit, formatProbed } from "../../core/index.ts";
import {
  describeDefect,
  figuresOf,
  isAboutLostData,
  totalOmittedMs,
  type ApplicationFigures,
  type DrillResult,
  type Loss,
  type ObjectiveStatus,
  type Recovered,
  type ServiceDowntime,
} from "../judge/index.ts";
import { count, formatRows, formatUpperBound, toStore, UNKNOWN_TEXT } from "./format.ts";

export interface Objective {
  readonly label: string;
  readonly outcome: "passed" | "failed" | "inconclusive";
  readonly value: string;
  /** The limit, or the other counts. */
  readonly note: string;
}

type Row = Omit<Objective, "label">;

/** The sign of each outcome, so that colour is never the only difference. */
export const SIGN_BY_OUTCOME = { passed: "✓", failed: "✗", inconclusive: "?" } as const;

const OUTCOME_BY_STATE = { recovered: "passed", "not recovered": "failed", "not confirmed": "inconclusive" } as const;

/** Control runs have no objectives, and a run that ended before the fault has measured none. */
export function objectivesOf(result: DrillResult): readonly Objective[] {
  const { application, objectives } = figuresOf(result);
  if (result.fault.injectedAtMs === null || objectives.rto === undefined) return [];

  return [
    ...(application === undefined ? [] : [{ label: "application", ...applicationRow(application, result) }]),
    { label: "recovery time", ...recoveryRow(result) },
    { label: "data loss", ...lossRow(result) },
  ];
}

/** For example, "RPO 1h". */
export function describeRpo({ criteria: { rpoMs } }: DrillResult): string {
  return rpoMs === null ? "no RPO" : `RPO ${formatLimit(rpoMs)}`;
}

function applicationRow(application: ApplicationFigures, result: DrillResult): Row {
  const { back, name, state } = application;
  const outcome = OUTCOME_BY_STATE[state];
  const noRecovery = state === "not recovered" ? `${name} did not recover` : `recovery of ${name} not confirmed`;
  if (back === undefined) {
    return { outcome, value: noRecovery, note: "not working with all of its data when the wait ended" };
  }

  const rows = formatRows(back.rows);
  const time = formatProbed(back.afterMs, "up");
  const hasNewCluster = figuresOf(result).conditions.newClusterMs !== undefined;
  const origin = hasNewCluster ? "; timed from when the new cluster was ready" : "";
  if (state !== "recovered") {
    const service = back.afterMs > 0 ? `it served ${rows} after ${time}` : "it stayed available";
    return { outcome, value: noRecovery, note: `${service}, ${reservationOf(application)}${origin}` };
  }

  const value = back.afterMs > 0 ? `${name} recovered in ${time}` : `${name} stayed available`;
  return { outcome, value, note: `measured with ${rows}${origin}` };
}

function reservationOf({ isDownSinceReboot, state }: ApplicationFigures): string {
  if (isDownSinceReboot) return "but only until the reboot";
  return state === "not recovered" ? "but a check of the application failed" : "but was not fully checked";
}

/** The recovery time, or why there is none. */
export function recoveryRow(result: DrillResult): Row {
  const { application, objectives, recovery } = figuresOf(result);
  const outcome = outcomeOf(objectives.rto);
  const limit = describeLimit("RTO", objectives.rto);

  if (recovery.state === "recovered") {
    const scope = application === undefined ? "" : "application and cluster; ";
    const note = scope + (outcome === "inconclusive" ? `${limit} not evaluated` : limit);
    return { outcome, value: describeRecoveryTime(result, recovery), note };
  }

  const { healthy, observedMs, state } = recovery;
  if (healthy !== undefined) {
    const defect = describeDefect(healthy.defect, result.criteria, application?.name);
    const note = `the cluster was healthy after ${formatUpperBound(healthy.timeMs)}, but ${defect}; ${limit}`;
    const hasFailed = outcome === "failed" || (state === "not recovered" && result.outcome === "failed");
    return { outcome: hasFailed ? "failed" : "inconclusive", value: state, note };
  }

  const value = state === "not measured" ? state : `${state} after ${formatProbed(observedMs, "down")}`;
  return { outcome, value, note: limit };
}

/** The time with all that qualifies it, e.g. "8.4 s + 38.0 s assumed (unreliable)". */
export function describeRecoveryTime(result: DrillResult, { isReliable, timeMs }: Recovered): string {
  const omittedMs = totalOmittedMs(result);
  const assumed = omittedMs === 0 ? "" : ` + ${formatProbed(omittedMs)} assumed`;
  const time = formatUpperBound(timeMs) + assumed;

  if (result.person !== undefined) return `${time} (pauses included)`;
  return isReliable ? time : `${time} (unreliable)`;
}

/** What the application and the store have lost. */
export function lossRow(result: DrillResult): Row {
  const { application, conditions, objectives, storeLoss } = figuresOf(result);

  // Beside an application, the store's writes are only worth a mention if some may be lost.
  const shownStoreLoss = application !== undefined && storeLoss?.lost === 0 ? undefined : storeLoss;
  const counts = [
    ...(application === undefined ? [] : [describeApplicationLoss(application)]),
    ...(shownStoreLoss === undefined ? [] : [describeStoreLoss(shownStoreLoss, result)]),
  ].join(", and ");

  const shownApplicationLoss = application?.loss.lost === 0 ? undefined : application?.loss;
  const losses = [shownApplicationLoss, shownStoreLoss].filter((loss) => loss !== undefined);
  const span = describeLostSpan(losses, shownApplicationLoss === undefined && toStore(result) !== "");

  const notes = [describeLimit("RPO", objectives.rpo)];
  if (span !== undefined) notes.push(counts);

  // A backup that the drill took seconds before the fault meets any RPO, even if the real backup runs once a week.
  if (objectives.rpo?.met === true && conditions.backupAgeMs !== undefined) notes.push(describeOwnBackup(result));

  const row = { outcome: outcomeOf(objectives.rpo), value: span ?? counts, note: notes.join("; ") };
  const hasLostWrites = losses.some(({ lost = 0 }) => lost > 0);
  return row.outcome === "passed" ? withOtherData(row, hasLostWrites, result) : row;
}

/** For example, "37 of 412 writes to orders". */
function describeApplicationLoss({ loss: { acknowledged, lost }, name, olderRows }: ApplicationFigures): string {
  if (lost === undefined) return `${UNKNOWN_TEXT} for ${name}`;

  const writes = `${count(lost - olderRows.lost)} of ${count(acknowledged)} writes to ${name}`;
  if (olderRows.total === 0) return writes;

  return `${writes}, and ${count(olderRows.lost)} of its ${count(olderRows.total)} older rows`;
}

function describeStoreLoss(loss: Loss, result: DrillResult): string {
  if (loss.lost !== undefined) return `${formatLost(loss)} of ${count(loss.acknowledged)} writes${toStore(result)}`;
  return figuresOf(result).application === undefined ? "could not be measured" : `${UNKNOWN_TEXT} for ${loss.name}`;
}

/** How many writes are lost, e.g. "12", "at least 12" or "not known". */
export function formatLost({ isLowerBound, lost }: Pick<Loss, "isLowerBound" | "lost">): string {
  return `${isLowerBound ? "at least " : ""}${count(lost ?? null)}`;
}

/** The longer span of the application's and the store's. Undefined unless it covers all that is lost. */
function describeLostSpan(losses: readonly Loss[], needsName: boolean): string | undefined {
  const spansMs = losses.map(({ spanMs }) => spanMs);
  if (spansMs.length === 0 || !spansMs.every((spanMs) => spanMs !== undefined)) return undefined;

  const bound = spansMs.length > 1 ? "up to " : "";
  const owner = needsName ? ` in ${losses[0]?.name}` : "";
  return `${bound}${formatProbed(Math.max(...spansMs), "up")} of data${owner}`;
}

function describeOwnBackup(result: DrillResult): string {
  const dataCheck = figuresOf(result).application === undefined ? "acknowledged-writes-kept" : "application-data-kept";
  const isRestored = result.findings.some(({ checkId, outcome }) => checkId === dataCheck && outcome === "passed");

  const isOtherDataLost = result.findings.some((finding) => isAboutLostData(finding) && finding.outcome === "failed");

  const limit = "the backup schedule was not tested";
  return isRestored && !isOtherDataLost ? `every write in the backup was restored, but ${limit}` : limit;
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

/** For example, "orders 4.0 s; Kubernetes API none". Undefined if the drill has no application and no Kubernetes. */
export function describeDowntimes(result: DrillResult): string | undefined {
  const { downtimes } = figuresOf(result);
  if (downtimes.length === 0) return undefined;

  return downtimes.map((downtime) => `${downtime.name} ${describeDowntime(downtime)}`).join("; ");
}

/** Follows the service's name. */
export function describeDowntime(downtime: ServiceDowntime): string {
  const { beforeFaultMs } = downtime;
  const earlier = beforeFaultMs === undefined ? "" : ` (and ${formatProbed(beforeFaultMs)} before the fault)`;

  return describeDowntimeSinceFault(downtime) + earlier;
}

function describeDowntimeSinceFault({ hasNewCa, stillDownSince, totalMs }: ServiceDowntime): string {
  if (totalMs === undefined) return "not measured";

  const total = formatProbed(totalMs);
  if (hasNewCa) return `${total} for clients of the old CA, which it does not accept although it is up again`;
  if (stillDownSince === "recovery") return `${total}, and still down`;
  if (stillDownSince === "reboot") {
    return totalMs === 0 ? "down since the reboot" : `${total}, and down again since the reboot`;
  }

  return totalMs === 0 ? "none" : total;
}

function describeLimit(name: "RPO" | "RTO", objective: ObjectiveStatus | undefined): string {
  const limit = objective?.limit ?? null;
  if (limit === null) return `no ${name}`;

  return `${name} ${formatLimit(limit)}${objective?.isExceeded ? " missed" : ""}`;
}

function outcomeOf(objective: ObjectiveStatus | undefined): Objective["outcome"] {
  const met = objective?.met ?? null;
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
