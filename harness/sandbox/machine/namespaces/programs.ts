/** Installs a drill's programs in a machine's /usr/local. */
import { existsSync, realpathSync, statSync } from "node:fs";
import { access, chmod, constants, copyFile, link, mkdir, symlink } from "node:fs/promises";
import { basename, dirname, join } from "node:path";
import { DrillError } from "../../../core/index.ts";
import type { Disk } from "../disk/disk.ts";

/** Matches names that are safe as a file name and as a shell argument. */
export const SAFE_NAME_PATTERN: RegExp = /^[A-Za-z0-9][A-Za-z0-9._-]{0,62}$/;

/** A machine without Docker has the host's programs in these folders. Its /usr/local is its own. */
const SYSTEM_FOLDERS = new Set(["/usr/bin", "/usr/sbin", "/bin", "/sbin"]);

/**
 * Links the programs into `folder`.
 * @param mountPointOf says where the machine gets a folder of the host.
 * @returns the library folders to mount in the machine, by their mount point.
 * @throws DrillError `environment` if a program is missing or not executable.
 */
export async function linkPrograms(
  folder: string,
  programs: Readonly<Record<string, string>>,
  mountPointOf: (libraryFolder: string) => string,
): Promise<Readonly<Record<string, string>>> {
  const libraryFolders: Record<string, string> = {};
  await mkdir(join(folder, "bin"), { recursive: true });

  for (const [name, path] of Object.entries(programs)) {
    await requireProgram(name, path);

    const file = realpathSync(path);
    const destination = join(folder, "bin", name);
    if (existsSync(join(dirname(file), "libraries"))) {
      const mountPoint = mountPointOf(dirname(file));
      libraryFolders[mountPoint] = dirname(file);
      await symlink(join(mountPoint, basename(file)), destination);
    } else if (SYSTEM_FOLDERS.has(dirname(file))) {
      await symlink(file, destination);
    } else {
      await linkOrCopy(file, destination);
    }
  }

  return libraryFolders;
}

/** With Docker, a machine's /usr is that of an image, so a link to the host's program may lead nowhere. */
export async function copyMissingPrograms(disk: Disk, programs: Readonly<Record<string, string>>): Promise<void> {
  for (const [name, source] of Object.entries(programs)) {
    const path = `/usr/local/bin/${name}`;
    if (disk.exists(path)) continue;

    await disk.remove(path);
    await disk.copyIn(source, path);
  }
}

async function requireProgram(name: string, path: string): Promise<void> {
  if (!SAFE_NAME_PATTERN.test(name)) {
    throw new DrillError("harness", "provision", `"${name}" cannot be the name of a command`);
  }

  try {
    await access(path, constants.X_OK);
  } catch {
    const message = `the program ${name} cannot be run: ${path} is not there or not executable`;
    throw new DrillError("environment", "provision", message);
  }
}

/** A hard link would keep a mode that shuts out the service's user, and cannot cross file systems. */
async function linkOrCopy(file: string, destination: string): Promise<void> {
  const canEveryoneRun = (statSync(file).mode & 0o005) === 0o005;
  if (canEveryoneRun) {
    await link(file, destination).catch(async () => copyFile(file, destination));
    return;
  }

  await copyFile(file, destination);
  await chmod(destination, 0o755);
}

/** Since OpenSSH 9.8, sshd runs these programs. */
const SSHD_HELPER_BY_KEYWORD = { SshdSessionPath: "sshd-session", SshdAuthPath: "sshd-auth" };

/** Tells sshd and sudo where their helpers are. Those of an unpacked package are not in their usual place. */
export async function configureHelpers(disk: Disk, libraryFolders: readonly string[]): Promise<void> {
  const findUnpacked = (file: string): string | undefined =>
    libraryFolders.map((folder) => join(folder, "libraries", file)).find(existsSync);

  for (const [keyword, file] of Object.entries(SSHD_HELPER_BY_KEYWORD)) {
    const helper = findUnpacked(file);
    if (helper !== undefined) await disk.append("/etc/ssh/sshd_config", `${keyword} ${helper}\n`);
  }

  // A rootless machine may not set groups. sudo-rs has neither the plugin nor this setting.
  const unpackedPlugin = findUnpacked("sudoers.so");
  if (unpackedPlugin !== undefined) await disk.append("/etc/sudoers", "Defaults preserve_groups\n");

  const plugin = unpackedPlugin ?? "sudoers.so";
  // Declare mode 0400 for sudoers. With 0440, sudo switches to uid 1 to read it, and rootless machines lack that uid.
  const pluginLines = ["policy", "io", "audit"].map((kind) => `Plugin sudoers_${kind} ${plugin} sudoers_mode=0400\n`);
  await disk.write("/etc/sudo.conf", pluginLines.join(""));
}
