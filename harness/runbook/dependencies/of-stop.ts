/** Finds the literal paths and SSH users of the command at which a runbook has stopped. */
import { unique } from "../../core/index.ts";
import { hasSubcommand } from "../commands/calls.ts";
import { callsIn, type ProgramCall } from "../commands/list-calls.ts";
import type { Snippet } from "../commands/snippet.ts";
import { usesSnapshot } from "../commands/snapshots.ts";
import type { Dependency } from "./dependency.ts";
import { dependenciesOfCall, fileOperandsOf, sshKeysOf } from "./of-call.ts";

/** A file or a user that a command names. */
export interface NamedDependency extends Dependency {
  /** Where `ssh` runs that part of the command. Undefined on the step's own machine. */
  readonly host: string | undefined;
}

/** Matches `/a/b`, also in `--option=/a/b`. */
const ABSOLUTE_PATH = /(?<=^|^[\w-]+=)\/[\w./@+-]+$/;

/** Lists the absolute paths that the commands spell out, so that the machines can be asked before the fault. */
export function listLiteralPaths(snippets: readonly Snippet[]): readonly string[] {
  const onMachines = snippets.filter(({ isInContainer }) => isInContainer !== true);
  return unique(onMachines.flatMap(({ calls }) => calls.flatMap(literalPathsOf)));
}

/**
 * Lists the users of a failed command, and the paths that it is known to read or that its output names. Any other path
 * may be one that it creates, or a key in etcd.
 */
export function dependenciesAtStop(command: string, output: string): readonly NamedDependency[] {
  return callsIn({ text: command, line: 1 }).flatMap((call) => {
    const known = dependenciesOfCall(call).filter(({ kind }) => kind === "file" || kind === "user");
    const keys = sshKeysOf(call).map((name): Dependency => ({ kind: "file", name, credential: "ssh" }));

    const operands = fileOperandsOf(call);
    const paths = literalPathsOf(call).filter((path) => operands.includes(path) || output.includes(path));
    const files = paths.map((name): Dependency => ({ kind: "file", name }));

    return [...known, ...keys, ...files].map((dependency) => ({ ...dependency, host: call.host }));
  });
}

/** A container has files of its own, and a snapshot must come from the backup. No site can add either. */
function literalPathsOf(call: ProgramCall): readonly string[] {
  const { hasInnerCalls, text, words } = call;
  if (hasSubcommand(words, "exec", "rsh", "run") || usesSnapshot("restore", text)) return [];

  // The other words of `ssh -i KEY HOST COMMAND` belong to the inner call.
  const ownArgs = hasInnerCalls === true ? sshKeysOf(call) : words.slice(1);
  return ownArgs.flatMap((word) => ABSOLUTE_PATH.exec(word)?.[0] ?? []);
}
