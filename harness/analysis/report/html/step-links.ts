/** The anchors of the steps, and how each is named and shown wherever the page links to it. */
import type { Element } from "hast";
import { h } from "hastscript";
import { memoize } from "../../../core/index.ts";
import { entriesOf, hostName, type Ledger, type StepEntry } from "../../../ledger/index.ts";
import { locationOfStep, type SourceLocation } from "../../judge/index.ts";
import { commandsOf } from "../commands.ts";
import { describeLine, stepOutcome } from "../steps.ts";

export type StartedStep = StepEntry & { readonly startMs: number };

/** In the order of their starts. */
export const startedStepsOf = memoize((ledger: Ledger): readonly StartedStep[] =>
  entriesOf(ledger, "step")
    .filter((step): step is StartedStep => step.startMs !== null)
    .toSorted((a, b) => a.startMs - b.startMs),
);

const anchorsOf = memoize(
  (ledger: Ledger): ReadonlyMap<StepEntry, string> =>
    new Map(startedStepsOf(ledger).map((step, index) => [step, `step-${index + 1}`])),
);

/** Undefined for a step that did not start. */
export function anchorOf(ledger: Ledger, step: StepEntry): string | undefined {
  return anchorsOf(ledger).get(step);
}

/** For example, `line 9 on n1`. */
export function describeStep(ledger: Ledger, step: StepEntry): string {
  const { isOwn } = commandsOf(step);
  const place = isOwn ? "Drillbook's snapshot" : describeLine(ledger, locationOfStep(ledger, step));
  return `${place} on ${step.node === null ? step.role : hostName(ledger, step.node)}`;
}

export function stepLink(ledger: Ledger, step: StepEntry, text = describeStep(ledger, step)): Element {
  const anchor = anchorOf(ledger, step);
  return anchor === undefined ? h("span", text) : h("a", { href: `#${anchor}` }, text);
}

/** The steps that ran a line. A cause may name the runbook's line of a command that the plan has replaced. */
export function stepsAtLocation(ledger: Ledger, { file, line }: SourceLocation): readonly StartedStep[] {
  return startedStepsOf(ledger).filter((step) => {
    const written = { file: step.file ?? ledger.header.runbook?.file, line: step.line };
    return [written, locationOfStep(ledger, step)].some((location) => location.file === file && location.line === line);
  });
}

export function stepChip(step: StepEntry): Element {
  return h("span", { className: ["chip", toneOf(step)] }, stepOutcome(step).text);
}

function toneOf(step: StepEntry): "passed" | "failed" | "skipped" {
  if (step.status === "not-chosen" || step.status === "skipped") return "skipped";
  // A shell does not tell how a background job has ended.
  if (step.status === "ran" && step.exitCode === null) return "skipped";
  return stepOutcome(step).ok ? "passed" : "failed";
}
