/** Formats a plan's commands for `read`. */
import { plural } from "../../core/index.ts";
import type { Drill } from "../../drill/phases/index.ts";
import {
  describeMachines,
  earlyStartLinesOf,
  pageOf,
  savedValuesOf,
  stripMarkup,
  type Block,
  type Plan,
  type PlannedCommand,
  type RunbookSource,
  type RunEnv,
  type WrittenCommand,
} from "../../runbook/index.ts";
import type { Numbered } from "./changes.ts";

const INDENT = " ".repeat(7);

/** The machine, followed by the first and the last word of each login, such as `n1 > ssh n2`. */
function withLogins(machine: string, { entry, shells }: PlannedCommand): string {
  const directory =
    entry.workingDirectory === undefined ? "" : ` (the workstation starts in ${entry.workingDirectory})`;
  const logins = shells.map((shell) => shell.replace(/^(\S+) .* /, "$1 "));
  return [machine + directory, ...logins].join(" > ");
}

function machineLabelOf(planned: PlannedCommand): string {
  if (planned.how === "skipped") return "skipped";

  const machine = withLogins(planned.on ?? "?", planned);
  return planned.part === "preparation" ? `before: ${machine}` : machine;
}

/** The command, with each departure from the text. */
function commandOf({ block, command, entry, how, quote }: PlannedCommand): string {
  const marks: string[] = [];
  const isInRunbook = block > 0;
  if (quote !== undefined && isInRunbook) marks.push(how === "skipped" ? `"${quote}"` : `replaces "${quote}"`);
  for (const field of ["parallel", "expect", "if", "timeout", "retry"] as const) {
    if (entry[field] !== undefined) marks.push(`${field}: ${entry[field]}`);
  }
  for (const { name, pattern } of savedValuesOf(entry)) {
    marks.push(`saves its output as {{${name}}}`);
    if (pattern !== undefined) marks.push(`pattern: ${pattern}`);
  }
  if (entry.mayFail === true) marks.push("may fail");
  if (entry.readOnly === true) marks.push("read-only");

  return marks.length === 0 ? command : `${command}   [${marks.join("; ")}]`;
}

/** The two runs of a backup that is code, if the drill asks for an earlier one. */
export function backupRunsOf(drill: Drill | null): readonly string[] {
  if (drill?.earlierBackup !== true || drill.backup === undefined) return [];
  return [`earlier: ${drill.backup.file}`, `before: ${drill.backup.file}`];
}

interface Context {
  readonly source: RunbookSource;
  readonly env: RunEnv | null;
  readonly blocks: readonly Block[];
  readonly blockIndexByLine: ReadonlyMap<number | undefined, number>;
  /** The lines from which the next machine may begin early. */
  readonly earlyStarts: readonly number[];
}

/** Lists each block with the text before it, its hosts, its commands and its comments. */
export function planListing(
  plan: Plan,
  source: RunbookSource,
  drill: Drill | null,
  env: RunEnv | null,
): readonly string[] {
  const blocks = pageOf(source);
  const blockIndexByLine = new Map(blocks.map(({ line }, index) => [line, index]));
  const earlyStarts = env === null ? [] : earlyStartLinesOf(plan, env);
  const context = { source, env, blocks, blockIndexByLine, earlyStarts };
  const titles = {
    preparation:
      drill?.earlierBackup === true ? "Before the fault (runs twice, to leave an earlier backup)" : "Before the fault",
    recovery: "Recovery",
  };

  return [...Map.groupBy(plan.plannedCommands, ({ part }) => part)].flatMap(([part, plannedCommands]) => {
    const commandGroups = [...Map.groupBy(plannedCommands, ({ path }) => path.join()).values()];
    return [
      "",
      titles[part],
      ...commandGroups.flatMap((blockCommands) => ["", ...formatBlock(blockCommands, context)]),
    ];
  });
}

function formatBlock(plannedCommands: readonly PlannedCommand[], context: Context): readonly string[] {
  const block = context.blocks[context.blockIndexByLine.get(plannedCommands[0]?.block) ?? -1];
  const lines = [...introductionOf(block, context)];

  const reason = plannedCommands[0]?.entry.reason;
  if (reason !== undefined) lines.push(`${INDENT}→ out of the runbook's order: ${reason}`);

  let comments = block === undefined ? [] : commentsOf(block, plannedCommands);
  let currentHosts: string | undefined;

  for (const planned of plannedCommands) {
    const isSkipped = planned.how === "skipped";
    const hosts = hostsOf(planned, context);
    if (!isSkipped && hosts !== currentHosts) {
      lines.push(`${INDENT}→ on ${hosts}${orderOf(planned, context)}`);
      currentHosts = hosts;
    }

    lines.push(...comments.filter(({ line }) => line < planned.line).map(formatNumbered));
    comments = comments.filter(({ line }) => line >= planned.line);

    const text = isSkipped ? `skipped: ${commandOf(planned)}` : commandOf(planned);
    lines.push(block === undefined ? INDENT + text : formatNumbered({ line: planned.line, text }));
  }
  return [...lines, ...comments.map(formatNumbered)];
}

/** The paragraph or heading before a block. A paragraph that is a step introduces itself. */
function introductionOf(block: Block | undefined, { blockIndexByLine, blocks }: Context): readonly string[] {
  if (block === undefined) return ["  From the plan:"];

  let index = (blockIndexByLine.get(block.line) ?? 0) - 1;
  while (/^[|<]/.test(blocks[index]?.text ?? "")) index--;

  const introduction = block.kind === "text" ? block : blocks[index];
  return introduction === undefined || introduction.kind === "code" ? [] : [`  ${stripMarkup(introduction.text)}`];
}

function hostsOf(planned: PlannedCommand, { env, source }: Context): string {
  return withLogins(planned.on === null ? "?" : describeMachines(planned.on, source, env), planned);
}

function orderOf({ line }: PlannedCommand, { earlyStarts }: Context): string {
  return earlyStarts.includes(line)
    ? ", one at a time (the next host begins early if a start command is waiting for quorum)"
    : "";
}

/** A comment may say to wait or to repeat. One inside a command that runs is shown with that command. */
function commentsOf(block: Block, plannedCommands: readonly PlannedCommand[]): readonly Numbered[] {
  if (block.kind !== "code") return [];

  const blockLines = block.text.split("\n");
  const firstLine = block.textLine ?? block.line;

  const running = block.commands.filter(({ line }) =>
    plannedCommands.some((planned) => planned.line === line && planned.isOwnText),
  );
  const isShown = (number: number): boolean =>
    running.some(({ line, text }) => line <= number && number < line + text.split("\n").length);

  return blockLines.flatMap((text, index) => {
    const line = firstLine + index;
    const comment = /^\s*#.*\w.*|\s# .*/.exec(text)?.[0];
    return comment === undefined || isShown(line) ? [] : [{ line, text: comment.trim() }];
  });
}

export function formatNumbered({ line, text }: Numbered): string {
  return `${String(line).padStart(5)}  ${text.replaceAll("\n", `\n${INDENT}`)}`;
}

/** Says where the plan departs from the runbook. Empty if everything runs as written. */
export function departuresOf(commands: readonly WrittenCommand[], { plan }: RunbookSource): readonly string[] {
  const count = (how: PlannedCommand["how"]): number => commands.filter((command) => command.how === how).length;
  const sections = Object.keys(plan.skip ?? {}).map((section) => `"${section}"`);
  const lines: string[] = [];

  if (count("as written") < commands.length) {
    lines.push(
      `The drill will run ${plural(count("as written"), "command")} as written, run ${count("replaced")} in an adapted form, and skip ${count("skipped")}.`,
    );
  }
  if (sections.length > 0) lines.push(`Skipped sections: ${sections.join(", ")}.`);
  return lines;
}

/** The plan's commands with their machines, and all other text of the runbook. */
export function contentOf(source: RunbookSource, { plannedCommands }: Plan): readonly Numbered[] {
  const running = new Set(plannedCommands.filter(({ isOwnText }) => isOwnText).map(({ line }) => line));
  const prose = pageOf(source).flatMap((block) => {
    const runningCommands = block.commands.filter(({ line }) => running.has(line));
    const rest = runningCommands
      .reduce((remaining, command) => remaining.replace(command.text, ""), block.text)
      .replaceAll(/\s+/g, " ")
      .trim();
    return /\p{L}/u.test(rest) ? [{ line: block.line, text: `text: ${rest}` }] : [];
  });

  const commands = plannedCommands.map((planned) => ({
    line: planned.line,
    text: `${machineLabelOf(planned)}: ${commandOf(planned).replaceAll(/\s*\\\n\s*/g, " ")}`,
  }));
  return [...commands, ...prose];
}
