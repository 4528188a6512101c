/** Splits a failure into blocks, one for each cause. */
import { unique } from "../../core/index.ts";
import type { Cause, DrillResult, Finding, SourceLocation } from "../judge/index.ts";
import { listHosts, type Ledger } from "../../ledger/index.ts";
import { quoteLastWriteError } from "./application.ts";
import { conditionOf, describeQuote, findCauseOfStop, hasLocation, stateBehindStop } from "./causes.ts";
import { describeUnexplainedChecks, sentencesIn } from "./failure.ts";
import { toSentence } from "./format.ts";
import { frameOf } from "./frame.ts";
import type { FailedStep } from "./steps.ts";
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
  /** The sentences that the headline has used, which are not repeated. */
  readonly used: readonly string[];
}

interface SplitFailure {
  readonly blocks: readonly FailureBlock[];
  /** What belongs to no block. */
  readonly explanation: readonly string[];
}

const EMPTY_BLOCK: FailureBlock = { title: undefined, locations: [], frame: [], explanation: [], help: [] };

/** Gives each cause its block. The block of a stop comes first, because the headline is about the stop. */
export function splitFailure(failure: Failure): SplitFailure {
  const { ledger, problems, result, used } = failure;
  const { main, others } = blocksOf(failure);
  const blocks = [...main, ...others];

  const shown = new Set([...used, ...blocks.flatMap(({ explanation, title }) => [title ?? [], explanation].flat())]);
  const states = describeStates(failure, shown);
  const checks = describeUnexplainedChecks(result, problems).filter((sentence) => !shown.has(sentence));
  checks.push(...quoteLastWriteError(ledger, result, problems));

  // The members' states belong to a block only if no other block can account for them.
  const [onlyMain] = main.length === 1 ? main : [];
  if (onlyMain === undefined) return { blocks, explanation: unique([...states, ...checks]) };

  const explanation = unique([...states, ...onlyMain.explanation]);
  return { blocks: [{ ...onlyMain, explanation }, ...others], explanation: checks };
}

/** Of a state that the verdict has named already, only the member's error is added, unless the code frame has it. */
function describeStates({ failedStep, ledger, result }: Failure, shown: ReadonlySet<string>): readonly string[] {
  const stateInFrame = failedStep === null ? undefined : stateBehindStop(ledger, result, failedStep.step);
  const states = result.troubles ?? [];

  return states.flatMap((state) => {
    const isNamed = shown.has(conditionOf(state));
    if (state === stateInFrame) return isNamed ? [] : conditionOf(state);

    const hosts = states.length > 1 ? listHosts(ledger, state.nodes) : undefined;
    return isNamed ? (describeQuote(state, hosts) ?? []) : state.summary;
  });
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
  const { failedStep, ledger, result, used } = failure;
  const main: FailureBlock[] = [];
  const others: FailureBlock[] = [];

  const causeOfStop = failedStep === null ? undefined : findCauseOfStop(ledger, result, failedStep);
  if (failedStep !== null) main.push(blockOfStop(failure, failedStep, causeOfStop));

  for (const cause of result.causes ?? []) {
    if (cause === causeOfStop) continue;

    // Only the first block continues the headline. Any other must make sense by itself.
    const isFirst = main.length + others.length === 0;
    const block = blockOfCause(isFirst ? failure : { ...failure, used: [] }, cause, null);

    const group = cause.isSideEffect || others.length > 0 ? others : main;
    group.push(block);
  }

  const termRollback = explainOutageByTerm(ledger, result);
  if (termRollback !== undefined) others.unshift({ ...EMPTY_BLOCK, ...termRollback });

  for (const { promises, summary } of waiversWithoutCause(result)) {
    const texts = titleAndExplanation(sentencesIn({ summary }), used);
    const block = { ...EMPTY_BLOCK, ...texts, help: describeWaivers(ledger, result, promises) };

    // A block without a title continues the headline.
    if (block.title === undefined) main.unshift(block);
    else others.push(block);
  }

  return { main, others };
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
  const { ledger, result, used } = failure;
  const { action, allowedBy = {}, background, fix, places } = cause;
  const frame = frameOf(ledger, { ...result, causes: [cause] }, failedStep);

  const sentences = [...sentencesIn(cause)];
  if (places.length === 0) sentences.push(`The runbook ${action}`);
  if (background !== undefined) sentences.push(...sentencesIn({ summary: background }));

  const fixes = fix === null ? [] : [toSentence(fix)];
  return {
    ...titleAndExplanation(sentences, used),
    locations: places,
    frame,
    help: [...fixes, ...describeWaivers(ledger, result, allowedBy)],
  };
}

function titleAndExplanation(
  sentences: readonly string[],
  used: readonly string[],
): Pick<FailureBlock, "explanation" | "title"> {
  const [first = "", ...others] = unique(sentences);

  return {
    title: used.includes(first) ? undefined : first,
    explanation: others.filter((sentence) => !used.includes(sentence)),
  };
}
