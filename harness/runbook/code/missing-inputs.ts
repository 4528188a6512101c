/** The messages by which code that has stopped shows that the drill does not give it a file, a value or a library. */
import { posix } from "node:path";
import type { EntryOf } from "../../ledger/index.ts";
import { failedPackageManagerIn } from "../needs/packages.ts";

/** `file` is the path of what is missing, or its end. */
const MISSING_INPUTS: readonly RegExp[] = [
  // A file of the system, or one beside the code.
  /(?<file>\/(?:etc|opt|usr)\/[\w./-]+)'?: [Nn]o such file/,
  /(?<file>\/root\/runbook\/[\w./-]+)'?: [Nn]o such file/,
  /(?<=line \d+: )\.\.?(?<file>\/\S+): No such file/,
  /Could not find or access '(?<file>.*?)'/,

  // An argument or a variable.
  /(?<=(?:line|sh:) \d+: )\$?\d: .+/,
  // With `${NAME:?message}` the script chooses the words, so all but the shell's other errors count.
  /(?<=(?:line|sh:) \d+: )[A-Z_][A-Z\d_]*: (?!.*(?:not found|readonly variable|directory|Permission denied)$).+/m,
  /'\w+' is undefined/,

  // A library, a collection or a role of Ansible.
  /Failed to import the required Python library \S+/,
  /couldn't resolve module\/action '.*?'/,
  /the role '.*?' was not found/,
];

/**
 * The first of these messages in the output. A file that the change log knows is no lack of the drill: a step or the fault
 * has taken it away, or a step has put it on another machine.
 */
export function findMissingInput(output: string, changes: readonly EntryOf<"file-change">[] = []): string | undefined {
  // apt also names its own files in /etc as missing. drill/lacks.ts has the fix for that.
  if (failedPackageManagerIn(output) !== undefined) return undefined;

  const isKnown = (file: string): boolean => {
    const ending = posix.resolve("/", file);
    return changes.some(({ from, path }) => path.endsWith(ending) || from?.endsWith(ending));
  };

  const matches = MISSING_INPUTS.map((message) => message.exec(output)).filter((match) => match !== null);
  const lacks = matches.filter(({ groups }) => groups?.["file"] === undefined || !isKnown(groups["file"]));
  const [earliest] = lacks.toSorted((a, b) => a.index - b.index);
  return earliest?.[0];
}
