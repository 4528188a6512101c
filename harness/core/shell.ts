/** Builds commands for a machine's shell. */
import { readFileSync } from "node:fs";
import { basename } from "node:path";

/** The arguments and variables for a shell script. Drillbook quotes each value for you. */
interface ShellInputs {
  /** `$1`, `$2` and so on. */
  readonly args?: readonly string[];
  /** Variables of the shell. They are not exported. */
  readonly variables?: Readonly<Record<string, string>>;
}

/**
 * Turns a bash script on the host into a command for `Machine.run`. The machine needs no copy of the file.
 *
 * @example
 * const command = commandFromFile(new URL("add-user.sh", import.meta.url), { args: ["ops"] });
 */
export function commandFromFile(file: URL, { args = [], variables = {} }: ShellInputs = {}): string {
  // An error quotes the first line of its command.
  const title = `# ${basename(file.pathname)}`;
  const setArguments = ["set --", ...args.map(shellQuote)].join(" ");
  const assignments = Object.entries(variables).map(([name, value]) => `${name}=${shellQuote(value)}`);

  return [title, setArguments, ...assignments, readFileSync(file, "utf8")].join("\n");
}

/** Makes one word of any text. */
export function shellQuote(text: string): string {
  return `'${text.replaceAll("'", String.raw`'\''`)}'`;
}

/** Joins words to a command that the user can paste into a shell. Only the words that need it are quoted. */
export function shellJoin(words: readonly string[]): string {
  return words.map((word) => (/^[\w./=-]+$/.test(word) ? word : shellQuote(word))).join(" ");
}
