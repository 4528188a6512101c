/** The code frame of a verdict: the lines that caused the failure, and the line at which the runbook stopped. */
import { listOf, unique } from "../../core/index.ts";
import { lastWordsOf, listedErrorsIn } from "../explain/index.ts";
import { callingLineOf, locationOfStep, type Cause, type DrillResult, type SourceLocation } from "../judge/index.ts";
import { entriesOf, hostName, isAddedByPlan, type Ledger, type StepEntry } from "../../ledger/index.ts";
import { describeQuote, stateBehindStop } from "./causes.ts";
import { commandsOf, firstCommandOf } from "./commands.ts";
import { escapeOutput } from "./escape.ts";
import { plainLines } from "./plain-text.ts";
import { failedStepOf, stepOutcome, type FailedStep } from "./steps.ts";

/** A line of the runbook, and the text to print below it. */
interface Annotation extends SourceLocation {
  readonly notes: readonly string[];
}

const MAX_SOURCE_LINES = 8;
const MAX_OUTPUT_LINES = 3;

/** Returns the frame's lines, file by file. Empty if the failure has no line. */
export function frameOf(ledger: Ledger, result: DrillResult, failedStep: FailedStep | null): readonly string[] {
  const annotations = (result.causes ?? []).flatMap(annotateCause);
  if (failedStep !== null) {
    annotations.push({ ...failedStep.location, notes: describeStop(ledger, result, failedStep.step) });
    annotations.push(...annotateExit(ledger, failedStep));
  }

  const byFile = Map.groupBy([...callsOfOtherFiles(ledger, annotations), ...annotations], ({ file }) => file);
  return [...byFile].flatMap(([file, inFile]) => [file, ...renderFile(ledger, file, inFile)]);
}

/** For a cause in a sourced file, the frame also shows the runbook's line that called it. */
function callsOfOtherFiles({ header: { runbook } }: Ledger, annotations: readonly Annotation[]): readonly Annotation[] {
  if (runbook === null) return [];

  const lines = annotations.filter(({ file }) => file !== runbook.file).flatMap(({ calledAt }) => calledAt ?? []);
  return lines.map((line) => ({ file: runbook.file, line, notes: [] }));
}

function annotateCause({ action, places }: Cause): readonly Annotation[] {
  const byFile = Map.groupBy(places, ({ file }) => file);
  return [...byFile.values()].flatMap((inFile) => annotateLines(inFile, action));
}

/** If several lines share a cause, the note stands below the last of them. */
function annotateLines(places: readonly SourceLocation[], action: string): readonly Annotation[] {
  const lines = unique(places.map(({ line }) => String(line)));
  const calls = places.flatMap(({ calledAt }) => (calledAt === undefined ? [] : `line ${calledAt}`));

  const subject = lines.length > 1 ? `lines ${listOf(lines)} ` : "";
  const caller = calls.length > 0 ? ` (called at ${listOf(calls)})` : "";
  const note = `^ ${subject}${action.replace(/\.$/, "")}${caller}`;

  return places.map((location) => ({ ...location, notes: location === places.at(-1) ? [note] : [] }));
}

/** If a script has exited because of the failed step, its own message may say what that failure means. */
function annotateExit(ledger: Ledger, { step }: FailedStep): readonly Annotation[] {
  const exit = entriesOf(ledger, "step").find(({ exitGuard }) => exitGuard !== undefined);
  if (exit === undefined || exit.part !== step.part || exit.number === step.number) return [];

  const message = lastWordsOf({ outputTail: plainLines(escapeOutput(exit.outputTail)).join("\n") });
  const isRepeated = message === undefined || exit.outputTail === step.outputTail;
  const note = isRepeated ? "^ then ended the script" : `^ then ended the script: "${message}"`;
  return [{ ...locationOfStep(ledger, exit), notes: [note] }];
}

function describeStop(ledger: Ledger, result: DrillResult, step: StepEntry): readonly string[] {
  const { text } = stepOutcome(step);
  const machine = step.node === null ? "" : ` on ${hostName(ledger, step.node)}`;
  const calledAt = callingLineOf(ledger, step);
  const caller = calledAt === undefined ? "" : ` (called at line ${calledAt})`;
  const ending = `^ ${text}${machine}${caller}`;

  // A failed start only refers to the member's log, which has the reason.
  const quote = describeQuote(stateBehindStop(ledger, result, step));
  if (quote !== undefined) return [`${ending}. ${quote}`];

  return withErrorLines(ending, step.outputTail);
}

/** Adds the part of a step's output that says why it has failed to the note on how it has ended. */
export function withErrorLines(ending: string, outputTail: string): readonly string[] {
  const output = errorLinesOf(outputTail);
  if (output.length === 0) return [ending];
  return output.length === 1 ? [`${ending}: "${output[0]}"`] : [`${ending}:`, ...output.map((line) => `  ${line}`)];
}

/** The end of the output. If a stack trace, a usage text or a summary has pushed the cause out of it, that cause instead. */
function errorLinesOf(outputTail: string): readonly string[] {
  const lines = plainLines(escapeOutput(outputTail));
  const lastLines = lines.slice(-MAX_OUTPUT_LINES);

  const listedErrors = listedErrorsIn(lines);
  if (listedErrors.length > 0) return listedErrors.slice(0, MAX_OUTPUT_LINES);

  const error = lastWordsOf({ outputTail: lines.join("\n") });
  const isInLastLines = error === undefined || error === lastWordsOf({ outputTail: lastLines.join("\n") });
  return isInLastLines ? lastLines : [error];
}

function renderFile(ledger: Ledger, file: string, annotations: readonly Annotation[]): readonly string[] {
  const inOrder = annotations.toSorted((first, second) => first.line - second.line);

  const rows = [...Map.groupBy(inOrder, ({ line }) => line)].flatMap(([line, atLine]) => [
    ...firstCommandOf(textFrom(ledger, { file, line }).slice(0, MAX_SOURCE_LINES)).map((text, index) => ({
      gutter: String(line + index),
      text,
    })),
    ...executedRowsAt(ledger, { file, line }),
    ...unique(atLine.flatMap(({ notes }) => notes)).map((text) => ({ gutter: "", text })),
  ]);

  const width = Math.max(...rows.map(({ gutter }) => gutter.length));
  return rows.map(({ gutter, text }) => `${gutter.padStart(width)} | ${text}`);
}

/** What ran in place of the command at this line. If machines differ, it shows the one that failed, or else the first. */
function executedRowsAt(
  ledger: Ledger,
  { file, line }: SourceLocation,
): readonly { readonly gutter: string; readonly text: string }[] {
  // Of any other file, the frame already shows what ran.
  if (file !== ledger.header.runbook?.file) return [];

  const steps = entriesOf(ledger, "step").filter(
    (step) => step.file === undefined && step.line === line && step.command !== undefined && !isAddedByPlan(step),
  );
  const failed = failedStepOf(ledger)?.step;
  const shown = steps.find((step) => step === failed) ?? steps[0];
  if (shown === undefined) return [];

  const { executed } = commandsOf(shown);
  if (executed === undefined) return [];

  const allLines = executed.split("\n");
  const lines = allLines.slice(0, MAX_SOURCE_LINES);
  if (lines.length < allLines.length) lines.push("...");

  const differsByMachine = steps.some(({ command, node }) => node !== shown.node && command !== executed);
  if (differsByMachine) lines.unshift(`# on ${hostName(ledger, shown.node ?? shown.role)}`);
  return lines.map((text, index) => ({ gutter: index === 0 ? "ran" : "", text }));
}

/** The ledger has the text of the runbook. Of the plan and of other files, it has only the commands that ran. */
function textFrom(ledger: Ledger, { file, line }: SourceLocation): readonly string[] {
  const { runbook } = ledger.header;
  if (file === runbook?.file) return runbook.text.split(/\r?\n/).slice(line - 1);

  const step = entriesOf(ledger, "step").find((candidate) => {
    const location = locationOfStep(ledger, candidate);
    return location.file === file && location.line === line;
  });
  if (step === undefined) return [""];

  // This step is the function's first call, and its id names that caller. A later call may be the one that failed.
  const hasSeveralCallers = callingLineOf(ledger, step) !== undefined;
  const description = hasSeveralCallers ? "A command in a sourced file" : step.id;
  return (step.command ?? description).split("\n");
}
