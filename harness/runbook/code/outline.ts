/** Lists the commands of a script or a playbook, as far as its text shows them. */
import { parse, type SyntaxNode } from "unbash";
import { isMap, isSeq, parseDocument, type YAMLMap } from "yaml";
import { syntaxNodes } from "../commands/split.ts";
import type { Passage } from "../passages.ts";
import type { Code } from "./code.ts";

/** Whole lines of a file. */
export interface Lines {
  readonly line: number;
  readonly lastLine: number;
  readonly text: string;
}

export function linesOf(text: string, { end, pos }: Pick<SyntaxNode, "end" | "pos">): Lines {
  const line = text.slice(0, pos).split("\n").length;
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

/** The commands of a shell script's top level. */
export function topLevelOf(code: Code): ReturnType<typeof parse>["commands"] {
  const isShellScript = code.form === "script" && /\b(?:ba|da)?sh$/.test(interpreterOf(code).program);
  return isShellScript ? parse(code.text).commands : [];
}

const TASK_LISTS = new Set(["pre_tasks", "tasks", "post_tasks", "roles", "block", "rescue", "always"]);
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

/** The tasks in a list of plays or tasks, each as a command. */
function tasksIn(list: unknown, text: string): readonly Lines[] {
  return mapsIn(list).flatMap((item) => {
    const fields = item.toJSON() as Record<string, unknown>;
    const listKeys = Object.keys(fields).filter((key) => TASK_LISTS.has(key));
    if (listKeys.length > 0) return listKeys.flatMap((key) => tasksIn(item.get(key), text));

    const action = Object.keys(fields).find(isModule) ?? "";
    const until = fields["until"] === undefined ? "" : ` # until ${textOf(fields["until"])}`;
    return { ...linesOfMap(text, item), text: commandOfTask(action, fields[action]) + until };
  });
}

interface Play {
  readonly line: number;
  readonly hosts: string;
  /** The prompts of its `vars_prompt`. */
  readonly prompts: readonly string[];
}

/** The plays in a playbook's own file. */
export function playsOf({ form, text }: Code): readonly Play[] {
  if (form !== "playbook") return [];

  return mapsIn(parseDocument(text).contents).flatMap((item) => {
    const play = item.toJSON() as { hosts?: unknown; vars_prompt?: ({ name?: unknown; prompt?: unknown } | null)[] };
    if (play.hosts === undefined) return [];

    const hosts = [play.hosts].flat().map(textOf).join();
    const prompts = [play.vars_prompt ?? []].flat().map((entry) => textOf(entry?.prompt ?? entry?.name ?? ""));
    return { line: linesOfMap(text, item).line, hosts, prompts };
  });
}

function mapsIn(list: unknown): readonly YAMLMap[] {
  return isSeq(list) ? list.items.filter((item) => isMap(item)) : [];
}

function linesOfMap(text: string, { range }: YAMLMap): Lines {
  const [pos = 0, end = 0] = range ?? [];
  return linesOf(text, { pos, end });
}

function textOf(value: unknown): string {
  return typeof value === "string" ? value : JSON.stringify(value);
}

/** A task as one line: the command of `command` and `shell`, or else the module with its arguments. */
export function commandOfTask(action: string, args: unknown): string {
  const fields = typeof args === "string" ? { cmd: args } : args;
  const words = Object.entries(fields ?? {}).map(([key, value]) => {
    const isCommand = key === "cmd" || key === "_raw_params";
    return isCommand ? textOf(value) : `${key}=${textOf(value)}`;
  });

  const module = action.replace(/^ansible\.(?:builtin|legacy)\./, "");
  if (module !== "command" && module !== "shell") words.unshift(module);
  return words.join(" ").replaceAll(/\s+/g, " ").trim();
}

function commandsOf(code: Code): readonly Lines[] {
  if (code.form === "playbook") return tasksIn(parseDocument(code.text).contents, code.text);
  return topLevelOf(code).length > 0 ? scriptLines(code.text) : [];
}

/** The commands that the text shows, as one block for `read`. A function shows none. */
export function passageOf(code: Code): Passage {
  const comment = code.form === "playbook" ? "on each host" : "";
  const commands = commandsOf(code).map(({ line, text }) => ({ line, text, comment, host: null }));
  return { kind: "code", line: 1, text: code.text, commands, output: [], headings: [], items: [], tab: null };
}
