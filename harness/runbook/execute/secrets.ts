/** Finds the secrets that a runbook brings into a run. */
import { readFileSync, statSync } from "node:fs";
import { basename, join } from "node:path";
import { badInput, KNOWN_SECRET_MIN_CHARACTERS, tryOr, type KnownSecrets } from "../../core/index.ts";
import type { Code } from "../code/code.ts";
import { globUserFiles } from "../code/folder.ts";
import { PLAIN_WORD } from "./saved-outputs.ts";
import type { PlanFile } from "../plan/plan-file.ts";
import type { Runbook } from "./runbook.ts";

/** Where code keeps its variables. */
const VARIABLE_FILES = ["{,*/}{*.{sh,env,conf,cfg,ini,ts},.env,.env.*}", "**/{group_vars,host_vars,vars,defaults}/**"];
const MAX_FILES = 200;
const MAX_FILE_BYTES = 64_000;

const SECRET_PROMPT = /pass|secret|token|key|\bpin\b/i;
/** Code that hides what is typed. Ansible does so by default. */
const HIDDEN_INPUT = /\bread\b[^\n;]* -\w*s|vars_prompt:/;
const READ_WITH_PROMPT = /\bread\b[^\n;]* -\w*p/;

/** Adds the secrets of the runbook's text, its plan, its options and the files beside its code. */
export function addSecretsOf(runbook: Runbook, secrets: KnownSecrets): void {
  if (runbook.decisions !== undefined) addSecretsOfPlan(runbook.decisions, [], secrets);
  for (const text of sourcesOf(runbook)) secrets.addFrom(text);
  for (const code of runbook.code ?? []) addSecretsOfCode(code, secrets);
}

/** Adds the plan's `secrets`, its values with telling names, and those that a command shows to be secret. */
export function addSecretsOfPlan(
  { before = [], secrets: names = [], steps = [], values }: PlanFile,
  commands: readonly { readonly command: string }[],
  secrets: KnownSecrets,
): void {
  secrets.add(names.flatMap((name) => process.env[name] ?? []));
  secrets.addVariables([values, ...[...before, ...steps].map((entry) => entry.with)]);
  secrets.addFrom(commands.map(({ command }) => command).join("\n"));
}

/** Adds the secrets of the code's options, and of the files beside it. */
export function addSecretsOfCode(code: Code, secrets: KnownSecrets): void {
  secrets.addVariables({ ...code.vars, ...code.env });
  for (const text of [...Object.values(code.env ?? {}), ...textsBeside(code)]) secrets.addFrom(text);
  addArguments(code.args ?? [], secrets);

  for (const [prompt, reply] of Object.entries(code.answers ?? {})) {
    if (SECRET_PROMPT.test(prompt) || mayHideReply(code, prompt)) secrets.addVariables({ SECRET: reply });
  }
}

/** If no `read` command shows this prompt itself, any hidden input in the code may be the reply to it. */
function mayHideReply({ text }: Code, prompt: string): boolean {
  const ownReads = text.split("\n").filter((line) => line.includes(prompt) && READ_WITH_PROMPT.test(line));
  if (ownReads.length === 0) return HIDDEN_INPUT.test(text);

  return ownReads.some((line) => HIDDEN_INPUT.test(line));
}

/** @throws DrillError `usage` if one of the plan's `secrets` is not set, or cannot be inserted and redacted safely. */
export function requireSecrets({ decisions, plan }: Runbook): void {
  for (const name of decisions?.secrets ?? []) {
    const value = process.env[name];
    const subject = `${plan?.file} lists ${name} under "secrets", but`;

    if (!value) {
      throw badInput(
        `${subject} it is not set. Set it, and add its name to DRILLBOOK_ENV if you use Drillbook's image.`,
      );
    }
    if (!PLAIN_WORD.test(value) || value.length < KNOWN_SECRET_MIN_CHARACTERS) {
      throw badInput(`${subject} its value is not one word of at least six letters, digits and _.:/+=@%,-.`);
    }
  }
}

/** What the user wrote: the runbook, its code, and the names and commands of its plan's steps. */
export function sourcesOf({ code = [], steps, text }: Runbook): readonly string[] {
  return [text, ...code.flatMap((part) => [part.file, part.text]), ...steps.flatMap((step) => [step.id, step.command])];
}

/** Adds the secrets in words such as `--token=abc` or `PASSWORD=abc`. */
export function addArguments(args: readonly string[], secrets: KnownSecrets): void {
  secrets.addFrom(args.join(" "));

  for (const [index, argument] of args.entries()) {
    const [name = "", ...valueParts] = argument.split("=");
    const next = args[index + 1] ?? "";
    if (valueParts.length > 0) {
      secrets.addVariables({ [name]: valueParts.join("=") });
    } else if (name.startsWith("-") && !next.startsWith("-")) {
      secrets.addVariables({ [name]: next });
    }
  }
}

/** Reads the small files that the code names, and those in which code usually keeps variables. */
function textsBeside({ root, text }: Code): readonly string[] {
  const namedFiles = globUserFiles(root, "{,*/}{*,.*}").filter((path) => text.includes(basename(path)));
  const paths = new Set([...namedFiles, ...globUserFiles(root, VARIABLE_FILES)]);

  return [...paths].slice(0, MAX_FILES).map((path) => tryOr(() => readIfSmall(join(root, path)), ""));
}

function readIfSmall(path: string): string {
  const stats = statSync(path);
  return stats.isFile() && stats.size < MAX_FILE_BYTES ? readFileSync(path, "utf8") : "";
}
