/** Puts the changes of members, units, the cluster and Kubernetes' objects into words. */
import {
  changedSettings,
  changesBesidesEmptying,
  isAutomaticStart,
  isStandInFlag,
  scheduledRuns,
  watchdogBehind,
  type MemberState,
  type Moment,
} from "../../changes/index.ts";
import { entriesOf, type EntryOf, type Ledger } from "../../../ledger/index.ts";
import type { Change } from "../result/result.ts";

export interface ChangeEvent extends Omit<Moment, "node"> {
  readonly change: Change;
  /** Whether it comes from systemd's `Restart=` or from a timer, and so belongs to no step. */
  readonly isAutomatic?: boolean | undefined;
}

/** systemd logs that a oneshot service has started just after it has logged the end of its process. */
const JOB_END_MS = 50;

/** In the order of time. */
export function changeEvents(ledger: Ledger): readonly ChangeEvent[] {
  // A member that runs as a service is already listed through its unit, so skip its process events.
  const units = new Set(entriesOf(ledger, "unit-change").map(({ node, unit }) => `${node} ${unit}`));
  const processes = entriesOf(ledger, "process").filter(
    (entry) => !units.has(`${entry.node} ${entry.process}.service`),
  );

  const events = [
    ...processes.flatMap(processEvents),
    ...entriesOf(ledger, "member-state").flatMap((state, index) => settingEvents(ledger, state, index)),
    ...entriesOf(ledger, "unit-change").map((change) => unitEvent(ledger, change)),
    ...changesBesidesEmptying(ledger).map(clusterEvent),
    ...entriesOf(ledger, "object-change").map(objectEvent),
  ];
  return events.toSorted((first, second) => first.atMs - second.atMs);
}

/** A crash, and the restart that follows it, belong to no step. */
function processEvents({ actor, atMs, event, node, process: name }: EntryOf<"process">): readonly ChangeEvent[] {
  if (actor !== "runbook" || event === "signalled") return [];

  const effect = event === "started" ? "added" : "removed";
  return [{ atMs, change: { subject: "process", effect, node, name, detail: event } }];
}

function settingEvents(ledger: Ledger, state: MemberState, index: number): readonly ChangeEvent[] {
  const previous = entriesOf(ledger, "member-state")
    .slice(0, index)
    .findLast(({ node }) => node === state.node);
  const isAutomatic = isAutomaticStart(ledger, state);

  return settingChanges(previous, state).map((change) => ({ atMs: state.startedAtMs, isAutomatic, change }));
}

/** How the settings of two starts on one node differ. */
export function settingChanges(before: MemberState | undefined, after: MemberState | undefined): readonly Change[] {
  // Without `data`, the settings are not known.
  if (!before?.data || !after?.data) return [];

  const changes = changedSettings(before.settings, after.settings).filter(({ setting }) => !isStandInFlag(setting));
  return changes.map(({ newValue, oldValue, setting }) => {
    const detail = `${oldValue ?? "not set"} → ${newValue ?? "not set"}`;
    return { subject: "setting", effect: "changed", node: after.node, name: setting, detail };
  });
}

function unitEvent(ledger: Ledger, entry: EntryOf<"unit-change">): ChangeEvent {
  const { changedAtMs, event, node, unit } = entry;
  const isScheduled = scheduledRuns(ledger)
    .filter((run) => run.node === node && run.timer === unit.replace(/service$/, "timer"))
    .some(({ fromMs, untilMs }) => fromMs <= changedAtMs && changedAtMs <= untilMs + JOB_END_MS);
  const isAutomatic = entry.isAutomatic ?? (isScheduled || isStartedByWatchdog(ledger, entry));

  const effect = event === "started" ? "added" : "removed";
  return { atMs: changedAtMs, isAutomatic, change: { subject: "unit", effect, node, name: unit, detail: event } };
}

function isStartedByWatchdog(ledger: Ledger, { changedAtMs, event, node, unit }: EntryOf<"unit-change">): boolean {
  if (event !== "started") return false;

  const start = entriesOf(ledger, "process")
    .filter((entry) => entry.event === "started" && entry.node === node && `${entry.process}.service` === unit)
    .findLast(({ atMs, startedAtMs = atMs }) => startedAtMs <= changedAtMs + JOB_END_MS);
  return start !== undefined && watchdogBehind(ledger, start) !== undefined;
}

const AUTHENTICATION_TEXTS = { added: "enabled", removed: "disabled", changed: "revision changed" };

function clusterEvent(entry: EntryOf<"cluster-change">): ChangeEvent {
  const { change: effect, count, fromMs, subject, untilMs } = entry;
  const name = entry.name === null ? subject : `${subject} ${entry.name}`;
  const details = {
    member: effect,
    alarm: effect,
    authentication: AUTHENTICATION_TEXTS[effect],
    keys: `${count} ${effect}`,
  };

  const change = { subject: "cluster", effect, node: null, name, detail: details[subject] } as const;
  return { sinceMs: fromMs, atMs: untilMs, change };
}

const EFFECT_ON_OBJECT = { created: "added", changed: "changed", deleted: "removed", entered: "changed" } as const;

function objectEvent(entry: EntryOf<"object-change">): ChangeEvent {
  const name = [entry.namespace, entry.resource, entry.name].filter((part) => part !== null).join("/");
  const detail = entry.change === "entered" ? "a command ran in it" : entry.change;

  const change = { subject: "object", effect: EFFECT_ON_OBJECT[entry.change], node: null, name, detail } as const;
  return { atMs: entry.changedAtMs, change };
}
