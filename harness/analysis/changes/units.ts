/** What the steps did to the units of systemd. */
import { entriesOf, type EntryOf, type ProcessEntry } from "../../ledger/index.ts";
import type { FileChange } from "./file-changes.ts";
import { changesContents, changesOn, stepsOf } from "./file-history.ts";
import type { RecordedRun } from "./recorded-run.ts";
import { stepsAt, type TimedStep } from "./running-steps.ts";

/** Whether the change is one of the file of a systemd unit, such as `etcd.service`, or of one of its drop-ins. */
export function isUnitFile({ change, after, from, path }: FileChange, unit: string): boolean {
  if (change === "created" && after?.type === "folder") return false;

  const unitPath = new RegExp(`/systemd/system[^/]*/${RegExp.escape(unit)}($|\\.d($|/))`);
  return unitPath.test(path) || unitPath.test(from ?? "");
}

/** The steps that changed the member's unit or a drop-in of it. */
export function stepsThatChangedUnit(run: RecordedRun, node: string): readonly TimedStep[] {
  const unit = `${entriesOf(run.ledger, "member-state")[0]?.process}.service`;
  const changes = changesOn(run, node).filter(changesContents);

  return stepsOf(changes.filter((change) => isUnitFile(change, unit)));
}

/**
 * Whether a timer has ended by itself after its last firing, as one from `systemd-run --on-active` does. That doesn't count
 * if its file has changed, because a step may have taken away its later firings.
 */
export function hasTimerElapsed(run: RecordedRun, node: string, unit: string): boolean {
  const last = entriesOf(run.ledger, "unit-change").findLast((change) => change.node === node && change.unit === unit);
  const hasEndedByItself = unit.endsWith(".timer") && last?.event === "stopped" && last.isAutomatic === true;

  const edits = changesOn(run, node).filter((change) => changesContents(change) && isUnitFile(change, unit));
  return hasEndedByItself && edits.length === 0;
}

export interface UnitAt {
  readonly node: string;
  readonly unit: string;
  readonly atMs: number;
}

/** The steps that stopped a unit. Empty if it has started again by that time. */
export function stepsThatStoppedUnit(run: RecordedRun, service: UnitAt): readonly TimedStep[] {
  const last = unitChangesOf(run, service).at(-1);
  if (last?.event !== "stopped" || last.isAutomatic) return [];

  return stepsAt(run.ledger, { node: service.node, atMs: last.changedAtMs });
}

/** When the runbook last stopped or killed another service, directly or through a dependency. Undefined if it never did. */
export function stopTimeByRunbook(run: RecordedRun, service: UnitAt): number | undefined {
  const changes = unitChangesOf(run, service);

  // A poll notices a kill later than systemd does, perhaps during the next step.
  const killTimeOf = (signal: ProcessEntry): number => {
    const lastChange = changes.findLast(({ changedAtMs }) => changedAtMs <= signal.atMs);
    return lastChange?.event === "failed" ? lastChange.changedAtMs : signal.atMs;
  };
  const signalTimes = serviceEventsOf(run, service)
    .filter(({ actor, event }) => actor === "runbook" && event === "signalled")
    .map((signal) => signal.requestedAtMs ?? killTimeOf(signal));

  // A stub has no process, and neither has a service that waits for its restart.
  const stopTimes = changes
    .filter(({ event, isAutomatic }) => event === "stopped" && !isAutomatic)
    .map(({ changedAtMs }) => changedAtMs);

  return lastInRunbook(signalTimes, run) ?? lastInRunbook(stopTimes, run);
}

/** When the runbook last started another service. Undefined if it never did. */
export function startTimeByRunbook(run: RecordedRun, service: UnitAt): number | undefined {
  const startTimes = unitChangesOf(run, service)
    .filter(({ event, isAutomatic }) => event === "started" && !isAutomatic)
    .map(({ changedAtMs }) => changedAtMs);

  // A service that crashes before it is ready has a process, but no start in the journal.
  const forkTimes = serviceEventsOf(run, service)
    .filter(({ actor, event }) => event === "started" && actor === "runbook")
    .map(({ atMs, startedAtMs }) => startedAtMs ?? atMs);

  return lastInRunbook(startTimes, run) ?? lastInRunbook(forkTimes, run);
}

/** Whether another service has started after `sinceMs`. If its program is missing, only the journal shows that. */
export function hasStartedSince(run: RecordedRun, service: UnitAt, sinceMs: number): boolean {
  return (
    serviceEventsOf(run, service).some(({ atMs, event }) => event === "started" && atMs > sinceMs) ||
    unitChangesOf(run, service).some(({ changedAtMs, event }) => event === "started" && changedAtMs > sinceMs)
  );
}

function lastInRunbook(times: readonly number[], { timeline }: RecordedRun): number | undefined {
  const { runbookEndedAtMs, runbookStartedAtMs } = timeline;
  return times.findLast((atMs) => atMs >= (runbookStartedAtMs ?? Infinity) && atMs <= (runbookEndedAtMs ?? Infinity));
}

/** When another service has failed, or has exited and been restarted by systemd, from `sinceMs` up to that time. */
export function crashTimesOf(run: RecordedRun, service: UnitAt, sinceMs: number): readonly number[] {
  const events = serviceEventsOf(run, service);
  const exitTimes = events.filter((event, index) => isCrash(event, events[index + 1])).map(({ atMs }) => atMs);
  const failures = unitChangesOf(run, service).filter(({ event }) => event === "failed");

  const seenByPolls = exitTimes.filter((atMs) => atMs > sinceMs);
  const seenInJournal = failures.map(({ changedAtMs }) => changedAtMs).filter((atMs) => atMs > sinceMs);
  // Neither is complete. Polls miss very short runs, and kind has none. The journal's record of a long loop is shortened.
  return seenByPolls.length >= seenInJournal.length ? seenByPolls : seenInJournal;
}

function isCrash({ actor, event, exitCode, signal }: ProcessEntry, next: ProcessEntry | undefined): boolean {
  if (event !== "exited" || actor !== null) return false;

  const isRestarted = next?.event === "started" && next.actor === null;
  return signal !== null || (exitCode ?? 0) !== 0 || isRestarted;
}

/** Whether systemd has restarted another service after a crash, and nothing has ended it again by that time. */
export function isRestartedAt(run: RecordedRun, service: UnitAt): boolean {
  const last = serviceEventsOf(run, service).at(-1);
  if (last?.event !== "started" || last.actor !== null) return false;

  const startMs = last.startedAtMs ?? last.atMs;
  return unitChangesOf(run, service).every(({ changedAtMs, event }) => event === "started" || changedAtMs < startMs);
}

/** What the journal says about a unit, up to that time. */
function unitChangesOf({ ledger }: RecordedRun, { atMs, node, unit }: UnitAt): readonly EntryOf<"unit-change">[] {
  const changes = entriesOf(ledger, "unit-change");
  return changes.filter((change) => change.node === node && change.unit === unit && change.changedAtMs <= atMs);
}

/** The starts, signals and exits of another service, up to that time. */
export function serviceEventsOf({ ledger }: RecordedRun, { atMs, node, unit }: UnitAt): readonly ProcessEntry[] {
  const events = ledger.otherServices ?? [];
  return events.filter((event) => event.node === node && `${event.process}.service` === unit && event.atMs <= atMs);
}
