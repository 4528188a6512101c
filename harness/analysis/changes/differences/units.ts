/** Units that no longer start, and safeguards that the member's unit has lost. */
import { plural } from "../../../core/index.ts";
import { changesContents, changesOn, stepsOf } from "../file-history.ts";
import type { RecordedRun } from "../recorded-run.ts";
import { stepsAt } from "../running-steps.ts";
import {
  serviceEventsOf,
  stepsThatChangedUnit,
  stepsThatStoppedUnit,
  stopTimeByRunbook,
  type UnitAt,
} from "../units.ts";
import type { ComparedMachine, Difference } from "./difference.ts";

export function* unitDifferences(machine: ComparedMachine, run: RecordedRun): Generator<Difference> {
  const { node } = machine;
  yield* disabledUnits(machine, run);
  yield* stoppedTimers(machine, run);
  yield* stoppedServices(machine, run);

  for (const { isHarmful, name, text } of changedUnitSettings(machine)) {
    const steps = stepsThatChangedUnit(run, node);
    yield { kind: "unit-setting", name, node, text: `${node}: ${text}`, isHarmful, steps };
  }
}

function* disabledUnits({ before, node, now }: ComparedMachine, run: RecordedRun): Generator<Difference> {
  for (const unit of before?.enabledUnits ?? []) {
    if (now.enabledUnits.includes(unit)) continue;

    // Disabling removes a link, and masking makes one.
    const linkChanges = changesOn(run, node)
      .filter((change) => changesContents(change) && (change.from ?? change.path).endsWith(`/${unit}`))
      .filter((change) => (change.after ?? change.before)?.type === "link");
    const text = `${node}: ${unit} no longer starts at boot`;
    yield { kind: "unit-disabled", name: unit, node, text, isHarmful: true, steps: stepsOf(linkChanges.slice(-1)) };
  }
}

function* stoppedTimers({ before, node, now }: ComparedMachine, run: RecordedRun): Generator<Difference> {
  for (const timer of before?.activeTimers ?? []) {
    if (now.activeTimers?.includes(timer)) continue;

    const steps = stepsThatStoppedUnit(run, { node, unit: timer, atMs: now.atMs });
    const text = `${node}: ${timer} is left stopped`;
    yield { kind: "unit-stopped", name: timer, node, text, isHarmful: true, steps };
  }
}

/** Drillbook's own reboot would start these services again, and hide that nobody else has. */
function* stoppedServices({ before, node, now }: ComparedMachine, run: RecordedRun): Generator<Difference> {
  for (const unit of before?.activeServices ?? []) {
    const service = { node, unit, atMs: now.atMs };

    if (now.activeServices?.includes(unit)) yield* lateCrashes(service, run);
    else yield inactiveService(service, run);
  }
}

function inactiveService(service: UnitAt, run: RecordedRun): Difference {
  const { node, unit } = service;
  const common = { kind: "unit-stopped", name: unit, node, isHarmful: false, steps: [] } as const;

  const atMs = stopTimeByRunbook(run, service);
  if (atMs !== undefined) {
    const steps = stepsAt(run.ledger, { node, atMs });
    const hasRestarted = serviceEventsOf(run, service).some((event) => event.event === "started" && event.atMs > atMs);
    if (hasRestarted) {
      const text = `${node}: ${unit} was restarted, but did not stay up`;
      return { ...common, kind: "unit-crashed", text, isHarmful: true, steps };
    }

    return { ...common, text: `${node}: ${unit} is left stopped`, isHarmful: true, steps };
  }

  if (mayHaveBeenKilled(service, run)) {
    const problem = `${unit} on ${node} is not running, and a step may have killed it`;
    return { ...common, text: `${problem}. End the runbook with \`systemctl start ${unit}\``, isUnknown: true };
  }

  return { ...common, text: `${node}: ${unit} ran before the fault, and no longer does` };
}

/** systemd logs the same for a service that `kill` has ended as for one that has exited by itself with status 0. */
function mayHaveBeenKilled(service: UnitAt, run: RecordedRun): boolean {
  const last = serviceEventsOf(run, service).at(-1);
  if (last?.event !== "exited" || last.atMs < (run.timeline.runbookStartedAtMs ?? Infinity)) return false;

  const isCleanExit = last.actor === null && last.signal === null && (last.exitCode ?? 0) === 0;
  return isCleanExit || last.actor === "runbook";
}

/** A service in a crash loop is active for part of the time. */
function* lateCrashes(service: UnitAt, run: RecordedRun): Generator<Difference> {
  const { node, unit } = service;
  const lateEvents = serviceEventsOf(run, service).filter(
    ({ atMs }) => atMs > (run.timeline.runbookEndedAtMs ?? Infinity),
  );
  const crashes = lateEvents.filter(({ actor, exitCode }) => actor === null && (exitCode ?? 0) !== 0);
  if (crashes.length === 0) return;

  const text = `${node}: ${unit} is active, but crashed ${plural(crashes.length, "time")} after the runbook had ended`;
  yield { kind: "unit-crashed", name: unit, node, text, isHarmful: false, steps: [] };
}

function* changedUnitSettings({
  models,
  now,
}: ComparedMachine): Generator<Pick<Difference, "isHarmful" | "name" | "text">> {
  for (const limit of now.limits ?? []) {
    if (models.some((state) => state.limits?.includes(limit))) continue;

    const [name = "", value] = limit.replace("USec", "Sec").split("=");
    yield { name, text: `the member's unit now has ${name}=${value}`, isHarmful: true };
  }

  const old = models.find((state) => state.user !== null);
  if (old === undefined) return;

  if (now.user !== null && now.user !== old.user) {
    yield {
      name: "user",
      text: `the member ran as ${old.user} before the fault, but now runs as ${now.user}`,
      isHarmful: now.user === "root",
    };
  }
  if (old.isRestarted && !now.isRestarted) {
    yield { name: "Restart", text: "systemd no longer restarts the member after a crash", isHarmful: true };
  }
}
