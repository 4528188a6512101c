/** The API with which a drill declares a script, a playbook or a function (docs/reference/code-runbooks.md). */
import { z } from "zod";
import {
  parseInput,
  PLAYBOOK_OPTION_SCHEMAS,
  SCRIPT_OPTION_SCHEMAS,
  withTagsAsArgument,
  type Duration,
  type PlaybookOptions,
  type ScriptOptions,
} from "../../core/index.ts";
import type { CodeForm, MemberStatus } from "../../ledger/index.ts";
import type { Machine } from "../../sandbox/machine/index.ts";

export type { PlaybookOptions, ScriptOptions };

/** A script, playbook or function with its options. `file` is relative to the drill's directory. */
export interface CodeCall extends ScriptOptions, PlaybookOptions {
  readonly file: string;
  readonly form?: CodeForm;
  /** The function, if you define it directly in drill.ts. */
  readonly run?: RunbookFunction;
}

/**
 * A shell script, which runs as root in a terminal. @throws DrillError `usage` for a wrong option.
 * @example
 * script("restore.sh", { on: "each member", args: ["/var/backups/etcd.db"] });
 */
export function script(file: string, options: ScriptOptions = {}): CodeCall {
  parseInput("script", z.strictObject(SCRIPT_OPTION_SCHEMAS).partial(), options);
  return { ...options, file, form: "script" };
}

/**
 * Declares an Ansible playbook. To run an Ansible role, pass a file in its `tasks` directory.
 * @throws DrillError `usage` for a wrong option.
 * @example
 * playbook("restore.yml", { groups: { etcd: "each member" } });
 */
export function playbook(file: string, options: PlaybookOptions = {}): CodeCall {
  parseInput("playbook", z.strictObject(PLAYBOOK_OPTION_SCHEMAS).partial(), options);
  return { ...withTagsAsArgument(options), file, form: "playbook" };
}

/** A runbook or a backup in TypeScript. It runs in a process of its own, and fails if it throws. */
export type RunbookFunction = (context: RunbookContext) => unknown;

/**
 * The argument of a runbook function. If you use a role that the drill does not assign, such as `survivor`, the runbook
 * stops.
 */
export interface RunbookContext extends Readonly<Record<"failed" | "healthy" | "survivor", Machine>> {
  readonly workstation: Machine;
  /** The machines that had a member before the fault. */
  readonly members: readonly Machine[];
  /** Finds a machine by its name or role, e.g. `n2` or `replacement-1`. */
  machine(name: string): Machine;
  /**
   * Returns the status of this machine's member when the alert fired. For dqlite, it includes the state of the data
   * directory. Returns undefined for the workstation, and in a backup function.
   */
  statusOf(machine: Machine): MemberStatus | undefined;
  /** Returns a kubeconfig for this node's API server. For the workstation, returns the one that its kubectl uses. */
  kubeConfigOf(machine: Machine): Promise<KubeConfig>;
  /** Runs `body` as a named step, and returns its result. Steps can be nested, and can run in parallel. */
  step<T>(name: string, body: () => T): Promise<Awaited<T>>;
  /** Retries `condition` until it neither fails nor returns false. @throws after `timeout` (default: `1m`). */
  waitFor(name: string, condition: () => unknown, options?: { readonly timeout?: Duration }): Promise<void>;
}

/** The commonly used methods of `KubeConfig` from `@kubernetes/client-node`. */
export interface KubeConfig {
  makeApiClient<T>(api: new (config: never) => T): T;
  exportConfig(): string;
}
