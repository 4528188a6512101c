/** The messages by which other programs say that something is missing. The machines then show whether it ever was there. */
import type { StepEntry } from "../../ledger/index.ts";
import { unitNeed, type Need } from "./need.ts";

/** A shell exits with this if it cannot find a program. */
const NOT_FOUND_EXIT_CODE = 127;

/** The first group of each is the name. */
const COMPLAINTS: Readonly<Record<"program" | "host" | "user" | "unit", readonly RegExp[]>> = {
  program: [
    // bash, sudo, dash, and the wrappers of coreutils.
    /(?:line \d+|sh|sudo): ([\w./][\w./+-]*): command not found/g,
    /: \d+: ([\w./][\w./+-]*): not found/g,
    /(?:env:|xargs:|failed to run command) ['‘]?([\w./][\w./+-]*)['’]?: No such file/g,
    // Ansible.
    /\[Errno 2\] No such file or directory: b'([\w./+-]+)'/g,
    /Failed to find required executable \W*([\w.+-]+)/g,
  ],
  // A request to a name with a dot is blocked, and judge/blocked-requests.ts tells whether it mattered.
  host: [
    /Could not resolve hostname ([\w.-]+)/g,
    /connect to host ([\d.]+) port \d+: Network is unreachable/g,
    /Could not resolve host: ([\w-]+)\s*?$/gm,
    /lookup ([\w-]+) on \S+:53/g,
  ],
  user: [
    /([\w.-]+)@\S+: Permission denied \(/g,
    /sudo: unknown user:? ([\w.-]+)/g,
    /(?:su|runuser): user ([\w.-]+) does not exist/g,
    /(?:chown|install): invalid (?:user|spec):? ['‘]([\w-]+)/g,
    /failed to look up user ([\w.-]+)/g,
  ],
  unit: [
    /Unit (?:file )?([\w@.-]+\.\w+) (?:not found|not loaded|does not exist|could not be found)/g,
    /Could not find the requested service ([\w@.-]+)/g,
  ],
};

/** For a path, bash has the same words whether it is a program or an input. */
const MISSING_PATH = /(?:line \d+|sh): ([\w.+-]*\/[\w./+-]+): No such file/g;

/** As in `cat: /etc/a: No such file`, `cannot stat '/etc/a': No such file` and `open /etc/a: no such file`. */
const MISSING_FILE = /(?<=[\s'‘])(\/[\w./@+-]+)['’]?: [Nn]o such file/g;

/** Lists what a step's output names as missing. */
export function complaintsOf({ exitCode, outputTail }: Pick<StepEntry, "exitCode" | "outputTail">): readonly Need[] {
  const namesBy = (patterns: readonly RegExp[]): readonly string[] =>
    patterns.flatMap((pattern) => [...outputTail.matchAll(pattern)].map(([, name = ""]) => name));
  const programs = namesBy([...COMPLAINTS.program, ...(exitCode === NOT_FOUND_EXIT_CODE ? [MISSING_PATH] : [])]);

  return [
    ...programs.map((name) => ({ kind: "program", name }) as const),
    ...namesBy(COMPLAINTS.host).map((name) => ({ kind: "host", name }) as const),
    ...namesBy(COMPLAINTS.user).map((name) => ({ kind: "user", name }) as const),
    ...namesBy(COMPLAINTS.unit).map(unitNeed),
    ...namesBy([MISSING_FILE]).map((name) => ({ kind: "file", name }) as const),
  ];
}
