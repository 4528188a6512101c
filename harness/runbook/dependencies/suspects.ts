/**
 * Lists the dependencies whose absence would explain how a step has failed. It reads the step's commands and its exit
 * code, and never its output. Only the machines can say whether one of these is really missing.
 */
import { posix } from "node:path";
import { isFailureIgnored, mayFail } from "../commands/failure.ts";
import { lookedUpBy } from "../commands/flow.ts";
import { redirectedFilesOf, type ProgramCall } from "../commands/list-calls.ts";
import { wordsOf } from "../commands/calls.ts";
import type { Dependency } from "./dependency.ts";
import { devicesOf } from "./devices.ts";
import { dependenciesOfCall, loginsOf, sshKeysOf } from "./of-call.ts";
import type { NamedDependency } from "./of-stop.ts";
import { repositoryOfCall } from "./packages.ts";
import { setsPath } from "./providers.ts";
import { ipv6HostsOf, unservedUrlsOf } from "./unseen-requests.ts";

/** What a failed step has run, and how it has ended. */
export interface Failure {
  /** The calls of the step itself. */
  readonly calls: readonly ProgramCall[];
  /** The calls in the scripts and functions that the step has called. Any of them may not have run. */
  readonly nestedCalls: readonly ProgramCall[];
  /** The calls of the whole runbook or script, which may have set the step's variables. */
  readonly surroundingCalls: readonly ProgramCall[];
  readonly exitCode: number;
  /** The names of the site's stubs. */
  readonly stubs: readonly string[];
  /** Whether a name that no machine knows as a program may still run: from a changed PATH, or as an unseen function. */
  readonly mayHaveOtherCommands: boolean;
}

/** A shell exits with this if it cannot find a program. */
export const NOT_FOUND_EXIT_CODE = 127;
const SSH_ERROR_EXIT_CODE = 255;

/** These codes point to one kind of dependency, whichever command of a step has failed. */
const EXIT_CODE_BY_KIND: Readonly<Partial<Record<Dependency["kind"], number>>> = {
  program: NOT_FOUND_EXIT_CODE,
  // systemctl(1): "program is not installed".
  unit: 5,
  // apt-get(8).
  repository: 100,
};

/** These builtins do no work that can fail. `exit` and `return` only pass a failure on. */
const PASSIVE_BUILTINS = new Set(": echo printf true exit return export local set".split(" "));

/** Empty if the step has several commands that can have failed, and its exit code points to none of them. */
export function suspectsOf(failure: Failure): readonly NamedDependency[] {
  const { calls, exitCode, nestedCalls, stubs } = failure;
  const allCalls = [...calls, ...nestedCalls];

  // ssh has failed before it could run anything.
  if (exitCode === SSH_ERROR_EXIT_CODE && allCalls.some((call) => loginsOf(call).length > 0)) {
    return allCalls.flatMap(loginDependenciesOf);
  }

  const byExitCode = allCalls.flatMap(dependenciesOf).filter(({ kind }) => EXIT_CODE_BY_KIND[kind] === exitCode);
  const ofFailedCall = findFailedCall(calls).flatMap((call) => [
    ...dependenciesOf(call).filter(({ kind }) => kind !== "program" || hidesNotFound(call, failure)),
    ...unservedUrlsOf(call, stubs, exitCode).map((url) => ({ ...url, host: call.host })),
    ...devicesOf(call, failure.surroundingCalls),
  ]);
  return [...ofFailedCall, ...byExitCode];
}

/** Whether a call only prints, assigns or exits. */
export function isPassive(call: ProgramCall): boolean {
  const [program] = call.words;
  const writesFile = redirectedFilesOf(call).some((target) => !/^(?:\d|\/dev\/\w+)$/.test(target));
  const hasDependencies = writesFile || dependenciesOfCall(call).some(({ kind }) => kind === "user");
  const isTest = call.node.type === "TestCommand" || lookedUpBy(call.node).length > 0;

  return !hasDependencies && !isTest && (program === undefined || PASSIVE_BUILTINS.has(program));
}

/** Whether a call stands behind `!`, which turns its failure into a success. */
export function isNegated({ parents }: ProgramCall): boolean {
  const parent = parents.at(-1);
  return parent?.type === "Pipeline" && parent.prefixes.some(({ type }) => type === "Negation");
}

/** The only call that can have failed the step, after the `ssh` or the shell that runs it. Empty if there are several. */
function findFailedCall(calls: readonly ProgramCall[]): readonly ProgramCall[] {
  const active = calls.filter((call) => !isPassive(call));
  const decisive = active.filter((call) => !mayFail(call) && !isFailureIgnored(call, calls, true));

  // In `tool || exit 1` and in `x=$(tool)`, the one active call decides after all.
  const candidates = decisive.length > 0 ? decisive : active;
  const innermost = candidates.at(-1);
  const isOneCall = candidates.every((call) => call === innermost || innermost?.parents.includes(call.node) === true);
  return isOneCall ? candidates : [];
}

/** Whether a missing program would give this call another exit code than 127. */
function hidesNotFound(call: ProgramCall, { exitCode, mayHaveOtherCommands }: Failure): boolean {
  if (setsPath(call)) return false;

  // sudo has a PATH of its own, and knows no functions.
  const [wrapper] = call.node.type === "Command" ? wordsOf(call.node) : [];
  if (wrapper === "sudo" && exitCode === 1) return true;

  return !mayHaveOtherCommands && (mayFail(call) || lookedUpBy(call.node).length > 0);
}

function dependenciesOf(call: ProgramCall): readonly NamedDependency[] {
  const lookedUp = lookedUpBy(call.node)
    .filter((name) => /^\w[\w.+-]*$/.test(name))
    .map((name): Dependency => ({ kind: "program", name }));

  // A request to an unknown host is blocked and recorded, whichever command makes it.
  const named = dependenciesOfCall(call).filter(({ kind }) => kind !== "host" && kind !== "url");
  const all = [...repositoryOfCall(call), ...ipv6HostsOf(call), ...(call.isFunction ? [] : named), ...lookedUp];
  return all.map((dependency) => ({ ...dependency, host: call.host }));
}

/** The IPv6 address, the user and the key with which a call logs in. */
function loginDependenciesOf(call: ProgramCall): readonly NamedDependency[] {
  if (loginsOf(call).length === 0 || call.isFunction) return [];

  const users = dependenciesOfCall(call).filter(({ kind }) => kind === "user");
  const keys = sshKeysOf(call)
    .filter(posix.isAbsolute)
    .map((name): Dependency => ({ kind: "file", name, credential: "ssh" }));
  return [...ipv6HostsOf(call), ...users, ...keys].map((dependency) => ({ ...dependency, host: call.host }));
}
