/** Checks for trouble after the recovery: a panic, an old member that returns, the next upgrade. */
import type {
  ClusterProbeEntry,
  LogLineEntry,
  MemberView,
  OldDataEntry,
  OldDataLookEntry,
  UnsupportedFeatures,
} from "../../ledger/index.ts";
import {
  failed,
  inconclusive,
  inconclusiveAt,
  neverSteadyAgain,
  passed,
  skipped,
  THE_END,
  type Checks,
  type Judged,
} from "../check.ts";
import type { Evidence } from "../evidence.ts";
import { gapOfRestart, type Gap, type OpenPoint } from "../gaps.ts";
import { endMs, quietStretches } from "./quiet-looks.ts";

export const AFTER_RECOVERY: Checks<"no-fatal-log-line" | "old-data-cannot-rejoin" | "can-be-upgraded"> = {
  /** Only lines written after convergence count. A line of uncertain time makes the check inconclusive. */
  "no-fatal-log-line": {
    proves:
      "From steady again to the end of the drill no member's log had a fatal line or a panic, and each was looked through.",
    because:
      "A member whose data was put back wrongly can start, serve, and panic later, when the leader tells it of a commit that its log lacks.",
    source: "https://github.com/etcd-io/etcd/issues/13509",
    judges: THE_END,
    judge: (evidence) => {
      const { all, nodes, timeline } = evidence;
      const sinceMs = timeline.steadyAgainSinceMs;
      if (timeline.injectedAtMs === null) return inconclusive("No fault was injected.");
      if (nodes.length === 0) return inconclusive("No node is on record.");
      if (sinceMs === null) return neverSteadyAgain();
      const untilMs = endMs(evidence);
      const touching = all("log-line").filter((one) => one.atMs >= sinceMs && one.notBeforeMs <= untilMs);
      const within = touching.filter((one) => one.notBeforeMs >= sinceMs && one.atMs <= untilMs);
      const said = ({ line, node, process }: LogLineEntry): string => `${node}: ${process}: ${line}`;
      if (within.length > 0)
        return failed(`${within.length} fatal lines were logged after the recovery.`, within.map(said));
      const open = [
        ...touching.map((one): OpenPoint => ({ what: `not certainly in that time: ${said(one)}`, gap: "unexplained" })),
        ...nodes.flatMap((node) => unscannedLog(evidence, node, sinceMs) ?? []),
      ];
      return open.length > 0
        ? inconclusiveAt("It is not known whether a fatal line was logged after the recovery.", open)
        : passed(`No fatal line or panic in the logs of ${nodes.length} members after the recovery.`);
    },
  },

  /**
   * A pass needs proof that each old member was rejected (by its log or a refused write) or fenced. A member that
   * exited for another reason proves nothing.
   */
  "old-data-cannot-rejoin": {
    proves:
      "Lost members that came back with their old data and start command, after everything else, were not taken in by the others, took no write and answered no read; or there was nothing left to start.",
    because:
      "A member that starts with the data of a removed member ends itself once it meets an active member; one that was never removed would be a member again, with data of before the recovery.",
    source: "https://etcd.io/docs/v3.6/op-guide/runtime-configuration/",
    judge: (evidence) => {
      const entries = evidence.all("old-data");
      const [first] = entries;
      if (first === undefined)
        return inconclusive("Nobody tried the old data of a lost member.", [], [gapOfRestart(evidence.ledger)]);
      if (first.event === "none") return skipped(`No old data was tried: ${first.detail}.`);
      const before = quietStretches(evidence).at(-1)?.looks.at(-1);
      const looks = evidence.all("old-data-look");
      const old = nodesOf(entries.filter(({ event }) => event !== "in-use"));
      const harm = [
        ...new Set(looks.flatMap((look) => oldDataHarm(look, { old, before, unsupported: evidence.unsupported }))),
      ];
      if (harm.length > 0)
        return failed("Old data has come back as a working member, or has disturbed the others.", harm);
      const notTried = entries.flatMap(({ detail, event, node }) => (event === "failed" ? [`${node}: ${detail}`] : []));
      if (notTried.length > 0) return inconclusive(`Old data could not be tried: ${notTried.join("; ")}.`);
      const open = nodesOf(entries).filter(
        (node) => entries.findLast((one) => one.node === node)?.event === "starting",
      );
      if (open.length > 0 || before === undefined)
        return inconclusive("The trial of the old data did not come to its end.", open);
      return tried(evidence, { entries, looks, old });
    },
  },

  /** Fails only on an error from a member that ran before the upgrade; slowness proves nothing. */
  "can-be-upgraded": {
    proves:
      "Started by the next minor version of their program, on the data that they had after everything else, all recovered members took a write.",
    because:
      "etcd 3.5.1 to 3.5.19 kept the promotion of a learner where 3.6 does not look: a cluster that was rebuilt with learners went on well, and none of its members started after the upgrade.",
    source: "https://github.com/etcd-io/etcd/issues/19557",
    parameters: ({ triesUpgrade }) => (triesUpgrade ? {} : null),
    judge: ({ all, ledger }) => {
      const trial = all("upgrade").at(-1);
      if (trial === undefined)
        return inconclusive("Nobody tried to upgrade the recovered cluster.", [], [gapOfRestart(ledger)]);
      const { members, notTried } = trial;
      if (notTried !== null) return skipped(`Upgrade not checked: ${notTried}.`);
      const { programs } = ledger.header.environment;
      const next = programs.find(({ name }) => name.endsWith("-next"));
      const now = programs.find(({ name }) => `${name}-next` === next?.name);
      if (next === undefined || now === undefined) return inconclusive("It is not on record which version was tried.");
      const upgraded = `${now.name} ${next.version}`;
      const refusing = members.filter(
        ({ fatalLine, stillRuns }) => !stillRuns && fatalLine !== null && !HOST_ERRORS.test(fatalLine),
      );
      const open = members.filter(({ stillRuns, write }) => !stillRuns || write !== "acknowledged");
      // The old-data test may have moved this member's data away.
      const isDisturbed = all("old-data").some(({ event }) => event === "failed");
      if (refusing.length > 0 && !isDisturbed)
        return failed(
          `The recovered cluster cannot be upgraded: ${upgraded} does not start on the data of ${refusing.map(({ node }) => node).join(", ")} (${reasonIn(refusing[0]?.fatalLine ?? "")}), and ${now.version} did. ` +
            `Before an upgrade, run all members with the latest ${minorOf(now.version)} release, and drill again with it.`,
          refusing.map(({ fatalLine, node }) => `${node}: ${fatalLine}`),
        );
      return open.length > 0 || members.length === 0
        ? inconclusive(
            `It is not known whether the recovered cluster can be upgraded to ${upgraded}.`,
            open.map(({ fatalLine, node, stillRuns }) =>
              stillRuns
                ? `${node} took no write in time`
                : `${node} has ended: ${fatalLine ?? "its log does not say why"}`,
            ),
          )
        : passed(`${upgraded} took over the data of ${members.length} members, and a write through each.`);
    },
  },
};

/** Must match harness/drill/log-watch.ts. */
const POLL_INTERVAL_MS = 500;

/** Describes the part of the node's log that was not scanned, or returns null. */
function unscannedLog(evidence: Evidence, node: string, sinceMs: number): OpenPoint | null {
  const missing = (what: string, gap: Gap = "unexplained"): OpenPoint => ({ what: `${node}: ${what}`, gap });
  const scan = evidence.all("log-scan").find((one) => one.node === node);
  if (scan === undefined) return missing("its log was not looked through");
  if (scan.reason !== null) return missing(scan.reason);
  if (scan.bytes === 0) return missing("its log is empty, so it is not what the member wrote");
  if (scan.fromMs > sinceMs || scan.untilMs < requiredScanEndMs(evidence))
    return missing("its log was not looked through from steady again until the end");
  // A clean log says nothing about an unfinished restart.
  const restarted = evidence.all("restart").some(({ event }) => event === "steady-again" || event === "not-steady");
  return restarted ? null : missing("its log says nothing of a restart to its end", gapOfRestart(evidence.ledger));
}

/** Allows for one scan interval. Probes stop before log scanning does. */
function requiredScanEndMs(evidence: Evidence): number {
  const { all } = evidence;
  const untilMs = endMs(evidence);
  const restartedMs = all("restart").findLast(({ event }) => event === "steady-again" || event === "not-steady")?.atMs;
  const lastProbeMs = [all("service-probe"), all("cluster-probe")]
    .flatMap((probes) => probes.filter(({ atMs }) => atMs <= untilMs).map(({ atMs }) => atMs))
    .reduce((a, b) => Math.max(a, b), -Infinity);
  return Math.max(restartedMs ?? -Infinity, lastProbeMs, untilMs - POLL_INTERVAL_MS);
}

function nodesOf(entries: readonly OldDataEntry[]): readonly string[] {
  return [...new Set(entries.flatMap(({ node }) => node ?? []))];
}

interface Trial {
  readonly entries: readonly OldDataEntry[];
  readonly looks: readonly OldDataLookEntry[];
  readonly old: readonly string[];
}

function tried(evidence: Evidence, trial: Trial): Judged {
  const { entries, looks, old } = trial;
  const others = evidence.nodes.filter((one) => !old.includes(one));
  const lastLook = looks.at(-1);
  const unheard = others.filter(
    (one) => lastLook?.views.some((view) => view.node === one && view.members !== null) !== true,
  );
  if (old.length > 0 && (unheard.length > 0 || others.length === 0))
    return inconclusive("Not every other member was heard in the last look.", unheard);
  const started = entries.filter(({ event }) => event === "starting");
  if (started.some((one) => !isOnRecord(evidence, one)))
    return inconclusive("It is not on record that a process was started with the old data.");
  const fates = entries
    .filter(({ event }) => event !== "starting")
    .map((entry) => oldMemberResult(evidence, entry, trial));
  const doubts = fates.flatMap(({ doubt }) => doubt ?? []);
  return doubts.length > 0
    ? inconclusive(doubts.join(" "))
    : passed(`${fates.map(({ words }) => words).join(" ")} The others went on as before.`);
}

function isOnRecord({ all }: Evidence, { atMs, node, process }: OldDataEntry): boolean {
  return all("process").some(
    (one) => one.event === "started" && one.atMs >= atMs && one.node === node && one.process === process,
  );
}

interface OldMemberResult {
  readonly words: string;
  readonly doubt: string | null;
}

function oldMemberResult({ nodes }: Evidence, entry: OldDataEntry, { entries, looks }: Trial): OldMemberResult {
  const { event, node, refusals, stillRuns } = entry;
  if (event === "nothing-to-start")
    return { words: `On ${node} there was nothing to start: it is fenced.`, doubt: null };
  if (event === "in-use") {
    const words = `${node} was in use again, as one of the recovered members.`;
    const isMember = node !== null && nodes.includes(node);
    return { words, doubt: isMember ? null : `On ${node} a process ran already that is no listed member's.` };
  }
  const running = entries.filter((one) => one.stillRuns === true).length;
  if (refusals.length > 0 && (stillRuns === false || running === 1))
    return { words: `The old data of ${node} was refused: it says so itself.`, doubt: null };
  if (refusals.length > 0)
    return {
      words: "",
      doubt: `The old data of ${node} was refused by one member, and runs on beside others like it, with which it may be a majority.`,
    };
  const look = looks.at(-1);
  const answered = look?.views.some((view) => view.node === node && view.answered) === true;
  const write = look?.through.find((one) => one.node === node)?.write;
  // A closed port also refuses writes, which says nothing about the member.
  return answered && stillRuns === true && write === "refused"
    ? { words: `The old data of ${node} had no part: it ran and refused a write.`, doubt: null }
    : {
        words: "",
        doubt: `The old data of ${node} had no part that was seen, and tells of no refusal, so it is not known whether they would have refused it.`,
      };
}

interface OldDataBaseline {
  readonly old: readonly string[];
  /** The last probe before the old members started. */
  readonly before: ClusterProbeEntry | undefined;
  readonly unsupported: UnsupportedFeatures;
}

function oldDataHarm(look: OldDataLookEntry, { before, unsupported, old }: OldDataBaseline): readonly string[] {
  const recovered = [...look.views, ...(before?.views ?? [])].filter(({ node }) => !old.includes(node));
  return [
    ...look.through.flatMap(({ node, read, write }) => [
      ...(write === "acknowledged" ? [`a write through ${node} was acknowledged`] : []),
      ...(read === "acknowledged" ? [`a read through ${node} was answered`] : []),
    ]),
    ...look.views.flatMap((view) =>
      old.includes(view.node)
        ? participation(view, recovered, unsupported)
        : memberChanges(
            view,
            before?.views.find((one) => one.node === view.node),
          ),
    ),
  ];
}

/** Without cluster ids, an old member has rejoined if it is listed and knows a leader. */
function participation(
  { clusterId, leaderId, memberId, node }: MemberView,
  recovered: readonly MemberView[],
  unsupported: UnsupportedFeatures,
): readonly string[] {
  const hasIds = unsupported["cluster-id"] === undefined;
  if ((hasIds && clusterId === null) || leaderId === null || memberId === null) return [];
  const isListed = recovered.some((view) => view.members?.some((member) => member.memberId === memberId) === true);
  const isOurs = !hasIds || recovered.some((view) => view.clusterId === clusterId);
  const [ofOurs, ofIts] = hasIds
    ? [`the cluster ${clusterId}`, `, which says that it is ${clusterId}`]
    : ["the cluster", ""];
  const leader = `with a leader, ${leaderId}`;
  return isListed && isOurs
    ? [`${node} is the listed member ${memberId} of ${ofOurs}, ${leader}`]
    : [`${node} is the member ${memberId} of a cluster of its own${ofIts}, ${leader}`];
}

function memberChanges(view: MemberView, was: MemberView | undefined): readonly string[] {
  if (was === undefined) return [];
  const harm: string[] = [];
  if (view.clusterId !== null && was.clusterId !== null && view.clusterId !== was.clusterId)
    harm.push(`${view.node} was in cluster ${was.clusterId} and is in ${view.clusterId}`);
  if (view.members !== null && was.members !== null && idsOf(view) !== idsOf(was))
    harm.push(`${view.node} listed ${idsOf(was)} and lists ${idsOf(view)}`);
  if (view.revision !== null && was.revision !== null && BigInt(view.revision) < BigInt(was.revision))
    harm.push(`the revision of ${view.node} went back from ${was.revision} to ${view.revision}`);
  return harm;
}

function idsOf(view: MemberView): string {
  return (view.members ?? [])
    .map((member) => member.memberId)
    .sort()
    .join(", ");
}

/** Exit reasons that are unrelated to the member's data. */
const HOST_ERRORS = /address already in use|no space left on device|too many open files|cannot allocate memory/i;

function minorOf(version: string): string {
  return version.split(".", 2).join(".");
}

function reasonIn(line: string): string {
  return /"error":"((?:[^"\\]|\\.)*)"/.exec(line)?.[1] ?? line;
}
