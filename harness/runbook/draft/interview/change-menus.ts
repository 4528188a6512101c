/** Lets the user correct a plan that has no open question, or one whose runbook has changed. */
import { excerpt, hasQuote, type Block } from "../../markdown/blocks.ts";
import { isAddress } from "../../markdown/hosts.ts";
import { UNANSWERED } from "../../plan/plan-file.ts";
import { unskippedBlocks } from "../../plan/skipped-text.ts";
import type { PlannedCommand } from "../../plan/planned-command.ts";
import type { Question } from "../../plan/question.ts";
import { paragraphQuoteOf, quoteOf } from "../../plan/quotes.ts";
import { insert, removeEntry } from "../document.ts";
import { editCommands, setFields } from "./edits.ts";
import type { Edit, Menu, MenuContext, Option } from "./menu.ts";
import { machineMenu, valueMenu } from "./name-menus.ts";
import { blocksIn, commandMenu, leadingCommandOf, locationMenu, sectionMenu } from "./step-menus.ts";

const MAX_LABEL_LENGTH = 60;

export function changeMenu(context: MenuContext): Menu {
  const { machines = {}, skip = {}, values = {} } = context.source.plan;
  const steps = context.plan.plannedCommands.filter(({ block }) => block > 0);
  const ownMachines = Object.entries(machines).filter(([name, target]) => !isAddress(name) || !(target in machines));

  const optionsBySubject: Record<string, readonly Option[]> = {
    "a step": steps.map((planned) => ({
      label: labelOfStep(planned, context),
      submenu: () => stepMenu(planned, context),
    })),
    "a machine": ownMachines.map(([name, machine]) => ({
      label: `${name}: ${machine}`,
      submenu: () => machineMenu(name, context),
    })),
    "a value": Object.entries(values).map(([name, value]) => ({
      label: `${name}: ${value}`,
      submenu: () => valueMenu(name, context),
    })),
    "a skipped section": Object.keys(skip).map((label) => ({ label, submenu: () => sectionMenu(label, context) })),
    "a paragraph that is a step, but is missing": unplannedParagraphs(context).map((paragraph) => ({
      label: labelOf(paragraph),
      edit: addParagraph(paragraph, context),
    })),
  };

  const subjects = Object.entries(optionsBySubject).filter(([, options]) => options.length > 0);
  return {
    question: "What do you want to change?",
    options: subjects.map(([label, options]) => ({ label, submenu: () => ({ question: "Which one?", options }) })),
  };
}

function stepMenu(planned: PlannedCommand, context: MenuContext): Menu {
  const menu = commandMenu(planned, [], context);
  if (planned.how === "skipped") return menu;

  const options: readonly Option[] = [
    { label: "run it on other machines", submenu: () => locationMenu(leadingCommandOf(planned, context), [], context) },
    { label: "continue if it fails", edit: editCommands([planned], { mayFail: "true" }, context) },
  ];
  return { ...menu, options: [...options, ...menu.options] };
}

/** Asks about an entry whose quote does not fit the runbook. Either the runbook or the plan may have been edited. */
export function staleEntryMenu(question: Question, context: MenuContext): Menu {
  const { message, path = [] } = question;

  return {
    question: `${message} Which step does the plan's entry refer to?`,
    options: [
      ...newQuotesFor(question, context),
      { label: "none, so remove the entry", edit: (document) => removeEntry(document, path) },
    ],
  };
}

function newQuotesFor(
  { path = [], rule, runbookLine, subject = "" }: Question,
  context: MenuContext,
): readonly Option[] {
  if (rule === "unknown-block") return [];

  if (rule === "ambiguous-command") {
    const commands = blocksIn(context).find(({ line }) => line === runbookLine)?.commands ?? [];
    return commands.map((command) => ({
      label: labelOf(command),
      edit: (document) => setFields(document, path, { command: quoteOf(command, commands) }),
    }));
  }

  const changedLines = new Set(context.plan.unreviewed.map(({ line }) => line));
  const candidates = unplannedParagraphs(context).filter(
    ({ line, text }) => changedLines.has(line) || hasQuote(text, subject),
  );
  return candidates.map((paragraph) => ({
    label: labelOf(paragraph),
    edit: (document) => setFields(document, path, { text: quoteFor(paragraph, context) }),
  }));
}

function labelOfStep({ how, line }: PlannedCommand, context: MenuContext): string {
  const parts = blocksIn(context).flatMap((block) => [block, ...block.commands]);
  const [firstLine = ""] = parts.find((part) => part.line === line)?.text.split("\n") ?? [];

  const label = `line ${line}: ${firstLine.slice(0, MAX_LABEL_LENGTH)}`;
  return how === "as written" ? label : `${label} (${how})`;
}

function labelOf({ line, text }: Pick<Block, "line" | "text">): string {
  return `line ${line}: ${excerpt(text)}`;
}

function quoteFor(paragraph: Block, { source }: MenuContext): string | undefined {
  return paragraphQuoteOf(paragraph, excerpt(paragraph.text), unskippedBlocks(source));
}

function unplannedParagraphs({ plan, source }: MenuContext): readonly Block[] {
  const plannedLines = new Set(plan.plannedCommands.map(({ block }) => block));
  return unskippedBlocks(source).filter(({ kind, line }) => kind === "text" && !plannedLines.has(line));
}

function addParagraph(paragraph: Block, context: MenuContext): Edit {
  const above = context.plan.plannedCommands.filter(({ line, part }) => part === "recovery" && line < paragraph.line);
  const indexes = above.flatMap(({ commandPath, path }) => [path.at(-1), commandPath?.at(-1) ?? -1].map(Number));

  return (document) => {
    const entry = { text: quoteFor(paragraph, context), on: UNANSWERED, run: UNANSWERED };
    insert(document, ["steps", Math.max(-1, ...indexes)], [entry]);
  };
}
