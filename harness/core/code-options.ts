/** The options of a script or a playbook. A runbook has them in drill.ts, and an installer in site.yaml. */
import { z } from "zod";
import { DURATION_SCHEMA, type Duration } from "./clock.ts";
import type { OptionSchemas } from "./input.ts";

/**
 * In `args`, `env` and `vars`, Drillbook expands its own variables, such as `$SURVIVOR_ADDRESS`. In `args` and `env`,
 * you can also use a command substitution such as `$(ls -t /backups/* | head -1)`, which runs on the test machine.
 */
interface ProgramOptions {
  /** The arguments of the script, or extra arguments for `ansible-playbook`. */
  readonly args?: readonly string[];
  readonly env?: Readonly<Record<string, string>>;
  /** Answers to interactive prompts, keyed by part of the prompt's text, e.g. `{ "Are you sure": "yes" }`. */
  readonly answers?: Readonly<Record<string, string>>;
  /** Maps the host names and addresses in your code to test machines or roles, e.g. `{ "etcd-1.prod": "n1" }`. */
  readonly hosts?: Readonly<Record<string, string>>;
  /**
   * The working directory, relative to the script or playbook. Drillbook copies it to the test machine. Default: the
   * directory that contains the file.
   */
  readonly cwd?: string;
  /** The time limit for the whole script or playbook. Default: the RTO, but at least one minute. */
  readonly timeout?: Duration;
}

/** The options of `script()`. */
export interface ScriptOptions extends ProgramOptions {
  /** The machines or roles that run it, one after another, e.g. `survivor`, `n1, n2` or `each member`. Default: `workstation`. */
  readonly on?: string;
}

/** The options of `playbook()`. */
export interface PlaybookOptions extends ProgramOptions {
  /** The inventory's groups, each with its machines, e.g. `each member`, `survivor, n3`, or "" for none. */
  readonly groups?: Readonly<Record<string, string>>;
  /** Extra variables. A template such as `{{ ansible_host }}` gives each host its own value. */
  readonly vars?: Readonly<Record<string, unknown>>;
  /** Your inventory's file, or only the folder with its `group_vars` and `host_vars`, relative to `cwd`. Default: none. */
  readonly inventory?: string;
  /** Runs only the tasks with these tags. Default: all tasks. */
  readonly tags?: readonly string[];
}

const text = z.string().min(1);
const texts = z.record(text, z.string());

const PROGRAM_OPTION_SCHEMAS: OptionSchemas<ProgramOptions> = {
  args: z.array(z.string()),
  env: z.record(z.string().regex(/^\w+$/), z.string()),
  answers: texts,
  hosts: z.record(z.string().regex(/^\w[\w.-]*$/), text),
  cwd: z.string().regex(/^\.\.(?:\/\.\.)*$|^\.$/, 'expected a folder above the file, such as "..".'),
  timeout: DURATION_SCHEMA,
};

/** The schema of each option of a script. */
export const SCRIPT_OPTION_SCHEMAS: OptionSchemas<ScriptOptions> = { ...PROGRAM_OPTION_SCHEMAS, on: text };

/** The schema of each option of a playbook. */
export const PLAYBOOK_OPTION_SCHEMAS: OptionSchemas<PlaybookOptions> = {
  ...PROGRAM_OPTION_SCHEMAS,
  groups: texts,
  vars: z.record(text, z.json()),
  inventory: text,
  tags: z.array(text).min(1, "expected at least one tag. To run all tasks, remove the option."),
};

/** Moves `tags` into `args`, so that the code that checks and runs a playbook finds all of Ansible's flags there. */
export function withTagsAsArgument<Options extends PlaybookOptions>(options: Options): Omit<Options, "tags"> {
  const { tags, ...others } = options;
  if (tags === undefined) return others;

  return { ...others, args: [`--tags=${tags.join(",")}`, ...(options.args ?? [])] };
}
