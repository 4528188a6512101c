/** Finds the literal paths and SSH users of the command at which a runbook has stopped. */
import { unique } from "../../core/index.ts";
import { hasSubcommand, type Words } from "../commands/calls.ts";
import { assignmentsOf, callsIn, programOf, redirectedFilesOf, type ProgramCall } from "../commands/list-calls.ts";
import type { Snippet } from "../commands/snippet.ts";
import { usesSnapshot } from "../commands/snapshots.ts";
import { readWord } from "../commands/word.ts";
import type { Dependency } from "./dependency.ts";
import { dependenciesOfCall, fileOperandsOf, sshKeysOf, withoutGlob } from "./of-call.ts";

/** A file or a user that a command names. */
export interface NamedDependency extends Dependency {
  /** Where `ssh` runs that part of the command. Undefined on the step's own machine. */
  readonly host: string | undefined;
}

/** Matches `/a/b`, also in `--option=/a/b`. */
const ABSOLUTE_PATH = /(?<=^|^[\w-]+=)\/[\w./@+-]+$/;

/** The paths that these programs are given need not exist, or may be patterns, URLs or keys in etcd. */
const READS_NO_OPERAND = new Set(
  "rm rmdir mkdir touch tee echo printf test [ awk grep sed etcdctl etcdutl kubectl curl wget".split(" "),
);

/** Lists the absolute paths that the commands spell out, so that the machines can be asked before the fault. */
export function listLiteralPaths(snippets: readonly Snippet[]): readonly string[] {
  const onMachines = snippets.filter(({ isInContainer }) => isInContainer !== true);
  return unique(onMachines.flatMap(({ calls }) => calls.flatMap(literalPathsOf)));
}

/** Lists the users and the literal paths of a failed command, except paths that it is known not to need. */
export function dependenciesAtStop(command: string): readonly NamedDependency[] {
  return callsIn({ text: command, line: 1 }).flatMap((call) => {
    const known = dependenciesOfCall(call).filter(({ kind }) => kind === "file" || kind === "user");
    const keys = sshKeysOf(call).map((name): Dependency => ({ kind: "file", name, credential: "ssh" }));

    const optional = optionalPathsOf(call);
    const paths = literalPathsOf(call).filter((path) => !optional.includes(path));
    const files = paths.map((name): Dependency => ({ kind: "file", name }));

    return [...known, ...keys, ...files].map((dependency) => ({ ...dependency, host: call.host }));
  });
}

/** A container has files of its own, and a snapshot must come from the backup. No site can add either. */
function literalPathsOf(call: ProgramCall): readonly string[] {
  const { hasInnerCalls, text, words } = call;
  if (hasSubcommand(words, "exec", "rsh", "run") || usesSnapshot("restore", text)) return [];

  // The other words of `ssh -i KEY HOST COMMAND` belong to the inner call.
  const ownWords = hasInnerCalls === true ? sshKeysOf(call) : words;
  const assignments = assignmentsOf(call).map((assignment) => assignment.replaceAll(/["']/g, ""));
  return pathsIn([...ownWords, ...assignments, ...redirectTargetsOf(call)]);
}

/** The paths that the call creates, removes or only prints. */
function optionalPathsOf(call: ProgramCall): Words {
  const args = call.words.slice(1);
  const inputs = pathsIn(fileOperandsOf(call));
  const hasKnownInputs = inputs.length > 0 || READS_NO_OPERAND.has(programOf(call));
  const otherArgs = hasKnownInputs ? pathsIn(args).filter((path) => !inputs.includes(path)) : [];

  return [...otherArgs, ...redirectedFilesOf(call)];
}

function redirectTargetsOf({ node }: ProgramCall): Words {
  const redirects = node.type === "Command" || node.type === "Redirected" ? node.redirects : [];
  return redirects.flatMap((redirect) =>
    redirect.type === "Redirect" && redirect.target ? readWord(redirect.target).text : [],
  );
}

function pathsIn(words: Words): Words {
  return words.flatMap((word) => ABSOLUTE_PATH.exec(withoutGlob(word))?.[0] ?? []);
}
