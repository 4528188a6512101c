/** The list of steps, and one panel for each. The style sheet shows the panel that the URL names. */
import type { Element } from "hast";
import { h } from "hastscript";
import { plural } from "../../../core/index.ts";
import { LOG_LEVELS, type Ledger, type StepEntry } from "../../../ledger/index.ts";
import { changesByStep, type DrillResult } from "../../judge/index.ts";
import { commandsOf } from "../commands.ts";
import { escapeOutput, keepLastChars } from "../escape.ts";
import { formatSecondsOr, sinceFault } from "../format.ts";
import type { RunReport } from "../run-report.ts";
import { stepDurationMs, stepOutcome } from "../steps.ts";
import { renderDiff } from "./changes.ts";
import { stepsOfBlock } from "./failure.ts";
import { healthTable } from "./health.ts";
import { describeOmissions, logCells, logLinesOf, type LogLine } from "./logs.ts";
import { fileLink, note, preformatted, section } from "./parts.ts";
import { anchorOf, describeStep, startedStepsOf, stepChip, type StartedStep } from "./step-links.ts";

/** How much of a step's output the report shows. The evidence folder has the rest. */
const MAX_OUTPUT_CHARS = 4000;
const MAX_SUMMARY_CHARS = 60;

const MAX_LOG_LINES_PER_STEP = 12;
/** Shared by the steps that no cause names. A script with a loop can have hundreds. */
const MAX_LOG_LINES_OF_ALL_STEPS = 500;
/** A command such as `systemctl start` may return before its effect is logged. */
const AFTERMATH_MS = 5000;

/** Null if no step has started. */
export function stepsSection(ledger: Ledger, report: RunReport, files: readonly string[]): Element | null {
  const steps = startedStepsOf(ledger);
  if (steps.length === 0) return null;

  const { blocks, failedStep, result } = report;
  const causeSteps = blocks.flatMap((block) => stepsOfBlock(ledger, block));
  const initialStep =
    steps.find((step) => step === failedStep?.step) ??
    causeSteps[0] ??
    steps.find(({ part }) => part === "recovery") ??
    steps[0];

  const sharedLogLines = Math.min(MAX_LOG_LINES_PER_STEP, Math.floor(MAX_LOG_LINES_OF_ALL_STEPS / steps.length));
  const panels = steps.map((step) => {
    const isInitial = step === initialStep;
    const maxLogLines = isInitial || causeSteps.includes(step) ? MAX_LOG_LINES_PER_STEP : sharedLogLines;

    return h(isInitial ? ".panel.initial" : ".panel", { id: anchorOf(ledger, step) }, [
      ...renderHeading(ledger, result, step),
      ...renderCommands(step),
      ...renderOutput(step, files),
      h("h4", "Changes"),
      renderDiff(ledger, changesByStep(ledger).get(step) ?? []) ?? note("None recorded."),
      h("h4", "Health"),
      healthTable(ledger, result, step),
      ...renderLog(ledger, result, step, maxLogLines),
    ]);
  });

  const items = steps.map((step) => renderItem(ledger, step, causeSteps.includes(step)));
  return section("steps", "Steps", [
    h(".viewer", [h("nav", { ariaLabel: "Steps" }, h("ol", items)), h("div", panels)]),
  ]);
}

function renderItem(ledger: Ledger, step: StartedStep, isCause: boolean): Element {
  const { executed, written } = commandsOf(step);
  const summary = (written ?? executed ?? step.id).slice(0, MAX_SUMMARY_CHARS);

  const causeChip = isCause ? h("span.chip.inconclusive", "cause") : null;
  const chip = step.exitCode === 0 && stepOutcome(step).ok ? causeChip : stepChip(step);
  const content = [describeStep(ledger, step), " ", chip, " ", h("code", summary)];
  return h("li", h("a", { href: `#${anchorOf(ledger, step)}` }, content));
}

function renderHeading(ledger: Ledger, { timeline }: DrillResult, step: StartedStep): readonly Element[] {
  const start = `started at ${sinceFault(step.startMs, timeline)}`;
  const duration = `took ${formatSecondsOr(stepDurationMs(step), "an unknown time")}`;
  const part = step.part === "preparation" ? ["before the fault"] : [];
  const link = h("a", { href: `#${anchorOf(ledger, step)}` }, describeStep(ledger, step));

  return [h("h3", [link, " ", stepChip(step)]), note([step.id, ...part, start, duration].join(" · "))];
}

function renderCommands(step: StepEntry): readonly Element[] {
  const { executed, isAdapted, written } = commandsOf(step);
  if (written === undefined || executed === undefined) {
    const command = written ?? executed;
    return command === undefined ? [] : [h("h4", "Command"), preformatted(command)];
  }

  const title = isAdapted ? "Executed, as adapted by the plan" : "Executed";
  return [h("h4", "Written"), preformatted(written), h("h4", title), preformatted(executed)];
}

function renderOutput(step: StepEntry, files: readonly string[]): readonly (Element | null)[] {
  const output = keepLastChars(escapeOutput(step.outputTail), MAX_OUTPUT_CHARS).trimEnd();
  if (output === "") return [h("h4", "Output"), note("None.")];

  const outputFile = files.find((file) => file === step.outputFile);
  const link = outputFile === undefined ? null : h("p.note", fileLink(outputFile, "Full output"));
  return [h("h4", "Output"), h(".tail", preformatted(output)), link];
}

function renderLog(
  ledger: Ledger,
  result: DrillResult,
  step: StartedStep,
  maxLines: number,
): readonly (Element | null)[] {
  const endMs = step.endMs ?? step.startMs;
  const nextStep = startedStepsOf(ledger).find((other) => other !== step && other.startMs >= endMs);
  const untilMs = Math.min(endMs + AFTERMATH_MS, nextStep?.startMs ?? Infinity);

  const heading = h("h4", `Logs of all machines, until ${sinceFault(untilMs, result.timeline)}`);
  const omissions = describeOmissions(ledger);
  const lines = logLinesOf(ledger).filter(({ fromMs, toMs }) => toMs >= step.startMs && fromMs <= untilMs);
  const [firstLine] = lines;
  if (firstLine === undefined) return [heading, note(omissions ?? "None.")];

  const shown = mostSevere(lines, maxLines);
  const items = shown.map((line) => h("li", { className: line.level }, logCells(ledger, result, line)));
  const link = h("a", { href: `#${firstLine.id}` }, `Show ${plural(lines.length, "line")} in the log`);

  const remarks = omissions === undefined ? [] : [omissions];
  if (shown.length > 0 && shown.length < lines.length) remarks.push(`These are the ${shown.length} most severe lines.`);
  if (shown.some(({ fromMs, toMs }) => fromMs < step.startMs || toMs > untilMs)) {
    remarks.push("A line with ≈ has no timestamp, and may belong to a neighboring step.");
  }

  return [heading, items.length === 0 ? null : h("ol.log", items), h("p.note", [remarks.join(" "), " ", link])];
}

/** Keeps the order of time. Within a level, lines that repeat an earlier one are dropped first. */
function mostSevere(lines: readonly LogLine[], maxLines: number): readonly LogLine[] {
  const groups = Map.groupBy(lines, ({ node, text }) => `${node} ${text.replaceAll(/\d+/g, "#")}`);
  const firstOfKind = new Set([...groups.values()].map(([first]) => first));

  const byPriority = lines.toSorted(
    (a, b) =>
      LOG_LEVELS.indexOf(b.level) - LOG_LEVELS.indexOf(a.level) ||
      Number(firstOfKind.has(b)) - Number(firstOfKind.has(a)),
  );
  const kept = new Set(byPriority.slice(0, maxLines));
  return lines.filter((line) => kept.has(line));
}
