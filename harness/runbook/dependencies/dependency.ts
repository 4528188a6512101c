import type { DependencyKind, RunbookPart } from "../../ledger/index.ts";

/** Something that a command expects on the machines. */
export interface Dependency {
  readonly kind: DependencyKind;
  /** A unit has its suffix, as in `etcd.service`. A URL has only its scheme, host and port. */
  readonly name: string;
  /** Set if the command authenticates with this file. It may hold a private key, so a site must generate its own. */
  readonly credential?: "ca" | "certificate" | "key" | "kubeconfig" | "ssh";
  /** For a program: whose PATH is searched. Undefined if that may also be the PATH of a login shell. */
  readonly searchPath?: "shell" | "sudo" | undefined;
}

/** A need of one line of a runbook. */
export interface LocatedDependency extends Dependency {
  readonly file: string;
  readonly line: number;
  readonly part: RunbookPart;
  /** Markdown has a plan, in which the user can answer. */
  readonly form: "markdown" | "code";
  /** The machine or role on which the command runs. Undefined if only a run can tell. */
  readonly machine: string | undefined;
  /** Whether another command or a file gets the output of the command, or gives it its input. */
  readonly isOutputUsed: boolean;
  /** Whether an earlier command may make it. */
  readonly mayBeProvided: boolean;
  /** Whether the runbook cannot do without it: the command must run and succeed, and no earlier one may provide it. */
  readonly isCertain: boolean;
}

/** A command as it was executed. Its values may be secret, so it is never recorded. */
export interface ExecutedCommand {
  readonly text: string;
  /** The code that a shell would have given, if the step has another. */
  readonly exitCode?: number;
}

const UNIT_SUFFIX = /\.(?:service|timer|socket|target|path|mount|automount|swap|slice|scope|device)$/;

/** Whether its name is a path, and not something that a machine looks up. */
export function isPath({ kind, name }: Dependency): boolean {
  return kind === "file" || (kind === "program" && name.includes("/"));
}

/** Whether it is a disk or another device. The entries of /dev that belong to a process or its shell are not. */
export function isDevice({ kind, name }: Dependency): boolean {
  return kind === "file" && /^\/dev\/(?!(?:fd|shm|pts|mqueue|tcp|udp)\b|std|tty$)[\w./:-]+$/.test(name);
}

/** Completes a unit's name as systemctl does. */
export function unitDependency(name: string): Dependency {
  return { kind: "unit", name: UNIT_SUFFIX.test(name) ? name : `${name}.service` };
}

/** The names of the files that can define a unit. For `etcd@1.service`, the second is `etcd@.service`. */
export function unitFilesOf(unit: string): readonly string[] {
  return [unit, unit.replace(/@.*(?=\.\w+$)/, "@")];
}

/** Ends the name of a URL whose port is known only at run time, for example because it comes from a variable. */
export const UNKNOWN_PORT = ":PORT";

export function hostOfUrl(url: string): string {
  return new URL(url.replace(UNKNOWN_PORT, "")).hostname;
}
