/** Uses programs that are installed on this computer: where they are, or as a copy. */
import { hash } from "node:crypto";
import { cpSync, existsSync, realpathSync, rmSync, statSync } from "node:fs";
import { dirname, join } from "node:path";
import { DrillError, messageOf } from "../core/index.ts";
import {
  lookupToObtain,
  readCachedMetadata,
  readCachedPrograms,
  stampProgram,
  toResolvedProgram,
  trySaveProgramMetadata,
  type CacheEntry,
} from "./cache.ts";
import { installCommand, installedPackageInfo } from "./debian-packages.ts";
import {
  findOnPath,
  isAtLeast,
  type Lookup,
  type ProgramGroup,
  type ProgramSpec,
  type ResolvedProgram,
  type ToolHost,
} from "./program.ts";
import { extract } from "./source-debian.ts";

export async function lookUpOnPath(group: ProgramGroup, host: ToolHost): Promise<Lookup> {
  const absent = (reason: string): Lookup => ({ kind: "absent", reason, remedy: pathRemedy(group, host) });

  const programs: ResolvedProgram[] = [];
  for (const spec of group.programs) {
    const path = findOnPath(host, spec.name);
    if (path === undefined) return absent(`no ${spec.name} on PATH`);

    try {
      programs.push(await identify(spec, realpathSync(path), group, host));
    } catch (error) {
      return absent(messageOf(error));
    }
  }

  const { minimum } = group;
  const tooOld = programs.find(({ version }) => !isAtLeast(version, minimum.version));
  if (tooOld !== undefined) {
    return absent(`${tooOld.path} is ${tooOld.version}; ${minimum.version} is needed: ${minimum.reason}`);
  }

  return { kind: "ready", programs };
}

function pathRemedy({ debian, minimum, programs }: ProgramGroup, host: ToolHost): string {
  const remedy = `put ${programs.map(({ name }) => name).join(", ")} ${minimum.version} or later on PATH`;
  if (debian === undefined) return remedy;

  // A package that holds both the program and its libraries is listed first among the libraries.
  const packages = debian.packages.length > 0 ? debian.packages : debian.libraries.slice(0, 1);
  return `${remedy} (${installCommand(host, packages)})`;
}

/** Reads a program's version and checksum, from the cache while its file is unchanged. */
async function identify(
  spec: ProgramSpec,
  path: string,
  group: ProgramGroup,
  host: ToolHost,
): Promise<ResolvedProgram> {
  const stampFile = join(host.cacheDir, "stamps", `${hash("sha256", path).slice(0, 16)}.json`);
  const [cachedStamp] = (await readCachedMetadata(stampFile, { [spec.name]: path })) ?? [];
  if (cachedStamp !== undefined) return toResolvedProgram(cachedStamp, "path", path);

  const pkg = spec.versionPattern ? undefined : await installedPackageInfo(host, path, group.debian?.libraries);
  const stamp = await stampProgram(spec, path, host, { pkg });
  trySaveProgramMetadata(stampFile, [stamp]);

  return toResolvedProgram(stamp, "path", path);
}

/** Copies an installed program, so that the user owns the files. */
export async function lookUpHostCopy(group: ProgramGroup, host: ToolHost): Promise<Lookup> {
  const { name } = group;
  const path = findOnPath(host, name);
  if (path === undefined) {
    return { kind: "absent", reason: `no ${name} on PATH`, remedy: installCommand(host, [name]) };
  }

  const { size, mtimeMs } = statSync(path);
  const folderName = `${name}-host-${size}-${Math.round(mtimeMs)}`;
  const entry: CacheEntry = { group, machine: host, source: "host", name: folderName };
  const programs = await readCachedPrograms(entry);
  if (programs !== undefined) return { kind: "ready", programs };

  return lookupToObtain(entry, `copy ${path}`, async (folder) => {
    const packageDir = join(folder, "copy");
    copyAsPackage(name, path, packageDir);

    const { version = "unknown" } = await installedPackageInfo(host, realpathSync(path));
    const metadata = extract(group, [{ name, version, folder: packageDir }], folder);
    rmSync(packageDir, { recursive: true });

    return metadata;
  });
}

/** Copies a program, and its libraries in libexec/NAME or lib/NAME, into the layout of an unpacked Debian package. */
function copyAsPackage(name: string, path: string, packageDir: string): void {
  const prefix = dirname(dirname(realpathSync(path)));
  const libraryDirs = [`libexec/${name}`, `lib/${name}`].filter((dir) => existsSync(join(prefix, dir)));

  try {
    cpSync(path, join(packageDir, "usr/bin", name), { dereference: true });
    for (const dir of libraryDirs) {
      cpSync(join(prefix, dir), join(packageDir, "usr", dir), { recursive: true, verbatimSymlinks: true });
    }
  } catch (cause) {
    throw new DrillError("environment", "programs", `${messageOf(cause)}. Remedy: run Drillbook as root.`, { cause });
  }
}
