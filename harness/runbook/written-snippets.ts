/** A runbook's commands as an operator would run them in production, without what a drill replaces in them. */
import { unique } from "../core/index.ts";
import type { Code } from "./code/code.ts";
import { hiddenSnippetsOf, snippetsOf } from "./code/snippets.ts";
import { shellsAfter } from "./commands/shells.ts";
import type { Snippet } from "./commands/snippet.ts";
import type { Block } from "./markdown/blocks.ts";
import { snippetOf } from "./plan/check-commands.ts";
import { UNANSWERED, type RunbookSource } from "./plan/plan-file.ts";
import { buildPlan, wholeWord } from "./plan/plan.ts";
import { pageOf, unskippedBlocks } from "./plan/skipped-text.ts";
import type { PlannedCommand } from "./plan/planned-command.ts";

/** Such as `<member name>` or `{{ host }}`. */
const PLACEHOLDER = /(?<!<)<\w(?:[\w .-]*\w)?>|\{\{[^{}]*\}\}/g;

/** Only a drill says where a script runs, and which hosts are in a playbook's groups other than `all`. */
export function writtenSnippetsOfCode(code: Code): readonly Snippet[] {
  const snippets = snippetsOf({ ...code, groups: { all: "any host" } }, "recovery");
  const located = code.form === "playbook" ? snippets : snippets.map((snippet) => ({ ...snippet, machine: undefined }));

  return [...hiddenSnippetsOf(code, "recovery"), ...located];
}

/**
 * The plan, if there is one, says where each command runs. A command that it skips, replaces or adds needs nothing of
 * the hosts, but may still provide what a later one needs.
 */
export function writtenSnippetsOfMarkdown(source: RunbookSource): readonly Snippet[] {
  const { plannedCommands } = buildPlan(source);
  const running = plannedCommands.filter(({ entry, how }) => how !== "skipped" && entry.snapshot === undefined);
  const written = pageOf(source).flatMap(unplannedCommandsOf);
  const others = written.filter(({ line }) => !running.some((planned) => planned.isOwnText && planned.line === line));

  const blockLines = new Set(unskippedBlocks(source).map(({ line }) => line));
  const unplannedBlocks = blockLines.difference(new Set(plannedCommands.map(({ block }) => block)));
  const isNeeded = (command: PlannedCommand): boolean =>
    running.includes(command) ? command.isOwnText : unplannedBlocks.has(command.block);

  const ordered = running.flatMap((planned) => {
    const above = planned.part === "recovery" ? others.filter(({ line }) => line <= planned.line) : [];
    return [...above, planned];
  });

  return unique([...ordered, ...others]).map((planned) => {
    const snippet = snippetOf({ ...planned, command: maskValues(planned.command, source) }, source, null);
    // After `sudo -i`, the commands still run on the same machine.
    const isLocal = planned.shells.every((opener) => /^su(?:do)?\b(?!.*\b(?:ssh|exec)\b)/.test(opener));
    const calls = snippet.calls.map((call) => ({ ...call, isReached: isNeeded(planned) }));

    return { ...snippet, machine: isLocal && planned.on !== UNANSWERED ? (planned.on ?? undefined) : undefined, calls };
  });
}

function unplannedCommandsOf(block: Block): readonly PlannedCommand[] {
  const shared = {
    block: block.line,
    path: [],
    name: "",
    part: "recovery",
    on: null,
    how: "as written",
    entry: {},
  } as const;
  const commands: PlannedCommand[] = [];

  for (const { line, text } of block.commands) {
    const previous = commands.at(-1);
    const shells = previous === undefined ? [] : shellsAfter(previous);
    commands.push({ ...shared, line, shells, command: text, isOwnText: true });
  }
  return commands;
}

/** Turns what the operator fills in into a variable. The plan's value for it holds only for the drill's machines. */
function maskValues(command: string, { plan }: RunbookSource): string {
  const keys = Object.keys(plan.values ?? {}).map((key) => new RegExp(`(?<![$]\\{?)${wholeWord(key)}(?!=)`, "g"));

  let masked = command;
  for (const pattern of [PLACEHOLDER, ...keys]) masked = masked.replaceAll(pattern, () => "${_}");
  return masked;
}
