/** Makes a shell report each command before it runs, and reads those reports. */
import { readFileSync } from "node:fs";
import { forEachChild, parse, type SyntaxNode } from "unbash";
import { shellQuote } from "../../../core/index.ts";
import type { Code } from "../../code/code.ts";
import { interpreterOf, linesOf, type Lines } from "../../code/outline.ts";

/** What a shell reports before a command. */
export interface Trace {
  readonly lastExitCode: number;
  /** The file's path on the machine. */
  readonly source: string;
  readonly line: number;
  /** The lines of the call stack, the innermost first. */
  readonly callers: readonly number[];
  readonly functionName: string;
  readonly subshellDepth: number;
  readonly readsTerminal: boolean;
  readonly command: string;
  readonly pid: number;
  /** The process of the trace before. For a subshell's first trace, that is its parent. 0 at first. */
  readonly previousPid: number;
  /** `$!`, or 0. */
  readonly lastJobPid: number;
  readonly waitsAtGate: boolean;
}

/** After so many commands on one line, the shell no longer waits there. The gate would slow a long loop down. */
const MAX_WAITS = 300;

export function parseTrace(text: string): Trace {
  const [exitCode, source = "", stack = "", functionName = "", depth, isTerminal, ...rest] = text.split("\t");
  const [numbers = "", command = ""] = rest;
  const [pid = 0, previousPid = 0, lastJobPid = 0, turns = 0] = numbers.split(" ").map(Number);
  const [line = 1, ...callers] = stack.split(" ").slice(0, -1).map(Number);

  return {
    lastExitCode: Number(exitCode),
    source,
    line,
    callers,
    functionName,
    subshellDepth: Number(depth),
    readsTerminal: isTerminal === "1",
    command: command.replaceAll("\r", "\n"),
    pid,
    previousPid,
    lastJobPid,
    waitsAtGate: turns <= MAX_WAITS,
  };
}

export function isForSh(code: Code): boolean {
  return /\b(?:da)?sh$/.test(interpreterOf(code).program);
}

/** The file for `BASH_ENV` that traces the script. @param wait the command of gate.ts. */
export function bashTracer({ text }: Code, wait: string): string {
  // Functions inherit the DEBUG trap only together with a RETURN trap, which would change what the script does.
  const inherit = /\btrap .* RETURN\b/.test(text) ? "" : "set -T; ";
  const body = readAsOneLine(new URL("trace-bash.sh", import.meta.url), wait);

  return `${inherit}unset BASH_ENV; trap ${shellQuote(body)} DEBUG`;
}

/** The text for sh, with a call before each statement. Line numbers and `$?` stay the same. */
export function tracedText({ text }: Code, wait: string): string {
  let traced = text;

  // From the end, so that the earlier positions stay valid.
  for (const statement of statementsOf(text).toReversed()) {
    const [firstLine = ""] = text.slice(statement.pos, statement.end).split("\n");
    const call = `__drillbook ${linesOf(text, statement).line} ${shellQuote(firstLine)} && :; `;
    traced = traced.slice(0, statement.pos) + call + traced.slice(statement.pos);
  }

  return `${readAsOneLine(new URL("trace-sh.sh", import.meta.url), wait)} ${traced}`;
}

/** The statements that end in `&`, the outer ones first. */
export function backgroundStatementsOf(text: string): readonly Lines[] {
  return statementsOf(text)
    .filter((statement) => statement.type === "Statement" && statement.background === true)
    .map((statement) => linesOf(text, statement));
}

function statementsOf(text: string): readonly SyntaxNode[] {
  const tree = parse(text);
  if (tree.errors?.length) return [];

  const statements: SyntaxNode[] = [];
  const visit = (node: SyntaxNode): void => {
    if (node.type === "Statement" && node.command.type !== "Function") statements.push(node);
    if (node.type !== "Command" && node.type !== "Word") forEachChild(node, visit);
  };

  visit(tree);
  return statements;
}

function readAsOneLine(file: URL, wait: string): string {
  const text = readFileSync(file, "utf8").replaceAll("\\\n", "");
  const lines = text.split("\n").map((line) => line.trim());
  const joined = lines.filter((line) => line !== "" && !line.startsWith("#")).join(" ");

  // In a replacement string, `$$` would become `$`.
  return joined.replace("$MAX_WAITS", String(MAX_WAITS)).replace("WAIT_AT_GATE", () => `${wait} :`);
}
