/** The sources of external programs. */
import { hash } from "node:crypto";
import {
  chmodSync,
  cpSync,
  existsSync,
  mkdirSync,
  readdirSync,
  realpathSync,
  renameSync,
  rmSync,
  statSync,
  writeFileSync,
} from "node:fs";
import { basename, dirname, join } from "node:path";
import { badInput, DrillError, messageOf } from "../core/index.ts";
import {
  addToCache,
  lookupToObtain,
  readCachedPrograms,
  trySaveProgramMetadata,
  toResolvedProgram,
  stampProgram,
  readCachedMetadata,
  type CacheEntry,
  type PackageInfo,
} from "./cache.ts";
import { outputOf, runCommand } from "./command.ts";
import {
  debianReleaseOf,
  installCommand,
  sha256OfFiles,
  installedPackageInfo,
  whyAptUnavailable,
  unpackPackages,
  type UnpackedPackage,
} from "./debian-packages.ts";
import { dockerCommand, findEngine, imageId, ensureImagePulled } from "./docker.ts";
import {
  findOnPath,
  isAtLeast,
  type Lookup,
  type ObtainOptions,
  type ProgramGroup,
  type Programs,
  type ProgramSpec,
  type ResolvedProgram,
  type ToolHost,
} from "./program.ts";
import { lookUpGoBuild } from "./source-go.ts";
import { lookUpPypi } from "./source-pypi.ts";
import { lookUpRelease } from "./source-release.ts";

export const SOURCES: Readonly<Record<ProgramGroup["sources"][number], Source>> = {
  release: {
    title: "the official release",
    reason: "first, because it is what clusters run; its checksum is verified",
    isPinned: true,
    choosesVersion: true,
    lookUp: lookUpRelease,
  },
  conda: {
    title: "from conda-forge",
    reason: "faster than a build; each package is pinned by its checksum",
    isPinned: true,
    lookUp: lookUpConda,
  },
  pypi: {
    title: "from PyPI",
    reason: "pip finds the release that fits the machines' Python",
    choosesVersion: true,
    lookUp: lookUpPypi,
  },
  cache: {
    title: "built from pinned Go modules",
    reason: "slow, but it gives the tested or requested version",
    isPinned: true,
    choosesVersion: true,
    lookUp: lookUpGoBuild,
  },
  path: {
    title: "on PATH",
    reason: "it needs no download; the report records the version",
    lookUp: lookUpOnPath,
  },
  host: {
    title: "copied from this computer",
    reason: "it needs no download",
    lookUp: lookUpHostCopy,
  },
  debian: {
    title: "unpacked from Debian's packages",
    reason: "last, because it needs a download, and the release decides the version",
    lookUp: lookUpDebianPackage,
  },
};

interface Source {
  readonly title: string;
  /** Why the source has its place in the order. */
  readonly reason: string;
  /** Set if the source gives a version that the drills were tested with. */
  readonly isPinned?: true;
  /** Set if the source can give a requested version. */
  readonly choosesVersion?: true;
  lookUp(group: ProgramGroup, host: ToolHost, version?: string): Promise<Lookup>;
}

/** Returns the programs if a source of tested versions has them in the cache. That saves a download or a build. */
export async function cachedPinnedPrograms(
  group: ProgramGroup,
  host: ToolHost,
  version?: string,
): Promise<Programs | undefined> {
  for (const { isPinned, lookUp } of group.sources.map((source) => SOURCES[source])) {
    const lookup = isPinned && (await lookUp(group, host, version));
    if (
      lookup?.kind === "ready" &&
      lookup.programs.every((program) => program.version === (version ?? program.version))
    )
      return lookup.programs;
  }
  return undefined;
}

async function lookUpConda(group: ProgramGroup, host: ToolHost): Promise<Lookup> {
  const { sha256 = {}, version } = group.conda ?? {};
  const entry: CacheEntry = { group, machine: host, source: "conda", name: `${group.name}-${version}-conda` };
  const programs = await readCachedPrograms(entry);
  if (programs !== undefined) return { kind: "ready", programs };
  const absent = (reason: string): Lookup => ({ kind: "absent", reason, remedy: "install micromamba (Linux, x86-64)" });
  if (process.platform !== "linux" || process.arch !== "x64") return absent("no package is pinned for this platform");
  if (findOnPath(host, "micromamba") === undefined) return absent("no micromamba on PATH");
  const label = `${Object.keys(sha256).join(", ")} ${version}`;
  return lookupToObtain(entry, `download ${label} with micromamba`, async (folder, { progress, signal }) => {
    progress(`downloading ${label} from conda-forge; nothing is installed`);
    const [prefix, packages] = [join(folder, "prefix"), join(folder, "packages")];
    const args = [
      ...["create", "--yes", "--quiet", "--prefix", prefix, "--root-prefix", packages],
      // Skip the packages' dependencies, because the host already has the libraries that these programs need.
      ...["--channel", "conda-forge", "--override-channels", "--no-deps"],
      ...Object.entries(sha256).map(([name, digest]) => `${name}[version=${version},sha256=${digest}]`),
    ];
    outputOf(`micromamba create ${label}`, await runCommand(host, "micromamba", args, { signal }));
    for (const { name } of group.programs) renameSync(join(prefix, "bin", name), join(folder, name));
    for (const tempDir of [prefix, packages]) rmSync(tempDir, { recursive: true, force: true });
  });
}

async function lookUpOnPath({ debian, minimum, programs: kinds }: ProgramGroup, host: ToolHost): Promise<Lookup> {
  const packages = debian?.release === undefined ? debian?.libraries.slice(0, 1) : debian.packages;
  const installHint = packages?.length ? ` (${installCommand(host, packages)})` : "";
  const remedy = `put ${kinds.map(({ name }) => name).join(", ")} ${minimum.version} or later on PATH${installHint}`;
  const absent = (reason: string): Lookup => ({ kind: "absent", reason, remedy });
  const identify = async (kind: ProgramSpec, foundPath: string): Promise<ResolvedProgram> => {
    const path = realpathSync(foundPath);
    const file = join(host.cacheDir, "stamps", `${hash("sha256", path).slice(0, 16)}.json`);
    const [cachedStamp] = (await readCachedMetadata(file, { [kind.name]: path })) ?? [];
    if (cachedStamp !== undefined) return toResolvedProgram(cachedStamp, "path", path);
    const pkg = kind.versionPattern ? undefined : await installedPackageInfo(host, path, debian?.libraries);
    const stamp = await stampProgram(kind, path, host, { pkg });
    trySaveProgramMetadata(file, [stamp]);
    return toResolvedProgram(stamp, "path", path);
  };
  const programs: ResolvedProgram[] = [];
  for (const kind of kinds) {
    const path = findOnPath(host, kind.name);
    const programOrError = path === undefined ? `no ${kind.name} on PATH` : await identify(kind, path).catch(messageOf);
    if (typeof programOrError === "string") return absent(programOrError);
    programs.push(programOrError);
  }
  const tooOldProgram = programs.find(({ version }) => !isAtLeast(version, minimum.version));
  if (tooOldProgram === undefined) return { kind: "ready", programs };
  return absent(`${tooOldProgram.path} is ${tooOldProgram.version}; ${minimum.version} is needed: ${minimum.reason}`);
}

/** Copies an installed program, with its libraries in libexec/NAME or lib/NAME, so that the user owns the files. */
async function lookUpHostCopy(group: ProgramGroup, host: ToolHost): Promise<Lookup> {
  const { name } = group;
  const path = findOnPath(host, name);
  if (path === undefined) return { kind: "absent", reason: `no ${name} on PATH`, remedy: installCommand(host, [name]) };
  const { size, mtimeMs } = statSync(path);
  const entry: CacheEntry = {
    group,
    machine: host,
    source: "host",
    name: `${name}-host-${size}-${Math.round(mtimeMs)}`,
  };
  const programs = await readCachedPrograms(entry);
  if (programs !== undefined) return { kind: "ready", programs };
  return lookupToObtain(entry, `copy ${path}`, async (folder) => {
    const [prefix, copy] = [dirname(dirname(realpathSync(path))), join(folder, "copy")];
    try {
      cpSync(path, join(copy, "usr/bin", name), { dereference: true });
      for (const libraries of [`libexec/${name}`, `lib/${name}`].filter((dir) => existsSync(join(prefix, dir))))
        cpSync(join(prefix, libraries), join(copy, "usr", libraries), { recursive: true, verbatimSymlinks: true });
    } catch (cause) {
      throw new DrillError("environment", "programs", `${messageOf(cause)}. Remedy: run Drillbook as root.`, { cause });
    }
    const { version = "unknown" } = await installedPackageInfo(host, realpathSync(path));
    const metadata = extract(group, [{ name, version, folder: copy }], folder);
    rmSync(copy, { recursive: true });
    return metadata;
  });
}

async function lookUpDebianPackage(group: ProgramGroup, host: ToolHost): Promise<Lookup> {
  if (group.debian === undefined) throw new DrillError("harness", "programs", `${group.name} has no Debian package.`);
  const { reason: note, release = debianReleaseOf(host), librariesOf } = group.debian;
  const absent = (reason: string): Lookup => ({ kind: "absent", reason, remedy: "use Debian with an apt mirror" });
  if (release === undefined) return absent("this computer does not run Debian");
  const entry: CacheEntry = { group, machine: host, source: "debian", name: `${group.name}-debian-${release}` };
  const programs = await readCachedPrograms(entry);
  if (programs !== undefined) return { kind: "ready", programs };
  const reason = whyAptUnavailable(host);
  if (reason !== undefined) return absent(reason);
  const packages = [...group.debian.packages, ...group.debian.libraries, ...(librariesOf?.[release] ?? [])];
  const label = `${packages.join(", ")} of Debian ${release}`;
  return lookupToObtain(entry, `download ${label} and unpack them (${note})`, async (folder, { progress, signal }) => {
    progress(`downloading ${label}; nothing is installed`);
    const aptDir = join(folder, "apt");
    const metadata = extract(group, await unpackPackages(host, { release, packages, folder: aptDir, signal }), folder);
    rmSync(aptDir, { recursive: true, force: true });
    return metadata;
  });
}

/** A wrapper script that runs a program with its unpacked libraries. It also works through a symlink. */
const WRAPPER_SCRIPT = `#!/bin/sh
here=$(dirname -- "$(readlink -f -- "$0")")
LD_LIBRARY_PATH="$here/libraries" exec "$here/programs/$(basename -- "$0")" "$@"
`;

/** Moves the programs and libraries out of the packages and returns their metadata. Throws if a program is missing. */
export function extract(
  { programs, debian }: ProgramGroup,
  packages: readonly UnpackedPackage[],
  folder: string,
): ReadonlyMap<string, PackageInfo> {
  const libraries = packages
    .filter(({ name }) => debian?.packages.includes(name) !== true)
    .map(({ name, version, folder: packageDir }) => {
      const files = moveLibraries(packageDir, join(folder, "libraries"));
      return { name, version, sha256: sha256OfFiles(files) };
    });
  const packageInfos = new Map<string, PackageInfo>();
  mkdirSync(join(folder, "programs"), { recursive: true });
  for (const { name } of programs) {
    const [packagedProgram] = packages.flatMap(({ folder: packageDir, version }) =>
      ["usr/bin", "usr/sbin"]
        .map((binDir) => ({ version, file: join(packageDir, binDir, name) }))
        .filter(({ file }) => existsSync(file)),
    );
    if (packagedProgram === undefined) {
      const packageNames = packages.map((pkg) => pkg.name).join(", ");
      throw new DrillError("environment", "programs", `${packageNames} hold no ${name}.`);
    }
    const entrypoint = join(folder, name);
    const binary = libraries.length === 0 ? entrypoint : join(folder, "programs", name);
    renameSync(packagedProgram.file, binary);
    // Clear any setuid bit, so that the cache holds no setuid programs.
    chmodSync(binary, 0o755);
    if (binary !== entrypoint) {
      writeFileSync(entrypoint, WRAPPER_SCRIPT);
      chmodSync(entrypoint, 0o755);
    }
    packageInfos.set(name, { version: packagedProgram.version, libraries, binary });
  }
  return packageInfos;
}

/** Moves a package's shared libraries, sudo's plugin and sshd's helpers to `targetDir`. */
function moveLibraries(packageDir: string, targetDir: string): readonly string[] {
  mkdirSync(targetDir, { recursive: true });
  return readdirSync(packageDir, { recursive: true, encoding: "utf8" })
    .filter((name) => /^(usr\/)?lib(exec)?\/.*(\.so\.[\d.]+|sudoers\.so|\/sshd-\w+)$/.test(name))
    .map((name) => {
      const target = join(targetDir, basename(name));
      renameSync(join(packageDir, name), target);
      return target;
    });
}

/** The folders that hold the binaries in the images of etcd, Kubernetes, OpenShift and Bitnami. */
const IMAGE_BIN_DIRS = ["/usr/local/bin", "/usr/bin", "/bin", "/opt/bitnami/etcd/bin"];

/**
 * Copies programs out of the user's container image, to run them on the drill's machines.
 * @throws DrillError `skipped` without an engine or the image; `usage` when the image lacks a program.
 */
export async function copyProgramsFromImage(
  group: ProgramGroup,
  image: string,
  host: ToolHost,
  options: ObtainOptions & { readonly version?: string },
): Promise<readonly ResolvedProgram[]> {
  const engine = await findEngine(host);
  if (!("version" in engine))
    throw new DrillError("skipped", "programs", `${image} needs a Docker engine: ${engine.remedy}`);
  await ensureImagePulled(engine, image, options);
  const name = `image-${group.name}-${(await imageId(engine, image, options.signal))?.slice(-24)}`;
  const extractFromImage = async (folder: string): Promise<void> => {
    const createResult = await dockerCommand(engine, ["create", "--network=none", image, "never-started"]);
    const container = outputOf(`docker create ${image}`, createResult);
    try {
      for (const program of group.programs) {
        const targetPath = join(folder, program.name);
        for (const binDirInImage of IMAGE_BIN_DIRS)
          if (!existsSync(targetPath))
            await dockerCommand(engine, ["cp", "-L", `${container}:${binDirInImage}/${program.name}`, targetPath]);
        if (!existsSync(targetPath)) throw badInput(`${image} has no ${program.name} in ${IMAGE_BIN_DIRS.join(", ")}.`);
      }
    } finally {
      await dockerCommand(engine, ["rm", "--volumes", container]);
    }
  };
  const entry: CacheEntry = {
    group,
    machine: host,
    name,
    source: "image",
    ...(options.version && { version: options.version }),
  };
  return (await readCachedPrograms(entry)) ?? addToCache(entry, options, extractFromImage);
}
