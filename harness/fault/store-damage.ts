/**
 * Corrupts a stopped dqlite member's segments, snapshots or metadata files. Format: canonical/raft src/uv.h and
 * docs/disk-format.rst.
 */
import { readdir, readFile, rm, truncate } from "node:fs/promises";
import { join } from "node:path";
import { DrillError } from "../core/index.ts";
import type { ClusterNode } from "../system/index.ts";
import { changeByte, writtenBytes } from "./member-files.ts";

/** The file to corrupt. `closed-segment` precedes the last closed one. */
export type StoreFile = "closed-segment" | "last-closed-segment" | "open-segment" | "snapshot" | "metadata";

/** A file and its damage: one changed byte, deletion, or truncation by half. */
export type StoreDamage = `${Exclude<StoreFile, "metadata">}-${"byte" | "missing" | "truncated"}` | "metadata-missing";

const CLOSED = /^\d{16,20}-\d{16,20}$/;

const FILES: Readonly<Record<StoreFile, { readonly names: RegExp; readonly words: string }>> = {
  "closed-segment": { names: CLOSED, words: "a closed segment of its log that is not the last one" },
  "last-closed-segment": { names: CLOSED, words: "the last closed segment of its log" },
  "open-segment": { names: /^open-\d+$/, words: "the segment that its log was written to last" },
  snapshot: { names: /^snapshot-\d+-\d+-\d+$/, words: "its newest snapshot" },
  metadata: { names: /^metadata[12]$/, words: "the two files with its term and vote" },
};

/** A parsed StoreDamage. */
export interface DamageParts {
  readonly file: StoreFile;
  readonly how: "byte" | "missing" | "truncated";
}

/** Splits a StoreDamage into file and kind of damage. */
export function partsOf(damage: StoreDamage): DamageParts {
  const at = damage.lastIndexOf("-");
  return { file: damage.slice(0, at) as StoreFile, how: damage.slice(at + 1) as DamageParts["how"] };
}

/** What it does, for the report. */
export function damageWords(damage: StoreDamage): string {
  const { file, how } = partsOf(damage);
  const { words } = FILES[file];
  if (how === "byte") return `one byte in the middle of ${words} is changed`;
  if (how === "truncated") return `of ${words} only the first half of what was written is left`;
  return `${words} ${file === "metadata" ? "are" : "is"} gone`;
}

/** Absolute path of the member's folder. */
export function storeFolderOf({ dataDir, machine }: ClusterNode): string {
  return join(machine.disk, dataDir);
}

/** The names of these files, the oldest first: by the numbers in them. */
export async function storeFilesOf(node: ClusterNode, file: StoreFile): Promise<readonly string[]> {
  const names = (await readdir(storeFolderOf(node))).filter((name) => FILES[file].names.test(name));
  return names.toSorted((a, b) => a.localeCompare(b, "en", { numeric: true }));
}

/**
 * Damages the files of a member that does not run.
 * @throws DrillError `harness` when it has no such file, or nothing is written in it.
 */
export async function damageStore(damage: StoreDamage, node: ClusterNode): Promise<void> {
  const { file, how } = partsOf(damage);
  const names = await storeFilesOf(node, file);
  const hit = file === "metadata" ? names : [await lastOf(file, node)].filter((name) => name !== undefined);
  if (hit.length === 0) {
    const message = `${node.name} has not ${FILES[file].words}: its folder has ${names.length} such`;
    throw new DrillError("harness", "fault", message);
  }
  for (const name of hit) {
    const path = join(storeFolderOf(node), name);
    const half = Math.floor(writtenBytes(await readFile(path)) / 2);
    if (how === "truncated") await truncate(path, half);
    else if (how === "byte") await changeByte(path, half);
    else await rm(path);
    // A snapshot is two files.
    if (how === "missing" && file === "snapshot") await rm(`${path}.meta`);
  }
}

/** An open segment's header is only its format version. */
const FORMAT_BYTES = 8;

/** The one that is damaged. */
async function lastOf(file: StoreFile, node: ClusterNode): Promise<string | undefined> {
  const names = await storeFilesOf(node, file);
  if (file !== "open-segment") return names.at(file === "closed-segment" ? -2 : -1);
  // Later segments are preallocated and empty.
  for (const name of names.toReversed())
    if (writtenBytes(await readFile(join(storeFolderOf(node), name))) > FORMAT_BYTES) return name;
  return undefined;
}

/** Files that can survive a copy. Open segments and metadata files have the same names on all members. */
export type MemberSpecificFile = Exclude<StoreFile, "open-segment" | "metadata">;

/**
 * Returns why unpacking another member's folder over this one's would take away the damage to its last file of this kind, or null if the file would
 * survive. Each member cuts its segments and takes its snapshots for itself, so that mostly it does. A segment is replaced by one of the same
 * name, and one that begins before the newest snapshot is not needed to begin with. Of the snapshots dqlite reads the one of the highest index,
 * and of those the one of the latest time (canonical/raft src/uv_snapshot.c, uvSnapshotCompare).
 */
export async function undoneByCopy(
  file: MemberSpecificFile,
  node: ClusterNode,
  others: readonly ClusterNode[],
): Promise<string | null> {
  const own = await lastOf(file, node);
  if (own === undefined) return `${node.name} has no ${file}`;
  const isSnapshot = file === "snapshot";
  const snapshot = await lastOf("snapshot", node);
  // The first number of a segment is its first entry, the second one of a snapshot its last.
  if (!isSnapshot && snapshot !== undefined && Number(own.split("-")[0]) <= Number(snapshot.split("-")[2]))
    return `${node.name}'s ${own} begins before its ${snapshot}`;
  for (const other of others) {
    const names = await storeFilesOf(other, file);
    const theirs = isSnapshot ? names.at(-1) : names.find((name) => name === own);
    const isLater = isSnapshot && own.localeCompare(theirs ?? "", "en", { numeric: true }) > 0;
    if (theirs !== undefined && !isLater) return `${node.name} has ${own}, and ${other.name} ${theirs}`;
  }
  return null;
}
