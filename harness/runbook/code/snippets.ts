/** Converts the commands of a script or a playbook into snippets, which are the command checker's input. */
import { existsSync } from "node:fs";
import { join, posix } from "node:path";
import { shellQuote } from "../../core/index.ts";
import type { RunbookPart } from "../../ledger/index.ts";
import type { Snippet } from "../commands/snippet.ts";
import { callsIn } from "../commands/list-calls.ts";
import { WORKSTATION_ROLE } from "../run-env.ts";
import { readScript } from "./check-script.ts";
import type { Code } from "./code.ts";
import { partsOf } from "./folder.ts";
import { maskTemplates } from "./jinja.ts";
import { fieldsOf, interpreterOf, isShellScript, textOf, type OutlineItem } from "./outline.ts";
import { allItemsOf, fileOf, hasTooManyItems, type LocatedItem } from "./playbook-tasks.ts";

const SERVICE_MODULES = new Set(["service", "systemd", "systemd_service"]);
const PRINTING_MODULES = new Set(["debug", "fail"]);

/** One snippet for a shell script, and one for each task of a playbook and of the files that it includes. */
export function snippetsOf(code: Code, part: RunbookPart): readonly Snippet[] {
  const { file, form, on: machine = WORKSTATION_ROLE, text } = code;
  if (form === "playbook") return snippetsOfPlaybook(code, part);
  if (!isShellScript(code)) return [];

  const parts = [...partsOf(code).keys()];
  return [
    { file, part, form: "code", machine, hasFile: finderOf(code), parts, text, calls: callsIn({ text, line: 1 }) },
  ];
}

/** What the code does besides its own commands. It is not checked, and may provide what those commands need. */
export function hiddenSnippetsOf(code: Code, part: RunbookPart): readonly Snippet[] {
  const { env = {}, file, form } = code;
  const isUnread = form !== "playbook" && !isShellScript(code);
  const text = isShellScript(code) ? readScript(code).sourced.join("\n") : "";

  const calls = callsIn({ text, line: 1 }).map((call) => ({ ...call, isReached: false }));
  const isOpaque = isUnread || "PATH" in env;
  const hidden: Snippet = { file, part, form: "code", machine: undefined, isOpaque, text, calls };
  return form === "script" && isUnread ? [interpreterSnippetOf(code, part), hidden] : [hidden];
}

/** A script in another language needs at least its interpreter. */
function interpreterSnippetOf(code: Code, part: RunbookPart): Snippet {
  const { file, on: machine = WORKSTATION_ROLE } = code;
  const text = `${quote(posix.basename(interpreterOf(code).program))} script`;
  return { file, part, form: "code", machine, text, calls: callsIn({ text, line: 1 }) };
}

function snippetsOfPlaybook(code: Code, part: RunbookPart): readonly Snippet[] {
  const items = allItemsOf(code);
  if (hasTooManyItems(items)) {
    return [{ file: code.file, part, form: "code", machine: undefined, isOpaque: true, text: "", calls: [] }];
  }

  return items.flatMap((item) => snippetOfItem(item, code, part) ?? []);
}

function finderOf({ root }: Code): Snippet["hasFile"] {
  return (path) => existsSync(join(root, path));
}

function snippetOfItem(item: LocatedItem, code: Code, part: RunbookPart): Snippet | undefined {
  const { fields, module, scriptLine } = item;
  const isOpaque = item.isUnread || /PATH|^\{\{/.test(textOf(fields["environment"]));
  const isSilent = module === "" || PRINTING_MODULES.has(module);
  if (isSilent && !isOpaque) return undefined;

  const template = isSilent ? "" : shellCodeOf(item);
  const text = maskTemplates(template);
  const isCertain = item.isCertain && !("failed_when" in fields) && !template.includes("{%");

  const calls = callsIn({ text, line: scriptLine ?? item.line }).map((call) => ({
    ...call,
    ...(scriptLine === undefined && { line: item.line, lastLine: item.line }),
    isCertain: isCertain && call.isCertain,
  }));
  const location = { file: fileOf(item, code), part, machine: machineOf(item, code), hasFile: finderOf(code) };
  return { ...location, form: "code", mayFail: mayBeLeftOut(item, code), isOpaque, text, calls };
}

/** Whether Ansible may skip the task without a condition: for its tags, its group, or a file that it looks for first. */
function mayBeLeftOut(item: LocatedItem, code: Code): boolean {
  const args = { ...item.args, ...fieldsOf(item.fields["args"]) };
  const isSelected = (code.args ?? []).some((word) => /^(?:-[tl]|--(?:tags|skip-tags|limit|start-at-task))/.test(word));

  const hasEmptyGroup = Object.entries(code.groups ?? {}).some(([name, on]) => on === "" && item.hosts?.includes(name));
  const isOptIn = textOf(item.fields["tags"]).includes("never");
  return isSelected || hasEmptyGroup || isOptIn || ["creates", "removes", "chdir"].some((name) => name in args);
}

function shellCodeOf({ args, fields, module }: OutlineItem): string {
  const { cmd = "", dest, name = "" } = args;
  if (module === "shell" || module === "raw") return cmd;

  if (module === "command") {
    const argv = Object.values(fields).flatMap((value) => fieldsOf(value)["argv"] ?? []);
    // No shell reads it, so a line's end only separates words.
    return argv.length > 0 ? argv.map(textOf).map(quote).join(" ") : cmd.replaceAll(/\\?\n/g, " ");
  }

  // Any other module becomes the builtin `:`, which needs no program, with the names that the module uses.
  if (SERVICE_MODULES.has(module)) return `: systemctl start ${quote(name)}`;

  const { content = "", ...others } = args;
  const words = [module, ...Object.values(others)].map(quote).join(" ");
  if (dest === undefined) return `: ${words}`;

  // A template may stand for a folder of programs.
  const target = quote(dest.replace(/\{\{[^]*/, "/bin"));
  return `: ${words} >${target} <<'END_OF_CONTENT'\n${content}\nEND_OF_CONTENT`;
}

function quote(template: string): string {
  return /^[\w./-]+$/.test(template) ? template : shellQuote(maskTemplates(template));
}

function machineOf({ fields, hosts = "" }: OutlineItem, code: Code): string | undefined {
  if ("run_once" in fields) return undefined;

  const machines = new Map(Object.entries({ localhost: WORKSTATION_ROLE, ...code.groups, ...code.hosts }));
  return machines.get(hosts);
}
