/** Builds programs from pinned Go modules, so that every host gets the same version. */
import { createHash } from "node:crypto";
import {
  cpSync,
  existsSync,
  globSync,
  readdirSync,
  readFileSync,
  realpathSync,
  renameSync,
  rmSync,
  writeFileSync,
} from "node:fs";
import { basename, dirname, join } from "node:path";
import { DrillError, formatMs, matchesVersion, minorOf, tryOr } from "../../core/index.ts";
import { cachedFolders, lookupToObtain, readCachedPrograms, type CacheEntry } from "./cache.ts";
import { outputOf, runCommand } from "./command.ts";
import { unpackPackages, whyPackagesUnavailable } from "./debian-packages.ts";
import { runPackageManager } from "./package-manager.ts";
import { findOnPath, isAtLeast, type Lookup, type ObtainOptions, type ProgramGroup, type ToolHost } from "./program.ts";

const LIST_VERSIONS_TIMEOUT_MS = 60_000;

/** Keeps the user's workspace, flags and toolchain downloads from affecting the build. */
const GO_ENVIRONMENT = { CGO_ENABLED: "0", GOFLAGS: "", GOWORK: "off", GOTOOLCHAIN: "local" } as const;

/** Finds `go` on PATH and returns its path and version, e.g. `1.26.8`. */
async function findGo(machine: ToolHost): Promise<BuildTarget["go"] | undefined> {
  const path = findOnPath(machine, "go");
  if (path === undefined) return undefined;

  // Reading the VERSION file is faster than `go version`, which takes 10 to 30 ms.
  let text = tryOr(() => readFileSync(join(dirname(realpathSync(path)), "..", "VERSION"), "utf8"), "");
  if (!text.startsWith("go")) text = (await runCommand(machine, path, ["version"], { timeoutMs: 20_000 })).stdout;
  const version = /\bgo(\d+\.\d+(?:\.\d+)?\S*)/.exec(text)?.[1];
  return version === undefined ? undefined : { path, version };
}

interface BuildTarget extends Required<CacheEntry> {
  readonly go: { readonly path: string; readonly version: string };
  /** The checked-in go.mod and go.sum. Undefined if this version has none. */
  readonly pins: PinnedModules | undefined;
}

/** Throws a usage error that lists the available versions, if the requested version cannot be built. */
async function assertBuildable({ group, go, machine, version }: BuildTarget, signal?: AbortSignal): Promise<void> {
  const unavailableError = (reason: string): DrillError =>
    new DrillError("usage", "programs", `${group.name} ${version} is not available: ${reason}.`);
  if (group.go?.buildsUnpinned !== true) {
    throw unavailableError(`the pinned versions are ${pinnedVersions(group, machine).join(", ")}`);
  }

  const result = await runPackageManager(machine, go.path, ["list", "-m", "-versions", group.go.module], {
    cwd: join(machine.pinsDir, group.name),
    environment: { ...GO_ENVIRONMENT, GOFLAGS: "-mod=mod" },
    timeoutMs: LIST_VERSIONS_TIMEOUT_MS,
    signal,
  });

  const [, ...publishedVersions] = outputOf(`listing the versions of ${group.name}`, result).split(/\s+v?/);
  const usableVersions = publishedVersions.filter((release) => isAtLeast(release, group.minimum.version));
  if (usableVersions.includes(version)) return;

  const finalReleases = usableVersions.filter((release) => !release.includes("-"));
  throw unavailableError(`the published releases are ${finalReleases.join(", ") || "none"}`);
}

/** `-trimpath` and `-buildvcs=false` make builds reproducible. The linker strips debug symbols, so none are compiled. */
const COMMON_BUILD_FLAGS = ["-mod=readonly", "-trimpath", "-buildvcs=false", "-gcflags=all=-dwarf=false"];

function buildFlags({ go }: ProgramGroup, version: string): readonly string[] {
  const linkerFlags = ["-s", "-w", ...(go?.linkerFlags?.(version) ?? [])];
  const tags = go?.cgo === undefined ? [] : [`-tags=${go.cgo.tags}`];
  return [...COMMON_BUILD_FLAGS, ...tags, `-ldflags=${linkerFlags.join(" ")}`];
}

interface PinnedModules {
  /** Folder with go.mod and go.sum. */
  readonly folder: string;
  /** The module's version, without the leading `v`. */
  readonly version: string;
  /** The `go` line of go.mod. */
  readonly minGoVersion: string;
  /** A hash of go.mod, go.sum, our own Go code, and the build flags. */
  readonly digest: string;
}

/** Reads the pinned go.mod and go.sum. `subfolder` selects a non-default version. */
export function readPins(group: ProgramGroup, machine: ToolHost, subfolder = ""): PinnedModules {
  const folder = join(machine.pinsDir, group.go?.pins ?? group.name, subfolder);
  const goMod = readFileSync(join(folder, "go.mod"), "utf8");
  const goSum = readFileSync(join(folder, "go.sum"), "utf8");

  const requireLine = goMod.split("\n").find((line) => line.trim().startsWith(`${group.go?.module} v`));
  const version = requireLine?.trim().split(/\s+/)[1]?.slice(1);
  if (version === undefined) throw new DrillError("harness", "programs", `${folder}/go.mod lacks ${group.go?.module}.`);

  const hash = createHash("sha256");
  const sourceFiles = globSync("*.go", { cwd: folder, exclude: ["pins.go"] }).toSorted();
  const sources = sourceFiles.map((file) => readFileSync(join(folder, file), "utf8"));
  for (const part of [goMod, goSum, ...sources, ...buildFlags(group, version)]) hash.update(part).update("\0");

  const minGoVersion = /^go (\S+?)(?:\.0)?$/m.exec(goMod)?.[1] ?? "1";
  return { folder, version, minGoVersion, digest: hash.digest("hex").slice(0, 12) };
}

/** Lists the versions that have a checked-in go.mod, the default version first. */
function pinnedVersions(group: ProgramGroup, machine: ToolHost): readonly string[] {
  const { folder, version } = readPins(group, machine);
  const others = readdirSync(folder).filter((name) => name !== version && existsSync(join(folder, name, "go.mod")));
  return [version, ...others.toSorted()];
}

/** Completes a version: none is the default, and a minor version is its pinned release, or else its first. */
export function wholeVersion(group: ProgramGroup, machine: ToolHost, wanted: string | undefined): string {
  if (wanted === undefined) return group.release?.version ?? readPins(group, machine).version;
  if (wanted !== minorOf(wanted)) return wanted;
  if (group.go === undefined) {
    const { version = wanted } = group.release ?? {};
    return matchesVersion(version, wanted) ? version : wanted;
  }

  return pinnedVersions(group, machine).find((version) => matchesVersion(version, wanted)) ?? `${wanted}.0`;
}

function pinsOfOtherVersion(group: ProgramGroup, machine: ToolHost, version: string): PinnedModules | undefined {
  return pinnedVersions(group, machine).includes(version) ? readPins(group, machine, version) : undefined;
}

export async function lookUpGoBuild(group: ProgramGroup, machine: ToolHost, wantedVersion?: string): Promise<Lookup> {
  const defaultPins = readPins(group, machine);
  const { minGoVersion } = defaultPins;
  const version = wholeVersion(group, machine, wantedVersion);
  const pins = version === defaultPins.version ? defaultPins : pinsOfOtherVersion(group, machine, version);

  const go = await findGo(machine);
  const canBuild = go !== undefined && isAtLeast(go.version, minGoVersion);

  // The cache folder's name includes all build inputs, so a stale build is never reused.
  const prefix = `${group.name}-${version}-${pins?.digest ?? "unpinned"}-go`;
  const entry = { group, machine, version, source: "go", name: `${prefix}${go?.version}` } as const;

  // Without a usable Go toolchain, accept a cached build of the same modules by any Go version.
  const acceptedNames = canBuild ? [entry.name] : cachedFolders(machine, prefix).toReversed();
  for (const name of acceptedNames) {
    const programs = await readCachedPrograms({ ...entry, name });
    if (programs !== undefined) return { kind: "ready", programs };
  }

  const remedy = `install Go ${minGoVersion} or later; ${group.name} ${version} is then built once`;
  if (go === undefined) return { kind: "absent", reason: "no Go on PATH", remedy };
  if (!canBuild) return { kind: "absent", reason: `Go ${go.version} is older than ${minGoVersion}`, remedy };
  if (group.go?.cgo !== undefined) {
    const reason =
      findOnPath(machine, "gcc") === undefined ? "no gcc on PATH" : whyPackagesUnavailable(machine, group.go.cgo);
    if (reason !== undefined) return { kind: "absent", reason, remedy: "use Linux with gcc" };
  }

  const description = `build ${group.name} ${version} with Go ${go.version}, once, ${group.go?.buildTime}`;
  return lookupToObtain(entry, description, async (folder, options) => build({ ...entry, go, pins }, folder, options));
}

export interface KnownVersion {
  readonly version: string;
  readonly built: boolean;
  readonly pinned: boolean;
}

/** Lists the pinned and the cached versions. Cached versions are taken from folder names and are not verified. */
export function knownVersions(group: ProgramGroup, machine: ToolHost): readonly KnownVersion[] {
  if (group.go === undefined) return [];

  const pinnedList = pinnedVersions(group, machine);
  const builtVersions = cachedFolders(machine, `${group.name}-`).flatMap((name) => versionOfFolder(name) ?? []);

  return [...new Set([...pinnedList, ...builtVersions])]
    .toSorted((a, b) => a.localeCompare(b, "en", { numeric: true }))
    .map((version) => ({ version, built: builtVersions.includes(version), pinned: pinnedList.includes(version) }));
}

/** Reads the version from the name of a cache folder: `GROUP-VERSION-release`, or `GROUP-VERSION-PINS-goVERSION`. */
function versionOfFolder(name: string): string | undefined {
  const [, version, origin = ""] = /^\w+-(\d+\.\d+\.\d+(?:-[a-z]+\.\d+)?)-(.*)/.exec(name) ?? [];
  return origin === "release" || origin.includes("-go") ? version : undefined;
}

async function build(target: BuildTarget, folder: string, options: ObtainOptions): Promise<void> {
  const { progress, signal, status } = options;
  const { group, go, machine, pins, version } = target;
  const packages = group.programs.flatMap(({ goPackage }) => goPackage ?? []);

  const flags = [...buildFlags(group, version)];
  if (pins === undefined) {
    await assertBuildable(target, signal);
    writeFileSync(join(folder, "go.mod"), unpinnedGoMod(target, packages));
    flags.push("-mod=mod");
  }

  const programsLabel = `${group.programs.map(({ name }) => name).join(", ")} ${version}`;
  progress(`building ${programsLabel} with Go ${go.version} (first run only, takes ${group.go?.buildTime})`);

  const startedMs = performance.now();
  const elapsedText = (): string => formatMs(performance.now() - startedMs);
  let moduleCount = 0;
  let packageCount = 0;
  using _statusTimer = setInterval(() => {
    status?.(`  ${moduleCount} modules downloaded, ${packageCount} packages compiled, ${elapsedText()}`);
  }, 1000);

  const cLibrariesDir = join(folder, "apt");
  const cgoVariables = await cgoEnvironment(target, cLibrariesDir, signal);
  const result = await runPackageManager(machine, go.path, ["build", "-v", ...flags, "-o", folder, ...packages], {
    cwd: pins?.folder ?? folder,
    environment: { ...GO_ENVIRONMENT, ...cgoVariables },
    signal,
    onErrorLine: (line) => {
      if (line.startsWith("go: downloading ")) {
        moduleCount++;
      } else {
        packageCount++;
      }
    },
  });

  outputOf(`go build of ${programsLabel}`, result);

  rmSync(cLibrariesDir, { recursive: true, force: true });
  renameBinaries(group, folder);
  await copyAssets(target, folder, signal);
  progress(`built ${programsLabel} in ${elapsedText()}`);
}

/** Lists only the programs' own modules. Go resolves their dependencies and writes go.sum. */
function unpinnedGoMod({ group, version }: BuildTarget, packages: readonly string[]): string {
  const requireLines = packages.map((name) => `\t${name} v${version}\n`).toSorted();
  return `module drillbook.invalid/programs/${group.name}\n\ngo 1.25.0\n\nrequire (\n${requireLines.join("")})\n`;
}

/** `go build` names a binary after its package, e.g. `server` for etcd. */
function renameBinaries(group: ProgramGroup, folder: string): void {
  for (const { name, goPackage = name } of group.programs) {
    const binaryPath = join(folder, basename(goPackage.replace(/\/v\d+$/, "")));
    if (existsSync(binaryPath)) renameSync(binaryPath, join(folder, name));
  }
}

async function copyAssets(target: BuildTarget, folder: string, signal?: AbortSignal): Promise<void> {
  const { group, go, machine, pins } = target;
  if (group.go?.assets === undefined) return;

  const options = { cwd: pins?.folder ?? folder, environment: GO_ENVIRONMENT, signal };
  const result = await runPackageManager(machine, go.path, ["list", "-m", "-f={{.Dir}}", group.go.module], options);
  const source = join(outputOf("go list", result), group.go.assets);

  // Copy file by file: folders in Go's module cache are read-only, and so a copied folder could not be removed.
  for (const file of globSync("**/*.*", { cwd: source })) cpSync(join(source, file), join(folder, "assets", file));
}

/** Unpacks the C libraries for a build into `folder`. Returns the variables that make Go link them statically. */
async function cgoEnvironment(
  { group, machine }: BuildTarget,
  folder: string,
  signal?: AbortSignal,
): Promise<Readonly<Record<string, string>>> {
  const cgo = group.go?.cgo;
  if (cgo === undefined) return {};

  const cgoPackages = await unpackPackages(machine, { ...cgo, folder, signal });
  const globInUsr = (pattern: string): string[] =>
    globSync(cgoPackages.map((item) => join(item.folder, "usr", pattern)));
  // Remove the packages' `.so` symlinks: they dangle or point to the host's libraries, and the build must be static.
  for (const link of globInUsr("lib/*/*.so")) rmSync(link);

  for (const [name, content] of Object.entries(cgo.files)) writeFileSync(join(folder, name), content);
  const includeDirs = [folder, ...globInUsr("include")];
  const libraryDirs = [folder, ...globInUsr("lib/*-linux-*")];

  const flags = (flag: string, values: readonly string[]): string =>
    values.map((value) => `'${flag}${value}'`).join(" ");
  return {
    CGO_ENABLED: "1",
    CGO_CFLAGS: `-O2 ${flags("-I", includeDirs)}`,
    CGO_LDFLAGS: `${flags("-L", libraryDirs)} ${flags("-l", [...cgo.staticLibraries, "m"])}`,
  };
}
