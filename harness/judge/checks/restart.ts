/** Checks for problems that show only at a member's next start: a leftover flag, or data at odds with its Raft log. */
import { parse } from "yaml";
import { tryOr } from "../../core/index.ts";
import type { EntryOf, MemberStatus, ProcessEntry } from "../../ledger/index.ts";
import { healthAfterRestart, statusOf } from "../../measure/index.ts";
import { broken, failed, inconclusive, passed, FULL_RUNS, type Checks, type CheckResult } from "../check.ts";
import type { Evidence } from "../evidence.ts";
import { restartGapReason } from "../gaps.ts";
import { addedUsers, machineChanges, type SettingChange } from "./machines.ts";
import { quietPeriodsEndMs, phaseAtMs } from "./quiet-periods.ts";

export const RESTART_CHECKS = {
  /** Checks each member's settings twice: as the runbook left them, and as loaded from disk at the next restart. */
  "configuration-kept": {
    proves:
      "After the runbook and after a restart, every member has the settings from before the fault, except for announced changes and bootstrap flags; enabled units are still enabled, no file is more open and no CA added; and no step left a process running on a node, or harmed the platform.",
    reason:
      "`--force-new-cluster` removes all other members at every start, `--unsafe-no-fsync` may lose data, and without `--client-cert-auth` no client needs a certificate: the cluster looks healthy all the same.",
    source: "https://etcd.io/docs/v3.6/op-guide/configuration/",
    appliesTo: FULL_RUNS,
    causes: ["survives-rolling-restart", "every-member-writes", "member-lists-agree", "quota-as-promised"],
    judge: (evidence) => {
      const { all, ledger, nodes } = evidence;
      const readBackMs = phaseAtMs(evidence, "read-back");
      // Compare nothing if the run was interrupted: the runbook may have been about to undo its changes.
      const starts = (readBackMs === null ? [] : [readBackMs, quietPeriodsEndMs(evidence)])
        .flatMap((untilMs) => lastStarts(evidence, untilMs).filter((start) => !isFinishedJob(start, untilMs, evidence)))
        .filter(({ node }) => nodes.includes(node));
      const changesOrErrors = starts.map((start) => changedSettings(start, evidence));
      const changes = [
        ...changesOrErrors.flatMap((comparison) => (typeof comparison === "string" ? [] : comparison)),
        ...all("left-running").flatMap(({ processes }) => processes.flatMap(strayProcessChange)),
        ...machineChanges(evidence),
        ...addedUsers(evidence),
        ...all("platform-changes").flatMap(({ changes: texts }) => texts.map(platformChange)),
      ];
      const { runbook } = ledger.header;
      const announcedSettings = new Set(runbook?.changes);
      if (evidence.plan.checks.some((check) => check.id === "quota-as-promised" && check.quota === "raised")) {
        announcedSettings.add("quota-backend-bytes");
      }
      const isAnnounced = ({ setting }: SettingChange): boolean => announcedSettings.has(setting);
      const details = [
        ...new Set(changes.map((change) => (isAnnounced(change) ? `announced: ${change.text}` : change.text))),
      ];
      const unannouncedChanges = changes.filter((change) => !isAnnounced(change));
      const worstChange = unannouncedChanges.find(({ isHarmful }) => isHarmful) ?? unannouncedChanges[0];
      if (worstChange !== undefined) {
        const otherSettings = new Set(unannouncedChanges.map(({ setting }) => setting));
        otherSettings.delete(worstChange.setting);
        const otherSettingsClause = otherSettings.size === 0 ? "" : `, nor ${[...otherSettings].join(", ")}`;
        const isOnlyForceNewCluster = worstChange.setting === "force-new-cluster" && otherSettingsClause === "";
        return failed(
          `${worstChange.text}.${isOnlyForceNewCluster ? "" : ` The runbook does not announce it${otherSettingsClause}.`}`,
          details,
        );
      }
      const unrecordedNodes = nodes.filter((node) => starts.every((start) => start.node !== node));
      if (unrecordedNodes.length > 0 || nodes.length === 0) {
        return inconclusive("Not every member's start command is recorded.", unrecordedNodes);
      }
      const errors = changesOrErrors.filter((comparison) => typeof comparison === "string");
      if (errors.length > 0) return inconclusive("The settings of a member are not known.", [...new Set(errors)]);
      if (all("left-running").length === 0) {
        return inconclusive("The scan for processes that steps left running is missing.");
      }
      const unrestartedNodes = findUnrestartedNodes(evidence).join(", ");
      const summary = `The configuration on disk is not known: the drill did not restart ${unrestartedNodes}.`;
      if (unrestartedNodes !== "") return inconclusive(summary, [], [restartGapReason(ledger)]);
      const exceptClause = details.length === 0 ? "" : ", but for what the runbook announces";
      return passed(`Every member has the settings from before the fault${exceptClause}.`, details);
    },
  },

  /** Verifies the rolling restart from process events and probes, without trusting the code that performed it. */
  "survives-rolling-restart": {
    proves:
      "Every member's machine was rebooted in turn (in containers and pods: the member restarted), and the same cluster of the same members was steady again.",
    reason:
      "A recovery mistake may show only at the next start: a flag in the start command, or a member whose data is not what its log says.",
    source: "https://github.com/etcd-io/etcd/issues/14139",
    appliesTo: FULL_RUNS,
    // If this check fails, that explains why other checks have no data from after the restart.
    explainsGaps: ["restart-not-survived"],
    judge: (evidence) => {
      const { all, ledger, nodes } = evidence;
      const restarts = all("restart");
      const describeEvents = (event: EntryOf<"restart">["event"]): readonly string[] =>
        restarts.flatMap((restart) =>
          restart.event === event ? [`${restart.node ?? "all"}: ${event} ${restart.detail}`.trim()] : [],
        );
      const how = all("machine-state").length > 0 ? "reboot" : "restart";
      const restartFailure = (details: readonly string[]): CheckResult =>
        failed(`The cluster did not survive the ${how} of its members.`, details, {
          fromMs: phaseAtMs(evidence, "rolling-restart") ?? 0,
          untilMs: restarts.at(-1)?.atMs ?? 0,
        });
      if (describeEvents("failed").length > 0) return restartFailure(describeEvents("failed"));
      const postRestartHealth = healthAfterRestart(ledger);
      const unsteadyEntry = restarts.findLast((entry) => entry.event === "not-steady");
      if (unsteadyEntry !== undefined) {
        const ongoingProblems = postRestartHealth?.endProblems.ongoing ?? [];
        const oldAndNewIds = (identitiesAroundRestart(evidence, unsteadyEntry.atMs) ?? []).filter(
          ({ newId, oldId }) => oldId !== null && newId !== null,
        );
        const idFailure = failIfIdentityChanged(oldAndNewIds, [...ongoingProblems, ...describeEvents("not-steady")]);
        if (idFailure !== null) return idFailure;
        if (ongoingProblems.length > 0) return restartFailure([...ongoingProblems, ...describeEvents("not-steady")]);
        return inconclusive("It is not known whether steady state returned after the restart: no probe was failing.", [
          ...describeEvents("not-steady"),
          ...(postRestartHealth?.status.problems ?? ["the ledger does not show that a member was restarted"]),
        ]);
      }
      if (nodes.length === 0) return inconclusive("No node is recorded.");
      if (restarts.length === 0) return inconclusive("No member was restarted.", [], [restartGapReason(ledger)]);
      const unrestartedNodes = findUnrestartedNodes(evidence);
      if (unrestartedNodes.length > 0) {
        return inconclusive(`The ledger does not show that ${unrestartedNodes.join(", ")} was restarted.`);
      }
      const steadyAgainAtMs = restarts.findLast((entry) => entry.event === "steady-again")?.atMs;
      if (steadyAgainAtMs === undefined || postRestartHealth === null) {
        return inconclusive("The ledger does not show whether steady state returned after the restart.");
      }
      const { isSteadyLongEnough, steady, problems } = postRestartHealth.status;
      if (!isSteadyLongEnough) {
        return (steady ? inconclusive : broken)(
          "The drill says that steady state returned after the restart, and the probes do not confirm it.",
          problems,
        );
      }
      const memberIdentities = identitiesAroundRestart(evidence, steadyAgainAtMs);
      if (memberIdentities === null || memberIdentities.some(({ oldId }) => oldId === null)) {
        return inconclusive("The members before the restart are not known.");
      }
      const summary = `All ${nodes.length} members were ${how}ed in turn; the same members in the same cluster were steady again.`;
      return failIfIdentityChanged(memberIdentities, []) ?? passed(summary);
    },
  },
} satisfies Partial<Checks>;

/** Matches settings that a member reads only at its first start, so that a runbook may change them freely. */
const BOOTSTRAP_SETTINGS = /^(initial-.+|join)$/;
/** A new member may choose these settings freely, because the cluster identifies members by id. */
const SETTINGS_FREE_FOR_NEW_MEMBER = /^(name|data-dir)$/;

/** etcd's boolean flags that default to true (`etcd --help`). */
const FLAGS_ON_BY_DEFAULT: ReadonlySet<string> = new Set(["pre-vote", "strict-reconfig-check"]);

/** What goes wrong with each dangerous setting, keyed by the setting's name followed by `on` or `off`. */
const DANGEROUS_SETTING_EFFECTS: Readonly<Record<string, string>> = {
  "force-new-cluster on": "it drops all other members at its next restart",
  "unsafe-no-fsync on": "a power failure loses writes that it has acknowledged",
  "client-cert-auth off": "everybody who reaches it can read and write all data",
  "peer-client-cert-auth off": "everybody who reaches it can pose as a member",
};

/** Matches what a login keeps for later logins: a shared SSH connection (`ControlPersist`) and key agents. */
const LOGIN_HELPER = /^\S+ \d+ (?:ssh: .*\[mux\]|sshd-session\b|(?:\S*\/)?(?:ssh|gpg)-agent\b)/;

function strayProcessChange(process: string): SettingChange | [] {
  if (LOGIN_HELPER.test(process)) return [];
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

/** Returns the settings that differ from before the fault, or a message that says why they cannot be compared. */
function changedSettings(start: ProcessEntry, evidence: Evidence): readonly SettingChange[] | string {
  const describeProblem = (reason: string): string => `${start.node}: ${start.process} ${reason}`;
  const preFaultStarts = lastStarts(evidence, evidence.timeline.injectedAtMs ?? -Infinity);
  const sameServiceStarts = preFaultStarts.filter(({ process }) => process === start.process);
  const previousStart = sameServiceStarts.find(({ node }) => node === start.node);
  const baseline = previousStart ?? sameServiceStarts[0];
  const [oldConfig, newConfig] = [configOf(baseline, start.node, evidence), configOf(start, start.node, evidence)];
  if (oldConfig.size === 0 || newConfig.size === 0) {
    return describeProblem("has no start command recorded from before the fault and after it");
  }
  const programs = new Set([start.process, ...evidence.ledger.header.environment.programs.map(({ name }) => name)]);
  // If a wrapper script starts the member, its settings are unknown, because the script can add flags.
  const wrapperProgram = [oldConfig, newConfig]
    .map((settings) => settings.get("program") ?? "")
    .find((program) => !programs.has(program));
  if (wrapperProgram !== undefined) {
    return describeProblem(`is started through ${wrapperProgram || "an unknown program"}, which may add settings`);
  }
  if (
    (oldConfig.has("config-file") && baseline?.configuration === undefined) ||
    (newConfig.has("config-file") && start.configuration === undefined)
  ) {
    return describeProblem("takes its settings from a file that could not be read");
  }
  const isNewMember = previousStart === undefined || memberIdMayHaveChanged(start.node, evidence);
  return [...new Set([...oldConfig.keys(), ...newConfig.keys()])].flatMap((setting): readonly SettingChange[] => {
    const [oldValue, newValue] = [oldConfig.get(setting), newConfig.get(setting)];
    const [wasOff, isOff] = [oldValue, newValue].map((value) => isSwitchedOff(setting, value));
    if (
      plainValue(setting, oldValue) === plainValue(setting, newValue) ||
      (wasOff && isOff) ||
      BOOTSTRAP_SETTINGS.test(setting)
    ) {
      return [];
    }
    if (isNewMember && SETTINGS_FREE_FOR_NEW_MEMBER.test(setting)) return [];
    if (setting === "force-new-cluster" && wasForceFlagOverridden(start, evidence)) return [];
    const effect = DANGEROUS_SETTING_EFFECTS[`${setting} ${isOff ? "off" : "on"}`];
    const change =
      setting === "force-new-cluster" && !isOff
        ? `\`--${setting}\` is still in ${start.node}'s ${start.command?.join(" ").includes(setting) === true ? "start command" : "settings"}`
        : `${start.node}: ${setting} was ${oldValue ?? "not set"} and is ${newValue ?? "not set"}`;
    const text = change + locateInRunbook(setting, start.node, evidence);
    return [{ setting, isHarmful: effect !== undefined, text: effect === undefined ? text : `${text}: ${effect}` }];
  });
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

/** Returns where the runbook mentions the setting, as ` (runbook.md:73)`, or "". Prefers a step on `node`. */
function locateInRunbook(setting: string, node: string, { all, ledger: { header } }: Evidence): string {
  const lines = header.runbook?.text.split("\n") ?? [];
  const settingPattern = new RegExp(setting.split("-").map(RegExp.escape).join("[-_]"), "i");
  const mentions = all("step").flatMap(({ command, file, line, node: stepNode }) => {
    const remainingText = lines.slice(line).join("\n");
    const [block = ""] = remainingText.split(/^\s*(?:```|~~~)/m);
    const lineOffset = (command ?? `\n${block}`).split("\n").findIndex((blockLine) => settingPattern.test(blockLine));
    return stepNode === null || lineOffset < 0 ? [] : [{ on: stepNode, file, line: line + lineOffset }];
  });
  const mention = mentions.find(({ on }) => on === node) ?? mentions[0];
  return mention === undefined ? "" : ` (${mention.file ?? header.runbook?.file}:${mention.line})`;
}

/**
 * The settings that a process started with; flags override environment variables. Empty if none were recorded.
 * @param node the node whose names and addresses replace those in `start`, so that two nodes can be compared.
 */
export function configOf(
  start: ProcessEntry | undefined,
  node: string,
  { all }: Evidence,
): ReadonlyMap<string, string> {
  if (start === undefined || start.command === null || start.variables === null) return new Map();
  const namesAndAddressesOf = (name: string): string[] =>
    all("node").flatMap((entry) => (entry.node === name ? nodeSpecificNames(entry) : []));
  const [sourceNames, targetNames] = [namesAndAddressesOf(start.node), namesAndAddressesOf(node)];
  const namePattern = new RegExp(`\\b(?:${sourceNames.map((word) => RegExp.escape(word)).join("|")})\\b`, "g");
  const replaceNodeNames = (text: string): string =>
    text.replace(namePattern, (word) => targetNames[sourceNames.indexOf(word)] ?? word);
  const [program = "", ...args] = start.command.map(replaceNodeNames);
  const flagsAndEnv = new Map([
    ["program", program.split("/").at(-1) ?? ""],
    ...start.variables.flatMap((variable) => {
      // Ignore variables such as ETCD_CLIENT_SERVICE_HOST, which Kubernetes sets for a service named etcd-client.
      const [, name, value = ""] =
        /^ETCD_(?!(?:\w+_)?(?:SERVICE|PORT))(\w+)=(.*)$/s.exec(replaceNodeNames(variable)) ?? [];
      return name === undefined ? [] : [[name.toLowerCase().replaceAll("_", "-"), value] as const];
    }),
    ...args.flatMap((word, index) => {
      const [, name, value] = /^--?([\w-]+)(?:=(.*))?$/s.exec(word) ?? [];
      const nextArg = args[index + 1] ?? "-";
      return name === undefined ? [] : [[name, value ?? (nextArg.startsWith("-") ? "true" : nextArg)] as const];
    }),
  ]);
  // A configuration file overrides all flags and variables (https://etcd.io/docs/v3.6/op-guide/configuration/).
  return start.configuration === undefined
    ? flagsAndEnv
    : new Map([
        ["program", flagsAndEnv.get("program") ?? ""],
        ...settingsInConfigFile(replaceNodeNames(start.configuration)),
      ]);
}

/** Flattens `etcd.conf.yml` to flag names: `cert-file` in `peer-transport-security` is `peer-cert-file`. */
function* settingsInConfigFile(configuration: string): Generator<[string, string]> {
  for (const [name, value] of Object.entries(
    (tryOr(() => parse(configuration) as unknown, null) ?? {}) as Record<string, unknown>,
  )) {
    const prefix = name === "peer-transport-security" ? "peer-" : "";
    if (typeof value !== "object" || value === null) yield [name, String(value)];
    else for (const [innerName, innerValue] of Object.entries(value)) yield [prefix + innerName, String(innerValue)];
  }
}

/** Lists the names and addresses in a start command that differ per node, including RKE's `10-0-0-1` form. */
function nodeSpecificNames({ address, clientUrl, node, peerUrl }: EntryOf<"node">): readonly string[] {
  const hosts = [clientUrl, peerUrl].map((url) => url.replace(/^.*\/\//, ""));
  return [...hosts, address, address.replaceAll(".", "-"), node];
}

/** Defaults that people write out. They are the same in etcd 3.5 to 3.7 (`etcd --help`). */
const DEFAULT_VALUES: Readonly<Record<string, string>> = {
  "heartbeat-interval": "100",
  "election-timeout": "1000",
  "log-level": "info",
  logger: "zap",
  "pre-vote": "true",
  "strict-reconfig-check": "true",
};

/** One spelling of a value: the default if it is unset, `true` as Go's `ParseBool` reads it, and no final slash. */
function plainValue(setting: string, value = DEFAULT_VALUES[setting]): string | undefined {
  return value?.replace(/^(?:1|t|true)$/i, "true").replace(/(?<=.)\/+$/, "");
}

/** Whether a boolean setting is false. Accepts the same spellings as Go's `ParseBool`. */
function isSwitchedOff(setting: string, value: string | undefined): boolean {
  return value === undefined ? !FLAGS_ON_BY_DEFAULT.has(setting) : /^(0|f|F|false|False|FALSE)$/.test(value);
}

function memberIdMayHaveChanged(node: string, evidence: Evidence): boolean {
  const before = evidence.all("cluster-probe").findLast(({ atMs }) => atMs < (evidence.timeline.injectedAtMs ?? 0));
  const oldId = identityOf(statusOf(before, node), evidence);
  return oldId === null || oldId !== identityOf(statusOf(evidence.inRecovery("cluster-probe").at(-1), node), evidence);
}

/**
 * Lists the nodes whose member was not really restarted, i.e. signalled, exited and replaced by a new process. This
 * happens if the runbook started the member outside systemd.
 */
function findUnrestartedNodes({ all, nodes }: Evidence): readonly string[] {
  const fromMs = all("phase").find((entry) => entry.phase === "rolling-restart")?.atMs ?? Infinity;
  const untilMs = all("restart").findLast((entry) => entry.event === "steady-again")?.atMs ?? Infinity;
  const restartedNodes = new Set(all("restart").flatMap((entry) => (entry.event === "restarted" ? [entry.node] : [])));
  return nodes.filter((node) => {
    const events = all("process").filter(
      (entry) => entry.node === node && entry.atMs >= fromMs && entry.atMs <= untilMs,
    );
    // The find() calls share one iterator, so the signal, the exit and the start must occur in this order.
    const eventIterator = events.values();
    const stopSignal = eventIterator.find(({ actor, event }) => event === "signalled" && actor === "harness");
    const exit = eventIterator.find(({ event, pid }) => event === "exited" && pid === stopSignal?.pid);
    const start =
      exit && eventIterator.find(({ event, process }) => event === "started" && process === stopSignal?.process);
    return !restartedNodes.has(node) || start === undefined || eventIterator.some(({ event }) => event === "exited");
  });
}

interface IdsAroundRestart {
  readonly node: string;
  readonly oldId: string | null;
  readonly newId: string | null;
}

/** Returns each member's ids before the rolling restart and at `untilMs`. Null if either probe is missing. */
function identitiesAroundRestart(evidence: Evidence, untilMs: number): readonly IdsAroundRestart[] | null {
  const probeBefore = evidence.inRecovery("cluster-probe").at(-1);
  const probeAfter = evidence.all("cluster-probe").findLast((entry) => entry.atMs <= untilMs);
  if (probeBefore === undefined || probeAfter === undefined) return null;
  return evidence.nodes.map((node) => ({
    node,
    oldId: identityOf(statusOf(probeBefore, node), evidence),
    newId: identityOf(statusOf(probeAfter, node), evidence),
  }));
}

function failIfIdentityChanged(members: readonly IdsAroundRestart[], details: readonly string[]): CheckResult | null {
  const changes = members.flatMap(({ newId, node, oldId }) =>
    oldId === newId ? [] : [`${node}: was ${oldId}, is ${newId}`],
  );
  return changes.length > 0 ? failed("A member is not the same after its restart.", [...changes, ...details]) : null;
}

/** Formats the member id and cluster id. Null if the member did not report them. */
function identityOf(status: MemberStatus | undefined, { unsupported }: Evidence): string | null {
  if (status === undefined || status.memberId === null) return null;
  if (status.clusterId !== null) return `member ${status.memberId} of cluster ${status.clusterId}`;
  return unsupported["cluster-id"] === undefined ? null : `member ${status.memberId}`;
}
