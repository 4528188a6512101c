/** Says what is wrong with a member, in the words of the store, the kubelet or systemd. */
import { phaseStartMs, recoveryEndMs } from "../../changes/index.ts";
import { entriesOf, listHosts, type EntryOf } from "../../../ledger/index.ts";
import type { FailedRun } from "../diagnosis.ts";
import { hasAnsweredSince, processEventsOf, stepsThatStopped, type MemberFacts } from "./members.ts";

type LoggedProblem = EntryOf<"trouble">;

const MAX_QUOTE_LENGTH = 220;

/** The kinds of logged problem, from the least to the most informative. */
const RANKS = ["symptom", "warning", "exit code", "reason", "kubelet", "fatal", "fatal with a reason"] as const;

/** Log messages that appear in every outage, and so say nothing about its cause. */
const SYMPTOMS = [
  /deadline exceeded|context canceled|timed out|timeout/i,
  /connection refused|connection reset|broken pipe|\bEOF\b/,
  /no leader|leader changed|use of closed|closed response/,
  /server (?:stopped|is stopping|closed)|raft: stopped/i,
  /CrashLoopBackOff|Failed with result/,
  // etcd says these at a healthy start, too.
  /recommended permission|failed to detect storage|cannot detect/,
];

/** These report a slow request, and give no reason. */
const SLOW_REQUEST = /^request stats$|took too long/;

/** The problems in a node's logs since its last start, the most informative first. */
export function loggedProblemsOf(run: FailedRun, member: MemberFacts): readonly LoggedProblem[] {
  const { firstStart, node } = member;
  const isRestart = failsAtRestart(run, member);
  const startMs = firstStart?.startedAtMs ?? run.timeline.injectedAtMs ?? 0;
  const sinceMs = isRestart ? recoveryEndMs(run) : startMs;
  const untilMs = isRestart ? phaseStartMs(run.ledger, "rejoin", "upgrade", "teardown") : recoveryEndMs(run);

  const entries = entriesOf(run.ledger, "trouble").filter((problem) => problem.node === node);
  const latest = new Map(entries.map((problem) => [problem.troubleId, problem]));
  const rankOf = (problem: LoggedProblem): number => RANKS.indexOf(kindOf(problem));
  // For a running member, prefer the most frequent message. For a member that has exited, prefer the last one.
  const weightOf = ({ count, lastAtMs }: LoggedProblem): number => (member.isRunning ? count : lastAtMs);

  return (
    [...latest.values()]
      .filter(({ firstAtMs, lastAtMs }) => lastAtMs >= sinceMs && firstAtMs <= untilMs)
      // A line from before the runbook describes the fault, not the current state.
      .filter(({ lastAtMs }) => lastAtMs >= (run.timeline.runbookStartedAtMs ?? 0))
      .filter(({ source }) => source !== "systemd" || !member.isRunning || isRestart)
      .filter(({ error, message }) => error !== null || !SLOW_REQUEST.test(message))
      .toSorted((first, second) => rankOf(second) - rankOf(first) || weightOf(second) - weightOf(first))
  );
}

function kindOf(problem: LoggedProblem): (typeof RANKS)[number] {
  const { error, level, source } = problem;

  if (level === "fatal") return error === null ? "fatal" : "fatal with a reason";
  if (SYMPTOMS.some((symptom) => symptom.test(wordsOf(problem)))) return "symptom";
  if (source === "systemd") return problem.message.startsWith("Main process exited") ? "exit code" : "reason";
  if (source === "kubelet") return "kubelet";
  return error === null ? "warning" : "reason";
}

/** Whether the runbook has started the member, and it exits with the error that it had before. */
export function diesAsAfterFault(run: FailedRun, member: MemberFacts): boolean {
  const [problem] = loggedProblemsOf(run, member);
  const runbookStartMs = run.timeline.runbookStartedAtMs ?? 0;
  return problem?.level === "fatal" && problem.firstAtMs < runbookStartMs && runbookStartMs < problem.lastAtMs;
}

export function wordsOf({ error, message }: LoggedProblem): string {
  return error === null || message.endsWith(error) ? message : `${message}: ${error}`;
}

/** The log message that best explains a member's failure, if there is one. */
export function quoteOf(run: FailedRun, member: MemberFacts): string | undefined {
  const [problem] = loggedProblemsOf(run, member);
  return problem === undefined || isLeftDown(run, member) ? undefined : withoutStructs(wordsOf(problem));
}

/** Who logged the quote, as the subject of a sentence. */
export function quoteSourceOf(run: FailedRun, member: MemberFacts): string {
  const source = loggedProblemsOf(run, member)[0]?.source ?? "member";
  return { member: run.program, systemd: "systemd", kubelet: "The kubelet" }[source];
}

/** etcd prints whole structs into some errors, between the message and its reason. A long line is truncated inside one. */
function withoutStructs(words: string): string {
  const prose = words.replace(/\{[A-Z]\w+:(?:.*\}(?=: )|.*\{[A-Z]\w+:.*$)/, "{…}");
  return prose.replaceAll(/\s+/g, " ").trim();
}

/** Shortens a message by cutting out its middle, because Go errors end with their root cause. */
export function shorten(words: string): string {
  const half = MAX_QUOTE_LENGTH / 2;
  const line = withoutStructs(words);
  return line.length <= MAX_QUOTE_LENGTH ? line : `${line.slice(0, half)}…${line.slice(-half)}`;
}

export function failsAtRestart({ ledger }: FailedRun, { isServing, node }: MemberFacts): boolean {
  const failure = entriesOf(ledger, "restart").find(({ event }) => event === "failed" || event === "not-steady");
  return isServing && failure?.node === node;
}

export function staysDownAtBoot({ ledger }: FailedRun, { node }: MemberFacts): boolean {
  return entriesOf(ledger, "restart").some((entry) => entry.node === node && entry.notStartedAtBoot !== undefined);
}

/** Whether the member is down although the runbook has started it, or has tried to. */
export function hasExited(run: FailedRun, member: MemberFacts): boolean {
  if (member.isRunning || member.isServing) return false;

  const lastEvent = processEventsOf(run, member.node).at(-1);
  const isStopped = lastEvent?.actor === "runbook" && lastEvent.atMs > (member.start?.startedAtMs ?? Infinity);
  // A stop between two automatic restarts ends no process.
  if ((isStopped || member.start === undefined) && stepsThatStopped(run, member).length > 0) return false;

  const [problem] = loggedProblemsOf(run, member);
  const wasRefused =
    problem !== undefined && problem.source !== "member" && ["reason", "kubelet"].includes(kindOf(problem));
  return member.start !== undefined || wasRefused;
}

/** Whether the fault or a step took the member down, and nothing has started it since. Its log is out of date then. */
function isLeftDown(run: FailedRun, member: MemberFacts): boolean {
  const { runbookStartedAtMs } = run.timeline;
  if (runbookStartedAtMs === null || member.isRunning || member.isServing || hasExited(run, member)) return false;

  const lastEvent = processEventsOf(run, member.node).at(-1);
  return lastEvent === undefined || lastEvent.atMs < runbookStartedAtMs || stepsThatStopped(run, member).length > 0;
}

function conditionOf(run: FailedRun, member: MemberFacts): string {
  if (failsAtRestart(run, member)) return "is not healthy again after a reboot";
  if (member.isServing) return "runs";
  if (member.isRunning) return "accepts no writes";
  if (isLeftDown(run, member)) return "was never started again";
  if (member.start === undefined || !hasExited(run, member)) return "does not run";
  return hasAnsweredSince(run, member.start) ? "exits" : "does not start";
}

/**
 * Describes the first member's failure, and names all members that fail in the same way.
 * E.g. `etcd does not start on n1 and n2: "permission denied".`
 */
export function describeFailureState(run: FailedRun, members: readonly MemberFacts[]): string {
  const [alike = []] = groupByFailureState(run, members);
  const [first] = alike;
  if (first === undefined) return "";

  const state = describeCondition(run, first, alike);
  const quote = quoteOf(run, first);
  return quote === undefined ? `${state}.` : `${state}: "${quote}".`;
}

/** E.g. `etcd does not start on n1 and n2`. */
export function describeCondition(run: FailedRun, first: MemberFacts, alike: readonly MemberFacts[]): string {
  return failsAtRestart(run, first)
    ? `${run.program} ${conditionOf(run, first)} of ${listHosts(run.ledger, alike)}`
    : `${run.program} ${conditionOf(run, first)} on ${listHosts(run.ledger, alike)}`;
}

export function groupByFailureState(
  run: FailedRun,
  members: readonly MemberFacts[],
): readonly (readonly MemberFacts[])[] {
  const groups = Map.groupBy(members, (member) => {
    const problem = isLeftDown(run, member) ? undefined : loggedProblemsOf(run, member)[0];
    return `${conditionOf(run, member)} ${problem?.troubleId}`;
  });
  return [...groups.values()];
}
