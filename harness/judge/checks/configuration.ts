/** Judges `configuration-kept`: compares the members' settings with those from before the fault. */
import { unique } from "../../core/index.ts";
import type { ProcessEntry } from "../../ledger/index.ts";
import { statusOf } from "../../measure/index.ts";
import { failed, inconclusive, passed, type CheckResult } from "../check.ts";
import type { Evidence } from "../evidence.ts";
import { restartGapReason } from "../gaps.ts";
import { addedUsers, machineChanges, type SettingChange } from "./machines.ts";
import { configOf, isSameValue, isSwitchedOff } from "./member-settings.ts";
import { quietPeriodsEndMs, phaseAtMs } from "./quiet-periods.ts";
import { findUnrestartedNodes, identityOf } from "./restarted-members.ts";

/** Matches settings that a member reads only at its first start, so that a runbook may change them freely. */
const BOOTSTRAP_SETTINGS = /^(initial-.+|join)$/;
/** A new member may choose these settings freely, because the cluster identifies members by id. */
const SETTINGS_FREE_FOR_NEW_MEMBER = /^(name|data-dir)$/;

/** What goes wrong with each dangerous setting, keyed by the setting's name followed by `on` or `off`. */
const DANGEROUS_SETTING_EFFECTS: Readonly<Record<string, string>> = {
  "force-new-cluster on": "it drops all other members at its next restart",
  "unsafe-no-fsync on": "a power failure loses writes that it has acknowledged",
  "client-cert-auth off": "everybody who reaches it can read and write all data",
  "peer-client-cert-auth off": "everybody who reaches it can pose as a member",
};

export function judgeConfigurationKept(evidence: Evidence): CheckResult {
  const { all, ledger, nodes } = evidence;
  const starts = startsToCompare(evidence);
  const comparisons = starts.map((start) => compareSettings(start, evidence));
  const changes = [
    ...comparisons.flatMap((comparison) => comparison.changes),
    ...all("left-running").flatMap(({ processes }) => processes.flatMap(strayProcessChange)),
    ...machineChanges(evidence),
    ...addedUsers(evidence),
    ...all("platform-changes").flatMap(({ changes: texts }) => texts.map(platformChange)),
  ];

  const announced = announcedSettings(evidence);
  const details = unique(changes.map(({ setting, text }) => (announced.has(setting) ? `announced: ${text}` : text)));
  const unannouncedChanges = changes.filter(({ setting }) => !announced.has(setting));
  const worstChange = unannouncedChanges.find(({ isHarmful }) => isHarmful) ?? unannouncedChanges[0];
  if (worstChange !== undefined) {
    const failure = failed(summarizeChanges(worstChange, unannouncedChanges), details);
    return worstChange.line === undefined ? failure : { ...failure, line: worstChange.line };
  }

  const unrecordedNodes = nodes.filter((node) => starts.every((start) => start.node !== node));
  if (unrecordedNodes.length > 0 || nodes.length === 0) {
    return inconclusive("Not every member's start command is recorded.", unrecordedNodes);
  }

  const problems = unique(comparisons.flatMap(({ problem }) => problem ?? []));
  if (problems.length > 0) return inconclusive("The settings of a member are not known.", problems);
  if (all("left-running").length === 0) {
    return inconclusive("The scan for processes that steps left running is missing.");
  }

  const unrestartedNodes = findUnrestartedNodes(evidence);
  if (unrestartedNodes.length > 0) {
    const summary = `The configuration on disk is not known: the drill did not restart ${unrestartedNodes.join(", ")}.`;
    return inconclusive(summary, [], [restartGapReason(ledger)]);
  }

  const exceptClause = details.length === 0 ? "" : ", but for what the runbook announces";
  return passed(`Every member has the settings from before the fault${exceptClause}.`, details);
}

/** Each member's last start before the read-back, and its last start after the rolling restart. */
function startsToCompare(evidence: Evidence): readonly ProcessEntry[] {
  const readBackMs = phaseAtMs(evidence, "read-back");
  // Compare nothing if the run was interrupted: the runbook may have been about to undo its changes.
  if (readBackMs === null) return [];

  return [readBackMs, quietPeriodsEndMs(evidence)]
    .flatMap((untilMs) => lastStarts(evidence, untilMs).filter((start) => !isFinishedJob(start, untilMs, evidence)))
    .filter(({ node }) => evidence.nodes.includes(node));
}

function announcedSettings({ ledger, plan }: Evidence): ReadonlySet<string> {
  const settings = new Set(ledger.header.runbook?.changes);
  const isQuotaRaised = plan.checks.some((check) => check.id === "quota-as-promised" && check.quota === "raised");
  if (isQuotaRaised) settings.add("quota-backend-bytes");
  return settings;
}

function summarizeChanges(worstChange: SettingChange, unannouncedChanges: readonly SettingChange[]): string {
  const otherSettings = new Set(unannouncedChanges.map(({ setting }) => setting));
  otherSettings.delete(worstChange.setting);
  if (worstChange.setting === "force-new-cluster" && otherSettings.size === 0) return `${worstChange.text}.`;

  const otherSettingsClause = otherSettings.size === 0 ? "" : `, nor ${[...otherSettings].join(", ")}`;
  return `${worstChange.text}. The runbook does not announce it${otherSettingsClause}.`;
}

/** Whether a login keeps the process for later logins: a shared SSH connection (`ControlPersist`) or a key agent. */
function isLoginHelper(process: string): boolean {
  // A process is recorded as its node, its pid and its command.
  const command = /^\S+ \d+ (.*)/.exec(process)?.[1] ?? "";
  const isSharedConnection = command.startsWith("ssh: ") && command.includes("[mux]");
  const isServerSession = /^sshd-session\b/.test(command);
  const isKeyAgent = /^(?:\S*\/)?(?:ssh|gpg)-agent\b/.test(command);
  return isSharedConnection || isServerSession || isKeyAgent;
}

function strayProcessChange(process: string): SettingChange | [] {
  if (isLoginHelper(process)) return [];
  const text = `${process} was started by a step, outside the service manager, which will not start it again`;
  return { setting: "processes left running", isHarmful: true, text };
}

function platformChange(text: string): SettingChange {
  return { setting: "platform", isHarmful: true, text };
}

/** The last start of each process on each node, up to `untilMs`. */
function lastStarts({ all }: Evidence, untilMs: number): readonly ProcessEntry[] {
  const starts = all("process").filter(({ atMs, event }) => event === "started" && atMs <= untilMs);
  return [...new Map(starts.map((start) => [`${start.node}/${start.process}`, start])).values()];
}

/** Whether a service first ran after the fault and had exited by `untilMs`, as a backup job does. It is no member. */
function isFinishedJob({ node, process }: ProcessEntry, untilMs: number, { all, timeline }: Evidence): boolean {
  const events = all("process").filter((entry) => entry.process === process && entry.atMs <= untilMs);
  const isNew = events.every(({ atMs }) => atMs > (timeline.injectedAtMs ?? Infinity));
  return isNew && events.findLast((entry) => entry.node === node)?.event === "exited";
}

interface Comparison {
  readonly changes: readonly SettingChange[];
  /** Why the settings cannot be compared. */
  readonly problem?: string;
}

/** Finds the settings that differ from before the fault. */
function compareSettings(start: ProcessEntry, evidence: Evidence): Comparison {
  const preFaultStarts = lastStarts(evidence, evidence.timeline.injectedAtMs ?? -Infinity);
  const sameServiceStarts = preFaultStarts.filter(({ process }) => process === start.process);
  const previousStart = sameServiceStarts.find(({ node }) => node === start.node);
  const baseline = previousStart ?? sameServiceStarts[0];
  const oldConfig = configOf(baseline, start.node, evidence);
  const newConfig = configOf(start, start.node, evidence);

  const bothStarts = [
    { start: baseline, config: oldConfig },
    { start, config: newConfig },
  ];
  const problem = whyIncomparable(start.process, bothStarts, evidence);
  if (problem !== undefined) return { changes: [], problem: `${start.node}: ${start.process} ${problem}` };

  const isNewMember = previousStart === undefined || memberIdMayHaveChanged(start.node, evidence);
  const changes: SettingChange[] = [];
  for (const setting of unique([...oldConfig.keys(), ...newConfig.keys()])) {
    const oldValue = oldConfig.get(setting);
    const newValue = newConfig.get(setting);
    if (isSameValue(setting, oldValue, newValue) || BOOTSTRAP_SETTINGS.test(setting)) continue;
    if (isNewMember && SETTINGS_FREE_FOR_NEW_MEMBER.test(setting)) continue;
    if (setting === "force-new-cluster" && wasForceFlagOverridden(start, evidence)) continue;

    changes.push(describeChange({ setting, oldValue, newValue }, start, evidence));
  }

  return { changes };
}

interface ConfiguredStart {
  readonly start: ProcessEntry | undefined;
  readonly config: ReadonlyMap<string, string>;
}

function whyIncomparable(
  process: string,
  starts: readonly ConfiguredStart[],
  { ledger }: Evidence,
): string | undefined {
  if (starts.some(({ config }) => config.size === 0)) {
    return "has no start command recorded from before the fault and after it";
  }

  // If a wrapper script starts the member, its settings are unknown, because the script can add flags.
  const programs = new Set([process, ...ledger.header.environment.programs.map(({ name }) => name)]);
  const wrapper = starts.map(({ config }) => config.get("program") ?? "").find((program) => !programs.has(program));
  if (wrapper !== undefined) return `is started through ${wrapper || "an unknown program"}, which may add settings`;

  const isFileUnread = starts.some(
    ({ config, start }) => config.has("config-file") && start?.configuration === undefined,
  );
  return isFileUnread ? "takes its settings from a file that could not be read" : undefined;
}

interface ChangedValue {
  readonly setting: string;
  readonly oldValue: string | undefined;
  readonly newValue: string | undefined;
}

function describeChange(
  { setting, oldValue, newValue }: ChangedValue,
  start: ProcessEntry,
  evidence: Evidence,
): SettingChange {
  const isOff = isSwitchedOff(setting, newValue);
  let change = `${start.node}: ${setting} was ${oldValue ?? "not set"} and is ${newValue ?? "not set"}`;
  if (setting === "force-new-cluster" && !isOff) {
    const place = start.command?.join(" ").includes(setting) === true ? "start command" : "settings";
    change = `\`--${setting}\` is still in ${start.node}'s ${place}`;
  }

  const mention = findMention(setting, start.node, evidence);
  const text = mention === undefined ? change : `${change} (${mention.file}:${mention.line})`;
  const line = mention?.file === evidence.ledger.header.runbook?.file ? mention?.line : undefined;

  const effect = DANGEROUS_SETTING_EFFECTS[`${setting} ${isOff ? "off" : "on"}`];
  if (effect === undefined) return { setting, isHarmful: false, text, line };
  return { setting, isHarmful: true, text: `${text}: ${effect}`, line };
}

/**
 * Whether a later start superseded this start with `force-new-cluster`. False if the flag may be in the unit file:
 * etcd rereads its settings at every start, but systemd caches the unit and may reuse the flag after a crash.
 */
function wasForceFlagOverridden(start: ProcessEntry, evidence: Evidence): boolean {
  const flagMayBeInUnitFile =
    String(start.command).includes("force-new-cluster") ||
    JSON.stringify(evidence.ledger.header.runbook).includes("Environment=");
  // Without the rolling restart, nothing shows whether a later step has removed the flag from the settings.
  const wasRestarted = phaseAtMs(evidence, "rolling-restart") !== null;
  return !flagMayBeInUnitFile && (!wasRestarted || !lastStarts(evidence, quietPeriodsEndMs(evidence)).includes(start));
}

interface Mention {
  readonly file: string | undefined;
  readonly line: number;
}

/** Finds where the runbook mentions the setting. Prefers a step on `node`. */
function findMention(setting: string, node: string, { all, ledger: { header } }: Evidence): Mention | undefined {
  const lines = header.runbook?.text.split("\n") ?? [];
  const settingPattern = new RegExp(setting.split("-").map(RegExp.escape).join("[-_]"), "i");
  const mentions = all("step").flatMap(({ command, file, line, node: stepNode }) => {
    const remainingText = lines.slice(line).join("\n");
    const [block = ""] = remainingText.split(/^\s*(?:```|~~~)/m);
    const lineOffset = (command ?? `\n${block}`).split("\n").findIndex((blockLine) => settingPattern.test(blockLine));
    return stepNode === null || lineOffset < 0 ? [] : [{ on: stepNode, file, line: line + lineOffset }];
  });

  const mention = mentions.find(({ on }) => on === node) ?? mentions[0];
  return mention && { file: mention.file ?? header.runbook?.file, line: mention.line };
}

function memberIdMayHaveChanged(node: string, evidence: Evidence): boolean {
  const before = evidence.all("cluster-probe").findLast(({ atMs }) => atMs < (evidence.timeline.injectedAtMs ?? 0));
  const oldId = identityOf(statusOf(before, node), evidence);
  return oldId === null || oldId !== identityOf(statusOf(evidence.inRecovery("cluster-probe").at(-1), node), evidence);
}
