/** Reads a step's output for what its text does not show, such as a name in a variable. No hint changes an outcome. */
import type { StepEntry } from "../../ledger/index.ts";
import { optionsOwnerOf, type Code } from "./code.ts";
import { unitDependency, type Dependency } from "../dependencies/dependency.ts";
import { findMissingInventoryEntry } from "./inventory-hint.ts";

/** The first group of each is the name. */
const MISSING_PROGRAMS = [
  // bash, sudo, dash, and the wrappers of coreutils.
  /(?:line \d+|sh|sudo): ([\w./][\w./+-]*): command not found/g,
  /: \d+: ([\w./][\w./+-]*): not found/g,
  /(?:env:|xargs:|failed to run command) ['‘]?([\w./][\w./+-]*)['’]?: No such file/g,
  // A module of Ansible.
  /Failed to find required executable \W*([\w.+-]+)/g,
];
const MISSING_UNIT = /Unit (?:file )?([\w@.-]+\.\w+) (?:not found|not loaded|does not exist|could not be found)/g;

const MISSING_VALUES = [
  /(?<=(?:line|sh:) \d+: )\$?\d: .+/,
  // With `${NAME:?message}` the script chooses the words, so all but the shell's other errors count.
  /(?<=(?:line|sh:) \d+: )[A-Z_][A-Z\d_]*: (?!.*(?:not found|readonly variable|directory|Permission denied)$).+/m,
  /'\w+' is undefined/,
];

const MISSING_LIBRARIES = [
  /Failed to import the required Python library \S+/,
  /couldn't resolve module\/action '.*?'/,
  /the role '.*?' was not found/,
];

/** Says what code that has stopped expects from its caller, and how to supply it. */
export function hintForCode(code: Code, output: string): string | undefined {
  const missingEntry = code.form === "playbook" ? findMissingInventoryEntry(code, output) : undefined;
  if (missingEntry !== undefined) return `The inventory lacks ${missingEntry}.`;

  if (MISSING_VALUES.some((pattern) => pattern.test(output))) {
    const options = code.form === "playbook" ? '"vars"' : '"args" or "env"';
    return `If the ${code.form} expects that value from its caller, set it in ${optionsOwnerOf(code)} ${options}.`;
  }
  if (MISSING_LIBRARIES.some((pattern) => pattern.test(output))) {
    return "Ansible lacks a library, a collection or a role. Add it to the site's `ansible` or the playbook's folder, or correct its name.";
  }

  const alias = Object.keys(code.hosts ?? {}).find((host) => output.includes(`, not ${host}`));
  return alias && `The members' certificates do not have the name ${alias}. Give a host of the site that name.`;
}

/** Lists the programs and units that a step's output names as missing. */
export function complaintsOf({ outputTail }: Pick<StepEntry, "outputTail">): readonly Dependency[] {
  const namesBy = (pattern: RegExp): readonly string[] =>
    [...outputTail.matchAll(pattern)].map(([, name = ""]) => name);

  return [
    ...MISSING_PROGRAMS.flatMap(namesBy).map((name) => ({ kind: "program", name }) as const),
    ...namesBy(MISSING_UNIT).map(unitDependency),
  ];
}
