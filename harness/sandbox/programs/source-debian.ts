/** Takes programs and their libraries out of Debian's packages. */
import {
  chmodSync,
  copyFileSync,
  existsSync,
  globSync,
  mkdirSync,
  readdirSync,
  renameSync,
  rmSync,
  symlinkSync,
} from "node:fs";
import { basename, join } from "node:path";
import { DrillError } from "../../core/index.ts";
import { lookupToObtain, readCachedPrograms, type CacheEntry, type PackageInfo } from "./cache.ts";
import { debianReleaseOf, sha256OfFiles, unpackPackages, whyPackagesUnavailable } from "./debian-packages.ts";
import { whyGlibcUnfit, type PackageRequest, type UnpackedPackage } from "./debian-pins.ts";
import type { DebianPackages, LibraryRecord, Lookup, ProgramGroup, ToolHost } from "./program.ts";

const WRAPPER_SCRIPT = new URL("with-libraries.sh", import.meta.url);
const LOADER_WRAPPER_SCRIPT = new URL("with-loader.sh", import.meta.url);
const BIN_DIRS = ["usr/bin", "usr/sbin"];
const LIBRARY_DIRS = ["lib/", "libexec/", "usr/lib/", "usr/libexec/"];

/** Its programs need at most glibc 2.36, so they run on most distributions of today. */
const PORTABLE_RELEASE = "bookworm";

/** @param hostRelease undefined unless the host is Debian. */
export function packagesFor(debian: DebianPackages, hostRelease: string | undefined): Omit<PackageRequest, "folder"> {
  const hostLibraries = debian.librariesOf?.[hostRelease ?? "other"] ?? [];
  const packages = [...debian.packages, ...debian.libraries, ...hostLibraries];
  return { release: debian.release ?? hostRelease ?? PORTABLE_RELEASE, packages };
}

export async function lookUpDebianPackage(group: ProgramGroup, host: ToolHost): Promise<Lookup> {
  const { debian } = group;
  if (debian === undefined) {
    throw new DrillError("harness", "programs", `${group.name} has no Debian package.`);
  }

  const absent = (reason: string): Lookup => ({ kind: "absent", reason, remedy: "use Debian with an apt mirror" });
  const hostRelease = debianReleaseOf(host);
  const { packages, release } = packagesFor(debian, hostRelease);

  const unfitReason = release === hostRelease ? undefined : await whyGlibcUnfit(host, { packages, release });
  if (unfitReason !== undefined) return { kind: "absent", reason: unfitReason, remedy: "use Drillbook's image" };

  const entry: CacheEntry = { group, machine: host, source: "debian", name: `${group.name}-debian-${release}` };
  const programs = await readCachedPrograms(entry);
  if (programs !== undefined) return { kind: "ready", programs };

  const reason = whyPackagesUnavailable(host, { packages, release });
  if (reason !== undefined) return absent(reason);

  const label = `${packages.join(", ")} of Debian ${release}`;
  const how = `download ${label} and unpack them (${debian.reason})`;

  return lookupToObtain(entry, how, async (folder, { progress, signal }) => {
    progress(`downloading ${label} into Drillbook's cache`);

    const aptDir = join(folder, "apt");
    const unpacked = await unpackPackages(host, { release, packages, folder: aptDir, signal });
    const metadata = extract(group, unpacked, folder);
    rmSync(aptDir, { recursive: true, force: true });

    return metadata;
  });
}

/** Moves the programs and libraries out of the packages and returns their metadata. Throws if a program is missing. */
export function extract(
  { programs, debian }: ProgramGroup,
  packages: readonly UnpackedPackage[],
  folder: string,
): ReadonlyMap<string, PackageInfo> {
  const libraryPackages = packages.filter(({ name }) => debian?.packages.includes(name) !== true);
  const libraries = libraryPackages.map((pkg) => moveLibraries(pkg, join(folder, "libraries")));
  const needsWrapper = libraries.length > 0;

  const packageInfos = new Map<string, PackageInfo>();
  mkdirSync(join(folder, "programs"), { recursive: true });

  for (const { name } of programs) {
    const { file, version } = findProgram(name, packages);
    const entrypoint = join(folder, name);
    const binary = needsWrapper ? join(folder, "programs", name) : entrypoint;

    renameSync(file, binary);
    // Clear any setuid bit, so that the cache holds no setuid programs.
    chmodSync(binary, 0o755);

    if (needsWrapper) writeWrapper(name, folder);

    packageInfos.set(name, { version, libraries, binary });
  }

  return packageInfos;
}

function writeWrapper(name: string, folder: string): void {
  const [loader] = globSync("libraries/ld-linux*", { cwd: folder });
  copyFileSync(loader === undefined ? WRAPPER_SCRIPT : LOADER_WRAPPER_SCRIPT, join(folder, name));
  chmodSync(join(folder, name), 0o755);
  if (loader === undefined) return;

  // A process has the name of the file that was run. Through this link, `pgrep NAME` finds the program.
  mkdirSync(join(folder, "loaders"), { recursive: true });
  symlinkSync(join("..", loader), join(folder, "loaders", name));
}

function findProgram(name: string, packages: readonly UnpackedPackage[]): { file: string; version: string } {
  for (const { folder, version } of packages) {
    const file = BIN_DIRS.map((dir) => join(folder, dir, name)).find((path) => existsSync(path));
    if (file !== undefined) return { file, version };
  }

  const packageNames = packages.map((pkg) => pkg.name).join(", ");
  throw new DrillError("environment", "programs", `${packageNames} hold no ${name}.`);
}

function moveLibraries({ folder, name, version }: UnpackedPackage, targetDir: string): LibraryRecord {
  mkdirSync(targetDir, { recursive: true });

  const movedFiles: string[] = [];
  for (const path of readdirSync(folder, { recursive: true, encoding: "utf8" }).filter(isLibrary)) {
    const target = join(targetDir, basename(path));
    renameSync(join(folder, path), target);
    movedFiles.push(target);
  }

  return { name, version, sha256: sha256OfFiles(movedFiles) };
}

/** Whether a path in a package is a shared library, sudo's plugin, or a helper of sshd. */
function isLibrary(path: string): boolean {
  if (!LIBRARY_DIRS.some((dir) => path.startsWith(dir))) return false;
  // On arm64, this link has the name of the loader that it points to, and would replace it.
  if (path.startsWith("usr/lib/ld-linux")) return false;

  const name = basename(path);
  return /\.so\.[\d.]+$/.test(name) || name === "sudoers.so" || /^sshd-\w+$/.test(name);
}
