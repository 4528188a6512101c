/** One block for each cause, with links to its steps and to the log lines that the verdict quotes. */
import type { Element } from "hast";
import { h } from "hastscript";
import { unique } from "../../../core/index.ts";
import { hostName, type Ledger } from "../../../ledger/index.ts";
import type { DrillResult } from "../../judge/index.ts";
import { numberBlocks, type FailureBlock } from "../blocks.ts";
import type { RunReport } from "../run-report.ts";
import { logLinesOf } from "./logs.ts";
import { linkRow, list, note, preformatted } from "./parts.ts";
import { stepLink, stepsAtLocation, type StartedStep } from "./step-links.ts";

/** The verdict may truncate a quote, or add a field of the line to it, so only its start is looked up. */
const QUOTE_START = /^[^:…]{1,60}/;

export function failureSection(ledger: Ledger, { blocks, logs, result }: RunReport): Element | null {
  const parts = [
    ...numberBlocks(blocks).map((block) => renderBlock(ledger, block)),
    linkRow("Quoted log lines:", quotedLineLinks(ledger, result)),
    logs.length === 0 ? null : h(".error", [note("Last error of each member"), preformatted(logs.join("\n"))]),
  ].filter((part) => part !== null);

  return parts.length === 0 ? null : h("section#failure", { ariaLabel: "What went wrong" }, parts);
}

/** For each of the block's lines, its last run on each machine. */
export function stepsOfBlock(ledger: Ledger, { locations }: FailureBlock): readonly StartedStep[] {
  const steps = locations.flatMap((location) => {
    const lastStepByNode = new Map(stepsAtLocation(ledger, location).map((step) => [step.node, step]));
    return [...lastStepByNode.values()];
  });
  return unique(steps);
}

function renderBlock(ledger: Ledger, block: FailureBlock): Element {
  const { explanation, frame, help, title } = block;
  const links = stepsOfBlock(ledger, block).map((step) => stepLink(ledger, step));

  return h(".cause", [
    title === undefined ? null : h("h2", title),
    frame.length === 0 ? null : h("pre.output.frame", { tabIndex: 0 }, h("code", frame.join("\n"))),
    explanation.length === 0 ? null : h("p", explanation.join(" ")),
    list("cautions", help.map(renderHelp)),
    linkRow("Steps:", links),
  ]);
}

/** Shows text between backticks as code. */
function renderHelp(help: string): Element {
  const parts = help.split("`").map((part, index) => (index % 2 === 1 ? h("code", part) : part));
  return h("span", parts);
}

/** Links to where each member first logged the quoted words after the runbook had started. */
function quotedLineLinks(ledger: Ledger, { timeline, troubles: failureStates = [] }: DrillResult): readonly Element[] {
  const sinceMs = timeline.runbookStartedAtMs ?? timeline.injectedAtMs ?? 0;
  const problems = logLinesOf(ledger).filter(({ level, toMs }) => level !== "info" && toMs >= sinceMs);

  const quotedLines = failureStates.flatMap(({ nodes, quote }) => {
    if (quote === null) return [];

    const [start = quote] = QUOTE_START.exec(quote) ?? [];
    return nodes.flatMap((node) => {
      const candidates = problems.filter((line) => line.node === node && line.text.includes(start));
      return candidates.find(({ text }) => text.includes(quote)) ?? candidates[0] ?? [];
    });
  });

  return unique(quotedLines).map(({ id, node }) => h("a", { href: `#${id}` }, `log of ${hostName(ledger, node)}`));
}
