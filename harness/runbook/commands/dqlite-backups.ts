/** Finds the commands that save MicroK8s's datastore. It reads text, so it serves only questions. */
import { argumentsOf, hasSubcommand, type Words } from "./calls.ts";
import { withoutMessages } from "./messages.ts";

/** The data folder is `var/kubernetes/backend`. */
const DATA_DIRECTORY = /\bvar\/kubernetes\b|^backend\/?$/;

/** Whether the command runs `dbctl backup`, or archives the data folder. */
export function copiesDqlite(command: string): boolean {
  const runsDbctl = callsOf("dbctl", command).some((args) => hasSubcommand(args, "backup"));
  const archived = callsOf("tar", command).filter((args) => args.some(createsArchive));
  return runsDbctl || archived.flat().some((path) => DATA_DIRECTORY.test(path));
}

function createsArchive(word: string, index: number): boolean {
  if (word.startsWith("--")) return word === "--create";

  // The first flags need no dash.
  return (index === 0 || word.startsWith("-")) && word.includes("c");
}

function callsOf(program: string, command: string): readonly Words[] {
  return command.includes(program) ? argumentsOf([program], withoutMessages(command)) : [];
}
