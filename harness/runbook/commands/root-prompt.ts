/** In `# rm a`, the `#` may start a comment or be root's prompt. Only the plan decides; this file says when to ask. */
import { dedent, hasPrompt, isBareCommand, looksLikeOutput, startsWithProgram } from "./lines.ts";
import { commandsOf, type BlockContent, type Command } from "./split.ts";

/** How a block reads if its plan says that `#` is root's prompt. */
export interface RootPromptReading {
  readonly content: BlockContent;
  /** The commands that are comments otherwise. */
  readonly promptedCommands: readonly Command[];
  /** Whether the author may well have meant it, so that the plan must say which reading is right. */
  readonly isPlausible: boolean;
}

/** A `#` before anything but a sentence, such as `# Stop etcd`. */
const HASH_BEFORE_TEXT = /^\s*# +(?![A-Z][a-z](?!\w*=))(?=[!-~])/;
/** A `#` before what can start a command, unlike a sentence or a flag. */
const HASH_BEFORE_COMMAND = /^\s*#\s*(?=[a-z./]|[A-Z][A-Z\d_]*=)/;
const OPEN_END = /(?:\\|&&|\|\||; do|; then|<<-? ?["']?[A-Z]+["']?(?: *>.*)?)\s*$/;

/**
 * Returns undefined if no comment of the block could be a command.
 * @param plain the block's content as bash reads it.
 */
export function readWithRootPrompt(
  text: string,
  firstLine: number,
  isShell: boolean,
  plain: BlockContent,
): RootPromptReading | undefined {
  if (!/^\s*#/m.test(text)) return undefined;

  const content = commandsOf(text, firstLine, isShell, withDollarPrompt);
  const plainLines = new Set(plain.commands.map(({ line }) => line));
  const promptedCommands = content.commands.filter(({ line }) => !plainLines.has(line));
  if (promptedCommands.length === 0) return undefined;

  const lines = dedent(text.split("\n"));
  const hasContinuedComment = promptedCommands.some(({ line }) =>
    continuesWithoutHash(lines[line - firstLine] ?? "", lines[line - firstLine + 1]),
  );
  // Where `$` marks the user's commands, `#` often marks root's.
  const hasBothPrompts = lines.some(hasPrompt) && promptedCommands.some((command) => startsWithProgram(command.text));
  const hasOnlyPath = plain.commands.length === 0 && promptedCommands.some((command) => /^\.?\//.test(command.text));

  const isPlausible =
    hasContinuedComment || hasBothPrompts || (isShell && hasOnlyPath) || hasOnlyHashedCommands(lines, isShell);
  return { content, promptedCommands, isPlausible };
}

function withDollarPrompt(line: string, nextLine: string | undefined): string {
  return line.replace(continuesWithoutHash(line, nextLine) ? HASH_BEFORE_COMMAND : HASH_BEFORE_TEXT, "$ ");
}

/** Recognizes `# mv a b && \` above a line that is no comment. Bash would run only the second half of that command. */
function continuesWithoutHash(line: string, nextLine = ""): boolean {
  const isContinued = OPEN_END.test(line) || (line.trimEnd().endsWith("|") && startsWithProgram(line));
  return isContinued && HASH_BEFORE_COMMAND.test(line) && /^\s*[^\s#]/.test(nextLine);
}

function hasOnlyHashedCommands(lines: readonly string[], isShell: boolean): boolean {
  const isCommand = (line: string): boolean =>
    startsWithProgram(line) || isBareCommand(line) || (isShell && /^[a-z./]/.test(line) && !looksLikeOutput(line));

  const commands = lines.filter(isCommand);
  return commands.length > 0 && commands.every((line) => line.startsWith("# "));
}
