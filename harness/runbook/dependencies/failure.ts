/** Works out which commands a failed step has run, including those in the scripts and functions that it has called. */
import { posix } from "node:path";
import { unique } from "../../core/index.ts";
import { functionsIn } from "../commands/flow.ts";
import { assignmentsOf, callsIn, programOf, type ProgramCall } from "../commands/list-calls.ts";
import type { Snippet } from "../commands/snippet.ts";
import type { ExecutedCommand } from "./dependency.ts";
import { setsPath } from "./providers.ts";
import type { Failure } from "./suspects.ts";

/** A step that has exited with an error. */
interface FailedCommand extends Required<ExecutedCommand> {
  /** For a line of a script: the whole script, since a line such as `elif tool; then` cannot be parsed by itself. */
  readonly script?: { readonly text: string; readonly line: number } | undefined;
}

interface FailureContext {
  readonly snippets: readonly Snippet[];
  /** The names of the site's stubs. */
  readonly stubs: readonly string[];
  /** The variables that every shell begins with. */
  readonly variables: Readonly<Record<string, string>>;
  /** The texts of the shell scripts that the machines have at a path. */
  readonly readScripts: (path: string) => readonly string[];
}

const MAX_NESTING = 4;
const LITERAL_ASSIGNMENT = /^\w+=(["']?)([\w./:@+-]+)\1$/;
const VARIABLE = /\$(?:\{(\w+)\}|(\w+))/g;

export function failureOf(command: FailedCommand, context: FailureContext): Failure {
  const scope = scopeOf([...context.snippets.map(({ text }) => text), command.script?.text ?? command.text], context);
  const calls = ownCallsOf(command, scope);
  const nestedCalls = calls.flatMap((call) => nestedCallsOf(call, scope, 0));

  const isUnseenSource = (call: ProgramCall): boolean => isSource(call) && sourcedBy(call, context).length === 0;
  const mayHaveOtherCommands =
    context.snippets.some(({ isOpaque }) => isOpaque === true) ||
    scope.calls.some((call) => setsPath(call) || isUnseenSource(call) || programOf(call) === "alias");

  const { exitCode } = command;
  return { calls, nestedCalls, surroundingCalls: scope.calls, exitCode, stubs: context.stubs, mayHaveOtherCommands };
}

/** Lists the calls of these commands, and of the scripts and functions that they call. */
export function allCallsOf(texts: readonly string[], context: FailureContext): readonly ProgramCall[] {
  const scope = scopeOf(texts, context);
  const calls = texts.flatMap((text) => parseIn(scope, text));
  return [...calls, ...calls.flatMap((call) => nestedCallsOf(call, scope, 0))];
}

/** What the shell code around a command defines. */
interface Scope extends FailureContext {
  readonly calls: readonly ProgramCall[];
  /** The text of each function's body. */
  readonly functions: ReadonlyMap<string, string>;
  /** The variables that have one literal value wherever they are set. */
  readonly constants: ReadonlyMap<string, string>;
}

function scopeOf(texts: readonly string[], context: FailureContext): Scope {
  const parse = (text: string): readonly ProgramCall[] => callsIn({ text, line: 1 });
  const ownCalls = unique(texts).flatMap(parse);
  const sourcedTexts = unique(ownCalls.flatMap((call) => sourcedBy(call, context)));

  const calls = [...ownCalls, ...sourcedTexts.flatMap(parse)];
  const functions = unique([...texts, ...sourcedTexts]).flatMap((text) =>
    [...functionsIn(text)].map(([name, { end, pos }]) => [name, text.slice(pos, end)] as const),
  );

  return { ...context, calls, functions: new Map(functions), constants: constantsOf(calls, context.variables) };
}

function constantsOf(calls: readonly ProgramCall[], variables: FailureContext["variables"]): Scope["constants"] {
  const assignments = [
    ...Object.entries(variables).map(([name, value]) => `${name}=${value}`),
    ...calls.flatMap(assignmentsOf),
    // These get their values only at run time.
    ...calls.flatMap(({ node, words: [program, ...args] }) => {
      if (node.type === "For") return `${node.name.value}=`;
      return program === "read" ? args.map((name) => `${name}=`) : [];
    }),
  ];

  const constants = new Map<string, string>();
  for (const [name, texts] of Map.groupBy(assignments, (text) => text.replace(/\W[^]*/, ""))) {
    const [value, ...otherValues] = unique(texts.map((text) => LITERAL_ASSIGNMENT.exec(text)?.[2]));
    if (value !== undefined && otherValues.length === 0) constants.set(name, value);
  }
  return constants;
}

/** Leaves out the calls of stubs, which cannot fail. */
function parseIn({ constants, functions, stubs }: Scope, code: string): readonly ProgramCall[] {
  const text = code.replaceAll(VARIABLE, (use, braced?: string, bare?: string) => {
    return constants.get(braced ?? bare ?? "") ?? use;
  });

  const calls = callsIn({ text, line: 1 }).filter(({ words: [program = ""] }) => !stubs.includes(program));
  return calls.map((call) => {
    // Another shell, such as that of `ssh`, does not have the functions.
    const isFunction = call.isFunction || (call.host === undefined && functions.has(call.words[0] ?? ""));
    return { ...call, isFunction };
  });
}

function ownCallsOf({ script, text }: FailedCommand, scope: Scope): readonly ProgramCall[] {
  if (script === undefined) return parseIn(scope, text).filter(({ isReached }) => isReached);

  const endLine = script.line + text.split("\n").length;
  const calls = parseIn(scope, script.text).filter(({ line }) => script.line <= line && line < endLine);

  // The body of a function is listed once for each kind of caller.
  return calls.filter((call) => call === calls.find((other) => other.text === call.text && other.line === call.line));
}

function nestedCallsOf(call: ProgramCall, scope: Scope, depth: number): readonly ProgramCall[] {
  if (depth === MAX_NESTING) return [];

  const body = call.isFunction ? scope.functions.get(call.words[0] ?? "") : undefined;
  const path = scriptPathOf(call);
  const scripts = path === undefined ? [] : scope.readScripts(path);

  return (body === undefined ? scripts : [body]).flatMap((text) => {
    const innerScope = body !== undefined || isSource(call) ? scope : scopeOf([text], scope);
    const calls = parseIn(innerScope, text)
      .filter(({ isReached }) => isReached)
      .map((inner) => ({ ...inner, host: inner.host ?? call.host }));

    return [...calls, ...calls.flatMap((inner) => nestedCallsOf(inner, innerScope, depth + 1))];
  });
}

function sourcedBy(call: ProgramCall, { readScripts }: FailureContext): readonly string[] {
  return isSource(call) ? readScripts(call.words[1] ?? "") : [];
}

function isSource({ words: [program] }: ProgramCall): boolean {
  return program === "source" || program === ".";
}

/** The file of `bash FILE`, `source FILE` or `./FILE`, or the file that a shell reads from its input. */
function scriptPathOf(call: ProgramCall): string | undefined {
  const [program = "", ...args] = call.words;
  if (call.hasInnerCalls === true && programOf(call) !== "ssh") return undefined;

  const input = inputFileOf(call);
  if (programOf(call) === "ssh") return input;
  if (isSource(call) || ["sh", "bash"].includes(posix.basename(program))) {
    return args.find((word) => !word.startsWith("-")) ?? input;
  }
  return program === "" ? undefined : program;
}

function inputFileOf({ node }: ProgramCall): string | undefined {
  const redirects = node.type === "Command" ? node.redirects : [];
  const input = redirects.find((redirect) => redirect.type === "Redirect" && redirect.operator === "<");
  return input?.type === "Redirect" ? input.target?.value : undefined;
}
