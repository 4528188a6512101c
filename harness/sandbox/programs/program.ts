import { accessSync, constants, statSync } from "node:fs";
import { delimiter, isAbsolute, join } from "node:path";
import { fileURLToPath } from "node:url";
import { matchesVersion, ownFolder, tryOr } from "../../core/index.ts";
import type { ProgramRecord } from "../../ledger/index.ts";

/** Where a program comes from. `go` means that it was built from Go modules, and `host` that it was copied. */
export type ProgramSourceId = "release" | "conda" | "pypi" | "go" | "path" | "host" | "debian" | "image" | "file";

/**
 * A program that your platform supplies. It must run on the drill's machines, so link it statically if you can.
 * - `file`: an executable on the host, as an absolute path or `new URL("NAME", import.meta.url)`.
 * - `image`: a container image that has it in /usr/local/bin, /usr/bin or /bin. It needs Docker.
 * - `url`: the program, or a .tar.gz that contains it. `sha256` is the digest of the download.
 */
export type OwnProgram =
  | { readonly file: string | URL }
  | { readonly image: string }
  | { readonly url: string; readonly sha256: string };

export interface ResolvedProgram extends ProgramRecord {
  readonly source: ProgramSourceId;
  /** The absolute path of the program, or of a wrapper script that sets its library path. */
  readonly path: string;
  readonly libraries: readonly LibraryRecord[];
}

export interface LibraryRecord {
  readonly name: string;
  readonly version: string;
  readonly sha256: string;
}

export type Programs = readonly ResolvedProgram[];

/** The result of looking for programs in one place, e.g. PATH. Installs nothing, and may find another version. */
export type Lookup =
  | { readonly kind: "ready"; readonly programs: Programs }
  /** The programs can be built or downloaded, as `how` describes. */
  | { readonly kind: "obtainable"; readonly how: string; obtain(options: ObtainOptions): Promise<Programs> }
  | { readonly kind: "absent"; readonly reason: string; readonly remedy: string };

export interface ObtainOptions {
  /** Reports the start and the end of long work. */
  progress(line: string): void;
  /** Reports how far that work is, about once a second. Each line replaces the previous one. */
  status?(line: string): void;
  readonly signal?: AbortSignal | undefined;
}

/** A group of programs that must come from the same source, such as etcd, etcdctl and etcdutl. */
export interface ProgramGroup {
  /** The group's name, e.g. `etcd`. */
  readonly name: string;
  /** What `doctor` calls the group, if users would not know its name. Default: `name`. */
  readonly title?: string;
  readonly programs: readonly ProgramSpec[];
  /** The lowest version that a drill can use, e.g. `3.5`, and the reason. */
  readonly minimum: { readonly version: string; readonly reason: string };
  /** The group as it is in one version, if the programs or their sources differ between versions. */
  readonly at?: (group: ProgramGroup, version: string) => ProgramGroup;
  /** The group whose requested minor version these programs take, too. */
  readonly follows?: string;
  /** Where to look for the programs, in order. */
  readonly sources: readonly Exclude<ProgramSourceId, "image" | "file">[];
  /** True if only some drills need these programs. */
  readonly isOptional: boolean;
  readonly release?: OfficialRelease;
  readonly conda?: {
    readonly version: string;
    /** The SHA-256 checksum of each conda package (for Linux on x86-64), by package name. */
    readonly sha256: Readonly<Record<string, string>>;
  };
  /** A package whose programs are `python3 -m MODULE`, and the versions to choose from. */
  readonly pypi?: { readonly name: string; readonly range: string; readonly module: string };
  readonly go?: GoBuild;
  readonly debian?: DebianPackages;
}

/** The files that a project publishes for Linux. */
export interface OfficialRelease {
  /** The version to download or build unless the drill names one. Default: that of the pinned go.mod. */
  readonly version?: string;
  /** The address of a program, or of the .tar.gz that contains it. */
  url(version: string, arch: ReleaseArch, program: string): string;
  /** The address of the file that lists the checksum of `url`. It is used unless `sha256` has the version. */
  checksumsUrl(url: string, version: string): string;
  /** Pinned SHA-256 digests, by version. Only for a release that is one file. */
  readonly sha256?: Readonly<Record<string, Partial<Record<ReleaseArch, string>>>>;
}

type ReleaseArch = "amd64" | "arm64";

const ARCH_BY_NODE_ARCH: Readonly<Record<string, ReleaseArch>> = { x64: "amd64", arm64: "arm64" };
/** This computer's architecture, as Go and Debian name it. */
export const RELEASE_ARCH: ReleaseArch | undefined = ARCH_BY_NODE_ARCH[process.arch];

export interface GoBuild {
  /** The folder in harness/sandbox/programs/pins/ with the pinned go.mod. Default: the group's name. */
  readonly pins?: string;
  /** The Go module whose version in the pinned go.mod counts as the version of these programs. */
  readonly module: string;
  /** The approximate build time to show to the user, e.g. `1-2 minutes`. */
  readonly buildTime: string;
  /** A folder in the Go module to copy next to the built programs, under the name `assets`. */
  readonly assets?: string;
  readonly linkerFlags?: (version: string) => readonly string[];
  /** If true, any published version can be built. Go verifies the modules against its checksum database. */
  readonly buildsUnpinned?: boolean;
  /** C libraries to link statically: the Debian packages that hold them, and their names for the linker. */
  readonly cgo?: Required<Pick<DebianPackages, "packages" | "release">> & {
    readonly staticLibraries: readonly string[];
    /** Headers and libraries that the packages lack: content by name. */
    readonly files: Readonly<Record<string, string>>;
    readonly tags: string;
  };
}

export interface DebianPackages {
  /** The Debian release, e.g. `trixie`. Default: the host's own, or on another distribution `bookworm`. */
  readonly release?: string;
  /** The programs' version in that release. With it, a drill that asks for this version gets these packages. */
  readonly version?: string;
  /** Why this Debian release was chosen. */
  readonly reason: string;
  readonly packages: readonly string[];
  /** Library packages to unpack beside the programs. */
  readonly libraries: readonly string[];
  /** Further library packages, by the host's Debian release. `other` is for another distribution. */
  readonly librariesOf?: Readonly<Record<string, readonly string[]>>;
}

export interface ProgramSpec {
  readonly name: string;
  readonly goPackage?: string;
  /** The arguments that make the program print its version. If empty, the program is not run. */
  readonly versionArguments: readonly string[];
  /** Capture group 1 extracts the version from the output. Without a pattern, the package's or module's version is used. */
  readonly versionPattern?: RegExp;
  /** Set if older releases reject `versionArguments`, but print their version in the usage message. */
  readonly hasVersionInUsage?: true;
}

/** The host's folders and environment, used to find and build programs. Tests pass a fake. */
export interface ToolHost {
  readonly searchPath: readonly string[];
  readonly cacheDir: string;
  /** The folder with the pinned Go modules: `<family>/go.mod`, and `<family>/<version>/go.mod` for other versions. */
  readonly pinsDir: string;
  readonly imagesDir: string;
  readonly aptDir: string;
  /** The path of os-release(5). */
  readonly osReleaseFile: string;
  readonly environment: Readonly<Record<string, string | undefined>>;
}

export const IMAGES_DIR: string = fileURLToPath(new URL("./images", import.meta.url));

/** Debian leaves these out of an ordinary user's PATH. */
const SBIN_DIRS = ["/usr/local/sbin", "/usr/sbin", "/sbin"];

export function localHost(environment: NodeJS.ProcessEnv = process.env): ToolHost {
  // Ignore relative PATH entries, which depend on the working directory.
  const pathDirs = (environment["PATH"] ?? "").split(delimiter).filter((folder) => isAbsolute(folder));

  return {
    searchPath: [...pathDirs, ...SBIN_DIRS],
    cacheDir: ownFolder("cache", environment),
    pinsDir: fileURLToPath(new URL("./pins", import.meta.url)),
    imagesDir: IMAGES_DIR,
    aptDir: "/etc/apt",
    osReleaseFile: "/etc/os-release",
    environment,
  };
}

export function findOnPath(host: Pick<ToolHost, "searchPath">, name: string): string | undefined {
  const isProgram = (path: string): boolean => {
    accessSync(path, constants.X_OK);
    return statSync(path).isFile();
  };

  return host.searchPath.map((folder) => join(folder, name)).find((path) => tryOr(() => isProgram(path), false));
}

/** The programs and sources of a group in one version. Without a version, those of the default one. */
export function groupAt(group: ProgramGroup, version: string | undefined): ProgramGroup {
  return version === undefined ? group : (group.at?.(group, version) ?? group);
}

/** True if all programs have `version`, or if no version is requested. */
export function haveVersion(programs: Programs, version: string | undefined): boolean {
  return version === undefined || programs.every((program) => matchesVersion(program.version, version));
}

/** True when `version` is `minimum` or later. Only leading numbers count: `3.6.0-rc.1` is at least `3.6`. */
export function isAtLeast(version: string, minimum: string): boolean {
  const versionParts = parseVersion(version);
  for (const [index, minimumPart] of parseVersion(minimum).entries()) {
    const part = versionParts[index] ?? 0;
    if (part !== minimumPart) return part > minimumPart;
  }

  return true;
}

/** Returns the next minor version, e.g. `3.7` for `3.6.14`. */
export function nextMinor(version: string): string {
  const [major = 0, minor = 0] = parseVersion(version);
  return `${major}.${minor + 1}`;
}

function parseVersion(version: string): readonly number[] {
  return (/^v?(\d+(?:\.\d+)*)/.exec(version)?.[1] ?? "").split(".").map(Number);
}
