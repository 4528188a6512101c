/** Compares the members' settings with those from before the fault: as they run, and as they would start next. */
import { memoize } from "../../../core/index.ts";
import { areSettingsKnown, entriesOf, hostName, type ProcessEntry } from "../../../ledger/index.ts";
import { lastKnownStatus } from "../last-known-status.ts";
import { phaseStartMs, recoveryEndMs, type RecordedRun } from "../recorded-run.ts";
import { stepsThatSet } from "../setting-history.ts";
import { changedSettings, isSameValue, isStandInFlag, type ChangedValue } from "../settings.ts";
import { stepsThatChangedUnit } from "../units.ts";
import { describeValues, droppedAddresses, sideEffectOf } from "./bad-settings.ts";
import { onHost, type ComparedMachine, type Difference } from "./difference.ts";
import { configOf } from "./member-settings.ts";

/** Matches settings that a member reads only at its first start, so that a runbook may change them freely. */
const BOOTSTRAP_SETTINGS = /^(initial-cluster.*|initial-advertise-.+|join)$/;
/** A new member may choose these settings freely, because the cluster identifies members by id. */
const SETTINGS_FREE_FOR_NEW_MEMBER = /^(name|data-dir)$/;

interface Comparison {
  readonly node: string;
  readonly differences: readonly Difference[];
  /** Why the settings cannot be compared. */
  readonly problem?: string;
}

/** Compares each member's last starts with its start before the fault. */
export const compareStarts = memoize((run: RecordedRun): readonly Comparison[] =>
  startsToCompare(run).map((start) => compareSettings(start, run)),
);

/** The bad settings that systemd would use now: from a drop-in in /run, or from a unit that it has not reloaded. */
export function nextStartDifferences({ models, node, now }: ComparedMachine, run: RecordedRun): readonly Difference[] {
  const oldSettings = models.find(({ nextStart, user }) => user !== null && nextStart !== undefined)?.nextStart;

  // If no start has had the setting yet, only the unit can have brought it in.
  const withSteps = (difference: Difference): Difference =>
    difference.steps.length > 0 ? difference : { ...difference, steps: stepsThatChangedUnit(run, node) };

  return changedSettings(oldSettings ?? {}, now.nextStart ?? {})
    .filter(({ newValue }) => newValue !== undefined)
    .filter(({ setting }) => oldSettings !== undefined || setting === "force-new-cluster")
    .map((change) => describeChange(change, { node, place: "loaded systemd unit" }, run))
    .filter(({ isHarmful }) => isHarmful)
    .map(withSteps);
}

/** Each member's last start before the read-back, and its last start after the rolling restart. */
function startsToCompare(run: RecordedRun): readonly ProcessEntry[] {
  const readBackMs = phaseStartMs(run.ledger, "read-back");
  // Compare nothing if the run was interrupted: the runbook may have been about to undo its changes.
  if (readBackMs === Infinity) return [];

  const restartsEndMs = phaseStartMs(run.ledger, "rejoin", "teardown");
  return [readBackMs, restartsEndMs]
    .flatMap((untilMs) => lastStarts(run, untilMs).filter((start) => !isFinishedJob(start, untilMs, run)))
    .filter(({ node }) => run.nodes.includes(node));
}

/** The last start of each process on each node, up to `untilMs`. */
function lastStarts({ ledger }: RecordedRun, untilMs: number): readonly ProcessEntry[] {
  const starts = entriesOf(ledger, "process").filter(({ atMs, event }) => event === "started" && atMs <= untilMs);
  return [...new Map(starts.map((start) => [`${start.node}/${start.process}`, start])).values()];
}

/** Whether a service was running neither at the fault nor at `untilMs`, like a backup job or a one-shot unit at boot. */
function isFinishedJob({ node, process }: ProcessEntry, untilMs: number, { ledger, timeline }: RecordedRun): boolean {
  const events = entriesOf(ledger, "process").filter((entry) => entry.process === process && entry.atMs <= untilMs);

  const eventsBeforeFault = events.filter(({ atMs }) => atMs < (timeline.injectedAtMs ?? Infinity));
  const lastEventByNode = new Map(eventsBeforeFault.map((entry) => [entry.node, entry.event]));
  const wasRunningAtFault = lastEventByNode.values().some((event) => event !== "exited");

  return !wasRunningAtFault && events.findLast((entry) => entry.node === node)?.event === "exited";
}

/** Finds the settings that differ from before the fault. */
function compareSettings(start: ProcessEntry, run: RecordedRun): Comparison {
  const preFaultStarts = lastStarts(run, run.timeline.injectedAtMs ?? -Infinity);
  const sameServiceStarts = preFaultStarts.filter(({ process }) => process === start.process);
  const previousStart = sameServiceStarts.find(({ node }) => node === start.node);
  const baseline = previousStart ?? sameServiceStarts[0];
  const oldConfig = configOf(baseline, start.node, run);
  const newConfig = configOf(start, start.node, run);

  const bothStarts = [
    { start: baseline, config: oldConfig },
    { start, config: newConfig },
  ];
  const problem = whyIncomparable(start.process, bothStarts, run);
  if (problem !== undefined) {
    const host = hostName(run.ledger, start.node);
    return { node: start.node, differences: [], problem: `${host}: ${start.process} ${problem}` };
  }

  const isNewMember = previousStart === undefined || memberIdMayHaveChanged(start.node, run);
  const differences: Difference[] = [];
  for (const change of changedSettings(Object.fromEntries(oldConfig), Object.fromEntries(newConfig))) {
    const { setting } = change;
    if (BOOTSTRAP_SETTINGS.test(setting) || isStandInFlag(setting)) continue;
    if (isNewMember && SETTINGS_FREE_FOR_NEW_MEMBER.test(setting)) continue;
    if (setting === "force-new-cluster" && isForceFlagSpent(start, run)) continue;

    differences.push(...differencesOfChange(change, start, run));
  }

  return { node: start.node, differences };
}

interface ConfiguredStart {
  readonly start: ProcessEntry | undefined;
  readonly config: ReadonlyMap<string, string>;
}

function whyIncomparable(
  process: string,
  starts: readonly ConfiguredStart[],
  { ledger }: RecordedRun,
): string | undefined {
  if (starts.some(({ config }) => config.size === 0)) {
    return "is missing a recorded start command from before or after the fault";
  }

  // If a wrapper script starts the member, its settings are unknown, because the script can add flags.
  // A snap's service `snap.NAME.daemon-PROGRAM` is named after its program, too.
  const ownName = process.replace(/^snap\.[^.]+\.daemon-/, "");
  // The environment lacks the store's program if the site's installer has brought it.
  const { environment, storeProgram } = ledger.header;
  const programs = new Set([ownName, storeProgram, ...environment.programs.map(({ name }) => name)]);
  const wrapper = starts.map(({ config }) => config.get("program") ?? "").find((program) => !programs.has(program));
  if (wrapper !== undefined) return `is started through ${wrapper || "an unknown program"}, which may add settings`;

  const isFileUnread = starts.some(({ config }) => !areSettingsKnown(config));
  return isFileUnread ? "takes its settings from a file that could not be read" : undefined;
}

function describeChange(
  change: ChangedValue,
  { node, place }: { readonly node: string; readonly place: string },
  run: RecordedRun,
): Difference {
  const { newValue, setting } = change;
  const start = entriesOf(run.ledger, "member-state").findLast(
    (state) => state.node === node && isSameValue(setting, state.settings[setting], newValue),
  );
  const steps = start === undefined ? [] : stepsThatSet(run, start, setting);
  const common = { kind: "setting", name: setting, node, setting, steps } as const;

  const sideEffect = sideEffectOf(change);
  const text = onHost(run, node, describeValues(change));
  if (sideEffect === undefined) return { ...common, text, isHarmful: false };

  const host = hostName(run.ledger, node);
  const fact = setting === "force-new-cluster" ? `\`--${setting}\` is still in ${host}'s ${place}` : text;
  return { ...common, text: `${fact}, so ${sideEffect}`, isHarmful: true };
}

/** The setting's difference, and one for each address that it drops, unless the member has moved away from there. */
function* differencesOfChange(
  change: ChangedValue,
  { command, node }: ProcessEntry,
  run: RecordedRun,
): Generator<Difference> {
  const place = String(command).includes(change.setting) ? "start command" : "settings";
  const difference = describeChange(change, { node, place }, run);
  yield difference;

  const hasMoved = entriesOf(run.ledger, "node-moved").some((entry) => entry.node === node);
  const firstAddress = entriesOf(run.ledger, "node").find((entry) => entry.node === node)?.address;
  for (const address of droppedAddresses(change)) {
    if (hasMoved && address.startsWith(`${firstAddress}:`)) continue;

    const text = onHost(run, node, `${address} is no longer reachable, because it is not in ${change.setting}`);
    yield { ...difference, kind: "address-lost", name: address, text, isHarmful: true };
  }
}

/** `force-new-cluster` acts only while a member starts. So it does harm only if another start would use it. */
function isForceFlagSpent(start: ProcessEntry, run: RecordedRun): boolean {
  const isStartedByDrill = start.atMs >= phaseStartMs(run.ledger, "rolling-restart");
  if (isStartedByDrill) return false;

  const machine = entriesOf(run.ledger, "machine-state").find(
    ({ node, when }) => node === start.node && when === "after",
  );
  if (machine?.nextStart !== undefined) return true;

  // A container starts again with the same command, but reads its files anew.
  return !String(start.command).includes("force-new-cluster");
}

function memberIdMayHaveChanged(node: string, run: RecordedRun): boolean {
  const old = lastKnownStatus(run.ledger, node, run.timeline.injectedAtMs ?? 0);
  const endMs = recoveryEndMs(run);
  const lastProbe = entriesOf(run.ledger, "cluster-probe").findLast(({ atMs }) => atMs < endMs);
  const now = lastProbe?.statuses.find((status) => status.node === node);

  return !old.memberId || old.memberId !== now?.memberId || old.clusterId !== now.clusterId;
}
