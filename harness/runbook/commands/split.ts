/** Separates a code block's commands from prompts, comments and sample output. */
import { forEachChild, parse, type ParsedScript, type SyntaxNode } from "unbash";
import {
  hasPrompt,
  isBareCommand,
  isTableHeader,
  looksLikeOutput,
  promptOf,
  startsWithProgram,
  withPlainSpaces,
} from "./lines.ts";

/** One complete shell command, possibly spanning several lines. */
export interface Command {
  readonly line: number;
  readonly text: string;
  /** The host name in the command's shell prompt, if any. */
  readonly host: string | null;
  /** The comment lines directly above the command. */
  readonly comment: string;
}

/** The commands of a code block, and its lines that look like their output. */
export interface BlockContent {
  readonly commands: readonly Command[];
  readonly output: readonly Command[];
  /** The lines between the commands that have only a comment. */
  readonly comments: readonly Command[];
}

/** Matches the placeholders `<name>` in any script, `<<NAME>>` and `{{ name }}`. */
export const PLACEHOLDER: RegExp =
  /<<[\w-]+>>|(?<!<)<[A-Za-z/](?:[\w ./:@'-]*[\w/])?>|(?<!<)<(?=[^<>\n]*[^ -~\t\n])[^\s<>][^<>\n#]*>|\{\{ ?(?!end|else)[A-Za-z][\w-]* ?\}\}/g;

/** Unlike `trim`, these leave a no-break space, which bash takes as part of a word. */
const LEADING_BLANKS = /^[ \t]+/;
const TRAILING_BLANKS = /(?<![ \t\n])[ \t\n]+$/;

/**
 * Extracts the commands from a code block, in order.
 * @param isShell whether the fence names a shell. If not, a block that begins with sample output has no commands.
 * @param withPrompt rewrites a line on which a command may start, so that `promptOf` knows its prompt.
 */
export function commandsOf(
  block: string,
  firstLine: number,
  isShell: boolean,
  withPrompt: (line: string, nextLine: string | undefined) => string = (line) => line,
): BlockContent {
  const writtenLines = block.split("\n");
  // A line is classified by how it looks, and runs as it is written.
  const lines = writtenLines.map((line, index) => withPrompt(withPlainSpaces(line), writtenLines[index + 1]));
  // A prompt inside a here-document does not count.
  const firstPromptIndex = lines.findIndex((line) => hasPrompt(line) || line.includes("<<"));
  const usesPrompts = hasPrompt(lines[firstPromptIndex] ?? "");
  const mayBeOnlyOutput = !isShell && !lines.some(isCertainlyCommand);

  const commands: Command[] = [];
  const output: Command[] = [];
  const comments: Command[] = [];
  let comment = "";
  let isInTable = false;

  for (let index = 0; index < lines.length; index++) {
    const text = lines[index] ?? "";
    const line = firstLine + index;
    isInTable = isTableHeader(text) || (isInTable && continuesTable(text));

    if (/^\s*(?:#|$)/.test(text)) {
      comment += text.replace(/^\s*#*/, "");
      if (text.trim() !== "") comments.push({ line, text: text.trim(), host: null, comment: "" });
      continue;
    }

    const followsPrompt = usesPrompts && index > firstPromptIndex;
    const mayBeOutput = followsPrompt || isInTable || looksLikeOutput(text);
    if (mayBeOutput && !isCommandAmongOutput(text, commands.at(-1))) {
      if (mayBeOnlyOutput && commands.length === 0) break;
      output.push({ line, text: text.trim(), host: null, comment: "" });
      continue;
    }

    const firstText = withPrompt(writtenLines[index] ?? "", writtenLines[index + 1]);
    const commandLines = linesOfFirstCommand([firstText, ...writtenLines.slice(index + 1)], usesPrompts);
    const host = promptOf(text)?.host ?? null;
    commands.push({ line, text: commandLines.join("\n").replace(TRAILING_BLANKS, ""), host, comment: comment.trim() });
    comment = "";
    index += commandLines.length - 1;
  }
  return { commands, output, comments };
}

function isCertainlyCommand(line: string): boolean {
  return hasPrompt(line) || isBareCommand(line);
}

/** The output of `--help` has indented lines that begin with the program, such as `etcdctl get <key>`. */
function isCommandAmongOutput(line: string, previous: Command | undefined): boolean {
  const mayBeUsage = /^\s/.test(line) && / (?:--help|-h|help)$/.test(previous?.text ?? "");
  return mayBeUsage ? hasPrompt(line) : isCertainlyCommand(line);
}

function continuesTable(line: string): boolean {
  return line.trim() !== "" && !startsWithProgram(line);
}

/** Takes lines until the command is complete, and removes their prompts. */
function linesOfFirstCommand([first = "", ...following]: readonly string[], usesPrompts: boolean): readonly string[] {
  const lines = [first.slice(promptOf(first)?.length).replace(LEADING_BLANKS, "")];

  for (const line of following) {
    // Join a line of flags to its command even if the backslash is missing. The step then fails as it would if pasted.
    const isFlags = /^\s*--[a-z]\S*(?: \S+)*\s*$/.test(line);
    if (!isFlags && !isUnfinished(lines.join("\n"))) break;
    lines.push(usesPrompts ? line.replace(/^> /, "") : line);
  }
  return lines;
}

/** Whether the command continues on the next line, e.g. after a backslash, an open quote or a here-document. */
export function isUnfinished(text: string): boolean {
  if (/\\\s*$/.test(text)) return true;
  return syntaxNodes(text).some((node) =>
    node.type === "Script"
      ? /^(?:expected (?:'|command)|unterminated)/.test(node.errors?.[0]?.message ?? "")
      : node.type === "HereDoc" && node.closing === undefined,
  );
}

/** Parses a command. A placeholder counts as a word. */
export function parseCommand(text: string): ParsedScript {
  return parse(text.replaceAll(PLACEHOLDER, (name) => "…".repeat(name.length)));
}

/** Every node of the command's syntax tree, parents first. */
export function syntaxNodes(text: string): readonly SyntaxNode[] {
  const nodes: SyntaxNode[] = [];
  const visit = (node: SyntaxNode): void => {
    nodes.push(node);
    forEachChild(node, visit);
  };
  visit(parseCommand(text));
  return nodes;
}

export function lineAt(text: string, offset: number): number {
  return text.slice(0, offset).split("\n").length;
}
