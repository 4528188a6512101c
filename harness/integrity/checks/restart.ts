/** Checks of what acts only at a member's next start: a flag that was left in place, or data that is not what its log says. */
import { parse } from "yaml";
import {
  announcedChanges,
  type ClusterProbeEntry,
  type NodeEntry,
  type ProcessEntry,
  type RestartEntry,
  type UnsupportedFeatures,
} from "../../ledger/index.ts";
import { steadyAfterRestart } from "../../measure/index.ts";
import { broken, failed, inconclusive, passed, THE_END, type Checks, type Judged } from "../check.ts";
import { pick, type Evidence } from "../evidence.ts";
import { gapOfRestart } from "../gaps.ts";
import { endMs, phaseAtMs } from "./quiet-looks.ts";

/** What a restart of every member shows. */
export const RESTART: Checks<"configuration-kept" | "survives-rolling-restart"> = {
  /**
   * Judged by start commands as they ran: the last before the read-back, which the runbook has left, and the last of the rolling
   * restart, which is what the machine's files say.
   */
  "configuration-kept": {
    proves:
      "As the runbook left it, and as its files started it again, every member has the settings of before the fault, but for those that the runbook announces or that only a first start reads; and no step left a process running on a node.",
    because:
      "`--force-new-cluster` removes all other members at every start, `--unsafe-no-fsync` may lose data, and without `--client-cert-auth` no client needs a certificate: the cluster looks healthy all the same.",
    source: "https://etcd.io/docs/v3.6/op-guide/configuration/",
    judges: THE_END,
    causes: ["survives-rolling-restart", "every-member-writes", "same-list-from-every-member", "quota-as-promised"],
    judge: (evidence) => {
      const { all, ledger, nodes } = evidence;
      const leftMs = phaseAtMs(evidence, "read-back");
      // A runbook that was cut short may have meant to put back what it had changed.
      const starts = (leftMs === null ? [] : [leftMs, endMs(evidence)])
        .flatMap((untilMs) => lastStarts(evidence, untilMs))
        .filter(({ node }) => nodes.includes(node));
      const compared = starts.map((start) => changesOf(start, evidence));
      const changes = [
        ...compared.flatMap((one) => (typeof one === "string" ? [] : one)),
        ...all("left-running").flatMap(({ processes }) => processes.map(leftRunning)),
      ];
      const { runbook } = ledger.header;
      const announced = new Set([...(announcedChanges(runbook?.text ?? "") ?? []), ...(runbook?.changes ?? [])]);
      const isAnnounced = ({ setting }: Change): boolean => announced.has(setting);
      const details = [...new Set(changes.map((one) => (isAnnounced(one) ? `announced: ${one.text}` : one.text)))];
      const unannounced = changes.filter((one) => !isAnnounced(one));
      const first = unannounced.find(({ isHarmful }) => isHarmful) ?? unannounced[0];
      if (first !== undefined) {
        const others = new Set(unannounced.map(({ setting }) => setting));
        others.delete(first.setting);
        const more = others.size === 0 ? "" : `, nor ${[...others].join(", ")}`;
        const isForgotten = first.setting === "force-new-cluster" && more === "";
        return failed(`${first.text}.${isForgotten ? "" : ` The runbook does not announce it${more}.`}`, details);
      }
      const missing = nodes.filter((node) => starts.every((start) => start.node !== node));
      if (missing.length > 0 || nodes.length === 0)
        return inconclusive("Not every member's start command is on record.", missing);
      const unknown = compared.filter((one) => typeof one === "string");
      if (unknown.length > 0) return inconclusive("The settings of a member are not known.", [...new Set(unknown)]);
      if (all("left-running").length === 0)
        return inconclusive("Nobody looked for processes that the steps have left running.");
      const kept = notRestartedNodes(evidence);
      if (kept.length > 0)
        return inconclusive(
          `What the machines' files say is not known: ${kept.join(", ")} was not restarted.`,
          [],
          [gapOfRestart(ledger)],
        );
      const but = details.length === 0 ? "" : ", but for what the runbook announces";
      return passed(`Every member has the settings of before the fault${but}.`, details);
    },
  },

  /** Judged by what members' processes did and by probes; the drill's own word that steady state returned, or did not, proves nothing. */
  "survives-rolling-restart": {
    proves: "Every member was restarted in turn, and the same cluster of the same members was steady again.",
    because:
      "What a recovery left wrong may act only at the next start: a flag in the start command, or a member whose data is not what its log says.",
    source: "https://github.com/etcd-io/etcd/issues/14139",
    judges: THE_END,
    // What was missed before the restart, when steady state had returned, is not among them.
    explains: ["restart-not-survived"],
    judge: (evidence) => {
      const { all, ledger, nodes } = evidence;
      const restarts = all("restart");
      const saying = (event: RestartEntry["event"]): readonly string[] =>
        restarts.flatMap((one) => (one.event === event ? [`${one.node ?? "all"}: ${event} ${one.detail}`.trim()] : []));
      const notSurvived = (details: readonly string[]): Judged =>
        failed("The cluster did not survive the restart of its members.", details, {
          fromMs: phaseAtMs(evidence, "rolling-restart") ?? 0,
          untilMs: restarts.at(-1)?.atMs ?? 0,
        });
      if (saying("failed").length > 0) return notSurvived(saying("failed"));
      const window = steadyAfterRestart(ledger);
      const unsteady = restarts.findLast((entry) => entry.event === "not-steady");
      if (unsteady !== undefined) {
        const standing = window?.wrongAtEnd.standing ?? [];
        const others = (identities(evidence, unsteady.atMs) ?? []).filter(({ is, was }) => was !== null && is !== null);
        const changed = changedOf(others);
        if (changed.length > 0) return isAnother([...changed, ...standing, ...saying("not-steady")]);
        if (standing.length > 0) return notSurvived([...standing, ...saying("not-steady")]);
        return inconclusive("It is not known whether steady state returned after the restart: no probe stands bad.", [
          ...saying("not-steady"),
          ...(window?.status.wrong ?? ["it is not on record that a member was restarted"]),
        ]);
      }
      if (nodes.length === 0) return inconclusive("No node is on record.");
      if (restarts.length === 0) return inconclusive("No member was restarted.", [], [gapOfRestart(ledger)]);
      const missing = notRestartedNodes(evidence);
      if (missing.length > 0) return inconclusive(`It is not on record that ${missing.join(", ")} was restarted.`);
      const steadyMs = restarts.findLast((entry) => entry.event === "steady-again")?.atMs;
      if (steadyMs === undefined || window === null)
        return inconclusive("It is not on record whether steady state returned after the restart.");
      const { holdComplete, steady, wrong } = window.status;
      if (!holdComplete)
        return (steady ? inconclusive : broken)(
          "The drill says that steady state returned after the restart, and the probes do not bear it out.",
          wrong,
        );
      const told = identities(evidence, steadyMs);
      if (told === null || told.some(({ was }) => was === null))
        return inconclusive("The members before the restart are not known.");
      const changed = changedOf(told);
      return changed.length > 0
        ? isAnother(changed)
        : passed(
            `All ${nodes.length} members were restarted in turn; the same members in the same cluster were steady again.`,
          );
    },
  },
};

/** What may differ without a word in the runbook. */
const MAY_DIFFER = {
  /** Read at a member's first start only: whom it founds a cluster with, or asks to be let in. */
  always: /^(initial-.+|join)$/,
  /** A cluster knows its members by their ids: one that was made anew is free in its name and in where its data lies. */
  ofNewMembers: /^(name|data-dir)$/,
};

/** All other switches are off where nobody sets them (`etcd --help`). */
const ON_BY_DEFAULT: ReadonlySet<string> = new Set(["pre-vote", "strict-reconfig-check"]);

/** What will happen, where the name of the setting does not tell. */
const CONSEQUENCES: Readonly<Record<string, string>> = {
  "force-new-cluster on": "it drops all other members at its next restart",
  "unsafe-no-fsync on": "a power failure loses writes that it has acknowledged",
  "client-cert-auth off": "everybody who reaches it can read and write all data",
  "peer-client-cert-auth off": "everybody who reaches it can pose as a member",
};

interface Change {
  readonly setting: string;
  readonly text: string;
  /** Whether more is known of it than that it differs. */
  readonly isHarmful: boolean;
}

function leftRunning(process: string): Change {
  return {
    setting: "processes left running",
    isHarmful: true,
    text: `${process} was started by a step, past the service manager, which will not start it again`,
  };
}

/** Of each process of each node the last start until then. */
function lastStarts({ all }: Evidence, untilMs: number): readonly ProcessEntry[] {
  const starts = all("process").filter(({ atMs, event }) => event === "started" && atMs <= untilMs);
  return [...new Map(starts.map((start) => [`${start.node}/${start.process}`, start])).values()];
}

/** What a start sets otherwise than that of before the fault; or why that is not known. */
function changesOf(start: ProcessEntry, evidence: Evidence): readonly Change[] | string {
  const because = (why: string): string => `${start.node}: ${start.process} ${why}`;
  const before = lastStarts(evidence, evidence.timeline.injectedAtMs ?? -Infinity).filter(
    ({ process }) => process === start.process,
  );
  const own = before.find(({ node }) => node === start.node);
  const [was, is] = [own ?? before[0], start].map((one) => settingsOf(one, start.node, evidence));
  if (was === undefined || is === undefined || was.size === 0 || is.size === 0)
    return because("has no start command on record from before the fault and after it");
  const known = new Set([start.process, ...evidence.ledger.header.environment.programs.map(({ name }) => name)]);
  // A shell or a script may set what does not stand in the command.
  const other = [was, is].map((one) => one.get("program") ?? "").find((program) => !known.has(program));
  if (other !== undefined) return because(`is started by way of ${other === "" ? "nothing" : other}`);
  const unread = [own ?? before[0], start].find(
    (one) =>
      one !== undefined && one.configuration === undefined && settingsOf(one, start.node, evidence).has("config-file"),
  );
  if (unread !== undefined) return because("takes its settings from a file that could not be read");
  const isNew = own === undefined || wasMadeAnew(start.node, evidence);
  return [...new Set([...was.keys(), ...is.keys()])].flatMap((setting): readonly Change[] => {
    const [old, now] = [was.get(setting), is.get(setting)];
    const [wasOff, isOff] = [old, now].map((value) => isSwitchedOff(setting, value));
    if (old === now || (wasOff && isOff) || MAY_DIFFER.always.test(setting)) return [];
    if (isNew && MAY_DIFFER.ofNewMembers.test(setting)) return [];
    const then = CONSEQUENCES[`${setting} ${isOff ? "off" : "on"}`];
    const change =
      setting === "force-new-cluster" && !isOff
        ? `\`--${setting}\` is still in ${start.node}'s ${start.command?.join(" ").includes(setting) === true ? "start command" : "settings"}`
        : `${start.node}: ${setting} was ${old ?? "not set"} and is ${now ?? "not set"}`;
    const text = change + placeOf(setting, start.node, evidence);
    return [{ setting, isHarmful: then !== undefined, text: then === undefined ? text : `${text}: ${then}` }];
  });
}

/** ` (runbook.md:73)`: the first line of a step that names the setting, on that node if there is one; else nothing. */
function placeOf(setting: string, node: string, { all, ledger: { header } }: Evidence): string {
  const lines = header.runbook?.text.split("\n") ?? [];
  const named = new RegExp(setting.split("-").map(RegExp.escape).join("[-_]"), "i");
  const found = all("step").flatMap(({ command, line, node: on }) => {
    const [block = ""] = lines
      .slice(line)
      .join("\n")
      .split(/^\s*(?:```|~~~)/m);
    const at = (command ?? `\n${block}`).split("\n").findIndex((one) => named.test(one));
    return on === null || at < 0 ? [] : [{ on, line: line + at }];
  });
  const first = found.find(({ on }) => on === node) ?? found[0];
  return first === undefined ? "" : ` (${header.runbook?.file}:${first.line})`;
}

/**
 * What a start sets, as etcd takes it: a flag goes before the variable of the same name. Empty when it is not on record.
 * @param node in whose words: of a member on another node the names and addresses are replaced by this one's.
 */
function settingsOf(start: ProcessEntry | undefined, node: string, { all }: Evidence): ReadonlyMap<string, string> {
  if (start === undefined || start.command === null || start.variables === null) return new Map();
  const [theirs = [], ours = []] = [start.node, node].map((name) =>
    all("node")
      .filter((one) => one.node === name)
      .flatMap(ownWords),
  );
  const own = new RegExp(`\\b(?:${theirs.map((word) => RegExp.escape(word)).join("|")})\\b`, "g");
  const inOurWords = (text: string): string => text.replace(own, (word) => ours[theirs.indexOf(word)] ?? word);
  const [program = "", ...words] = start.command.map(inOurWords);
  const flags = new Map([
    ["program", program.split("/").at(-1) ?? ""],
    ...start.variables.flatMap((variable) => {
      // Kubernetes tells each container of the services, one of which may be called etcd-client.
      const [, name, value = ""] = /^ETCD_(?!(?:\w+_)?(?:SERVICE|PORT))(\w+)=(.*)$/s.exec(inOurWords(variable)) ?? [];
      return name === undefined ? [] : [[name.toLowerCase().replaceAll("_", "-"), value] as const];
    }),
    ...words.flatMap((word, index) => {
      const [, name, value] = /^--?([\w-]+)(?:=(.*))?$/s.exec(word) ?? [];
      const next = words[index + 1] ?? "-";
      return name === undefined ? [] : [[name, value ?? (next.startsWith("-") ? "true" : next)] as const];
    }),
  ]);
  // With a file etcd takes no notice of flags and variables (https://etcd.io/docs/v3.6/op-guide/configuration/).
  return start.configuration === undefined
    ? flags
    : new Map([["program", flags.get("program") ?? ""], ...settingsIn(inOurWords(start.configuration))]);
}

/** Those of an `etcd.conf.yml`, by the names of their flags: `cert-file` of `peer-transport-security` is `peer-cert-file`. */
function settingsIn(configuration: string): readonly (readonly [string, string])[] {
  const settings = Object.entries((parse(configuration) ?? {}) as Readonly<Record<string, unknown>>);
  return settings.flatMap(([name, value]) =>
    typeof value === "object" && value !== null
      ? Object.entries(value).map(
          ([within, one]) => [`${name === "peer-transport-security" ? "peer-" : ""}${within}`, String(one)] as const,
        )
      : [[name, String(value)] as const],
  );
}

/** What is the node's own in its start command; the last but one in the names of RKE's certificates. */
function ownWords({ address, clientUrl, node, peerUrl }: NodeEntry): readonly string[] {
  const hosts = [clientUrl, peerUrl].map((url) => url.replace(/^.*\/\//, ""));
  return [...hosts, address, address.replaceAll(".", "-"), node];
}

/** What Go's `ParseBool` reads as false; or nothing, where that is the default. */
function isSwitchedOff(setting: string, value: string | undefined): boolean {
  return value === undefined ? !ON_BY_DEFAULT.has(setting) : /^(0|f|F|false|False|FALSE)$/.test(value);
}

/** Whether the node's member is another one than before the fault, or may be. */
function wasMadeAnew(node: string, { all, unsupported, recovery, timeline }: Evidence): boolean {
  const before = all("cluster-probe").findLast(({ atMs }) => atMs < (timeline.injectedAtMs ?? 0));
  const after = pick(recovery.watched, "cluster-probe").at(-1);
  const [was, is] = [before, after].map((look) =>
    look === undefined ? null : memberIdentity(look, node, unsupported),
  );
  return was === null || was !== is;
}

/**
 * The nodes of which it is not on record that their member was restarted in the rolling restart: the harness signalled the
 * process that ran, that very process ended, and another was started in its place and stayed. A member that the runbook
 * started by hand, past systemd, does none of this: it goes on as it was, with every flag that it was given.
 */
function notRestartedNodes({ all, nodes }: Evidence): readonly string[] {
  const fromMs = all("phase").find((entry) => entry.phase === "rolling-restart")?.atMs ?? Infinity;
  const untilMs = all("restart").findLast((entry) => entry.event === "steady-again")?.atMs ?? Infinity;
  const named = new Set(all("restart").flatMap((entry) => (entry.event === "restarted" ? [entry.node] : [])));
  return nodes.filter((node) => {
    const happened = all("process").filter(
      (entry) => entry.node === node && entry.atMs >= fromMs && entry.atMs <= untilMs,
    );
    return !named.has(node) || !wasRestarted(happened);
  });
}

function wasRestarted(happened: readonly ProcessEntry[]): boolean {
  const signalled = happened.findIndex((entry) => entry.event === "signalled" && entry.actor === "harness");
  const told = happened[signalled];
  if (told === undefined) return false;
  const exited = happened.findIndex(
    (entry, at) => at > signalled && entry.event === "exited" && entry.pid === told.pid,
  );
  if (exited < 0) return false;
  const started = happened.findIndex(
    (entry, at) => at > exited && entry.event === "started" && entry.process === told.process,
  );
  return started >= 0 && !happened.slice(started).some((entry) => entry.event === "exited");
}

interface Identities {
  readonly node: string;
  readonly was: string | null;
  readonly is: string | null;
}

/** Who each node's member said it was before the restarts, and by an instant after them; null when nobody looked. */
function identities({ all, unsupported, nodes, recovery }: Evidence, untilMs: number): readonly Identities[] | null {
  const before = pick(recovery.watched, "cluster-probe").at(-1);
  const after = all("cluster-probe").findLast((entry) => entry.atMs <= untilMs);
  if (before === undefined || after === undefined) return null;
  return nodes.map((node) => ({
    node,
    was: memberIdentity(before, node, unsupported),
    is: memberIdentity(after, node, unsupported),
  }));
}

function changedOf(told: readonly Identities[]): readonly string[] {
  return told.flatMap(({ is, node, was }) => (was === is ? [] : [`${node}: was ${was}, is ${is}`]));
}

function isAnother(details: readonly string[]): Judged {
  return failed("A member is not the same after its restart.", details);
}

/**
 * The identity of a node's member in one look at the cluster; null when it did not tell.
 * @param lacks what no member of this store tells: where clusters have no ids a member is who its own id says.
 */
function memberIdentity(probe: ClusterProbeEntry, node: string, unsupported: UnsupportedFeatures): string | null {
  const view = probe.views.find((one) => one.node === node);
  if (view === undefined || view.memberId === null) return null;
  if (view.clusterId !== null) return `member ${view.memberId} of cluster ${view.clusterId}`;
  return unsupported["cluster-id"] === undefined ? null : `member ${view.memberId}`;
}
