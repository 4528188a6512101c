/** The repairs that `inspect` advises. Tests are keyed by these names, so a repair without a test does not compile. */

export type EtcdRepair = "start-unchanged" | "remove-old-wal" | "replay-log" | "rebuild-database" | "restore-database";
export type DqliteRepair = "remove-snapshot" | "write-cluster-yaml" | "write-info-yaml";

export interface Repair {
  readonly name: EtcdRepair | DqliteRepair;
  /** Why it works, and what the user must provide. */
  readonly explanation: string;
  /** Shell commands, which run in the data folder. */
  readonly commands: readonly string[];
}

/** One way to get a member running from a damaged folder alone. */
export interface WayOut {
  readonly repairs: readonly Repair[];
  /** What to do after the commands. */
  readonly nextStep: string;
  /** The index of the last raft entry that survives. */
  readonly keepsUpTo: bigint;
  /** How many later entries the folder is known to have had. */
  readonly lostEntries: bigint;
  /** True if damage may hide further entries. */
  readonly mayLoseMore: boolean;
}

/**
 * Returns the lines of one shell command that copies the folder and then repairs it. It stops at the first error, so
 * nothing changes without a copy, and it never overwrites an earlier copy.
 */
export function scriptOf({ repairs }: WayOut, absoluteFolder: string): readonly string[] {
  const folder = shellWord(absoluteFolder);
  const commands = [
    // -L, because the WAL may be a link to another disk.
    `copy=$(mktemp -d ${folder}.copy-XXXXXX) && cp -aL ${folder}/. "$copy"`,
    'echo "The copy is $copy"',
    `cd ${folder}`,
    ...repairs.flatMap((repair) => repair.commands),
  ];

  return commands.map((command, index) => (index < commands.length - 1 ? `${command} &&` : command));
}

/** Returns a command for each file, whose name is relative to the data folder. */
export function removeCommands(files: readonly string[]): readonly string[] {
  return files.map((file) => `rm ${shellWord(file)}`);
}

/** Quotes a text for the shell, unless it reads the same without quotes. */
export function shellWord(text: string): string {
  return /^[\w./:-]+$/.test(text) ? text : `'${text.replaceAll("'", String.raw`'\''`)}'`;
}
