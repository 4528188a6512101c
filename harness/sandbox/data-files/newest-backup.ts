/** Picks the backup to check from a folder of backups. */
import { dirname, join } from "node:path";
import { accessSync, constants, globSync, statSync } from "node:fs";
import { badInput, DrillError, messageOf, plural, tryOr } from "../../core/index.ts";
import { detectStoreKinds } from "./index.ts";

/** `etcdctl snapshot save` writes to NAME.part, and renames that when it is done. */
const UNFINISHED_NAME = /\.(?:part|partial|tmp)$/;
/** Every other file counts as a backup whatever it holds, so that an empty one is not passed over. */
const COMPANION_NAME = /\.(?:log|txt|md|json|ya?ml|sh|lock|sig)$/i;
const CHECKSUM_NAME = /(?:^|[./])(?:md5|sha\d+)(?:sums?)?$/i;
const SNAPSHOT_NAME = /\.db(?:\.\w+)*$/;

interface ChosenBackup {
  /** The file to check, in the form in which the user typed the path. */
  readonly file: string;
  readonly notes: readonly string[];
}

/**
 * Returns the newest backup at any depth if `path` is a folder, and otherwise `label`, the path as the user typed it.
 * @throws DrillError `usage` for a folder without a backup; `environment` if it cannot be listed.
 */
export function newestBackup(path: string, label: string): ChosenBackup {
  if (!tryOr(() => statSync(path).isDirectory(), false)) return { file: label, notes: [] };

  const names = filesByAge(path, label);
  if (detectStoreKinds(names).length > 0) throw badInput(`${label} is a data directory. Omit --max-age and --restore.`);

  const unfinished = names.filter((name) => UNFINISHED_NAME.test(name));
  const notes = unfinished.map((name) => `${join(label, name)} is a backup that failed, or is still being written.`);

  const otherNames = [UNFINISHED_NAME, COMPANION_NAME, CHECKSUM_NAME];
  const backups = withoutFilesBesideSnapshots(
    names.filter((name) => !otherNames.some((pattern) => pattern.test(name))),
  );
  const newest = backups.at(-1);
  if (newest === undefined) {
    const remedy =
      "Pass a backup file or the directory that contains it. For a data directory, omit --max-age and --restore.";
    throw badInput([`There is no backup in ${label}.`, ...notes, remedy].join(" "));
  }

  const choice = `It is the newest of ${plural(backups.length, "backup")} in ${label}, by modification time.`;
  return { file: join(label, newest), notes: [choice, ...notes] };
}

/** A backup's own directory often holds more than the snapshot, such as pki.tar.gz or pki/ca.crt. */
function withoutFilesBesideSnapshots(names: readonly string[]): readonly string[] {
  const folders = names.filter((name) => SNAPSHOT_NAME.test(name)).map((name) => `${dirname(name)}/`);
  return names.filter((name) => SNAPSHOT_NAME.test(name) || !folders.some((folder) => name.startsWith(folder)));
}

/** Returns the relative paths of the files, oldest first. Skips hidden ones, and closed folders such as lost+found. */
function filesByAge(path: string, label: string): readonly string[] {
  try {
    accessSync(path, constants.R_OK);

    const files = globSync("**", { cwd: path }).flatMap((name) => {
      const stats = statSync(join(path, name), { throwIfNoEntry: false });
      return stats?.isFile() === true ? [{ name, modifiedMs: stats.mtimeMs }] : [];
    });

    files.sort((a, b) => a.modifiedMs - b.modifiedMs || a.name.localeCompare(b.name));
    return files.map(({ name }) => name);
  } catch (cause) {
    throw new DrillError("environment", "backup", `${label} cannot be read: ${messageOf(cause)}.`, { cause });
  }
}
