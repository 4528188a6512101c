/** Finds the files that commands save and restore. It reads text, so it serves only questions and notes. */
import { argumentsOf, asksForHelp } from "./calls.ts";
import { copiesDqlite } from "./dqlite-backups.ts";
import { withoutMessages } from "./messages.ts";
import { PLACEHOLDER, syntaxNodes } from "./split.ts";

const FLAGS_WITHOUT_VALUE = new Set(["--skip-hash-check", "--mark-compacted", "--debug", "--insecure-skip-tls-verify"]);
const EXPANSION = /\$\(.*\)|`.*`|\$\{.*?\}|\$\w+|\$@|\{\{.*/g;
const UNPACKERS = ["tar", "gunzip", "gzip", "zcat", "unzip", "zstd", "xz", "age", "gpg", "unarchive"];
const DOWNLOADERS = ["aws", "mc", "rclone", "s3cmd", "gsutil", "az", "restic", "borg", "mount"];

type Verb = "save" | "restore";

/** Whether the command runs `snapshot save` or `snapshot restore`, and does not only print or mention it. */
export function usesSnapshot(verb: Verb, command: string): boolean {
  return textAfter(verb, command) !== undefined;
}

/** Whether the command saves a snapshot, or copies the store's data in another way. */
export function copiesData(command: string): boolean {
  return usesSnapshot("save", command) || command.includes("snap/db") || copiesDqlite(command);
}

/** Whether the command brings files from an archive or from other storage. */
export function fetchesFiles(command: string): boolean {
  return argumentsOf([...UNPACKERS, ...DOWNLOADERS], command).length > 0;
}

function textAfter(verb: Verb, command: string): string | undefined {
  if (!command.includes("snapshot")) return undefined;

  const calls = argumentsOf([verb], command);
  if (calls.length > 0 && calls.every(asksForHelp)) return undefined;

  const acting = withoutMessages(command).replaceAll(/\s#.*/g, "");
  return new RegExp(String.raw`\bsnapshot[\s\\]+${verb}\b([^]*)`).exec(acting)?.[1];
}

/** The file that the command saves or restores, without quotes, and with the variables that earlier commands assign. */
export function snapshotFileOf(verb: Verb, command: string, earlier: readonly string[]): string | undefined {
  const [file] = operandsOf(verb, command);
  if (file === undefined) return undefined;

  const assignments = [...earlier, command].flatMap(assignmentsIn);
  return assignments.reduceRight(substitute, file).replaceAll(/["']/g, "");
}

/** Whether a restore may get options that its text does not show, as in `snapshot restore a.db $flags`. */
export function hasUnknownRestoreArguments(command: string): boolean {
  if (!usesSnapshot("restore", command)) return false;

  const operands = operandsOf("restore", command);
  const expansions = operands.filter((word) => globOf(word.replaceAll('"', "")) === "*");

  // A single operand is the file, unless it is a list such as "$@".
  return expansions.some((word) => operands.length > 1 || word.includes("@"));
}

/** The arguments that are neither an option nor its value, as written. */
function operandsOf(verb: Verb, command: string): readonly string[] {
  const call = `${verb} ${textAfter(verb, command) ?? ""}`;
  const { args = [] } = syntaxNodes(call).find((node) => node.type === "Command") ?? {};
  const words = args.map(({ end, pos }) => call.slice(pos, end));

  const takesValue = (word = ""): boolean => /^-[^=]*$/.test(word) && !FLAGS_WITHOUT_VALUE.has(word);
  return words.filter((word, index) => !word.startsWith("-") && !takesValue(words[index - 1]));
}

function assignmentsIn(command: string): readonly string[] {
  const assignments = syntaxNodes(command).filter(({ type }) => type === "Assignment");
  return assignments.map(({ end, pos }) => command.slice(pos, end));
}

function substitute(text: string, assignment: string): string {
  const [, name, value = ""] = /^(\w+)=(.*)/.exec(assignment) ?? [];
  return text.replaceAll(/\$\{(\w+)\}|\$(\w+)/g, (use, braced, bare) => ((braced ?? bare) === name ? value : use));
}

/** The path with `*` for each part that only a run or the user knows. */
export function globOf(path: string): string {
  return path.replaceAll(PLACEHOLDER, "*").replaceAll(EXPANSION, "*").replaceAll(/\*+/g, "*");
}

export function isLiteralPath(path: string): boolean {
  return /^[\w./:@+-]+$/.test(path);
}
