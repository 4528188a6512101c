/** A report's table of measurements. */
import { formatLimit, formatProbed, listOf } from "../../core/index.ts";
import {
  totalOmittedMs,
  type Downtime,
  type DrillResult,
  type Finding,
  type LoadPhase,
  type ObjectiveResult,
  type RecoveryPart,
} from "../judge/index.ts";
import { entriesOf, type Ledger } from "../../ledger/index.ts";
import { backupsOf } from "../measure/index.ts";
import { describeApplicationRecovery } from "./application.ts";
import {
  count,
  describeApplicationLoss,
  describeData,
  formatRecoveryTime,
  seconds,
  timeAfterFaultMs,
  toStore,
  UNKNOWN_TEXT,
} from "./format.ts";
import {
  describeDefectiveRecovery,
  describeUnconfirmedRecovery,
  exceedsLimit,
  describeOwnBackup,
  isMetByOwnBackup,
  omittedWaitsNote,
} from "./objectives.ts";
import { stepDurationMs } from "./steps.ts";

export interface Fact {
  readonly label: string;
  readonly value: string;
  /** Whether the terminal shows it too, as it does the figures of --reaction, --load and --data. */
  readonly isInVerdict?: boolean;
}

const MAX_SLOWEST_STEPS_SHOWN = 3;

const RECOVERY_PART_LABELS: Readonly<Record<RecoveryPart["part"], string>> = {
  "visible-after": "fault to first error",
  detection: "time to detect",
  "own-restart": "wait for systemd's Restart=",
  reaction: "wait for first step",
  runbook: "runbook",
  "until-fault-ends": "wait for the fault to end",
  settling: "stabilizing",
  "new-pod": "new pod",
  application: "application",
};

export function factsOf(result: DrillResult): readonly Fact[] {
  const { findings, load = [], measurements, runbook, startBackup } = result;
  const facts: Fact[] = [
    ...applicationFacts(result),
    ...recoveryFacts(result),
    ...downtimeFacts(result),
    ...omittedWaitFacts(result),
    ...reactionFacts(result),
    { label: "data", value: describeData({ ...result, ...measurements }), isInVerdict: startBackup !== undefined },
    ...lossFacts(result),
  ];

  for (const phase of load) {
    facts.push({ label: `load, ${phase.phase}`, value: describeLoadPhase(phase), isInVerdict: true });
  }
  if (runbook !== null) facts.push({ label: "slowest steps", value: describeSlowestSteps(result) });
  facts.push({ label: "checks", value: describeChecks(findings) });
  return facts;
}

const MAX_LISTED_BACKUPS = 3;

/** A runbook that finds the backup here may not find it where the real job leaves it. */
export function backupFacts(ledger: Ledger): readonly Fact[] {
  const { files, usable } = backupsOf(ledger);
  const backups = usable.length > 0 ? usable : files.filter(({ kind }) => kind === "unknown");
  if (backups.length === 0) return [];

  const places = [...Map.groupBy(backups, ({ path }) => path)].map(
    ([path, copies]) => `${path} on ${listOf(copies.map(({ node }) => node).toSorted())}`,
  );
  const listed = places.slice(0, MAX_LISTED_BACKUPS);
  if (places.length > listed.length) listed.push(`and ${places.length - listed.length} more`);

  const reservation = usable.length > 0 ? "" : " (written by the backup steps; Drillbook cannot read the contents)";
  return [{ label: "backup", value: listed.join("; ") + reservation, isInVerdict: true }];
}

/** The type of a volume decides whether a backup tool such as Velero saves its files. */
export function volumeFacts(ledger: Ledger): readonly Fact[] {
  const listings = entriesOf(ledger, "volumes");
  const last = listings.at(-1);
  if (last === undefined || listings.every(({ claims }) => claims.length === 0)) return [];

  const volumes = last.claims.map(({ name, type }) => `${name} (${type})`).join(", ") || "none";
  const value = `${volumes} ${last.when === "after" ? "after the recovery" : "before the fault"}`;
  return [{ label: "volumes", value, isInVerdict: true }];
}

function recoveryFacts(result: DrillResult): readonly Fact[] {
  const { measurements, timeline } = result;
  const facts: Fact[] = [];

  const writableMs = timeAfterFaultMs(timeline.firstServiceAtMs, timeline);
  if (writableMs !== undefined) {
    facts.push({ label: `writes${toStore(result)} possible again`, value: formatProbed(writableMs, "up") });
  }

  const waitsForPod = timeline.podServedAtMs !== undefined;
  const steadyMs = timeAfterFaultMs(timeline.steadyAgainSinceMs, timeline);
  if (waitsForPod && steadyMs !== undefined) {
    facts.push({ label: "control plane healthy", value: formatProbed(Math.max(0, steadyMs), "up") });
  }

  const isPodLast = waitsForPod && measurements.application === undefined;
  facts.push({ label: isPodLast ? "a new pod serves" : "full recovery", value: describeRecoveryTime(result) });

  const runbookEndMs = timeAfterFaultMs(timeline.runbookEndedAtMs, timeline);
  if (runbookEndMs !== undefined) {
    facts.push({
      label: "runbook ended",
      value: `${formatProbed(runbookEndMs, "up")} ${afterStart(result)}`,
    });
  }

  const phases = measurements.parts.map(
    ({ durationMs, part }) => `${RECOVERY_PART_LABELS[part]} ${formatProbed(durationMs)}`,
  );
  if (phases.length > 0) facts.push({ label: "time by phase", value: phases.join(" + ") });
  return facts;
}

/** Names the moment from which the recovery time counts. */
function afterStart({ measurements }: DrillResult): string {
  return measurements.newClusterMs === undefined ? "after the fault" : "after the new cluster was ready";
}

function applicationFacts(result: DrillResult): readonly Fact[] {
  const recovery = result.control === "none" ? describeApplicationRecovery(result) : undefined;
  return recovery === undefined ? [] : [{ label: "application", value: `${recovery.value} (${recovery.note})` }];
}

function describeRecoveryTime(result: DrillResult): string {
  const defect = describeDefectiveRecovery(result);
  if (defect !== undefined) return `not recovered (${defect})`;

  const reservation = describeUnconfirmedRecovery(result);
  if (reservation !== undefined) return `not confirmed (${reservation})`;

  const time = result.measurements.recoveryTimeMs;
  const text =
    time.censored && time.low !== null
      ? `not confirmed when observation ended; not yet recovered at ${formatProbed(time.low, "down")}`
      : formatRecoveryTime(time);
  const caveat = time.high === null ? "" : unreliableTimeNote(result);
  return `${text}${omittedWaitsNote(result)}${objectiveNote(result, "rto")}${caveat}`;
}

function downtimeFacts({ measurements: { application, downtime } }: DrillResult): readonly Fact[] {
  const parts: string[] = [];
  if (application !== undefined) {
    const text = application.downtime === null ? "not measured" : describeDowntime(application.downtime);
    parts.push(`${application.name} ${text}`);
  }
  if (downtime !== undefined) {
    parts.push(
      `Drillbook's sample app ${describeDowntime(downtime.application)}`,
      `Kubernetes API ${describeDowntime(downtime.controlPlane)}`,
    );
  }

  return parts.length === 0 ? [] : [{ label: "downtime", value: parts.join("; "), isInVerdict: true }];
}

function describeDowntime({ isOngoing, totalMs }: Downtime): string {
  if (isOngoing) return `${formatProbed(totalMs)}, and still down`;
  return totalMs === 0 ? "none" : formatProbed(totalMs);
}

function omittedWaitFacts(result: DrillResult): readonly Fact[] {
  const { measurements, omittedWaits } = result;
  if (omittedWaits === undefined) return [];

  const waits = omittedWaits.map(({ name, totalMs }) => `${formatProbed(totalMs)} in ${name}`);
  const value = `waits that the simulation omits, counted against the RTO: ${waits.join(", ")}`;
  const hasRecovered = measurements.recoveryTimeMs.high !== null && describeDefectiveRecovery(result) === undefined;
  return [{ label: "assumed", value, isInVerdict: hasRecovered }];
}

function reactionFacts(result: DrillResult): readonly Fact[] {
  const { assumedReactionMs, measurements } = result;
  const time = measurements.recoveryTimeMs;
  const reservation = describeDefectiveRecovery(result) ?? describeUnconfirmedRecovery(result);
  if (time.low === null || reservation !== undefined) return [];
  if (assumedReactionMs === null) return [{ label: "not included", value: "the time that people need to respond" }];

  const assumedMs = assumedReactionMs + totalOmittedMs(result);
  const high = time.high === null ? null : time.high + assumedMs;
  const totalTime = formatRecoveryTime({ ...time, low: time.low + assumedMs, high });
  const value = `${totalTime}, if people take ${formatLimit(assumedReactionMs)} to respond (assumed, not measured)`;
  return [{ label: "total time", value, isInVerdict: true }];
}

function describeChecks(findings: readonly Finding[]): string {
  if (findings.length === 0) return "none ran";

  const { passed = [], skipped = [] } = Object.groupBy(findings, ({ outcome }) => outcome);
  const skippedNote = skipped.length === 0 ? "" : `, ${skipped.length} skipped`;
  return `${passed.length} of ${findings.length} passed${skippedNote}`;
}

/** Returns a warning if the recovery time may be unreliable. The extra runs of `--controls` never get one. */
export function unreliableTimeNote({ control, findings, measurements, person }: DrillResult): string {
  if (person) return " (pauses included)";

  const isTrustworthy = findings.some(({ checkId, outcome }) => checkId === "timing-reliable" && outcome === "passed");
  if (!isTrustworthy && control === "none") return " (unreliable)";

  return measurements.timeDisturbance === undefined ? "" : " (disturbed)";
}

function objectiveNote(result: DrillResult, id: ObjectiveResult["id"]): string {
  const objective = result.objectives.find((candidate) => candidate.id === id);
  if (objective === undefined) return "";

  const { limit, met } = objective;
  const name = `${id.toUpperCase()} ${limit === null ? "none" : formatLimit(limit)}`;
  if (isMetByOwnBackup(objective, result)) return ` (${name}; ${describeOwnBackup(result)})`;
  if (met === null) return ` (${name}: not evaluated)`;
  if (met) return ` (${name}: met)`;
  return exceedsLimit(objective, result) ? ` (${name}: missed)` : ` (${name})`;
}

/** The RPO covers both the store and the application, and stands beside the first. */
function lossFacts(result: DrillResult): readonly Fact[] {
  const { application, newClusterMs, writes } = result.measurements;
  const facts: Fact[] = application ? [{ label: "data loss", value: describeApplicationLoss(application) }] : [];

  if (newClusterMs === undefined) {
    facts.push(
      { label: `acknowledged writes${toStore(result)} lost`, value: describeLostWriteCounts(result) },
      {
        label: `other writes${toStore(result)}`,
        value: `${count(writes.refused)} refused; ${describeUnknownWrites(result)}`,
      },
    );
  }

  return facts.map((fact, index) => (index > 0 ? fact : { ...fact, value: fact.value + objectiveNote(result, "rpo") }));
}

function describeLostWriteCounts({ measurements: { writes } }: DrillResult): string {
  const { acknowledged, lost, lostTimeMs, lostGuaranteed } = writes;
  if (lost === null) {
    const known =
      writes.lostAtLeast === undefined ? `${UNKNOWN_TEXT}, since` : `at least ${count(writes.lostAtLeast)}, and`;
    return `${known} not every member was read; ${count(acknowledged)} were acknowledged`;
  }

  const lostTimeNote = lost.low === 0 || lostTimeMs === null ? "" : ` (${formatProbed(lostTimeMs, "up")} of data)`;
  const lossText = `${count(lost.low)} of ${count(acknowledged)}${lostTimeNote}`;
  if (lost.low === 0) return lossText;
  if (lostGuaranteed === null) return `${lossText}; how many should have survived is ${UNKNOWN_TEXT}`;
  if (lostGuaranteed.low === 0) return `${lossText}, which the drill's recovery point allows`;

  const guaranteed = lostGuaranteed.low === lost.low ? "all" : count(lostGuaranteed.low);
  return `${lossText}; ${guaranteed} of the lost writes should have survived`;
}

/** Describes the writes that timed out or got an ambiguous error. They do not count as lost, because they may never have been applied. */
function describeUnknownWrites({ measurements: { writes } }: DrillResult): string {
  const { unknown, unknownKept } = writes;
  if (unknown === 0) return "0 had an unknown outcome";

  const appliedNote = unknownKept === null ? "" : `, of which ${count(unknownKept)} took effect`;
  return `${count(unknown)} had an unknown outcome${appliedNote}. These never count as lost`;
}

function describeLoadPhase({ checks, failedShare, medianMs, p95Ms, requests }: LoadPhase): string {
  if (requests === 0) return "no request";
  return [
    `${count(requests)} requests`,
    `${formatPercent(failedShare ?? 0)} failed`,
    ...(medianMs === null || p95Ms === null ? [] : [`median ${medianMs.toFixed(1)} ms, p95 ${p95Ms.toFixed(1)} ms`]),
    ...checks.map(({ name, passedShare }) => `${name}: ${formatPercent(passedShare)}`),
  ].join(", ");
}

/** Formats a fraction as a percentage. Shows 0 % and 100 % only if they are exact. */
function formatPercent(share: number): string {
  const text = (share * 100).toFixed(1);
  if (text === "0.0" && share > 0) return "< 0.1 %";
  if (text === "100.0" && share < 1) return "> 99.9 %";
  return `${text.replace(/\.0$/, "")} %`;
}

function describeSlowestSteps({ runbook }: DrillResult): string {
  const timedSteps = (runbook?.steps ?? []).flatMap((step) => {
    const durationMs = stepDurationMs(step);
    return durationMs === null || step.part === "preparation" ? [] : [{ ...step, durationMs }];
  });
  const slowestSteps = timedSteps.toSorted((a, b) => b.durationMs - a.durationMs).slice(0, MAX_SLOWEST_STEPS_SHOWN);
  return slowestSteps.length === 0
    ? "no step ran"
    : slowestSteps.map(({ durationMs, id, line }) => `${id} (line ${line}) ${seconds(durationMs)}`).join("; ");
}
