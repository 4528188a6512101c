/**
 * Programs in the cache. A folder appears under its name whole or not at all: it is filled under another name and
 * renamed, so that two runs at once do not disturb each other and an aborted one leaves nothing to be believed.
 *
 * Beside the programs lie stamps: what each said of itself, and what its file looked like then. A stamp is believed as long as the
 * file is the same, so that a start need not run three programs to know their versions.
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
/** Longer than any build takes; what is older belongs to a run that was killed. */
const UNFINISHED_FOR_MS = 6 * 3_600_000;

/** One program's file at the time when its version was asked. */
export interface ProgramStamp extends Pick<ResolvedProgram, "name" | "version" | "sha256"> {
  readonly dataBytes: number;
  readonly modifiedAtMs: number;
  /** Left out: none of its own. */
  readonly libraries?: readonly LibraryRecord[];
}

/** What a package says of the program in it, beside what the program says. */
export interface Packaged {
  /** Undefined: nothing says it. */
  readonly version: string | undefined;
  readonly libraries: readonly LibraryRecord[];
  /** Where the program itself lies, when what is called is only a script before it. */
  readonly itself?: string;
}

/** The program that was stamped, at its place. */
export function resolved(stamp: ProgramStamp, source: ProgramSourceId, path: string): ResolvedProgram {
  const { name, version, sha256, libraries = [] } = stamp;
  return { name, version, source, sha256, path, libraries };
}

/**
 * Asks the program at `path` for its version, and digests its file. One that says none must run all the same.
 * @throws DrillError `environment` when it does not run, or nothing says its version.
 */
export async function stampProgram(
  { name, versionArguments, versionPattern }: ProgramKind,
  path: string,
  machine: ToolMachine,
  { signal, packaged }: { readonly signal?: AbortSignal | undefined; readonly packaged?: Packaged | undefined } = {},
): Promise<ProgramStamp> {
  const stat = statSync(path);
  const said = await runCommand(machine, path, versionArguments, { signal, timeoutMs: 20_000 });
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

/**
 * The stamps of these programs, by their names; undefined when one lacks its stamp or is another file by now. The same bytes with another time,
 * as after the cache was restored from an archive, are believed, and stamped again.
 */
export async function believedStamps(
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

/** Writes stamps where that is possible: a cache that cannot be written only costs the next start the same question. */
export function rememberStamps(file: string, stamps: readonly ProgramStamp[]): void {
  try {
    mkdirSync(join(file, ".."), { recursive: true });
    writeStamps(file, stamps);
  } catch {
    // See above.
  }
}

/** A reader sees the old ones or the new ones, never half of them. */
function writeStamps(file: string, stamps: readonly ProgramStamp[]): void {
  const temporary = `${file}.${randomUUID()}`;
  writeFileSync(temporary, `${JSON.stringify(stamps, null, 2)}\n`);
  renameSync(temporary, file);
}

/** Empty when there are none that can be read, which costs no more than asking again. */
function readStamps(file: string): readonly ProgramStamp[] {
  try {
    return JSON.parse(readFileSync(file, "utf8")) as readonly ProgramStamp[];
  } catch {
    return [];
  }
}

/** The programs kept in the cache folder `name`, or undefined if not all are there as they were stamped. */
export async function readKept(
  family: ProgramFamily,
  machine: ToolMachine,
  name: string,
  source: ProgramSourceId,
): Promise<readonly ResolvedProgram[] | undefined> {
  const folder = join(machine.cacheDir, name);
  const paths = Object.fromEntries(family.programs.map((program) => [program.name, join(folder, program.name)]));
  const stamps = await believedStamps(join(folder, STAMPS), paths);
  return stamps?.map((stamp) => resolved(stamp, source, join(folder, stamp.name)));
}

/** Names of the folders in the cache that begin with `prefix`, in name order. */
export function keptFolders(machine: Pick<ToolMachine, "cacheDir">, prefix: string): readonly string[] {
  try {
    return readdirSync(machine.cacheDir)
      .filter((name) => name.startsWith(prefix))
      .toSorted();
  } catch {
    return []; // No cache yet, or none that can be read: then nothing is kept in it.
  }
}

/**
 * Makes the cache folder `name`: `fill` puts the family's programs into an empty folder, then each is asked for its
 * version, then the folder gets its name.
 *
 * @throws DrillError `environment` when the cache cannot be written, a program does not run, or `check` refuses them;
 * what `fill` throws.
 */
export async function keep(
  family: ProgramFamily,
  machine: ToolMachine,
  options: {
    readonly name: string;
    readonly source: ProgramSourceId;
    readonly signal?: AbortSignal | undefined;
    /** Gives back what packages say of the programs that it put there, by their names; empty where they say it themselves. */
    readonly fill: (folder: string) => Promise<ReadonlyMap<string, Packaged>>;
    /** Throws when these are not the programs that were meant. */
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
    return (await giveName(filling, folder, async () => readKept(family, machine, name, source))) ?? programs;
  } finally {
    rmSync(filling, { recursive: true, force: true });
  }
}

/** Renames; if another run was faster and its folder is good, gives that one's programs back instead. */
async function giveName<T>(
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
      if (attempt === 10 || !existsSync(folder)) throw cacheTrouble(folder, error);
      // A folder of that name whose programs are not as stamped. Taken away by a rename too: never seen half removed.
      const discarded = `${filling}.discarded`;
      try {
        renameSync(folder, discarded);
        rmSync(discarded, { recursive: true, force: true });
      } catch {
        // Another run has just taken it away.
      }
    }
  }
}

function newFolder(cacheDir: string): string {
  try {
    mkdirSync(cacheDir, { recursive: true });
    for (const name of keptFolders({ cacheDir }, UNFINISHED)) {
      const path = join(cacheDir, name);
      const stat = statSync(path, { throwIfNoEntry: false });
      if (stat !== undefined && Date.now() - stat.mtimeMs > UNFINISHED_FOR_MS)
        rmSync(path, { recursive: true, force: true });
    }
    return mkdtempSync(join(cacheDir, UNFINISHED));
  } catch (error) {
    throw cacheTrouble(cacheDir, error);
  }
}

function cacheTrouble(path: string, cause: unknown): DrillError {
  return new DrillError(
    "environment",
    "programs",
    `Cannot keep programs in ${path}: ${messageOf(cause)}. Set XDG_CACHE_HOME to a folder that can be written.`,
    { cause },
  );
}
