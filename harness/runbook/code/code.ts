/** Loads a script, a playbook or a function, and lists its commands as far as its text shows them. */
import { hash } from "node:crypto";
import { existsSync, globSync, readdirSync, readFileSync, statSync } from "node:fs";
import { basename, dirname, join, matchesGlob, relative, resolve } from "node:path";
import { parse, type SyntaxNode } from "unbash";
import { isMap, isSeq, parseDocument, type YAMLMap } from "yaml";
import { badInput, readTextFile, tryOr } from "../../core/index.ts";
import type { CodeForm } from "../../ledger/index.ts";
import { syntaxNodes } from "../commands/split.ts";
import type { Passage } from "../passages.ts";
import type { CodeCall } from "./api.ts";
import { refuseMalformedPlaybook } from "./playbook-syntax.ts";

/** Code that has been read from its file. `file` is its path for messages. */
export interface Code extends CodeCall {
  readonly form: CodeForm;
  readonly path: string;
  readonly text: string;
  /** The folder of `cwd` on this computer. */
  readonly root: string;
}

/** The form of a runbook. Null for Markdown and its plan. */
export function formOf(path: string): CodeForm | null {
  const text = tryOr(() => readFileSync(path, "utf8"), "");
  if (/\.m?[jt]s$/.test(path)) return "function";
  if (/\.ya?ml$/.test(path)) return isSeq(parseDocument(text).contents) ? "playbook" : null;
  return /\.(?:ba)?sh$/.test(path) || text.startsWith("#!") ? "script" : null;
}

/**
 * Reads the file. The options of `call` apply if they are for its form.
 * @throws DrillError `usage` if it is missing, is not code, or is a malformed playbook.
 */
export function loadCode(path: string, file: string, call?: CodeCall): Code {
  const [form, text] = [formOf(path), tryOr(() => readFileSync(path, "utf8"), null)];
  if (text === null) throw badInput(`There is no file ${file}.`);
  if (form === null) throw badInput(`${file} is no script, playbook or function. A script begins with #!.`);
  if (form === "playbook") refuseMalformedPlaybook(file, text);

  const options = call?.form === form ? call : undefined;
  const code = { ...options, form, path, file, text };
  return { ...code, root: resolve(dirname(path), options?.cwd ?? defaultCwd(code)) };
}

/** A role may need the roles beside it, unless it is the whole project. */
function defaultCwd(code: Omit<Code, "root">): string {
  if (!isRole(code)) return ".";

  const role = dirname(dirname(code.path));
  const isProject = role === process.cwd() || [".git", "package.json"].some((name) => existsSync(join(role, name)));
  return isProject ? ".." : "../..";
}

/** Whether it is a list of tasks in a role's `tasks` folder. */
export function isRole({ form, path, text }: Omit<Code, "root">): boolean {
  return form === "playbook" && /\/tasks\/[^/]+$/.test(path) && !/^[- ] (?:hosts|\S*import_playbook):/m.test(text);
}

/** Matches the folders that are not copied with the code. */
export const NOT_COPIED: RegExp = /^(?:\.git|\.venv|\.drillbook-cache|node_modules|reports|drill-history)$/;

/** Whether the folder has more than 20,000 files or 1 GB to copy. */
export function isTooLarge(folder: string, left = { files: 20_000, bytes: 1e9 }): boolean {
  return readdirSync(folder, { withFileTypes: true }).some((entry) => {
    if (entry.isDirectory()) return !NOT_COPIED.test(entry.name) && isTooLarge(join(folder, entry.name), left);
    return --left.files < 0 || (left.bytes -= entry.isFile() ? statSync(join(folder, entry.name)).size : 0) < 0;
  });
}

const PARTS = "**/*.{sh,bash,env,py,yml,yaml,j2,ts,js}";

/**
 * The texts of the files that the code names, directly or through each other, by their path below its root: sourced files,
 * child scripts, modules, task files and roles. A playbook also has its `group_vars` and `host_vars`.
 * @param former Paths that an earlier version had. The text of one that is gone is empty.
 * @param mayRead The text of a path that it rejects is empty, too.
 */
export function partsOf(
  { form, path, root, text }: Code,
  former: readonly string[] = [],
  mayRead: (name: string) => boolean = () => true,
): ReadonlyMap<string, string> {
  const exclude = (name: string): boolean => NOT_COPIED.test(basename(name));
  const names = [
    ...globSync(PARTS, { cwd: root, exclude }),
    ...former.filter((name) => matchesGlob(name, PARTS)),
  ].sort();
  const parts = new Map<string, string>();
  const texts = [`${relative(root, path)}\n${form === "playbook" ? "group_vars host_vars" : ""}\n${text}`];
  for (const source of texts)
    for (const name of names) {
      const [, role, vars] = /([^/]+)\/(?:tasks|handlers|vars|defaults|templates|meta)\/|(\w+_vars)\//.exec(name) ?? [];
      if (parts.has(name) || join(root, name) === path || !source.includes(role ?? vars ?? basename(name))) continue;
      const part = mayRead(name) ? tryOr(() => readTextFile(join(root, name)), "") : "";
      parts.set(name, part);
      texts.push(part);
    }
  return parts;
}

/** The SHA-256 of the code's text and its parts together. */
export function digestOf(code: Code): string {
  return hash("sha256", [code.text, ...partsOf(code).values()].join(""));
}

/** Whole lines of a file. */
export interface Lines {
  readonly line: number;
  readonly lastLine: number;
  readonly text: string;
}

export function linesOf(text: string, { end, pos }: Pick<SyntaxNode, "end" | "pos">): Lines {
  const [line, lastLine] = [text.slice(0, pos).split("\n").length, text.slice(0, end).trimEnd().split("\n").length];
  return {
    line,
    lastLine,
    text: text
      .split("\n", lastLine)
      .slice(line - 1)
      .join("\n")
      .trim(),
  };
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
export function interpreterOf({ text }: Code): readonly [string, ...string[]] {
  const [program = "", ...options] = (/^#! *(?:\S*\/env +(?:-S +)?)?(.+)/.exec(text)?.[1] ?? "bash").trim().split(/ +/);
  return [program, ...options];
}

/** The commands of a shell script's top level. */
export function topLevelOf(code: Code): ReturnType<typeof parse>["commands"] {
  return code.form === "script" && /\b(?:ba|da)?sh$/.test(interpreterOf(code)[0]) ? parse(code.text).commands : [];
}

const TASK_KEYWORD =
  /^(?:name|when|tags|vars|args|register|environment|notify|listen|until|retries|delay|timeout|async|poll|throttle|diff|connection|collections|(?:become|with_|loop|ignore_|delegate_|changed_|failed_|run_once|no_log|check_mode|any_errors|remote_user)\w*)$/;

/** The tasks in a playbook's own file, each as a command. */
function tasksOf({ text }: Code): readonly Lines[] {
  const visit = (list: unknown): readonly Lines[] =>
    (isSeq(list) ? list.items.filter((item) => isMap(item)) : []).flatMap((item: YAMLMap) => {
      const fields = item.toJSON() as Record<string, unknown>;
      const lists = Object.keys(fields).filter((key) =>
        /^(?:(?:pre_|post_)?tasks|roles|block|rescue|always)$/.test(key),
      );
      if (lists.length > 0) return lists.flatMap((key) => visit(item.get(key)));
      const action = Object.keys(fields).find((key) => !TASK_KEYWORD.test(key)) ?? "";
      const [pos = 0, end = 0] = item.range ?? [];
      const until = fields["until"] === undefined ? "" : ` # until ${textOf(fields["until"])}`;
      return { ...linesOf(text, { pos, end }), text: commandOfTask(action, fields[action]) + until };
    });
  return visit(parseDocument(text).contents);
}

/** The plays in a playbook's own file, with the prompts of their `vars_prompt`. */
export function playsOf({ form, text }: Code): readonly { line: number; hosts: string; prompts: readonly string[] }[] {
  const { contents } = parseDocument(form === "playbook" ? text : "");
  return (isSeq(contents) ? contents.items.filter((item) => isMap(item)) : []).flatMap((item: YAMLMap) => {
    const play = item.toJSON() as { hosts?: unknown; vars_prompt?: ({ name?: unknown; prompt?: unknown } | null)[] };
    const [pos = 0, end = 0] = item.range ?? [];
    const prompts = [play.vars_prompt ?? []].flat().map((entry) => textOf(entry?.prompt ?? entry?.name ?? ""));
    return play.hosts === undefined
      ? []
      : { line: linesOf(text, { pos, end }).line, hosts: [play.hosts].flat().map(textOf).join(), prompts };
  });
}

function textOf(value: unknown): string {
  return typeof value === "string" ? value : JSON.stringify(value);
}

/** A task as one line: the command of `command` and `shell`, or else the module with its arguments. */
export function commandOfTask(action: string, args: unknown): string {
  const module = action.replace(/^ansible\.(?:builtin|legacy)\./, "");
  const entries = typeof args === "string" ? [["cmd", args]] : Object.entries(args ?? {});
  const words = entries.map(([key, value]) => {
    const word = textOf(value);
    return /^(?:cmd|_raw_params)$/.test(key ?? "") ? word : `${key}=${word}`;
  });
  return [/^(?:command|shell)$/.test(module) ? "" : module, ...words].join(" ").replaceAll(/\s+/g, " ").trim();
}

/** The commands that the text shows, as one block for `read`. A function shows none. */
export function passageOf(code: Code): Passage {
  const items = code.form === "playbook" ? tasksOf(code) : topLevelOf(code).length > 0 ? scriptLines(code.text) : [];
  const comment = code.form === "playbook" ? "on each host" : "";
  const commands = items.map(({ line, text }) => ({ line, text, comment, host: null }));
  return { kind: "code", line: 1, text: code.text, commands, output: [], headings: [], items: [], tab: null };
}
