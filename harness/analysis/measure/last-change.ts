/** Finds the runbook's last change to a member. A recovery lasts until then, even if the cluster was good before. */
import {
  changedSettings,
  fileChanges,
  hasCompleteChangeLog,
  isUnitFile,
  watchdogBehind,
  type FileChange,
} from "../changes/index.ts";
import { areSettingsKnown, entriesOf, type EntryOf, type Ledger } from "../../ledger/index.ts";
import type { Span } from "./blind-spots.ts";

/**
 * When the runbook last changed a member's process, settings, membership, alarms, authentication or keys. It is a
 * span, because some changes are found by polling. With a gap in the change log, it is the runbook's end.
 * Undefined if no runbook has ended.
 */
export function lastChangeOf(ledger: Ledger): Span | undefined {
  const bounds = entriesOf(ledger, "runbook").filter(({ part }) => part === "recovery");
  const startMs = bounds.find(({ event }) => event === "started")?.atMs;
  const endMs = bounds.findLast(({ event }) => event === "ended")?.atMs;
  if (startMs === undefined || endMs === undefined) return undefined;

  if (!hasCompleteChangeLog(ledger)) return { fromMs: endMs, untilMs: endMs };

  const instants = [
    startMs,
    ...processChangeTimes(ledger),
    ...settingChangeTimes(ledger),
    ...objectChangeTimes(ledger),
  ];
  const changes = [...instants.map((atMs) => ({ fromMs: atMs, untilMs: atMs })), ...timedChanges(ledger)];

  // The last step's change may show only after the runbook's end.
  const latest = (bound: keyof Span): number => Math.min(endMs, Math.max(...changes.map((change) => change[bound])));
  return { fromMs: latest("fromMs"), untilMs: Math.max(latest("untilMs"), ...contentChangeTimes(ledger)) };
}

/** Whether a step can have changed keys or objects without a trace in the change log. */
export function mayMissKeyChanges(ledger: Ledger): boolean {
  const hasAuditLog = entriesOf(ledger, "object-change").length > 0;
  return !hasAuditLog && entriesOf(ledger, "members-watched").some(({ seesOnlyOwnKeys }) => seesOnlyOwnKeys);
}

/** The keys that other clients own never count as recovery time. */
function timedChanges(ledger: Ledger): readonly EntryOf<"cluster-change">[] {
  return entriesOf(ledger, "cluster-change").filter(({ hasClientPrefix }) => !hasClientPrefix);
}

/** These count even after the runbook's end, or it could leave them to a background job. No probe would notice. */
function contentChangeTimes(ledger: Ledger): readonly number[] {
  return timedChanges(ledger)
    .filter(({ subject }) => subject === "authentication" || subject === "keys")
    .map(({ untilMs }) => untilMs);
}

/** Another service, such as a backup job, does not count. Nor does a start by the site's watchdog. */
function processChangeTimes(ledger: Ledger): readonly number[] {
  const memberProcesses = new Set(entriesOf(ledger, "member-state").map(({ process }) => process));

  return entriesOf(ledger, "process")
    .filter(({ actor, event }) => actor === "runbook" && event !== "exited")
    .filter(({ process }) => memberProcesses.size === 0 || memberProcesses.has(process))
    .filter((entry) => watchdogBehind(ledger, entry) === undefined)
    .map(({ atMs }) => atMs);
}

/** The starts include those of the rolling restart, which read what the runbook wrote after its own last start. */
function settingChangeTimes(ledger: Ledger): readonly number[] {
  const startsByNode = Map.groupBy(entriesOf(ledger, "member-state"), ({ node }) => node);

  return fileChanges(ledger)
    .filter(({ change, isByStore }) => change !== "unchanged" && !isByStore)
    .filter((change) => startsByNode.get(change.node)?.some((start) => changesSettingsOf(start, change)))
    .filter((change) => !keepsSettings(change, startsByNode.get(change.node) ?? []))
    .map(({ atMs }) => atMs);
}

/** Whether the next start found the same settings as the one before, as after a new comment. A unit says more than those. */
function keepsSettings(change: FileChange, starts: readonly EntryOf<"member-state">[]): boolean {
  const last = starts.findLast(({ startedAtMs }) => startedAtMs < change.atMs);
  const next = starts.find(({ startedAtMs }) => startedAtMs > change.atMs);
  if (last === undefined || next === undefined || change.change !== "rewritten") return false;
  if (!areSettingsKnown(last.settings) || !areSettingsKnown(next.settings)) return false;

  const givesSettings = next.settingFiles.some(({ names, path }) => path === change.path && names.length > 0);
  const isUnit = isUnitFile(change, `${next.process}.service`);
  return givesSettings && !isUnit && changedSettings(last.settings, next.settings).length === 0;
}

function changesSettingsOf({ process, settingFiles, tlsFiles }: EntryOf<"member-state">, change: FileChange): boolean {
  const unit = `${process}.service`;
  const isBootLink = change.path.endsWith(`.wants/${unit}`);
  const isRead = [...settingFiles, ...tlsFiles].some(({ path }) => path === change.path || path === change.from);

  return isRead || isBootLink || isUnitFile(change, unit);
}

/** An operator's objects are its members' settings. A command in a pod counts only by its effects. */
function objectChangeTimes(ledger: Ledger): readonly number[] {
  return entriesOf(ledger, "object-change").flatMap(({ change, changedAtMs }) =>
    change === "entered" ? [] : changedAtMs,
  );
}
