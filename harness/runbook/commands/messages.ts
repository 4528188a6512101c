/** Blanks a script's help texts, log lines and prompts, so that they are not mistaken for what the script does. */
import { forEachChild, type Command, type SyntaxNode } from "unbash";
import { functionsIn, isBuiltin } from "./flow.ts";
import { unwrappedWordsOf } from "./read.ts";
import { parseCommand, syntaxNodes } from "./split.ts";

/** Something else takes the output of the commands in these. */
const CAPTURING_TYPES = new Set(["Pipeline", "Redirected", "CommandExpansion", "ProcessSubstitution"]);
/** What a function that only logs may call. */
const LOGGING_PROGRAMS = new Set(["date", "tee", "logger", "tput", "basename"]);

/** Blanks help texts, log lines and prompts. Lines and columns stay. */
export function withoutMessages(script: string): string {
  let result = script;

  for (const { end, pos } of messagesIn(parseCommand(script), script)) {
    result = result.slice(0, pos) + script.slice(pos, end).replaceAll(/\w/g, "x") + result.slice(end);
  }
  return result;
}

/** The words and here-documents that a script only prints. @param tree the parsed script. */
export function messagesIn(tree: SyntaxNode, script: string): readonly SyntaxNode[] {
  const printers = new Set(["echo", "printf", "read", ...loggersOf(script)]);
  const messages: SyntaxNode[] = [];

  const visit = (node: SyntaxNode): void => {
    if (CAPTURING_TYPES.has(node.type)) return;

    if (node.type === "Command") messages.push(...messagesOf(node, printers));
    if (node.type === "Default" && node.operator.endsWith("?")) messages.push(node.operand);
    forEachChild(node, visit);
  };
  visit(tree);

  const runsCommand = ({ end, pos }: SyntaxNode): boolean => /\$\(|`/.test(script.slice(pos, end));
  return messages.filter((message) => !runsCommand(message));
}

/** The functions that print their arguments, and do not run them. */
function loggersOf(script: string): readonly string[] {
  const loggers = [...functionsIn(script)].filter(([, { end, pos }]) => {
    const body = script.slice(pos, end);
    const commands = syntaxNodes(body).filter((node) => node.type === "Command");
    const programs = commands.flatMap((command) => unwrappedWordsOf(command)[0]?.text ?? []);

    const prints = programs.includes("echo") || programs.includes("printf");
    return prints && programs.every((name) => name !== "eval" && (isBuiltin(name) || LOGGING_PROGRAMS.has(name)));
  });
  return loggers.map(([name]) => name);
}

function messagesOf({ args, name, redirects }: Command, printers: ReadonlySet<string>): readonly SyntaxNode[] {
  const usesFile = redirects.some((redirect) => redirect.type === "Redirect" && redirect.operator !== ">&");
  if (usesFile || name === undefined) return [];

  if (name.value === "cat") return redirects.flatMap((redirect) => (redirect.type === "HereDoc" ? redirect.body : []));
  return printers.has(name.value) ? args : [];
}
