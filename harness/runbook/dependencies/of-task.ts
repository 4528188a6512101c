/** Translates a failed task of a playbook into a shell command with the same dependencies. */
import { shellQuote } from "../../core/index.ts";
import type { ExecutedCommand } from "./dependency.ts";
import { PACKAGE_MANAGER_BY_MODULE } from "./packages.ts";
import { NOT_FOUND_EXIT_CODE } from "./suspects.ts";

/** What execute/code/drillbook.py reports about a task that has failed. Ansible has filled in the templates. */
export interface FailedTask {
  readonly module: string;
  readonly args: Readonly<Record<string, unknown>>;
  /** The command of `command` and `shell`, as a list of words or as text. */
  readonly command: readonly string[] | string | null;
  /** Set if Ansible has found no program to start for that command. */
  readonly lacksProgram: boolean;
  readonly becomeUser: string | null;
  /** The user as whom Ansible could not log in. */
  readonly loginUser: string | null;
}

const SERVICE_MODULES = new Set(["service", "systemd", "systemd_service"]);
const EDITING_MODULES = new Set(["blockinfile", "lineinfile", "replace"]);
const REQUESTING_MODULES = new Set(["get_url", "uri"]);
const READING_MODULES = new Set(["fetch", "slurp"]);

export function commandOfFailedTask(task: FailedTask): ExecutedCommand {
  const { becomeUser, lacksProgram, loginUser } = task;
  if (loginUser !== null) return { text: `ssh -l ${shellQuote(loginUser)} host` };

  const command = commandOfModule(task);
  const text = becomeUser === null ? command : `su ${shellQuote(becomeUser)} -c ${shellQuote(command)}`;
  return lacksProgram ? { text, exitCode: NOT_FOUND_EXIT_CODE } : { text };
}

function commandOfModule(task: FailedTask): string {
  const { args, command, module } = task;
  if (command !== null) return typeof command === "string" ? command : command.map(wordOf).join(" ");

  if (SERVICE_MODULES.has(module)) return `systemctl start ${wordOf(args["name"])}`;

  if (REQUESTING_MODULES.has(module)) return `curl ${wordOf(args["url"])}`;

  const packageManager = PACKAGE_MANAGER_BY_MODULE.get(module);
  if (packageManager !== undefined) return `${packageManager} install`;

  // This one call needs both the user and the file.
  return `chown ${wordOf(args["owner"] ?? "root")} ${wordOf(inputOf(task))}`;
}

/** The file that must exist on the task's host. */
function inputOf({ args, module }: FailedTask): unknown {
  if (EDITING_MODULES.has(module)) return args["create"] === true ? undefined : (args["path"] ?? args["dest"]);
  return READING_MODULES.has(module) || args["remote_src"] === true ? args["src"] : undefined;
}

function wordOf(value: unknown): string {
  return typeof value === "string" ? shellQuote(value) : "";
}
