/** Reads the files that a Markdown runbook loads with `source`, if the site has them. */
import { memoize } from "../../core/index.ts";
import { wordsOf, type Words } from "../commands/calls.ts";
import { syntaxNodes } from "../commands/split.ts";
import type { PlannedCommand } from "./planned-command.ts";
import { mayShareShell } from "./values.ts";
import type { RunEnv } from "../run-env.ts";

export interface SourcedFiles {
  /** Whether the shell has sourced any file. Even a file of the site may have changed by then. */
  readonly hasAny: boolean;
  /** The variables that the site's files assign. */
  readonly assigned: ReadonlySet<string>;
  /** Those of them that a program started by the shell gets. */
  readonly exported: ReadonlySet<string>;
}

/** Looks into the files that a command, or one before it in its shell, sources. */
export function sourcedFilesOf(
  planned: PlannedCommand,
  previousCommands: readonly PlannedCommand[],
  env: RunEnv | null,
): SourcedFiles {
  const inSameShell = previousCommands.filter((previous) => mayShareShell(previous, planned));
  const commands = [...inSameShell, planned].flatMap(commandsOf);
  const paths = new Set(commands.flatMap(pathsSourcedBy));
  const assigned = new Set<string>();

  // The loop also visits the paths that it adds.
  for (const path of paths) {
    const text = env?.inventory?.textsAt(path).join("\n") ?? "";
    const ownCommands = commandsIn(text);

    commands.push(...ownCommands);
    for (const innerPath of ownCommands.flatMap(pathsSourcedBy)) paths.add(innerPath);
    for (const node of syntaxNodes(text)) {
      if (node.type === "Assignment") assigned.add(node.name);
    }
  }

  const exported = assigned.values().filter((name) => commands.some((words) => mayExport(words, name)));
  return { hasAny: paths.size > 0, assigned, exported: new Set(exported) };
}

/** Every later command asks again. */
const commandsOf = memoize(({ command }: PlannedCommand) => commandsIn(command));

function commandsIn(text: string): readonly Words[] {
  return syntaxNodes(text).flatMap((node) => (node.type === "Command" ? [wordsOf(node)] : []));
}

function pathsSourcedBy([program, path = ""]: Words): readonly string[] {
  return program === "source" || program === "." ? [path] : [];
}

function mayExport([program, ...args]: Words, name: string): boolean {
  if (program === "set") return args.some((word) => /^-\w*a/.test(word) || word === "allexport");

  // As in `export $(cut -d= -f1 FILE)`, a word that is no name may become any.
  const mayName = (word: string): boolean => !/^\w/.test(word) || word.split("=")[0] === name;
  return program === "export" && args.some(mayName);
}
