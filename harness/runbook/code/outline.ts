/** Lists the commands of a script or a playbook, as far as its text shows them. */
import { parse, type SyntaxNode } from "unbash";
import { isMap, isNode, isScalar, isSeq, type Document, type Node } from "yaml";
import { tryOr } from "../../core/index.ts";
import { callsIn, commandLinesOf } from "../commands/list-calls.ts";
import { withoutMessages } from "../commands/messages.ts";
import { lineAt, syntaxNodes, type Command } from "../commands/split.ts";
import type { Block } from "../markdown/blocks.ts";
import type { Code } from "./code.ts";
import { maskTemplates } from "./jinja.ts";
import { parsePlaybook } from "./playbook-syntax.ts";

/** Whole lines of a file. */
export interface Lines {
  readonly line: number;
  readonly lastLine: number;
  readonly text: string;
}

export function linesOf(text: string, { end, pos }: Pick<SyntaxNode, "end" | "pos">): Lines {
  const line = lineAt(text, pos);
  const lastLine = text.slice(0, end).trimEnd().split("\n").length;
  const lines = text.split("\n", lastLine).slice(line - 1);

  return { line, lastLine, text: lines.join("\n").trim() };
}

/** A script's lines that have commands. A command that continues over several lines is one item. */
export function scriptLines(text: string): readonly Lines[] {
  const items: Lines[] = [];
  for (const node of syntaxNodes(text).filter(({ type }) => type === "Command")) {
    const item = linesOf(text, node);
    if (item.line > (items.at(-1)?.lastLine ?? 0)) items.push(item);
  }
  return items;
}

/** The program in the line `#!`, with its options. */
export function interpreterOf({ text }: Code): { readonly program: string; readonly options: readonly string[] } {
  const commandLine = /^#! *(?:\S*\/env +(?:-S +)?)?(.+)/.exec(text)?.[1] ?? "bash";
  const [program = "", ...options] = commandLine.trim().split(/ +/);
  return { program, options };
}

export function isShellScript(code: Code): boolean {
  return code.form === "script" && /\b(?:ba|da)?sh$/.test(interpreterOf(code).program);
}

/** The commands of a shell script's top level. */
export function topLevelOf(code: Code): ReturnType<typeof parse>["commands"] {
  return isShellScript(code) ? parse(code.text).commands : [];
}

const TASK_LISTS = new Set(["pre_tasks", "tasks", "post_tasks", "roles", "block", "rescue", "always", "handlers"]);
/** With these keywords, a task may not run, or may fail. */
const CONDITIONS = ["when", "ignore_errors", "rescue"];
const TASK_KEYWORDS = new Set([
  "name",
  "when",
  "tags",
  "vars",
  "args",
  "register",
  "environment",
  "notify",
  "listen",
  "until",
  "retries",
  "delay",
  "timeout",
  "async",
  "poll",
  "throttle",
  "diff",
  "connection",
  "collections",
]);
const TASK_KEYWORD_PREFIXES = [
  "become",
  "with_",
  "loop",
  "ignore_",
  "delegate_",
  "changed_",
  "failed_",
  "run_once",
  "no_log",
  "check_mode",
  "any_errors",
  "remote_user",
];

/** A task's module is its one key that is no keyword of Ansible. */
function isModule(key: string): boolean {
  if (key.includes(".")) return true;
  return !TASK_KEYWORDS.has(key) && !TASK_KEYWORD_PREFIXES.some((prefix) => key.startsWith(prefix));
}

function moduleOf(action: string): string {
  return action.replace(/^ansible\.(?:builtin|legacy)\./, "");
}

/** An item of one of a playbook's lists. */
export interface OutlineItem {
  readonly kind: "play" | "role" | "block" | "task" | "handler";
  readonly line: number;
  /** Without the lists of further items. */
  readonly fields: Readonly<Record<string, unknown>>;
  /** Empty unless it is a task or a handler. */
  readonly module: string;
  /** The module's arguments, as text. The free form is `cmd`. */
  readonly args: Readonly<Record<string, string>>;
  /** The hosts of its play, or the one to which it is delegated. */
  readonly hosts: string | undefined;
  /** Where the script of a `shell` task begins, if it is a block that keeps its lines. */
  readonly scriptLine: number | undefined;
  /** Whether it runs, and must succeed, whenever its file does. */
  readonly isCertain: boolean;
}

/** The items of a file of plays or tasks, parents first. @throws DrillError `usage` if the file is malformed. */
export function itemsOf(file: string, source: string): readonly OutlineItem[] {
  const { document, text } = parsePlaybook(file, source);

  const itemsIn = (
    list: unknown,
    listKey: string,
    parent: Pick<OutlineItem, "hosts" | "isCertain">,
  ): readonly OutlineItem[] =>
    (isSeq(list) ? list.items.filter((node) => isNode(node)) : []).flatMap((node) => {
      const value = valueOf(node, document);
      const allFields = typeof value === "string" ? { role: value } : fieldsOf(value);
      const isCertain = parent.isCertain && !CONDITIONS.some((key) => key in allFields);
      const hosts = hostsOf(allFields) ?? parent.hosts;
      const location = { line: lineAt(text, node.range?.[0] ?? 0), scriptLine: scriptLineOf(node, text), hosts };
      const item = { ...readItem(allFields, listKey), ...location, isCertain };
      if (!isMap(node)) return item;

      const listKeys = Object.keys(allFields).filter((key) => TASK_LISTS.has(key));
      const children = listKeys.flatMap((key) =>
        itemsIn(node.get(key), key, { hosts, isCertain: isCertain && key !== "handlers" }),
      );
      return [item, ...children];
    });

  return itemsIn(document.contents, "tasks", { hosts: undefined, isCertain: true });
}

function hostsOf(fields: OutlineItem["fields"]): string | undefined {
  if (fields["connection"] === "local") return "localhost";

  const hosts = fields["delegate_to"] ?? fields["hosts"];
  return hosts === undefined ? undefined : textOf(hosts);
}

function scriptLineOf(task: Node, text: string): number | undefined {
  const pairs = isMap(task) ? task.items : [];
  const args = pairs.find(({ key }) => isScalar(key) && moduleOf(String(key.value)) === "shell")?.value;
  const script = isMap(args) ? args.get("cmd", true) : args;

  return isScalar(script) && script.type === "BLOCK_LITERAL" ? lineAt(text, script.range?.[0] ?? 0) + 1 : undefined;
}

/** Undefined if an alias has no anchor, or lies inside it. Ansible refuses both. */
function valueOf(node: Pick<Node, "toJS">, document: Document): unknown {
  return tryOr((): unknown => JSON.parse(JSON.stringify(node.toJS(document))), undefined);
}

function readItem(
  allFields: OutlineItem["fields"],
  listKey: string,
): Pick<OutlineItem, "args" | "fields" | "kind" | "module"> {
  const fields = Object.fromEntries(Object.entries(allFields).filter(([key]) => !TASK_LISTS.has(key)));
  const withoutModule = { fields, module: "", args: {} };

  if (listKey === "roles") return { ...withoutModule, kind: "role" };
  if ("hosts" in fields) return { ...withoutModule, kind: "play" };
  if (Object.keys(allFields).some((key) => TASK_LISTS.has(key))) return { ...withoutModule, kind: "block" };

  const action = Object.keys(fields).find(isModule) ?? "";
  const kind = listKey === "handlers" ? "handler" : "task";
  return { kind, fields, module: moduleOf(action), args: argumentsOf(fields[action]) };
}

function argumentsOf(value: unknown): OutlineItem["args"] {
  if (typeof value !== "string") {
    return Object.fromEntries(Object.entries(fieldsOf(value)).map(([key, field]) => [key, textOf(field)]));
  }

  const pairs = value.matchAll(/\b(\w+)=((?:\{\{.*?\}\}|\S)*)/g).map(([, key = "", text = ""]) => [key, text] as const);
  return { ...Object.fromEntries(pairs), cmd: value };
}

/** The fields of a map. None for another value. */
export function fieldsOf(value: unknown): Readonly<Record<string, unknown>> {
  const isRecord = typeof value === "object" && value !== null && !Array.isArray(value);
  return isRecord ? (value as Record<string, unknown>) : {};
}

function commandOfItem({
  args: { cmd = "" },
  fields,
  kind,
  line,
  scriptLine,
}: OutlineItem): readonly Omit<Lines, "lastLine">[] {
  const action = Object.keys(fields).find(isModule);
  if (action === undefined || (kind !== "task" && kind !== "role")) return [];

  const until = fields["until"] === undefined ? "" : ` # until ${textOf(fields["until"])}`;

  // A statement of Jinja may join lines.
  if (scriptLine === undefined || cmd.includes("{%")) {
    return [{ line, text: commandOfTask(action, fields[action]) + until }];
  }

  const calls = callsIn({ text: maskTemplates(cmd), line: scriptLine });
  const commands = commandLinesOf({ text: cmd, line: scriptLine }, calls);
  return commands.map((command) =>
    command === commands.at(-1) ? { ...command, text: command.text + until } : command,
  );
}

export function textOf(value: unknown): string {
  return typeof value === "string" ? value : JSON.stringify(value ?? null);
}

/** A task as one line: the command of `command` and `shell`, or else the module with its arguments. */
export function commandOfTask(action: string, args: unknown): string {
  const fields = typeof args === "string" ? { cmd: args } : args;
  const words = Object.entries(fields ?? {}).map(([key, value]) => {
    const isCommand = key === "cmd" || key === "_raw_params";
    return isCommand ? textOf(value) : `${key}=${textOf(value)}`;
  });

  const module = moduleOf(action);
  if (module !== "command" && module !== "shell") words.unshift(module);
  return words.join(" ").replaceAll(/\s+/g, " ").trim();
}

function commandsOf(code: Code): readonly Omit<Lines, "lastLine">[] {
  if (code.form === "playbook") return itemsOf(code.file, code.text).flatMap(commandOfItem);
  return isShellScript(code) ? commandLinesOf({ text: code.text, line: 1 }) : [];
}

/** The commands that the text shows, as one block for `read`. A function shows none. */
export function blockOf(code: Code): Block {
  const comment = code.form === "playbook" ? "on each host" : "";
  const commands = commandsOf(code).map(({ line, text }) => ({ line, text, comment, host: null }));
  return {
    kind: "code",
    line: 1,
    text: code.text,
    commands,
    output: [],
    comments: [],
    headings: [],
    items: [],
    tab: null,
  };
}

/** The commands, without what they only print. */
export function actingCommandsOf(code: Code): readonly Command[] {
  const acting = code.form === "script" ? { ...code, text: withoutMessages(code.text) } : code;
  return blockOf(acting).commands.filter(({ text }) => !/^(?:debug|fail) /.test(text));
}
