/** Explains a failing member by what the steps changed on it. This also covers mistakes that the catalogue lacks. */
import { lineOf, stepsOf } from "../../changes/index.ts";
import { listOf, unique } from "../../../core/index.ts";
import type { StepEntry } from "../../../ledger/index.ts";
import type { Diagnosis, FailedRun } from "../diagnosis.ts";
import { cluesOf, type Clue } from "../facts/clues.ts";
import { membersOf, processEventsOf, stepsThatStarted, type MemberFacts } from "../facts/members.ts";
import { idleStepsBefore } from "../facts/steps.ts";
import {
  describeCondition,
  failsAtRestart,
  groupByFailureState,
  hasExited,
  loggedProblemsOf,
  wordsOf,
} from "../facts/member-problems.ts";
import { statesOf } from "../failure-states/index.ts";

const MAX_NAMED_CLUES = 3;
/** Shorter terms would match unrelated error messages by chance. */
const MIN_TERM_LENGTH = 3;

function linesOf({ steps }: Clue): string {
  return unique(steps.map(lineOf)).toSorted().join(" ");
}

function describeClues(clues: readonly Clue[]): string {
  const actions = [...Map.groupBy(clues, subjectOf).values()].flatMap(([first]) => first?.action ?? []);
  return listOf(actions.slice(0, MAX_NAMED_CLUES));
}

/**
 * A key for grouping the clues of several members. It omits a setting's value, because a template gives each member a
 * different one.
 */
function subjectOf({ action, setting, steps }: Clue): string {
  return setting === undefined ? action : [setting, ...steps.map(lineOf)].join();
}

/** The failing members. Those that exit come first, because the running ones may fail only for lack of a quorum. */
function failingMembers(run: FailedRun): readonly MemberFacts[] {
  const rankOf = ({ isRunning, start }: MemberFacts): number => Number(isRunning) + (start === undefined ? 2 : 0);
  return membersOf(run)
    .filter((member) => !member.isServing || failsAtRestart(run, member))
    .toSorted((first, second) => rankOf(first) - rankOf(second));
}

/**
 * Blames the changes that a member's error mentions. If there are none, blames the changes that are unusual in a
 * correct recovery and that no healthy member has.
 */
export function memberDiffers(run: FailedRun, known: readonly Diagnosis[]): readonly Diagnosis[] {
  const diagnoses: Diagnosis[] = [];

  for (const members of groupByFailureState(run, failingMembers(run))) {
    const suspectsByMember = members.map((member) =>
      decisiveOf(run, member, suspectsOf(run, member, [...known, ...diagnoses])),
    );
    const suspects = suspectsByMember.find(({ length }) => length > 0);
    const [first] = members;
    if (first === undefined || suspects === undefined) continue;

    // The log of a member without a quorum only says that its peers are gone.
    const noQuorum = statesOf(run).find(({ id }) => id === "no-quorum" && first.isRunning);
    diagnoses.push({
      summary: noQuorum?.summary ?? `${describeCondition(run, first, members)}.`,
      steps: stepsOf(suspectsByMember.flat()),
      action: `${describeClues(suspects)}.`,
    });
  }
  return diagnoses;
}

/** Returns the most likely suspects if they all come from one runbook line, and nothing otherwise. */
function decisiveOf(run: FailedRun, member: MemberFacts, suspects: readonly Clue[]): readonly Clue[] {
  const unusual = suspects.filter(({ isUsual }) => !isUsual);
  const likeliest = unusual.length > 0 ? unusual : suspects;
  if (new Set(likeliest.map(linesOf)).size > 1) return [];

  return unusual.length === 0 && isFollowedByIdleStep(run, member, stepsOf(likeliest)) ? [] : likeliest;
}

/**
 * Whether a later step changed nothing. That step may have been meant to finish the work, and so may be the real cause.
 */
function isFollowedByIdleStep(run: FailedRun, { start }: MemberFacts, steps: readonly StepEntry[]): boolean {
  if (start === undefined) return false;

  const endMs = Math.max(...steps.map((step) => step.endMs ?? 0));
  const starting = stepsThatStarted(run, start);
  return idleStepsBefore(run, start).some((step) => (step.startMs ?? 0) >= endMs && !starting.includes(step));
}

function suspectsOf(run: FailedRun, member: MemberFacts, earlier: readonly Diagnosis[]): readonly Clue[] {
  const [problem] = loggedProblemsOf(run, member);
  const words = problem === undefined ? "" : wordsOf(problem);
  const clues = cluesOf(run, member);

  const isNew = (problem?.lastAtMs ?? 0) >= (run.timeline.runbookStartedAtMs ?? Infinity);
  const named = clues.filter(({ terms }) => isNew && terms.some((term) => mentions(words, term)));

  // If another cause is already known, add one only for a member that exits with an error about an unusual change.
  if (earlier.length > 0) {
    if (member.isRunning) return [];

    const blamedLines = new Set(stepsOf(earlier).map(lineOf));
    return named.filter(({ isUsual, steps }) => !isUsual && steps.every((step) => !blamedLines.has(lineOf(step))));
  }
  if (named.length > 0) return named;

  // A running member may fail only because another member has exited.
  if (member.isRunning && membersOf(run).some((other) => hasExited(run, other))) return [];

  // The runbook has stopped halfway, and has not tried to start this member.
  const wasRefused = isNew && problem?.source !== "member";
  if (run.failedStep !== undefined && member.start === undefined && !wasRefused) return [];

  const healthy = membersOf(run).filter(({ isServing }) => isServing && !member.isServing);
  const harmless = new Set(healthy.flatMap((other) => cluesOf(run, other)).map(({ action }) => action));
  const unusual = clues.filter(({ action, isUsual }) => !isUsual && !harmless.has(action));
  return unusual.length === 0 && isBrokenByOneLine(run, member, clues) ? clues : unusual;
}

/** Whether the member survived the fault, but now exits, and only one line of the runbook has changed it. */
function isBrokenByOneLine(run: FailedRun, member: MemberFacts, clues: readonly Clue[]): boolean {
  const runbookStartMs = run.timeline.runbookStartedAtMs ?? 0;
  const lastEvent = processEventsOf(run, member.node).findLast(({ atMs }) => atMs < runbookStartMs);
  const [problem] = loggedProblemsOf(run, member);
  const exitsNow = !member.isRunning && problem?.level === "fatal" && problem.firstAtMs > runbookStartMs;

  const lines = new Set(stepsOf(clues).map(lineOf));
  return lastEvent?.event === "started" && member.start !== undefined && exitsNow && lines.size === 1;
}

function mentions(words: string, term: string): boolean {
  // Also match an environment variable with the program's prefix, such as ETCD_DATA_DIR for DATA_DIR.
  return (
    term.length >= MIN_TERM_LENGTH && new RegExp(`(?<!\\w)(?:[A-Z]+_)?${RegExp.escape(term)}(?![\\w-])`).test(words)
  );
}
