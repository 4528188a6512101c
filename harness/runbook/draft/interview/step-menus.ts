/** Asks whether a part of the runbook is a step, what it runs, and where. */
import { unique } from "../../../core/index.ts";
import { excerpt, isUnder, stripMarkup, type Block } from "../../markdown/blocks.ts";
import { isAddress } from "../../markdown/hosts.ts";
import { blocksOf } from "../../markdown/markdown.ts";
import { UNANSWERED, type PlanPath } from "../../plan/plan-file.ts";
import { SAME_SHELL } from "../../plan/plan.ts";
import type { PlannedCommand } from "../../plan/planned-command.ts";
import { isHost, machineNames } from "../../plan/values.ts";
import { removeKey } from "../document.ts";
import { editCommands, runningCommandsOf, setFields, skipCommands } from "./edits.ts";
import { NOT_A_STEP, type Edit, type Menu, type MenuContext, type Option } from "./menu.ts";

const MAX_QUOTED_COMMANDS = 5;

export function blocksIn({ source }: MenuContext): readonly Block[] {
  return blocksOf(source.text, source.file);
}

/** The question, followed by the runbook's lines that it is about. */
export function withLines(question: string, items: readonly { line: number }[], { source }: MenuContext): string {
  const texts = source.text.split("\n");
  const lines = unique(items.map(({ line }) => line));

  const quotes = lines.slice(0, MAX_QUOTED_COMMANDS).map((line) => `  ${line}: ${texts[line - 1]?.trim()}`);
  if (lines.length > quotes.length) quotes.push(`  and ${lines.length - quotes.length} more`);
  return [question, ...quotes].join("\n");
}

export function sectionMenu(name: string, context: MenuContext): Menu {
  const blocks = blocksIn(context).filter((block) => isUnder(name, block));
  const commands = blocks.flatMap((block) => block.commands);

  return {
    question: withLines(`Is the section "${name}" part of this recovery?`, commands, context),
    options: [
      { label: "yes, run it", edit: (document) => removeKey(document, "skip", name) },
      {
        label: NOT_A_STEP,
        edit: (document) => document.setIn(["skip", name], document.createNode("not part of the recovery")),
      },
    ],
  };
}

/** @param problems why the command cannot run as it is. */
export function commandMenu(planned: PlannedCommand, problems: readonly string[], context: MenuContext): Menu {
  // A step that was skipped may have no machine yet.
  const running = { skip: undefined, ...(planned.entry.on === undefined && { on: UNANSWERED }) };
  const asWritten = { ...running, run: undefined };
  const label = "run it as written";

  const options: Option[] = [
    { label, edit: editCommands([planned], asWritten, context) },
    { label, edit: editCommands([planned], { ...asWritten, expect: "success" }, context) },
    {
      label: "run a command that I type",
      prompt: "Which command?",
      editFor: (run) => editCommands([planned], { ...running, run }, context),
    },
    { label: NOT_A_STEP, edit: skipCommands([planned], context) },
  ];

  return { question: [...problems, askWhatToDo(planned, context)].join("\n"), options };
}

function askWhatToDo(planned: PlannedCommand, context: MenuContext): string {
  const { line } = planned;
  const block = blocksIn(context).find((candidate) => candidate.line === line);
  if (block === undefined) return withLines(`What should the drill do at line ${line}?`, [planned], context);

  return block.kind === "text"
    ? `Does the paragraph at line ${line} need a command of its own, besides the code blocks?\n  ${stripMarkup(block.text)}`
    : `What should the drill do with the block at line ${line}?\n  ${excerpt(block.text)}`;
}

/** Asks where a command runs, with those that follow it in the same shell. */
export function locationMenu(first: PlannedCommand, problems: readonly string[], context: MenuContext): Menu {
  const commands = withFollowingCommands(first, context);
  const introduction = blocksIn(context).findLast(({ line }) => line < first.block);
  const leadIn =
    introduction?.kind === "text" && first.line !== first.block ? [`  ${stripMarkup(introduction.text)}`] : [];
  const question = [...problems, "Where does this run?", ...leadIn].join("\n");

  const skip: Edit = (document) => {
    setFields(document, entryWithLocation(first, context), { on: undefined });
    skipCommands(commands, context)(document);
  };

  const options = locationsFor(first, context).map((on) => ({ label: on, edit: runOn(on, first, context) }));
  return { question: withLines(question, commands, context), options: [...options, { label: NOT_A_STEP, edit: skip }] };
}

/** The command, and the rest of its block up to the next command that has a machine of its own. */
export function withFollowingCommands(first: PlannedCommand, context: MenuContext): readonly PlannedCommand[] {
  const later = runningCommandsOf(context).filter(({ line, path }) => path === first.path && line > first.line);
  const endLine = later.find(({ entry }) => entry.on !== SAME_SHELL)?.line ?? Infinity;
  return [first, ...later.filter(({ line }) => line < endLine)];
}

/** The command whose `on` also applies to this one. */
export function leadingCommandOf(planned: PlannedCommand, context: MenuContext): PlannedCommand {
  const earlier = runningCommandsOf(context).filter(({ line, path }) => path === planned.path && line <= planned.line);
  return earlier.findLast(({ entry }) => entry.on !== SAME_SHELL) ?? earlier[0] ?? planned;
}

/** The entry whose `on` says where this command runs. It may be that of a skipped command before it. */
export function entryWithLocation(planned: PlannedCommand, { plan, source }: MenuContext): PlanPath {
  const entries = planned.part === "preparation" ? source.plan.before : source.plan.steps;
  const earlier = plan.plannedCommands.filter(({ line, path }) => path === planned.path && line <= planned.line);
  const commandPaths = earlier.map(({ commandPath }) => commandPath);

  return commandPaths.findLast((path) => entries?.[Number(path?.[1])]?.on !== undefined) ?? planned.path;
}

function locationsFor(planned: PlannedCommand, { env, source }: MenuContext): readonly string[] {
  const hosts = Object.keys(source.plan.machines ?? {}).filter((name) => isHost(name, source) && !isAddress(name));
  const current = planned.entry.on ?? UNANSWERED;
  const names = unique([current, ...hosts, ...machineNames(env, planned.part), SAME_SHELL]);

  return names.filter((name) => name !== UNANSWERED);
}

function runOn(on: string, planned: PlannedCommand, context: MenuContext): Edit {
  return (document) => {
    setFields(document, entryWithLocation(planned, context), { on });
  };
}
