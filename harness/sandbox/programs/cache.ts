/**
 * The program cache. Folders appear by atomic rename, so concurrent or aborted runs cannot corrupt them. Metadata files
 * (stamps) store each program's version, so that startup does not have to run it.
 */
import { randomUUID } from "node:crypto";
import {
  existsSync,
  mkdirSync,
  mkdtempSync,
  readdirSync,
  readFileSync,
  renameSync,
  rmSync,
  statSync,
  writeFileSync,
} from "node:fs";
import { dirname, join } from "node:path";
import { fileHash, DrillError, messageOf, tryOr } from "../../core/index.ts";
import { outputOf, runCommand } from "./command.ts";
import type {
  LibraryRecord,
  Lookup,
  ObtainOptions,
  ProgramGroup,
  ProgramSpec,
  Programs,
  ProgramSourceId,
  ResolvedProgram,
  ToolHost,
} from "./program.ts";

const PROGRAM_METADATA_FILE = "programs.json";
const TEMP_PREFIX = ".unfinished-";
/** A temporary folder older than this was left by a killed run, since no build takes that long. */
const TEMP_MAX_AGE_MS = 6 * 3_600_000;

export interface ProgramStamp extends Pick<ResolvedProgram, "name" | "version" | "sha256"> {
  readonly dataBytes: number;
  readonly modifiedAtMs: number;
  /** Set for a wrapper script, since `sha256` then is that of the real binary. */
  readonly wrapperSha256?: string;
  readonly libraries?: readonly LibraryRecord[];
}

export interface PackageInfo {
  readonly version: string | undefined;
  readonly libraries: readonly LibraryRecord[];
  /** The real binary, if the program is a wrapper script. */
  readonly binary?: string;
}

export function toResolvedProgram(stamp: ProgramStamp, source: ProgramSourceId, path: string): ResolvedProgram {
  const { name, version, sha256, libraries = [] } = stamp;
  return { name, version, source, sha256, path, libraries };
}

/** Reads a program's version, checksum, size and mtime. Throws if it does not run or its version is unknown. */
export async function stampProgram(
  { hasVersionInUsage, name, versionArguments, versionPattern }: ProgramSpec,
  path: string,
  machine: ToolHost,
  { signal, pkg }: { readonly signal?: AbortSignal | undefined; readonly pkg?: PackageInfo | undefined } = {},
): Promise<ProgramStamp> {
  const stat = statSync(path);
  const file = versionArguments.length === 0 ? "/bin/true" : path;
  const result = await runCommand(machine, file, versionArguments, { signal, timeoutMs: 20_000 });
  const command = [path, ...versionArguments].join(" ");
  const stdout = hasVersionInUsage ? result.stdout : outputOf(command, result);
  const output = `${stdout}\n${result.stderr}`;

  const version = versionPattern === undefined ? pkg?.version : versionPattern.exec(output)?.[1];
  if (version === undefined) {
    const detail = versionPattern === undefined ? "no Debian package owns it" : output.trim().slice(0, 200);
    throw new DrillError("environment", "programs", `${command} reports no version: ${detail}`);
  }

  const stamp = {
    name,
    version,
    sha256: await fileHash(pkg?.binary ?? path),
    dataBytes: stat.size,
    modifiedAtMs: stat.mtimeMs,
    libraries: pkg?.libraries ?? [],
  };

  return pkg?.binary === undefined ? stamp : { ...stamp, wrapperSha256: await fileHash(path) };
}

/** Returns the cached metadata, or undefined if a program's content has changed. A new mtime alone does not count. */
export async function readCachedMetadata(
  file: string,
  programs: Readonly<Record<string, string>>,
): Promise<readonly ProgramStamp[] | undefined> {
  const stamps: readonly ProgramStamp[] = tryOr(() => JSON.parse(readFileSync(file, "utf8")) as ProgramStamp[], []);
  const currentStamps: ProgramStamp[] = [];
  for (const [name, path] of Object.entries(programs)) {
    const stamp = stamps.find((candidate) => candidate.name === name);
    const stat = statSync(path, { throwIfNoEntry: false });
    if (stamp === undefined || stat?.size !== stamp.dataBytes) return undefined;

    const isUnchanged = stat.mtimeMs === stamp.modifiedAtMs;
    if (!isUnchanged && (await fileHash(path)) !== (stamp.wrapperSha256 ?? stamp.sha256)) return undefined;

    currentStamps.push(isUnchanged ? stamp : { ...stamp, modifiedAtMs: stat.mtimeMs });
  }

  if (currentStamps.some((stamp) => !stamps.includes(stamp))) trySaveProgramMetadata(file, currentStamps);
  return currentStamps;
}

/** Saves the programs' metadata. Ignores write errors, because a read-only cache only slows down the next start. */
export function trySaveProgramMetadata(file: string, stamps: readonly ProgramStamp[]): void {
  tryOr(() => writeStamps(file, stamps), null);
}

/** One folder in the cache of built or downloaded programs. */
export interface CacheEntry {
  readonly group: ProgramGroup;
  readonly machine: ToolHost;
  readonly name: string;
  readonly source: ProgramSourceId;
  /** If set, newly installed programs must report this version. */
  readonly version?: string;
}

/** Installs programs into the folder. Returns package metadata for programs that cannot report their own version. */
export type Installer = (folder: string, options: ObtainOptions) => Promise<ReadonlyMap<string, PackageInfo> | void>;

function writeStamps(file: string, stamps: readonly ProgramStamp[]): void {
  mkdirSync(dirname(file), { recursive: true });
  const tempFile = `${file}.${randomUUID()}`;
  writeFileSync(tempFile, `${JSON.stringify(stamps, null, 2)}\n`);
  renameSync(tempFile, file);
}

export async function readCachedPrograms({ group, machine, name, source }: CacheEntry): Promise<Programs | undefined> {
  const folder = join(machine.cacheDir, name);
  const paths = Object.fromEntries(group.programs.map((program) => [program.name, join(folder, program.name)]));
  const stamps = await readCachedMetadata(join(folder, PROGRAM_METADATA_FILE), paths);
  return stamps?.map((stamp) => toResolvedProgram(stamp, source, join(folder, stamp.name)));
}

export function cachedFolders({ cacheDir }: Pick<ToolHost, "cacheDir">, prefix: string): readonly string[] {
  const names: readonly string[] = tryOr(() => readdirSync(cacheDir), []);
  return names.filter((name) => name.startsWith(prefix)).toSorted();
}

export function lookupToObtain(entry: CacheEntry, how: string, install: Installer): Lookup {
  return { kind: "obtainable", how, obtain: async (options) => addToCache(entry, options, install) };
}

/** Installs programs into a temporary folder, records their metadata, and renames the folder to `entry.name`. */
export async function addToCache(entry: CacheEntry, options: ObtainOptions, install: Installer): Promise<Programs> {
  const { group, machine, name, source, version } = entry;
  const folder = join(machine.cacheDir, name);
  const tempDir = createTempFolder(machine.cacheDir);

  try {
    const packageInfos = await install(tempDir, options);

    const stamps: ProgramStamp[] = [];
    for (const spec of group.programs) {
      const pkg = packageInfos?.get(spec.name) ?? { version, libraries: [] };
      const stamp = await stampProgram(spec, join(tempDir, spec.name), machine, { signal: options.signal, pkg });
      if (version !== undefined && stamp.version !== version) {
        throw new DrillError("harness", "programs", `Built ${spec.name} ${version}, but it reports ${stamp.version}.`);
      }

      stamps.push(stamp);
    }

    writeStamps(join(tempDir, PROGRAM_METADATA_FILE), stamps);
    const programsOfOtherRun = await moveIntoPlace(tempDir, folder, entry);
    return programsOfOtherRun ?? stamps.map((stamp) => toResolvedProgram(stamp, source, join(folder, stamp.name)));
  } finally {
    rmSync(tempDir, { recursive: true, force: true });
  }
}

/** Renames the temporary folder into place. If a concurrent run got there first, returns that run's programs. */
async function moveIntoPlace(tempDir: string, folder: string, entry: CacheEntry): Promise<Programs | undefined> {
  for (let attempt = 1; ; attempt++) {
    try {
      renameSync(tempDir, folder);
      return undefined;
    } catch (error) {
      const existingPrograms = await readCachedPrograms(entry);
      if (existingPrograms !== undefined) return existingPrograms;
      if (attempt === 10 || !existsSync(folder)) throw cacheError(folder, error);

      // The existing folder is invalid. Rename it before deleting it, so that no run sees it half removed. Ignore
      // errors, since a concurrent run may be doing the same.
      tryOr(() => renameSync(folder, `${tempDir}.discarded`), null);
      tryOr(() => rmSync(`${tempDir}.discarded`, { recursive: true }), null);
    }
  }
}

/** Returns the path of a cached folder that holds no programs. If it is missing, `fill` writes its files first. */
export async function ensureCachedFolder(
  { cacheDir }: ToolHost,
  name: string,
  fill: (folder: string) => Promise<void>,
): Promise<string> {
  const folder = join(cacheDir, name);
  if (existsSync(folder)) return folder;

  const tempDir = createTempFolder(cacheDir);
  try {
    await fill(tempDir);
    renameSync(tempDir, folder);
  } catch (error) {
    // A concurrent run may have been faster.
    if (!existsSync(folder)) throw error;
  } finally {
    rmSync(tempDir, { recursive: true, force: true });
  }
  return folder;
}

function createTempFolder(cacheDir: string): string {
  try {
    mkdirSync(cacheDir, { recursive: true });
    for (const name of cachedFolders({ cacheDir }, TEMP_PREFIX)) {
      const path = join(cacheDir, name);
      const stat = statSync(path, { throwIfNoEntry: false });
      if (stat !== undefined && Date.now() - stat.mtimeMs > TEMP_MAX_AGE_MS) {
        rmSync(path, { recursive: true, force: true });
      }
    }

    return mkdtempSync(join(cacheDir, TEMP_PREFIX));
  } catch (error) {
    throw cacheError(cacheDir, error);
  }
}

function cacheError(path: string, cause: unknown): DrillError {
  const message = `Cannot cache programs in ${path}: ${messageOf(cause)}. Set XDG_CACHE_HOME to a writable folder.`;
  return new DrillError("environment", "programs", message, { cause });
}
