/** Picks the changes that may explain why a member fails, without using the catalogue of known mistakes. */
import {
  changedSettings,
  changesOn,
  clusterChanges,
  dataDirectoryOf,
  historyOf,
  isBelow,
  isSameValue,
  isStandInFlag,
  isWrite,
  removalOf,
  stepsAt,
  stepsOf,
  stepsThatSet,
  stepsThatWrote,
  type FileChange,
  type MemberState,
} from "../../changes/index.ts";
import { listOf, plural, unique } from "../../../core/index.ts";
import { entriesOf, type StepEntry } from "../../../ledger/index.ts";
import type { FailedRun } from "../diagnosis.ts";
import { fitInOnePoll, narrowByOutput } from "./cluster.ts";
import { dataChangesIn, stepsThatStopped, type MemberFacts } from "./members.ts";
import { fileOfSetting } from "./settings.ts";
import { ignoredFailures, lastWordsOf } from "./steps.ts";
import { diesAsAfterFault, failsAtRestart, quoteOf } from "./member-problems.ts";

/** Something that the steps did to a member. */
export interface Clue {
  readonly steps: readonly StepEntry[];
  /** What the steps did, e.g. `set name to b (it was a)`. */
  readonly action: string;
  readonly setting?: string;
  /** The names, values and paths by which an error may refer to it. */
  readonly terms: readonly string[];
  /** Whether a correct recovery makes this kind of change too, so that it is less suspicious. */
  readonly isUsual: boolean;
}

const TLS_TERMS = ["certificate", "x509", "tls:"];
const OTHERS_MAY_ENTER = 0o001;

export function cluesOf(run: FailedRun, member: MemberFacts): readonly Clue[] {
  const now = failsAtRestart(run, member) ? (member.restart ?? member.start) : member.start;
  const comparisons = [settingClues, repeatedSettings, certificateClues];
  const ofStart = now ? comparisons.flatMap((compare) => [...compare(run, member, now)]) : [];

  ofStart.unshift(...unitFileClues(run, member));

  const knownSteps = new Set(stepsOf(ofStart));
  const ofFiles = fileClues(run, member, now).filter(({ steps }) => steps.some((step) => !knownSteps.has(step)));
  return [...ofStart, ...ofFiles, ...dataClues(run, member), ...clusterClues(run, member)];
}

/** The files of the member's unit in which systemd has skipped a line, and which no step has corrected since. */
function* unitFileClues(run: FailedRun, { node }: MemberFacts): Iterable<Clue> {
  const warnings = entriesOf(run.ledger, "trouble").filter(
    (problem) => problem.node === node && problem.source === "systemd" && problem.level === "warning",
  );

  for (const { lastAtMs, message } of new Map(warnings.map((warning) => [warning.troubleId, warning])).values()) {
    const [, path = "", words = ""] = /^(\S+):\d+: (.*?)\.?$/.exec(message) ?? [];
    const write = historyOf(run, { node, path }).findLast(isWrite);
    if (write === undefined || write.atMs > lastAtMs) continue;

    yield {
      steps: write.steps,
      action: `wrote ${path}, about which systemd logged: "${words}"`,
      terms: [path],
      isUsual: false,
    };
  }
}

function* settingClues(run: FailedRun, member: MemberFacts, now: MemberState): Iterable<Clue> {
  const { before } = member;
  // If the settings could not be read, only their file is known to differ.
  if (before === undefined || now.data === null || Object.keys(now.settings).length === 0) return;

  for (const { newValue, oldValue, setting } of changedSettings(before.settings, now.settings)) {
    if (isStandInFlag(setting)) continue;

    const change = newValue === undefined ? `removed ${setting}` : `set ${setting} to ${newValue}`;

    yield {
      steps: stepsThatSet(run, now, setting),
      action: `${change} (it was ${oldValue ?? "not set"})`,
      setting,
      terms: [...spellingsOf(setting), ...newPartsOf(newValue, oldValue)],
      isUsual: /^(?:initial-cluster|data-dir|force-new-cluster)/.test(setting),
    };
  }
}

/** The settings that have kept their value, and now stand in a second file that the member reads. */
function* repeatedSettings(run: FailedRun, { before, isRunning }: MemberFacts, now: MemberState): Iterable<Clue> {
  if (before === undefined) return;

  const writesTo = (path: string) => historyOf(run, { node: now.node, path, atMs: now.startedAtMs }).filter(isWrite);
  for (const { names, path } of now.settingFiles) {
    for (const name of names.filter(
      (other) => other in before.settings && isSameValue(other, before.settings[other], now.settings[other]),
    )) {
      const oldPath = fileOfSetting(before, name);
      const isStillThere = now.settingFiles.some((file) => file.path === oldPath) && writesTo(oldPath).length === 0;
      if (path === oldPath || !isStillThere || name in now.ignoredSettings) continue;

      yield {
        steps: stepsOf(writesTo(path)),
        action: `set ${name} in ${path}, although ${oldPath} has it`,
        terms: spellingsOf(name),
        // etcd exits at once if both a flag and a variable give a setting.
        isUsual: isRunning,
      };
    }
  }
}

/** Returns a setting's name as a flag and as the suffix of an environment variable, e.g. `data-dir` and `DATA_DIR`. */
function spellingsOf(name: string): readonly string[] {
  return [name, name.toUpperCase().replaceAll("-", "_")];
}

/**
 * Returns the parts of `value` that `oldValue` lacks. Splits lists and URLs, because an error message may quote only
 * one list item, or an address without its scheme.
 */
function newPartsOf(value = "", oldValue = ""): readonly string[] {
  return value.split(/,|=|\w+:\/\//).filter((part) => !oldValue.includes(part));
}

function* certificateClues(run: FailedRun, { before }: MemberFacts, now: MemberState): Iterable<Clue> {
  const fileByPath = new Map(now.tlsFiles.map((file) => [file.path, file]));

  for (const { certificate, path, setting } of fileByPath.values()) {
    const old = before?.tlsFiles.find((other) => other.setting === setting)?.certificate;
    if (certificate === null || certificate.fingerprint === old?.fingerprint) continue;

    yield {
      steps: stepsThatWrote(run, { node: now.node, path, atMs: now.startedAtMs }),
      action: `put a different certificate into ${path}, for ${listOf(certificate.names) || certificate.subject}`,
      terms: [path, ...TLS_TERMS],
      isUsual: true,
    };
  }
}

/** The files that the member reads, and any other that its error names. */
function fileClues(run: FailedRun, member: MemberFacts, now: MemberState | undefined): readonly Clue[] {
  const { before, node } = member;
  const states = [before, now].filter((state) => state !== undefined);
  const settingPaths = states.flatMap(({ settingFiles }) => settingFiles.map(({ path }) => path));
  const tlsPaths = states.flatMap(({ tlsFiles }) => tlsFiles.map(({ path }) => path));
  const namedPaths = quoteOf(run, member)?.match(/(?<![\w/])\/[\w./-]+\w/g) ?? [];

  const folders = [...settingPaths.map((path) => `${path}.d`), ...states.flatMap(({ data }) => data?.path ?? [])];
  const pathsInFolders = changesOn(run, node)
    .filter((change) => (change.after ?? change.before)?.type === "file" && change.change !== "unchanged")
    .map(({ from, path }) => from ?? path)
    .filter((path) => folders.some((folder) => isBelow(path, folder)));

  // A member reads its settings when it starts, so a later change has not harmed it yet.
  const isUnread = ({ atMs }: FileChange): boolean => now !== undefined && atMs > now.startedAtMs;

  const ofFolders = namedPaths.flatMap((path) => accessCluesAbove(run, node, path));
  const ofFiles = unique([...settingPaths, ...tlsPaths, ...pathsInFolders, ...namedPaths]).flatMap((path) => {
    const removal = removalOf(run, { node, path });
    // An edit that left a settings file unchanged is a clue. Replacing a certificate with an identical copy is not.
    const ignored = tlsPaths.includes(path) ? ["moved", "unchanged"] : ["moved"];
    const history = historyOf(run, { node, path }).filter(({ change }) => !ignored.includes(change));
    const changes = removal ? [removal] : history;

    return changes.map((change) => ({
      steps: change.steps,
      action: describeChange(change),
      terms: [path, path.replace(/.*\/(?=.*\.)/, ""), ...(tlsPaths.includes(path) && isWrite(change) ? TLS_TERMS : [])],
      isUsual: before === undefined || !settingPaths.some((file) => path.startsWith(file)) || isUnread(change),
    }));
  });
  return [...ofFiles, ...ofFolders];
}

/** The changes of owner or mode of the folders on the way to a file. */
function accessCluesAbove(run: FailedRun, node: string, path: string): readonly Clue[] {
  return changesOn(run, node)
    .filter((change) => change.change === "access" && change.path !== path && isBelow(path, change.path))
    .filter(({ after }) => ((after?.mode ?? 0) & OTHERS_MAY_ENTER) === 0)
    .map((change) => ({ steps: change.steps, action: describeChange(change), terms: [path], isUsual: true }));
}

export function describeChange({ after, change, from, path, removedFiles }: FileChange): string {
  if (removedFiles !== undefined) return `removed ${listOf(removedFiles.map(describeRemoval))} from ${path}`;

  const descriptions = {
    created: after?.type === "data" ? `wrote data into ${dataDirectoryOf(path)}` : `created ${path}`,
    removed: `removed ${path}`,
    moved: `moved ${from} to ${path}`,
    rewritten: `changed ${path}`,
    unchanged: `changed nothing in ${path}`,
    access: `set ${path} to ${after?.owner}:${after?.group} ${after?.mode.toString(8)}`,
  };
  return descriptions[change];
}

function describeRemoval({ count, left, part }: NonNullable<FileChange["removedFiles"]>[number]): string {
  if (part === "snapshot") return plural(count, "snapshot");
  return part === "log" && left > 0 ? `${plural(count, "segment")} of the log` : `the ${part}`;
}

/** Words that show that a store's error message is about its data. */
const DATA_TERMS = ["snapshot", "wal", "database", "backend", "raft log", "segment"];

function* dataClues(run: FailedRun, member: MemberFacts): Iterable<Clue> {
  const { before, dataWrite, node, restore, start } = member;
  const path = (start ?? before)?.data?.path;
  if (path === undefined) return;

  const terms = start ? [path, ...DATA_TERMS] : [];
  const changes = dataChangesIn(run, node, path);
  const removals = changes.slice(changes.findLastIndex(({ removedFiles }) => removedFiles === undefined) + 1);
  for (const removal of removals.toReversed()) {
    const isUsual = removal.removedFiles?.every(({ left }) => left === 0) === true;
    yield { steps: removal.steps, action: describeChange(removal), terms, isUsual };
  }
  if (removals.length > 0) return;

  const change = restore ?? dataWrite ?? changes.at(-1);
  if (change === undefined) return;

  const action = describeDataChange(run, member, change, path);
  yield { steps: change.steps, action, terms, isUsual: !keepsPartOfOldData(run, member) };
}

function describeDataChange(run: FailedRun, member: MemberFacts, change: FileChange, path: string): string {
  if (change.isOnlyDatabase) return "overwrote the database file, but kept the old write-ahead log";
  if (keepsPartOfOldData(run, member)) {
    return `changed only a part of ${change.path}, and left the rest of the old data`;
  }

  // A folder that has only become smaller may have lost files.
  const hasShrunk = (change.after?.sizeBytes ?? 0) < (change.before?.sizeBytes ?? 0) && change.sameAs === undefined;
  return member.dataWrite && !hasShrunk
    ? `wrote the data that ${run.program} found in ${path}`
    : describeChange(change);
}

/**
 * Whether a step changed the data directory in place, and the remaining data has no log or is still damaged by the
 * fault.
 */
function keepsPartOfOldData(run: FailedRun, member: MemberFacts): boolean {
  const { dataWrite, firstStart, restore } = member;
  const isInPlace = restore === undefined && dataWrite?.before?.type === "data";
  return isInPlace && (firstStart?.data?.found === "empty" || diesAsAfterFault(run, member));
}

function* clusterClues(run: FailedRun, member: MemberFacts): Iterable<Clue> {
  const { node, peerUrl } = member;
  const { ledger } = run;
  const usual = { terms: [], isUsual: true };

  const membership = clusterChanges(run, "member").findLast(({ name }) => name === peerUrl);
  if (membership !== undefined && fitInOnePoll(membership.steps)) {
    const terms = membership.change === "removed" ? ["removed"] : [];
    const steps = narrowByOutput(run, membership.steps, `member-${membership.change}`);
    yield { ...usual, terms, steps, action: `${membership.change} the member at ${peerUrl}` };
  }

  const stops = stepsThatStopped(run, member);
  if (stops.length > 0) yield { ...usual, steps: stops, action: `stopped ${run.program}` };

  for (const step of ignoredFailures(run).filter((failure) => [node, "workstation"].includes(failure.node ?? ""))) {
    yield { ...usual, steps: [step], action: `failed, but the runbook continued: "${lastWordsOf(step)}"` };
  }

  // An operator names the pod and the volume after their member.
  for (const { change, changedAtMs, name, resource } of entriesOf(ledger, "object-change")) {
    if (change === "entered" || (/-\d+$/.test(name ?? "") && !name?.endsWith(node))) continue;

    yield { ...usual, steps: stepsAt(ledger, { atMs: changedAtMs }), action: `${change} ${resource}/${name}` };
  }
}
