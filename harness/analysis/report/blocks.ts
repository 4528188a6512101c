/** Splits a failure into blocks, one for each cause. */
import { unique } from "../../core/index.ts";
import type { Cause, DrillResult, Finding, SourceLocation } from "../judge/index.ts";
import { entriesOf, type Ledger } from "../../ledger/index.ts";
import { quoteLastWriteError } from "./application.ts";
import { conditionOf, describeHowToRecover, describeQuote } from "./causes.ts";
import { describeStates, describeUnexplainedChecks } from "./failure.ts";
import { toSentence } from "./format.ts";
import { frameOf } from "./frame.ts";
import { hasSentence, plainText, sentencesOf } from "./plain-text.ts";
import { locationOfStep, type FailedStep } from "./steps.ts";
import { explainOutageByTerm } from "./term-rollback.ts";
import { describeWaivers, waiversWithoutCause } from "./waivers.ts";

/** One cause of a failure, with its own lines, fix and waiver. A stop and the cause that led to it are one block. */
export interface FailureBlock {
  /** What went wrong, in one sentence. Undefined if the block follows a headline that already says it. */
  readonly title: string | undefined;
  /** The marked lines, the decisive one first. Empty if no line is known. */
  readonly locations: readonly SourceLocation[];
  /** The lines of the code frame. */
  readonly frame: readonly string[];
  /** What the title and the frame leave out. */
  readonly explanation: readonly string[];
  /** The fix, and then the waiver. Text between backticks is code. */
  readonly help: readonly string[];
}

interface Failure {
  readonly ledger: Ledger;
  readonly result: DrillResult;
  readonly failedStep: FailedStep | null;
  /** The checks that decided the outcome. */
  readonly problems: readonly Finding[];
  /** The headline and the sentences that belong to it, which are not repeated. */
  readonly opening: string;
}

interface SplitFailure {
  readonly blocks: readonly FailureBlock[];
  /** What belongs to no block. */
  readonly explanation: readonly string[];
}

const EMPTY_BLOCK: FailureBlock = { title: undefined, locations: [], frame: [], explanation: [], help: [] };

/** Gives each cause its block. The block of a stop comes first, because the headline is about the stop. */
export function splitFailure(failure: Failure): SplitFailure {
  const { ledger, opening, problems, result } = failure;
  const { main, others } = blocksOf(failure);
  const blocks = [...main, ...others];

  const shown = [opening, ...blocks.flatMap(linesOfBlock)].join("\n");
  const isNew = (sentence: string): boolean => !hasSentence(shown, sentence);
  const states = describeStates(result, shown).filter(isNew);
  const checks = describeUnexplainedChecks(result, problems).filter(isNew);
  checks.push(...quoteLastWriteError(ledger, result, [shown, ...checks].join("\n")));

  // After a stop, the next thing to look at is the failed command.
  const needsHelp = result.stop === undefined && main.every(({ help }) => help.length === 0);
  const recoveryHelp = needsHelp ? describeHowToRecover(result.troubles?.slice(0, 1)) : [];

  // The members' states belong to a block only if no other block can account for them.
  const [onlyMain] = main.length === 1 ? main : [];
  if (onlyMain !== undefined) {
    const explanation = unique([...states, ...onlyMain.explanation]);
    const block = { ...onlyMain, explanation, help: [...onlyMain.help, ...recoveryHelp] };
    return { blocks: [block, ...others], explanation: checks };
  }

  const stateBlocks = main.length === 0 && recoveryHelp.length > 0 ? [{ ...EMPTY_BLOCK, help: recoveryHelp }] : [];
  return { blocks: [...stateBlocks, ...blocks], explanation: unique([...states, ...checks]) };
}

/** Numbers the titles if there are several blocks. */
export function numberBlocks(blocks: readonly FailureBlock[]): readonly FailureBlock[] {
  if (blocks.length === 1) return blocks;

  return blocks.map((block, index) => {
    const label = `Problem ${index + 1} of ${blocks.length}`;
    return { ...block, title: block.title === undefined ? label : `${label}. ${block.title}` };
  });
}

/** A block as paragraphs of plain text, some of which may have no lines. */
export function paragraphsOfBlock({ explanation, frame, help, title }: FailureBlock): readonly (readonly string[])[] {
  const helpLines = help.map((line, index) => (index === 0 ? `help: ${line}` : `      ${line}`));
  return [title === undefined ? [] : [title], frame, explanation, helpLines];
}

/** A block as lines of plain text. */
export function linesOfBlock(block: FailureBlock): readonly string[] {
  return paragraphsOfBlock(block).flat();
}

/** `main` has the stop, and the causes that come before any side effect. */
function blocksOf(failure: Failure): Record<"main" | "others", readonly FailureBlock[]> {
  const { failedStep, ledger, opening, result } = failure;
  const main: FailureBlock[] = [];
  const others: FailureBlock[] = [];

  const causeOfStop = findCauseOfStop(failure);
  if (failedStep !== null) main.push(blockOfStop(failure, failedStep, causeOfStop));

  for (const cause of result.causes ?? []) {
    if (cause === causeOfStop) continue;

    // Only the first block continues the headline. Any other must make sense by itself.
    const isFirst = main.length + others.length === 0;
    const block = blockOfCause(isFirst ? failure : { ...failure, opening: "" }, cause, null);

    const group = cause.isSideEffect || others.length > 0 ? others : main;
    group.push(block);
  }

  const termRollback = explainOutageByTerm(ledger, result);
  if (termRollback !== undefined) others.unshift({ ...EMPTY_BLOCK, ...termRollback });

  for (const { promises, summary } of waiversWithoutCause(result)) {
    const texts = titleAndExplanation(sentencesOf(plainText(summary)), opening);
    const block = { ...EMPTY_BLOCK, ...texts, help: describeWaivers(ledger, result, promises) };

    // A block without a title continues the headline.
    if (block.title === undefined) main.unshift(block);
    else others.push(block);
  }

  return { main, others };
}

/** The mistake at the failed step itself, or else an earlier one that has left a member unhealthy. */
function findCauseOfStop({ failedStep, ledger, result }: Failure): Cause | undefined {
  if (failedStep === null) return undefined;

  const candidates = (result.causes ?? []).filter(({ isSideEffect }) => !isSideEffect);
  const atStop = candidates.find(({ places }) => hasLocation(places, failedStep.location));
  if (atStop !== undefined) return atStop;

  // A step that has missed a dependency would also have failed without a mistake at another line.
  if (result.stop?.hint !== undefined || result.troubles === undefined) return undefined;

  const earlierLocations = entriesOf(ledger, "step")
    .filter(({ startMs }) => startMs !== null && startMs < (failedStep.step.endMs ?? Infinity))
    .map((step) => locationOfStep(ledger, step));
  return candidates.find(
    ({ places }) => places.length === 0 || places.some((place) => hasLocation(earlierLocations, place)),
  );
}

function hasLocation(locations: readonly SourceLocation[], { file, line }: SourceLocation): boolean {
  return locations.some((location) => location.file === file && location.line === line);
}

function blockOfStop(failure: Failure, failedStep: FailedStep, cause: Cause | undefined): FailureBlock {
  const { ledger, result } = failure;
  const { location } = failedStep;
  const block =
    cause === undefined
      ? { ...EMPTY_BLOCK, frame: frameOf(ledger, { ...result, causes: [] }, failedStep) }
      : blockOfCause(failure, cause, failedStep);

  const locations = hasLocation(block.locations, location) ? block.locations : [...block.locations, location];

  const helpAtStop = result.stop?.hint ?? result.stop?.mayFail;
  const help = helpAtStop === undefined ? block.help : [helpAtStop];
  return { ...block, locations, help: [...help, ...(result.stop?.missing ?? [])] };
}

function blockOfCause(failure: Failure, cause: Cause, failedStep: FailedStep | null): FailureBlock {
  const { ledger, opening, result } = failure;
  const { action, allowedBy = {}, background, fix, places } = cause;
  const frame = frameOf(ledger, { ...result, causes: [cause] }, failedStep);

  const sentences = [...describeEffects(failure, cause)];
  if (places.length === 0) sentences.push(`The runbook ${action}`);
  if (background !== undefined) sentences.push(background);

  const fixes = fix === null ? [] : [toSentence(fix)];
  return {
    ...titleAndExplanation(sentences, [opening, ...frame].join("\n")),
    locations: places,
    frame,
    help: [...fixes, ...describeWaivers(ledger, result, allowedBy)],
  };
}

function describeEffects({ problems, result }: Failure, { summary }: Cause): readonly string[] {
  const state = result.troubles?.find((failureState) => failureState.summary === summary);
  if (state !== undefined) return [conditionOf(state), describeQuote(state)].filter((text) => text !== undefined);

  // The finding about the watches names both the revision rollback and its effect.
  const isRollback = problems.some(
    (problem) => problem.checkId === "revision-monotonic" && problem.summary === summary,
  );
  const missedWrites = isRollback ? problems.find(({ reason }) => reason === "revision-went-back") : undefined;
  return sentencesOf(missedWrites?.summary ?? summary);
}

function titleAndExplanation(sentences: readonly string[], shown: string): Pick<FailureBlock, "explanation" | "title"> {
  const [first = "", ...others] = unique(sentences);

  return {
    title: hasSentence(shown, first) ? undefined : first,
    explanation: others.filter((sentence) => !hasSentence(shown, sentence)),
  };
}
