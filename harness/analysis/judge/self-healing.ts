/**
 * Finds that the cluster has healed by itself, for example because systemd restarted its members while the runbook was
 * still checking their health. The disaster did not happen then, so the run can neither pass nor blame the runbook.
 */
import {
  changeGaps,
  fileChanges,
  hasCompleteChangeLog,
  startTimeOf,
  watchdogBehind,
  type FileChange,
} from "../changes/index.ts";
import { formatProbed, memoize } from "../../core/index.ts";
import { listHosts, type Ledger, type ProcessEntry, type ServiceProbeEntry } from "../../ledger/index.ts";
import { lastChangeOf, statusOf, type Span } from "../measure/index.ts";
import type { Evidence } from "./evidence.ts";
import type { Interference } from "./excuses/interference.ts";
import { revisionOf } from "./writes/revision.ts";

/**
 * When every member served the old data again, if that was before the runbook's first change. Undefined if the drill
 * expects the cluster to heal.
 */
const healedAtMsOf = memoize((evidence: Evidence): number | undefined => {
  const { injectedAtMs } = evidence.timeline;
  if (injectedAtMs === null || !isHealingUnexpected(evidence)) return undefined;

  const span = { fromMs: injectedAtMs, untilMs: firstChangeAtMs(evidence) };
  const faultEndMs = faultEndWithoutRunbook(evidence, span);
  if (faultEndMs === undefined) return undefined;

  const hasOldCluster = haveMembersRejoined(evidence, span) && hasOldData(evidence, span);
  return hasOldCluster ? serviceReturnAtMs(evidence, { ...span, fromMs: faultEndMs }) : undefined;
});

/** The excuse for a failure at this time, if the cluster had healed by then. */
export function findSelfHealing(evidence: Evidence, atMs: number): Interference | undefined {
  const healedAtMs = healedAtMsOf(evidence);
  if (healedAtMs === undefined || healedAtMs > atMs) return undefined;

  return { kind: "invalid-setup", text: "This does not count against the runbook: the cluster had healed by itself." };
}

/** Says why the runbook was not tested, and which fault would test it. Undefined if the cluster needed the runbook. */
export function describeSelfHealing(evidence: Evidence): string | undefined {
  const { injectedAtMs, faultEndedAtMs } = evidence.timeline;
  const healedAtMs = healedAtMsOf(evidence);
  if (healedAtMs === undefined && !hasRecoveredWithoutMemberChange(evidence)) return undefined;

  const finding =
    healedAtMs === undefined
      ? "it changed no member's process, data or settings, and the cluster came back by itself"
      : `the cluster healed by itself ${formatProbed(healedAtMs - (injectedAtMs ?? 0))} after the fault, before any step had changed anything`;
  const advice =
    faultEndedAtMs === null ? adviseAgainstRestarts(evidence) : "Remove `temporary`, so that the fault lasts.";

  return `The runbook was not tested: ${finding}. ${advice} If the cluster is meant to heal, set controls.selfHealing.`;
}

function adviseAgainstRestarts({ all, inRecovery, ledger }: Evidence): string {
  const restarts = inRecovery("process").filter((entry) => isAutomaticStart(entry, ledger));
  const [watchdog] = restarts.flatMap((entry) => watchdogBehind(ledger, entry) ?? []);
  if (watchdog !== undefined) {
    return `Your site's ${watchdog} started ${ledger.header.storeProgram}. Choose a fault that lasts: loseMachines() if the runbook sets up new machines, or else one that a start does not cure, such as damaged data.`;
  }

  const nodes = [...all("own-restart").flatMap((restart) => restart.nodes), ...restarts.map(({ node }) => node)];

  return `${ledger.header.storeProgram} was restarted automatically on ${listHosts(ledger, nodes)}. Choose a fault that lasts: loseMachines() if the runbook sets up new machines, or else commands() with a command that stops the service before it does the damage.`;
}

/** Whether the drill expects that only its runbook ends the outage. */
function isHealingUnexpected({ all, spec }: Evidence): boolean {
  if (all("own-restart").some(({ isExpected }) => !isExpected)) return true;

  // Such damage can outlast the outage, and nobody looks for it before the runbook.
  const mayHideDamage = spec.application !== undefined || spec.checks.some(({ id }) => id === "damage-repaired");
  return spec.needsRunbook === true && !mayHideDamage;
}

/** When the runbook first changed a machine or the cluster. Its start if the change log may have missed that. */
function firstChangeAtMs({ all, ledger, nodeInfos, timeline }: Evidence): number {
  const { runbookStartedAtMs } = timeline;
  if (runbookStartedAtMs === null) return Infinity;
  if (all("change-log").length === 0 || changeGaps(ledger).length > 0) return runbookStartedAtMs;

  const processChanges = [...all("process"), ...(ledger.otherServices ?? [])].filter((entry) =>
    isByRunbook(entry, ledger),
  );
  const fileChangesOnNodes = fileChanges(ledger).filter(
    (change) => isByRecoveryStep(change) && nodeInfos.some(({ node }) => node === change.node),
  );
  const clusterChanges = all("cluster-change").filter(({ hasClientPrefix }) => !hasClientPrefix);

  const changes: readonly Span[] = [
    ...processChanges.map((entry) => ({ fromMs: entry.requestedAtMs ?? startTimeOf(entry), untilMs: entry.atMs })),
    ...fileChangesOnNodes.map(({ atMs }) => ({ fromMs: atMs, untilMs: atMs })),
    ...all("object-change").map(({ changedAtMs }) => ({ fromMs: changedAtMs, untilMs: changedAtMs })),
    ...clusterChanges,
  ];
  const inRunbook = changes.filter(({ untilMs }) => untilMs >= runbookStartedAtMs);
  return Math.max(runbookStartedAtMs, Math.min(...inRunbook.map(({ fromMs }) => fromMs)));
}

/**
 * When the fault was lifted, or a member first restarted automatically. Without either, the cure may have been a change
 * that the change log does not cover, such as a firewall rule.
 */
function faultEndWithoutRunbook({ inRecovery, ledger, timeline }: Evidence, { untilMs }: Span): number | undefined {
  const restart = inRecovery("process").find((entry) => isAutomaticStart(entry, ledger));
  const endMs = timeline.faultEndedAtMs ?? (restart && startTimeOf(restart));

  return endMs !== undefined && endMs < untilMs ? endMs : undefined;
}

/**
 * When all members accepted writes again. A runbook's health check ends as soon as they do, and its next step follows
 * within milliseconds. So a write that was already on its way counts, if another member had answered by then.
 */
function serviceReturnAtMs(evidence: Evidence, { fromMs, untilMs }: Span): number | undefined {
  const { inRecovery, startingNodes } = evidence;
  const probes = inRecovery("service-probe").filter(({ node }) => startingNodes.includes(node));
  const failedNodes = new Set(probes.filter(({ atMs, ok }) => ok === false && atMs < untilMs).map(({ node }) => node));

  const firstSuccessOf = (member: string): ServiceProbeEntry | undefined => {
    const span = { fromMs: Math.max(fromMs, lastExitAtMs(evidence, member, untilMs) ?? fromMs), untilMs };
    return probes.find(({ node, ok, sentAtMs }) => node === member && ok === true && isWithin(span, sentAtMs));
  };
  const answerTimes = [...failedNodes].map((node) => firstSuccessOf(node)?.atMs ?? Infinity);

  const hasHealed = answerTimes.some((atMs) => atMs < untilMs) && !answerTimes.includes(Infinity);
  return hasHealed ? Math.min(untilMs, Math.max(...answerTimes)) : undefined;
}

/** Writes do not show this, because an API server may use another node's member while its own keeps crashing. */
function haveMembersRejoined(evidence: Evidence, { untilMs }: Span): boolean {
  return evidence.startingNodes.every((node) => {
    const exitAtMs = lastExitAtMs(evidence, node, untilMs);
    if (exitAtMs === undefined) return true;

    const span = { fromMs: exitAtMs, untilMs };
    const probes = evidence.inRecovery("cluster-probe").filter(({ sentAtMs }) => isWithin(span, sentAtMs));
    return probes.some((probe) => (statusOf(probe, node)?.leaderId ?? null) !== null);
  });
}

/** When the node's member last exited between the fault and `untilMs`. */
function lastExitAtMs({ inRecovery }: Evidence, node: string, untilMs: number): number | undefined {
  const exits = inRecovery("process").filter((entry) => entry.node === node && entry.event === "exited");
  return exits.findLast(({ atMs }) => atMs < untilMs)?.atMs;
}

/** Members that have lost their data may found a new, empty cluster. That can even have the old cluster's ID. */
function hasOldData(evidence: Evidence, span: Span): boolean {
  const { all, startingNodes } = evidence;
  const emptyStarts = all("member-state").filter(
    ({ data, startedAtMs }) => data !== null && data.found !== "data" && isWithin(span, startedAtMs),
  );
  const haveAllStartedEmpty = startingNodes.every((member) => emptyStarts.some(({ node }) => node === member));

  return !haveAllStartedEmpty && !hasOtherCluster(evidence, span) && !hasRevisionGoneBack(evidence, span);
}

function hasOtherCluster({ all }: Evidence, { fromMs, untilMs }: Span): boolean {
  const probes = all("cluster-probe").filter(({ atMs }) => atMs < untilMs);
  const probesFromFault = probes.slice(probes.findLastIndex(({ atMs }) => atMs < fromMs));
  const withLeader = probesFromFault.flatMap(({ statuses }) => statuses).filter(({ leaderId }) => leaderId !== null);

  const clusterIds = new Set(withLeader.flatMap(({ clusterId }) => clusterId ?? []));
  const memberCounts = new Set(withLeader.flatMap(({ members }) => members?.length ?? []));
  return clusterIds.size > 1 || memberCounts.size > 1;
}

function hasRevisionGoneBack({ all }: Evidence, span: Span): boolean {
  const puts = all("operation").filter(({ op, outcome }) => op === "put" && outcome === "acknowledged");
  const oldRevision = puts.findLast(({ atMs }) => atMs < span.fromMs)?.revision ?? null;
  if (oldRevision === null) return false;

  return puts.some(
    ({ atMs, revision, sentAtMs }) =>
      sentAtMs > span.fromMs && atMs < span.untilMs && revisionOf(revision ?? oldRevision) < revisionOf(oldRevision),
  );
}

/** A runbook that only writes a log, or that accepts an empty cluster, must not get the credit for a later restart. */
function hasRecoveredWithoutMemberChange(evidence: Evidence): boolean {
  const { all, ledger, timeline } = evidence;
  const { runbookStartedAtMs, steadyAgainSinceMs } = timeline;
  if (steadyAgainSinceMs === null || !hasUnexpectedRestart(evidence)) return false;
  if (runbookStartedAtMs === null) return true;
  if (!hasCompleteChangeLog(ledger)) return !all("process").some((entry) => isByRunbook(entry, ledger));

  const isInDataDir = ({ node, path }: FileChange): boolean =>
    all("member-state").some((state) => state.node === node && `${path}/`.startsWith(`${state.data?.path}/`));
  const hasChangedData = fileChanges(ledger).filter(isInDataDir).some(isByRecoveryStep);
  const hasChangedMember = lastChangeOf(ledger)?.untilMs !== runbookStartedAtMs;

  return !hasChangedMember && !hasChangedData;
}

/** Whether a unit's `Restart=` or a watchdog has started a member, although the drill does not expect it to heal. */
function hasUnexpectedRestart({ all, inRecovery, ledger, spec }: Evidence): boolean {
  if (all("own-restart").some(({ isExpected }) => !isExpected)) return true;

  const memberEvents = inRecovery("process").filter(({ process }) => spec.memberServices?.includes(process));
  return spec.needsRunbook === true && memberEvents.some((entry) => watchdogBehind(ledger, entry) !== undefined);
}

function isAutomaticStart(entry: ProcessEntry, ledger: Ledger): boolean {
  const watchdog = watchdogBehind(ledger, entry);
  const isByWatchdog = watchdog !== undefined && watchdog !== `${entry.process}.timer`;

  return entry.event === "started" && (entry.actor === null || isByWatchdog);
}

function isByRunbook(entry: ProcessEntry, ledger: Ledger): boolean {
  return entry.actor === "runbook" && watchdogBehind(ledger, entry) === undefined;
}

function isByRecoveryStep({ steps }: FileChange): boolean {
  return steps.some(({ part }) => part === "recovery");
}

function isWithin({ fromMs, untilMs }: Span, atMs: number): boolean {
  return fromMs <= atMs && atMs < untilMs;
}
