/** Loads a script, a playbook or a function. */
import { existsSync, statSync } from "node:fs";
import { dirname, join, relative, resolve } from "node:path";
import { isSeq, parseDocument } from "yaml";
import { badInput, readScriptFile, readTextFile, refuseDeepYaml } from "../../core/index.ts";
import type { CodeForm } from "../../ledger/index.ts";
import type { CodeCall } from "./api.ts";
import { parsePlaybook } from "./playbook-syntax.ts";

/** The files of the user's repository that the workstation gets. */
export interface TrackedFiles {
  /** The git work tree or, outside git, the runbook's folder. It has no links. */
  readonly root: string;
  /** Where a machine has the copy of `root`. */
  readonly destination: string;
  /** Files and links, relative to `root`. */
  readonly paths: readonly string[];
  /** Whether no other file of `root` may reach a machine, not even one beside a script. */
  readonly isStrict: boolean;
}

/** Code that has been read from its file. `file` is its path for messages. */
export interface Code extends CodeCall {
  readonly form: CodeForm;
  readonly path: string;
  readonly text: string;
  /** The folder of `cwd` on this computer. */
  readonly root: string;
  /** Set if the drill has the user's site. The code then runs at its place among these files. */
  readonly trackedFiles?: TrackedFiles | undefined;
  /** Set for an entry of the site's `install`. */
  readonly isInstaller?: true;
}

/** Names where the code's options are set, as in `the drill's "answers"`. */
export function optionsOwnerOf({ isInstaller }: Pick<Code, "isInstaller">): string {
  return isInstaller ? "the installer's" : "the drill's";
}

/**
 * The form of a runbook. Null for Markdown and its plan.
 * @param file its name in messages.
 * @throws DrillError `usage` if its text decides the form, and cannot be read.
 */
export function formOf(path: string, file: string = relative(process.cwd(), path)): CodeForm | null {
  if (/\.m?[jt]s$/.test(path)) return "function";
  if (/\.(?:ba)?sh$/.test(path)) return "script";
  // A drill without a runbook has only its directory in that place.
  if (!existsSync(path) || !statSync(path).isFile()) return null;

  const text = readTextFile(path, file);
  if (!/\.ya?ml$/.test(path)) return text.startsWith("#!") ? "script" : null;

  refuseDeepYaml(file, text);
  return isSeq(parseDocument(text).contents) ? "playbook" : null;
}

/**
 * Reads the file. The options of `call` apply if they are for its form.
 * @throws DrillError `usage` if it is missing, is not code, is a malformed playbook, or is a script that Linux cannot run.
 */
export function loadCode(path: string, file: string, call?: CodeCall): Code {
  if (!existsSync(path)) throw badInput(`There is no file ${file}.`);

  const form = formOf(path, file);
  if (form === null) {
    throw badInput(
      `${file} is not a script, playbook or function. If it is a script, add a first line such as #!/bin/bash.`,
    );
  }

  const text = form === "script" ? readScriptFile(path, file) : readTextFile(path, file);
  if (form === "playbook") parsePlaybook(file, text);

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
  const isInTasksFolder = /\/tasks\/[^/]+$/.test(path);
  const hasPlays = /^[- ] (?:hosts|\S*import_playbook):/m.test(text);
  return form === "playbook" && isInTasksFolder && !hasPlays;
}
