/** Names the differences between two scans of a machine. */
import { posix } from "node:path";
import { compareFileStates } from "../../../analysis/changes/index.ts";
import type { DataPart, EntryOf } from "../../../ledger/index.ts";
import { identityOf, unixMsOf, type SeenFile } from "./describe-file.ts";
import type { Scan } from "./file-tree.ts";

export interface FileDifference extends Omit<EntryOf<"file-change">, "atMs" | "kind" | "node"> {
  /** When the change happened, according to the file system's coarse clock. */
  readonly atUnixMs: number;
}

type Files = ReadonlyMap<string, SeenFile>;

/** The maximum number of paths to list for a directory that changes as a whole. */
const MAX_LISTED_PATHS = 50;

/** Moves come first, since something new may have taken the old place. Folders come before what is in them. */
export function diffFiles(earlier: Scan["earlier"], files: Files): readonly FileDifference[] {
  const moves = findMoves(earlier, files);
  const sources = new Set(moves.map(({ from }) => from));
  const destinations = new Set(moves.map(({ path }) => path));

  const others = [...earlier]
    .filter(([path]) => !destinations.has(path))
    .flatMap(([path, before]) => diffPath(path, sources.has(path) ? undefined : before, files) ?? []);
  return [...shorten(moves), ...shorten(others)];
}

function findMoves(earlier: Scan["earlier"], files: Files): readonly FileDifference[] {
  const vacated = vacatedPaths(earlier, files);
  const sourceByDestination = new Map<string, string>();
  const sources = new Set<string>();

  for (const [path, before] of earlier) {
    const after = files.get(path);
    if (after === undefined || isSameFile(before, after)) continue;

    const source = vacated.get(identityOf(after.stats)) ?? vacated.get(after.version);
    if (source === undefined || sources.has(source)) continue;

    sources.add(source);
    sourceByDestination.set(path, source);
  }

  return [...sourceByDestination].flatMap(([path, from]) => {
    const before = earlier.get(from)?.state;
    const after = files.get(path)?.state;
    if (before === undefined || after === undefined) return [];

    const replaced = sources.has(path) ? undefined : earlier.get(path)?.state;
    const atUnixMs = timeOfArrival(path, earlier, files);
    return [{ path, change: "moved", from, before, after, ...(replaced && { replaced }), atUnixMs } as const];
  });
}

/**
 * Maps a file's identity to the path that it has left. After a move to another file system, only its version matches.
 */
function vacatedPaths(earlier: Scan["earlier"], files: Files): ReadonlyMap<string, string> {
  const paths = new Map<string, string>();

  for (const [path, before] of earlier) {
    const after = files.get(path);
    if (before === undefined || isSameFile(before, after)) continue;

    // An editor that moves a file aside and writes a new one has rewritten it.
    if (after === undefined || before.stats.isFolder) paths.set(identityOf(before.stats), path);
    if (after === undefined && before.version !== "") paths.set(before.version, path);
  }
  return paths;
}

function diffPath(path: string, before: SeenFile | undefined, files: Files): FileDifference | undefined {
  const after = files.get(path);
  if (after === undefined) {
    return before && { path, change: "removed", before: before.state, atUnixMs: timeOfRemoval(path, files) };
  }

  // For a new directory use its creation time, because the member may have written to it since.
  const isNewFolder = after.stats.isFolder && !isSameFile(before, after);
  const atUnixMs = isNewFolder ? unixMsOf(after.stats.createdAtUnixNs) : after.changedAtUnixMs;
  if (before === undefined) return { path, change: "created", after: after.state, atUnixMs };

  const isReplaced = after.state.type !== "folder" && !isSameFile(before, after);
  const wasWritten = isReplaced || before.version !== after.version;
  const change = compareFileStates(before.state, after.state, wasWritten);
  if (change === "unchanged" && !wasWritten) return undefined;

  const difference = { path, change, before: before.state, after: after.state, atUnixMs };
  const removedFiles = removedFilesOf(before, after);
  if (removedFiles.length > 0) return { ...difference, removedFiles };

  return isOnlyDatabaseWritten(before, after) ? { ...difference, isOnlyDatabase: true } : difference;
}

function isOnlyDatabaseWritten({ partVersions: before }: SeenFile, { partVersions: after }: SeenFile): boolean {
  if (!before?.has("log") || !after?.has("database")) return false;
  return before.get("log") === after.get("log") && before.get("database") !== after.get("database");
}

/** The store's files that a data directory has lost. Empty if it has gained any, since its data was then replaced. */
export function removedFilesOf(before: SeenFile, after: SeenFile): NonNullable<FileDifference["removedFiles"]> {
  const oldParts = before.dataParts ?? new Map<string, DataPart>();
  const newParts = after.dataParts ?? new Map<string, DataPart>();
  if (newParts.keys().some((identity) => !oldParts.has(identity))) return [];

  const removed = [...oldParts].filter(([identity]) => !newParts.has(identity));
  return [...Map.groupBy(removed, ([, part]) => part)].map(([part, files]) => {
    const left = [...newParts.values()].filter((other) => other === part);
    return { part, count: files.length, left: left.length };
  });
}

export function isSameFile(before: SeenFile | undefined, after: SeenFile | undefined): boolean {
  return before !== undefined && after !== undefined && identityOf(before.stats) === identityOf(after.stats);
}

function timeOfRemoval(path: string, files: Files): number {
  const folder = parentsOf(path).find((parent) => files.has(parent)) ?? "/";
  return files.get(folder)?.changedAtUnixMs ?? 0;
}

/** When a moved path arrived. A move updates only the outermost moved directory's timestamp, so use that. */
function timeOfArrival(path: string, earlier: Scan["earlier"], files: Files): number {
  const isNew = (parent: string): boolean => earlier.has(parent) && !isSameFile(earlier.get(parent), files.get(parent));
  const outermost = parentsOf(path).findLast(isNew) ?? path;
  return unixMsOf(files.get(outermost)?.stats.changedAtUnixNs ?? 0n);
}

/** The parent directories of a path, the nearest first. */
function parentsOf(path: string): readonly string[] {
  const parent = posix.dirname(path);
  return parent === path ? [] : [parent, ...parentsOf(parent)];
}

function shorten(differences: readonly FileDifference[]): readonly FileDifference[] {
  const changeByPath = new Map(differences.map(({ change, path }) => [path, change]));
  const outermostOf = ({ change, path }: FileDifference): string =>
    parentsOf(path).findLast((parent) => changeByPath.get(parent) === change) ?? path;

  return [...Map.groupBy(differences, outermostOf).values()].flatMap((group) => {
    const [folder, ...contents] = group.toSorted((first, second) => first.path.length - second.path.length);
    if (folder === undefined) return [];

    const listed = contents.filter(({ after }, index) => index < MAX_LISTED_PATHS || after?.type === "data");
    const unlisted = contents.length - listed.length;
    return [unlisted > 0 ? { ...folder, unlisted } : folder, ...listed];
  });
}
