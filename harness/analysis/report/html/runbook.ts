/**
 * Renders the runbook with each step's result. Sanitizes the Markdown: raw HTML becomes text, images become alt text, and links
 * and elements are allow-listed.
 */
import type { Element, ElementContent } from "hast";
import { sanitize, type Schema } from "hast-util-sanitize";
import { h } from "hastscript";
import type { Code, Html, Image, ImageReference } from "mdast";
import { fromMarkdown } from "mdast-util-from-markdown";
import { type State, toHast } from "mdast-util-to-hast";
import { unique } from "../../../core/index.ts";
import { changesByStep } from "../../judge/index.ts";
import { isAddedByPlan, withoutFrontMatter, type Ledger, type StepEntry } from "../../../ledger/index.ts";
import { commandsOf } from "../commands.ts";
import { formatSecondsOr } from "../format.ts";
import { stepDurationMs } from "../steps.ts";
import { renderDiff } from "./changes.ts";
import { folded, foldedSection, note, preformatted } from "./parts.ts";
import { describeStep, stepChip, stepLink } from "./step-links.ts";

/** The HTML elements allowed in a rendered runbook. `img` is left out, so that the report fetches nothing. */
const SANITIZER_SCHEMA: Schema = {
  tagNames: "a blockquote br code del em h1 h2 h3 h4 h5 h6 hr li ol p pre strong ul".split(" "),
  // Allow only absolute links, because relative ones would be broken in the report.
  attributes: { a: [["href", /^(https?|mailto):/i]], ol: ["start"] },
  protocols: { href: ["http", "https", "mailto"] },
  strip: ["script", "style"],
};

/** Renders the runbook with the result of each step. Returns null if the drill has no runbook. */
export function runbookSection(ledger: Ledger): Element | null {
  const { runbook } = ledger.header;
  if (runbook === null) return null;

  const { file, form, plan, sha256, text } = runbook;
  const changes = changesByStep(ledger);
  const renderStep = (step: StepEntry): Element => renderStepResult(ledger, step);

  // Each block takes its own steps. Those that remain are listed after the runbook.
  const remainingSteps = new Set(ledger.entries.filter((entry) => entry.kind === "step"));
  const renderCode = (code: string, firstLine = 0, lastLine = 0): Element => {
    const steps = [...remainingSteps].filter(
      (step) => step.file === undefined && !isAddedByPlan(step) && step.line >= firstLine && step.line <= lastLine,
    );
    for (const step of steps) remainingSteps.delete(step);
    const results = steps.length === 0 ? [note("Not run.")] : steps.map(renderStep);
    return renderBlock(`line ${firstLine}`, code, results);
  };

  const article =
    form === undefined
      ? renderMarkdown(text, ({ position, value }) => renderCode(value, position?.start.line, position?.end.line))
      : splitAtSteps(text, [...remainingSteps]).map(({ code, line }) => renderCode(code, line, line));

  const { skippedSections = [] } = plan ?? {};
  const otherSteps = [...remainingSteps].map((step) =>
    renderBlock(describeStep(ledger, step), commandsOf(step).written ?? "", [renderStep(step)]),
  );
  const otherStepsTitle = form ? "Steps in other files" : "Steps outside the code blocks";

  return foldedSection("runbook", changes.size > 0 ? "Runbook and its changes" : "Runbook", false, [
    note(`${file}, sha256 ${sha256}${plan === undefined ? "" : `, with the plan ${plan.file}`}`),
    ...(runbook.plan?.exceptions ?? []).map(({ answer, how, line, quote }) =>
      note(`Line ${line}, “${quote}”, is ${how}: ${answer}`),
    ),
    ...skippedSections.map((section) => note(`The section “${section}” is skipped.`)),
    h("article.runbook", ...article),
    otherSteps.length === 0 ? null : folded(otherStepsTitle, otherSteps),
  ]);
}

/** Cuts a runbook that is code at each line that has run. */
function splitAtSteps(text: string, steps: readonly StepEntry[]): { line: number; code: string }[] {
  const lines = text.split("\n");
  const stepLines = steps.filter(({ file }) => file === undefined).map(({ line }) => line);
  const firstLines = unique([1, ...stepLines]).sort((a, b) => a - b);

  return firstLines.map((line, index) => {
    const nextLine = firstLines[index + 1] ?? Infinity;
    return { line, code: lines.slice(line - 1, nextLine - 1).join("\n") };
  });
}

function renderBlock(caption: string, commands: string, results: Element[]): Element {
  return h(".block", [h(".commands", [h("p.fence", caption), h("pre", h("code", commands))]), h(".result", results)]);
}

function renderStepResult(ledger: Ledger, step: StepEntry): Element {
  const { executed } = commandsOf(step);
  const duration = formatSecondsOr(stepDurationMs(step), "not run");
  const showsCommand = executed !== undefined && step.startMs !== null;

  return h(".step", [
    h("p", [stepChip(step), " ", stepLink(ledger, step), `, ${duration}`]),
    ...(showsCommand ? [h("p.fence", "executed"), preformatted(executed)] : []),
    renderDiff(ledger, changesByStep(ledger).get(step) ?? []),
  ]);
}

/** Converts the runbook to HTML elements, and calls `renderCode` to render each code block. */
function renderMarkdown(markdown: string, renderCode: (code: Code) => Element): readonly ElementContent[] {
  const blocks = new Map<number, Code>();
  const tree = toHast(fromMarkdown(withoutFrontMatter(markdown)), {
    handlers: {
      html: (_: State, node: Html) => h("code", node.value),
      image: (_: State, node: Image) => h("em", `[picture: ${node.alt ?? node.url}]`),
      imageReference: (_: State, node: ImageReference) => h("em", `[picture: ${node.alt ?? node.identifier}]`),
      code: (_: State, node: Code) => {
        blocks.set(node.position?.start.line ?? 0, node);
        return { ...h("pre", [h("code", node.value)]), position: node.position };
      },
    },
  });

  const replaceCodeBlocks = (node: ElementContent): ElementContent => {
    if (node.type !== "element") return node;
    // Every `pre` element comes from a code block, and its start line identifies that block.
    const code = node.tagName === "pre" ? blocks.get(node.position?.start.line ?? 0) : undefined;
    return code === undefined ? { ...node, children: node.children.map(replaceCodeBlocks) } : renderCode(code);
  };
  const sanitizedTree = sanitize(tree, SANITIZER_SCHEMA);
  const children = sanitizedTree.type === "root" ? sanitizedTree.children : [sanitizedTree];
  return children.flatMap((child) => (child.type === "doctype" ? [] : [replaceCodeBlocks(child)]));
}
