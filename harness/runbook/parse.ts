/** Parses Markdown into steps, prose blocks and validation errors. */
import { createHash } from "node:crypto";
import { basename } from "node:path";
import { messageOf } from "../core/index.ts";
import { declaredFlags } from "../ledger/index.ts";
import { parseFence } from "./attributes.ts";
import { readMarkdown, type CodeBlock, type MarkdownRunbook } from "./markdown.ts";
import { type Runbook, type RunbookBlock, type RunbookProblem, type RunbookProblemCode } from "./runbook.ts";

/**
 * Parses a runbook. Never throws: errors go in `problems`, and such a runbook must not be run. A runbook without steps
 * is valid here; the checks report it.
 * @param file the runbook's name in messages and the ledger.
 */
export function parseRunbook(text: string, file: string): Runbook {
  const problems: RunbookProblem[] = [];
  const report = (code: RunbookProblemCode, line: number, message: string): void => {
    problems.push({ code, file, line, message });
  };

  let runbook: MarkdownRunbook = { title: null, blocks: [] };
  try {
    runbook = readMarkdown(text);
  } catch (error) {
    report("unreadable", 1, `the Markdown cannot be read (${messageOf(error)}); simplify the runbook`);
  }

  if (declaredFlags(text) === null)
    report(
      "bad-front-matter",
      1,
      "the front matter cannot be read; write YAML, and what the runbook changes as a list: `changes: [quota-backend-bytes]`",
    );

  let hasSeenRecoveryStep = false;
  let clusterNameLine: number | null = null;
  const lineByStepId = new Map<string, number>();
  const blocks = runbook.blocks.map((block): RunbookBlock => {
    const { line, text: commands } = block;
    const proseBlock: RunbookBlock = { kind: "prose", line, text: commands };
    if (block.fence === "indented") return proseBlock;
    if (block.fence === "unclosed") {
      report("unclosed-fence", line, "the block is never closed, so what follows belongs to it; add the closing fence");
    }
    const parsedFence = parseFence(block.language, block.meta);
    if (parsedFence.kind === "prose") return proseBlock;
    if (parsedFence.kind === "wrong") {
      for (const problem of parsedFence.problems) report(problem.code, line, problem.message);
      return proseBlock;
    }
    const { id, namesCluster, part } = parsedFence.attributes;
    if (namesCluster && clusterNameLine !== null)
      report(
        "repeated-naming",
        line,
        `the cluster is named on line ${clusterNameLine} already; a runbook is about one cluster`,
      );
    else if (namesCluster) clusterNameLine = line;
    if (part === "recovery") hasSeenRecoveryStep = true;
    else if (hasSeenRecoveryStep)
      report("late-preparation", line, `step "${id}" is of the preparation and follows one that is not; move it up`);
    const firstLine = lineByStepId.get(id);
    if (firstLine === undefined) lineByStepId.set(id, line);
    else report("repeated-step", line, `a step "${id}" is on line ${firstLine} already; give this one another id`);
    if (isEmpty(commands)) report("empty-step", line, `step "${id}" has no command; write one, or remove the block`);
    return { kind: "step", line, text: commands, ...parsedFence.attributes };
  });

  for (const line of findHiddenStepLines(text, runbook.blocks)) {
    report(
      "hidden-step",
      line,
      "this line looks like the fence of a step but is not one here; close the block before it, indent it by less than four spaces, or remove it",
    );
  }

  return {
    file,
    sha256: createHash("sha256").update(text, "utf8").digest("hex"),
    text,
    title: runbook.title === null || runbook.title === "" ? basename(file) : runbook.title,
    blocks,
    problems: problems.toSorted((a, b) => a.line - b.line),
  };
}

/** Whether a step has only blank lines and comments. Such a step would always pass. */
function isEmpty(commands: string): boolean {
  return commands.split("\n").every((line) => /^\s*(?:#.*)?$/.test(line));
}

/** Matches an opening code fence with a `step` attribute, even inside a list item or a block quote. */
const STEP_FENCE = /^[ \t>]*(?:(?:[-+*]|\d+[.)])[ \t]+)*(`{3,}|~{3,})(?:.*[\s`~])?step\s*=/;

/**
 * Finds steps that Markdown does not parse as code blocks, because they are indented too far, inside HTML, or inside an
 * unclosed block. Examples inside a block with a longer or different fence are allowed.
 */
function findHiddenStepLines(text: string, blocks: readonly CodeBlock[]): readonly number[] {
  const lines = text.split(/\r\n|\r|\n/);
  const fenceLines = new Set(blocks.filter((block) => block.fence !== "indented").map((block) => block.line));
  return lines.flatMap((content, index) => {
    const line = index + 1;
    const fence = STEP_FENCE.exec(content)?.[1];
    if (fence === undefined || fenceLines.has(line)) return [];
    const parent = blocks.find((block) => block.fence !== "indented" && block.line < line && line <= block.lastLine);
    const openingLine = parent === undefined ? "" : (lines[parent.line - 1] ?? "");
    const outerFence = STEP_FENCE.test(openingLine) ? undefined : /(`{3,}|~{3,})/.exec(openingLine)?.[1];
    const isQuotedFence = outerFence !== undefined && (outerFence[0] !== fence[0] || outerFence.length > fence.length);
    return isQuotedFence ? [] : [line];
  });
}
