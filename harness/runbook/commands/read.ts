/** Extracts a runbook's calls to programs such as etcdctl. Unparsable commands are reported, never dropped. */
import { posix } from "node:path";
import { forEachChild, parse, type Command, type SyntaxNode } from "unbash";
import { redact, wrapperLengthOf } from "../../core/index.ts";
import type { RunbookCommand, StepEntry } from "../../ledger/index.ts";
import type { CliSyntax } from "../../sandbox/store/index.ts";
import { lineAt } from "./split.ts";
import { ELLIPSIS, readWord, type ParsedWord } from "./word.ts";

/** The ledger's copy of a command is truncated to this length. */
const MAX_COMMAND_LENGTH = 200;

/** Programs that run their arguments as another command. That inner command is not checked. */
const COMMAND_RUNNERS: ReadonlySet<string> = new Set(
  "bash sh dash eval su runuser ssh docker podman nerdctl crictl ctr kubectl nsenter unshare chroot find parallel watch trap systemd-run".split(
    " ",
  ),
);

type Step = Required<Pick<StepEntry, "command" | "id" | "line">>;

/** Finds the runbook's calls to the programs that `syntax` describes, in document order. */
export function readRunbookCommands(
  { steps }: { readonly steps: readonly Step[] },
  syntax: CliSyntax,
): readonly RunbookCommand[] {
  const onceForAllMachines = new Map(steps.map((step) => [`${step.line} ${step.command}`, step]));
  return [...onceForAllMachines.values()].flatMap((step) => readCommands({ ...step, text: step.command }, syntax));
}

/** Finds one step's calls to the programs that `syntax` describes. */
export function readCommands(
  step: Pick<Step, "id" | "line"> & { readonly text: string },
  syntax: CliSyntax,
): readonly RunbookCommand[] {
  const commands: RunbookCommand[] = [];
  const addCommand = (
    pos: number,
    text: string,
    args: Pick<RunbookCommand, "program" | "words" | "parseError">,
  ): void => {
    const line = step.line + lineAt(step.text, pos) - 1;
    commands.push({ step: step.id, line, text: truncateCommand(text), ...args });
  };

  const visit = (node: SyntaxNode, source: string, outerPos: number | null): void => {
    const pos = outerPos ?? node.pos;
    if (node.type === "Script") {
      const [error] = node.errors ?? [];
      if (error !== undefined) {
        addCommand(
          outerPos ?? error.pos,
          source.slice(error.pos),
          unparsableCommand(`the shell syntax is invalid: ${error.message}`),
        );
      }

      // Inside backticks, positions are relative to the enclosed text.
      const innerSource = node.source;
      forEachChild(node, (child) => visit(child, innerSource ?? source, innerSource === undefined ? outerPos : pos));
      return;
    }

    if (node.type === "Command") {
      const parsedCommand = readCommand(node, syntax);
      if (parsedCommand !== null) addCommand(pos, source.slice(node.pos, node.end), parsedCommand);
    }
    forEachChild(node, (child) => visit(child, source, outerPos));
  };

  visit(parse(step.text), step.text, null);
  return commands;
}

type ParsedCommand = Pick<RunbookCommand, "program" | "words" | "parseError">;

/** The program and its arguments, without wrappers such as `sudo`. */
export function unwrappedWordsOf(command: Command): readonly ParsedWord[] {
  const words = [command.name, ...command.args].flatMap((word): readonly ParsedWord[] => {
    if (word === undefined) return [];
    return [word.type === "Word" ? readWord(word) : { text: word.text, maySplit: false }];
  });
  return withoutWrappers(words);
}

/** Returns null if the command calls none of `programs`. */
function readCommand(command: Command, { programs }: CliSyntax): ParsedCommand | null {
  const [head, ...args] = unwrappedWordsOf(command);
  if (head === undefined) return null;

  const program = posix.basename(head.text);
  if (args[0]?.text === "help") return null;
  if (args.some(({ text }) => text.includes("\0")) && Object.hasOwn(programs, program)) {
    return unparsableCommand("an argument has a NUL character");
  }
  if (Object.hasOwn(programs, program)) {
    return { program, words: args.map(({ text }) => text), parseError: wordSplittingNote(args) };
  }

  if (program.includes(ELLIPSIS)) return unparsableCommand("the program's name is only known at run time");
  if (!COMMAND_RUNNERS.has(program)) return null;

  const mentionedProgram = Object.keys(programs).find((name) => args.some(({ text }) => mentionsProgram(text, name)));
  return mentionedProgram === undefined ? null : unparsableCommand(`${mentionedProgram} is run through ${program}`);
}

function wordSplittingNote(words: readonly ParsedWord[]): string | null {
  const unquotedWords = words.filter(({ maySplit }) => maySplit).map(({ text }) => text);
  return unquotedWords.length === 0 ? null : `unquoted values may expand to flags (${unquotedWords.join(" ")})`;
}

function unparsableCommand(reason: string): ParsedCommand {
  return { program: null, words: [], parseError: reason };
}

function mentionsProgram(text: string, program: string): boolean {
  return new RegExp(`(?<![\\w./-])(?:[\\w./-]*/)?${RegExp.escape(program)}(?![\\w./-])`).test(text);
}

function truncateCommand(text: string): string {
  const line = redact(text).replaceAll(/\s+/g, " ").trim();
  return line.length > MAX_COMMAND_LENGTH ? `${line.slice(0, MAX_COMMAND_LENGTH - 1)}${ELLIPSIS}` : line;
}

/** Strips wrappers such as `sudo`, leaving the actual program and its arguments. */
function withoutWrappers(words: readonly ParsedWord[]): readonly ParsedWord[] {
  const length = wrapperLengthOf(words.map(({ text }) => text));
  return length === 0 ? words : withoutWrappers(words.slice(length));
}
