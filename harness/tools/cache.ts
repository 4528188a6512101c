/**
 * The program cache. Folders appear by atomic rename, so concurrent or aborted runs cannot corrupt them. Stamps store
 * each program's version, so that startup does not have to run it.
 */
import { randomUUID } from "node:crypto";
import { existsSync, mkdirSync, mkdtempSync, readdirSync, readFileSync } from "node:fs";
import { renameSync, rmSync, statSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { digestOf, DrillError, messageOf } from "../core/index.ts";
import { runCommand } from "./command.ts";
import type {
  LibraryRecord,
  ProgramFamily,
  ProgramKind,
  ProgramSourceId,
  ResolvedProgram,
  ToolMachine,
} from "./program.ts";

const STAMPS = "programs.json";
const UNFINISHED = ".unfinished-";
/** Longer than any build, so older folders belong to killed runs. */
const UNFINISHED_FOR_MS = 6 * 3_600_000;

export interface ProgramStamp extends Pick<ResolvedProgram, "name" | "version" | "sha256"> {
  readonly dataBytes: number;
  readonly modifiedAtMs: number;
  readonly libraries?: readonly LibraryRecord[];
}

export interface Packaged {
  readonly version: string | undefined;
  readonly libraries: readonly LibraryRecord[];
  /** The real binary, if the program is a wrapper script. */
  readonly itself?: string;
}

export function resolved(stamp: ProgramStamp, source: ProgramSourceId, path: string): ResolvedProgram {
  const { name, version, sha256, libraries = [] } = stamp;
  return { name, version, source, sha256, path, libraries };
}

/** Throws if the program does not run or its version is unknown. */
export async function stampProgram(
  { name, versionArguments, versionPattern }: ProgramKind,
  path: string,
  machine: ToolMachine,
  { signal, packaged }: { readonly signal?: AbortSignal | undefined; readonly packaged?: Packaged | undefined } = {},
): Promise<ProgramStamp> {
  const stat = statSync(path);
  const said = await runCommand(machine, versionArguments.length === 0 ? "/bin/true" : path, versionArguments, {
    signal,
    timeoutMs: 20_000,
  });
  const version =
    versionPattern === undefined ? packaged?.version : versionPattern.exec(`${said.stdout}\n${said.stderr}`)?.[1];
  if (!said.ok || version === undefined) {
    const noVersion =
      versionPattern === undefined
        ? "it says none, and it belongs to no package of Debian that would"
        : `no version was in its answer: ${said.stdout.slice(0, 200)}`;
    throw new DrillError(
      "environment",
      "programs",
      `Asked ${path} ${versionArguments.join(" ")} for its version; ${said.ok ? noVersion : `it failed: ${said.trouble}`}`,
    );
  }
  return {
    name,
    version,
    sha256: await digestOf(packaged?.itself ?? path),
    dataBytes: stat.size,
    modifiedAtMs: stat.mtimeMs,
    ...(packaged === undefined || packaged.libraries.length === 0 ? {} : { libraries: packaged.libraries }),
  };
}

/** Undefined if any program changed. A new mtime alone, as after restoring a CI cache, only refreshes the stamp. */
export async function validStamps(
  file: string,
  programs: Readonly<Record<string, string>>,
): Promise<readonly ProgramStamp[] | undefined> {
  const stamps = readStamps(file);
  const believed: ProgramStamp[] = [];
  for (const [name, path] of Object.entries(programs)) {
    const stamp = stamps.find((one) => one.name === name);
    const stat = statSync(path, { throwIfNoEntry: false });
    if (stamp === undefined || stat?.size !== stamp.dataBytes) return undefined;
    const isAsStamped = stat.mtimeMs === stamp.modifiedAtMs;
    if (!isAsStamped && (await digestOf(path)) !== stamp.sha256) return undefined;
    believed.push(isAsStamped ? stamp : { ...stamp, modifiedAtMs: stat.mtimeMs });
  }
  if (believed.some((stamp) => !stamps.includes(stamp))) rememberStamps(file, believed);
  return believed;
}

export function rememberStamps(file: string, stamps: readonly ProgramStamp[]): void {
  try {
    mkdirSync(join(file, ".."), { recursive: true });
    writeStamps(file, stamps);
  } catch {
    // A read-only cache only slows down the next start.
  }
}

function writeStamps(file: string, stamps: readonly ProgramStamp[]): void {
  const temporary = `${file}.${randomUUID()}`;
  writeFileSync(temporary, `${JSON.stringify(stamps, null, 2)}\n`);
  renameSync(temporary, file);
}

function readStamps(file: string): readonly ProgramStamp[] {
  try {
    return JSON.parse(readFileSync(file, "utf8")) as readonly ProgramStamp[];
  } catch {
    return [];
  }
}

export async function readCached(
  family: ProgramFamily,
  machine: ToolMachine,
  name: string,
  source: ProgramSourceId,
): Promise<readonly ResolvedProgram[] | undefined> {
  const folder = join(machine.cacheDir, name);
  const paths = Object.fromEntries(family.programs.map((program) => [program.name, join(folder, program.name)]));
  const stamps = await validStamps(join(folder, STAMPS), paths);
  return stamps?.map((stamp) => resolved(stamp, source, join(folder, stamp.name)));
}

export function cachedFolders(machine: Pick<ToolMachine, "cacheDir">, prefix: string): readonly string[] {
  try {
    return readdirSync(machine.cacheDir)
      .filter((name) => name.startsWith(prefix))
      .toSorted();
  } catch {
    return []; // No cache yet, or none that can be read: then nothing is kept in it.
  }
}

/** Fills a temporary folder, stamps its programs and renames it to `name`. */
export async function addToCache(
  family: ProgramFamily,
  machine: ToolMachine,
  options: {
    readonly name: string;
    readonly source: ProgramSourceId;
    readonly signal?: AbortSignal | undefined;
    /** Returns package metadata for programs that cannot report their version. */
    readonly fill: (folder: string) => Promise<ReadonlyMap<string, Packaged>>;
    /** Throws to reject the programs. */
    readonly check?: (programs: readonly ResolvedProgram[]) => void;
  },
): Promise<readonly ResolvedProgram[]> {
  const { name, signal, source } = options;
  const folder = join(machine.cacheDir, name);
  const filling = newFolder(machine.cacheDir);
  try {
    const packaged = await options.fill(filling);
    const stamps: ProgramStamp[] = [];
    for (const kind of family.programs) {
      const of = { signal, packaged: packaged.get(kind.name) };
      stamps.push(await stampProgram(kind, join(filling, kind.name), machine, of));
    }
    const programs = stamps.map((stamp) => resolved(stamp, source, join(folder, stamp.name)));
    options.check?.(programs);
    writeStamps(join(filling, STAMPS), stamps);
    return (await publishFolder(filling, folder, async () => readCached(family, machine, name, source))) ?? programs;
  } finally {
    rmSync(filling, { recursive: true, force: true });
  }
}

/** If another run won the race, returns its programs. */
async function publishFolder<T>(
  filling: string,
  folder: string,
  readOther: () => Promise<T | undefined>,
): Promise<T | undefined> {
  for (let attempt = 1; ; attempt++) {
    try {
      renameSync(filling, folder);
      return undefined;
    } catch (error) {
      const other = await readOther();
      if (other !== undefined) return other;
      if (attempt === 10 || !existsSync(folder)) throw cacheError(folder, error);
      // The existing folder is invalid. Rename it first, so that no run sees it half removed.
      const discarded = `${filling}.discarded`;
      try {
        renameSync(folder, discarded);
        rmSync(discarded, { recursive: true, force: true });
      } catch {
        // Another run removed it first.
      }
    }
  }
}

function newFolder(cacheDir: string): string {
  try {
    mkdirSync(cacheDir, { recursive: true });
    for (const name of cachedFolders({ cacheDir }, UNFINISHED)) {
      const path = join(cacheDir, name);
      const stat = statSync(path, { throwIfNoEntry: false });
      if (stat !== undefined && Date.now() - stat.mtimeMs > UNFINISHED_FOR_MS)
        rmSync(path, { recursive: true, force: true });
    }
    return mkdtempSync(join(cacheDir, UNFINISHED));
  } catch (error) {
    throw cacheError(cacheDir, error);
  }
}

function cacheError(path: string, cause: unknown): DrillError {
  return new DrillError(
    "environment",
    "programs",
    `Cannot keep programs in ${path}: ${messageOf(cause)}. Set XDG_CACHE_HOME to a folder that can be written.`,
    { cause },
  );
}
