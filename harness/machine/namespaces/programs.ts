/** Installs a drill's programs in a machine's /usr/local. */
import { existsSync, realpathSync, statSync } from "node:fs";
import { access, chmod, constants, copyFile, link, mkdir, symlink } from "node:fs/promises";
import { dirname, join } from "node:path";
import { DrillError } from "../../core/index.ts";
import { SYSTEM_PATH } from "../process/paths.ts";

/** Matches names that are safe as a file name and as a shell argument. */
export const SAFE_NAME_PATTERN: RegExp = /^[A-Za-z0-9][A-Za-z0-9._-]{0,62}$/;

/**
 * Links the programs into `folder`.
 * @returns the library folders to mount in the machine.
 * @throws DrillError `environment` if a program is missing or not executable.
 */
export async function linkPrograms(
  folder: string,
  programs: Readonly<Record<string, string>>,
): Promise<readonly string[]> {
  const libraryFolders = new Set<string>();
  await mkdir(join(folder, "bin"), { recursive: true });
  for (const [name, path] of Object.entries(programs)) {
    if (!SAFE_NAME_PATTERN.test(name))
      throw new DrillError("harness", "provision", `"${name}" cannot be the name of a command`);
    await access(path, constants.X_OK).catch(() => {
      throw new DrillError(
        "environment",
        "provision",
        `the program ${name} cannot be run: ${path} is not there or not executable`,
      );
    });
    const [file, linkPath] = [realpathSync(path), join(folder, "bin", name)];
    const hasLibraries = existsSync(join(dirname(file), "libraries"));
    if (hasLibraries) libraryFolders.add(dirname(file));
    if (hasLibraries || SYSTEM_PATH.split(":").includes(dirname(file))) await symlink(file, linkPath);
    // A link would keep a mode that shuts out the service's user, and cannot cross file systems.
    else if ((statSync(file).mode & 0o005) !== 0o005)
      await copyFile(file, linkPath).then(async () => chmod(linkPath, 0o755));
    else await link(file, linkPath).catch(async () => copyFile(file, linkPath));
  }
  return [...libraryFolders];
}
