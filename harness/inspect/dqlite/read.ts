/** Reads a dqlite folder (MicroK8s: `/var/snap/microk8s/current/var/kubernetes/backend`). */
import { createHash } from "node:crypto";
import { wholeFile, type FolderView, type ViewedFile } from "../folder-view.ts";
import {
  reachOf,
  type Finding,
  type Identity,
  type Position,
  type StoredServer,
  type StoreReport,
  type Unchecked,
} from "../report.ts";
import { dqliteFiles } from "./names.ts";
import { CHANGE_OF_MEMBERS, readSegments, type PlacedEntry } from "./segments.ts";
import { readMembers, readSnapshot, type ReadSnapshot } from "./snapshot.ts";

/** Reports damage as findings instead of throwing. */
export function readDqlite(view: FolderView): StoreReport {
  const files = dqliteFiles(view.files);
  const metadata = readMetadata(view, files.metadata);
  const snapshots = files.snapshots.map((one) => readSnapshot(view, one));
  const usable = snapshots.filter(({ isUsable }) => isUsable);
  const newest = usable.at(-1) ?? null;
  const segments = readSegments(view, files, newest?.files.position ?? null);
  const reconfigured = reconfiguredAt(segments.entries);
  const base = newest?.files.position ?? { term: 0n, index: 0n };
  const { last, beyond } = reachOf(base, segments.log);
  return {
    folder: view.path,
    store: "dqlite",
    identity: identityOf(view),
    servers: serversOf(segments.entries, newest),
    currentTerm: metadata.term,
    last,
    lastIn:
      last === null
        ? null
        : (segments.entries.find(({ index }) => index === last.index)?.file ?? newest?.files.name ?? null),
    beyond,
    committedAtLeast: newest?.files.position.index ?? null,
    reconfiguredAt: reconfigured,
    snapshots: usable.map(({ files: { name, position } }) => ({ file: name, position })),
    log: segments.log,
    backend: null,
    findings: [
      ...metadata.findings,
      ...missingMetadata(files.metadata.length, segments.entries.length > 0 || snapshots.length > 0),
      ...snapshots.flatMap(({ findings }) => findings),
      ...segments.findings,
      ...gaps(base, segments.entries, beyond),
      ...termFlaws(segments.entries, metadata.term, reconfigured),
      ...setAside(files.setAside.map(({ name }) => name)),
    ],
    unchecked: [...metadata.unchecked, ...snapshots.flatMap(({ unchecked }) => unchecked), ...uncheckedNames(usable)],
    // Each member numbers its own open segments, so equal names mean nothing.
    digests: digestsOf(view, [
      ...files.closed.map(({ file }) => file),
      ...files.snapshots.flatMap(({ data }) => data ?? []),
    ]),
  };
}

/** From the newest configuration entry, else from the newest snapshot. */
function serversOf(entries: readonly PlacedEntry[], newest: ReadSnapshot | null): readonly StoredServer[] {
  const change = entries.findLast(({ kind }) => kind === CHANGE_OF_MEMBERS);
  return (change === undefined ? undefined : readMembers(change.data)) ?? newest?.servers ?? [];
}

/** go-dqlite stores the member's address, id and role in `info.yaml`. */
function identityOf(view: FolderView): Identity {
  const file = view.files.find(({ name }) => name === "info.yaml");
  const read = file === undefined ? undefined : wholeFile(view, file);
  const text = read !== undefined && "bytes" in read ? read.bytes.toString("utf8") : "";
  const id = /^ID:\s*(\d{1,20})\s*$/m.exec(text)?.[1];
  const address = /^Address:\s*["']?([^\s"']+)["']?\s*$/m.exec(text)?.[1];
  return { clusterId: null, memberId: id === undefined ? null : BigInt(id), address: address ?? null };
}

function missingMetadata(found: number, hasData: boolean): readonly Finding[] {
  if (found > 0 || !hasData) return [];
  const what =
    "metadata1 and metadata2 are missing, so the member's term and vote are: taken out of a copy (as MicroK8s's page does), or lost";
  return [{ kind: "cannot-tell", file: null, atByte: null, what }];
}

function gaps(base: Position, entries: readonly PlacedEntry[], beyond: Position | null): readonly Finding[] {
  return entries.flatMap(({ index, file }, at): readonly Finding[] => {
    const before = entries[at - 1]?.index ?? (index > base.index ? base.index : index - 1n);
    if (before + 1n >= index) return [];
    const what = `entries ${before + 1n} to ${index - 1n} are missing before this file`;
    // dqlite removes the oldest segments first, so it never leaves such a gap. The snapshot covers it, though.
    if (beyond === null || index <= base.index)
      return [{ kind: "cannot-tell", file, atByte: null, what: `${what}; the snapshot covers them` }];
    return [
      { kind: "damage", file, atByte: null, what: `${what}; dqlite does not start, or starts without what follows` },
    ];
  });
}

function setAside(names: readonly string[]): readonly Finding[] {
  const what = "dqlite itself found this segment corrupt at a start and set it aside: what it held is not counted";
  return names.map((file) => ({ kind: "cannot-tell", file, atByte: null, what }));
}

/** No checksum covers the file names. */
function uncheckedNames(usable: readonly ReadSnapshot[]): readonly Unchecked[] {
  const what = "term and index of a snapshot stand in its name alone";
  return usable.map(({ files: { name } }) => ({ file: `${name}.meta`, fromByte: 0, toByte: 0, what }));
}

function digestsOf(view: FolderView, files: FolderView["files"]): ReadonlyMap<string, string> {
  return new Map(
    files.flatMap((file) => {
      const read = wholeFile(view, file);
      return "bytes" in read ? [[file.name, createHash("sha256").update(read.bytes).digest("hex")] as const] : [];
    }),
  );
}

/**
 * A manual reconfiguration (raft_recover) appends a membership entry with term 1, whatever the log's term
 * (canonical/raft src/uv_segment.c, uvWriteClosedSegment; src/uv.c, uvRecover).
 */
function reconfiguredAt(entries: readonly PlacedEntry[]): bigint | null {
  return entries.findLast((entry, at) => isMark(entry, entries[at - 1]))?.index ?? null;
}

function isMark({ kind, term }: PlacedEntry, before: PlacedEntry | undefined): boolean {
  return kind === CHANGE_OF_MEMBERS && term === 1n && before !== undefined && before.term > 1n;
}

/** Terms never decrease along a log and never exceed the member's current term. */
function termFlaws(
  entries: readonly PlacedEntry[],
  currentTerm: bigint | null,
  reconfigured: bigint | null,
): readonly Finding[] {
  const findings: Finding[] = [];
  let highest = 0n;
  for (const [at, entry] of entries.entries()) {
    if (entry.term === 0n) findings.push(damage(entry, `entry ${entry.index} has term 0`));
    else if (entry.term < highest && !isMark(entry, entries[at - 1])) {
      findings.push(
        damage(entry, `entry ${entry.index} has term ${entry.term} after one of term ${highest}; terms never fall`),
      );
    }
    if (entry.term > highest) highest = entry.term;
  }
  if (reconfigured !== null) {
    const what = `somebody gave this store other members by hand: entry ${reconfigured} is a change of members with term 1. Up to there its terms say nothing about how fresh it is`;
    findings.push({ kind: "note", file: null, atByte: null, what });
  }
  if (currentTerm !== null && highest > currentTerm) {
    const what = `the log has an entry of term ${highest}; the member's own term is ${currentTerm}: its metadata files are of another store or time, or altered`;
    findings.push({ kind: "cannot-tell", file: null, atByte: null, what });
  }
  return findings;
}

function damage({ file }: PlacedEntry, what: string): Finding {
  return { kind: "damage", file, atByte: null, what };
}

// `metadata1` and `metadata2` hold a dqlite member's term and vote, written in turn so that one is always whole: 4 numbers of 8
// bytes, little-endian: format (1), version, term, vote. An odd version is written to the first file, an even one to the second, and
// the higher one counts. There is no checksum (canonical/raft src/uv_metadata.c).

const SIZE_BYTES = 32;
const TERM_AT_BYTE = 16;

export interface ReadMetadata {
  /** Null if neither file is usable. */
  readonly term: bigint | null;
  readonly findings: readonly Finding[];
  readonly unchecked: readonly Unchecked[];
}

interface Copy {
  readonly file: string;
  readonly version: bigint;
  readonly term: bigint;
}

function readMetadata(view: FolderView, files: readonly ViewedFile[]): ReadMetadata {
  const findings: Finding[] = [];
  const copies = files.flatMap((file): readonly Copy[] => {
    const read = wholeFile(view, file);
    if ("finding" in read) findings.push(read.finding);
    const copy = "finding" in read ? "" : copyOf(file.name, read.bytes);
    if (typeof copy !== "string") return [copy];
    if (copy !== "") findings.push({ kind: kindOf(file), file: file.name, atByte: null, what: copy });
    return [];
  });
  const [older, newer] = copies.toSorted((a, b) => (a.version < b.version ? -1 : 1));
  if (older !== undefined && newer !== undefined) findings.push(...flawsBetween(older, newer));
  const unchecked = copies.map(({ file }) => ({
    file,
    fromByte: TERM_AT_BYTE,
    toByte: SIZE_BYTES,
    what: "the term and the vote have no checksum",
  }));
  return { term: (newer ?? older)?.term ?? null, findings, unchecked };
}

/** dqlite treats a short file as a torn write and removes it. */
function kindOf({ sizeBytes }: ViewedFile): Finding["kind"] {
  return sizeBytes < SIZE_BYTES ? "cannot-tell" : "damage";
}

function copyOf(file: string, bytes: Buffer): Copy | string {
  if (bytes.length < SIZE_BYTES)
    return `has ${bytes.length} bytes of ${SIZE_BYTES}: a write that a crash cut off, or damage; dqlite removes it`;
  if (bytes.length > SIZE_BYTES) return `has ${bytes.length} bytes instead of ${SIZE_BYTES}; dqlite does not start`;
  const [format, version] = [bytes.readBigUInt64LE(0), bytes.readBigUInt64LE(8)];
  if (format !== 1n) return `has the unknown format ${format}; dqlite does not start`;
  if (version === 0n) return "has version 0; dqlite does not start";
  if (version % 2n !== (file === "metadata1" ? 1n : 0n))
    return `has version ${version}, which belongs into the other file`;
  return { file, version, term: bytes.readBigUInt64LE(TERM_AT_BYTE) };
}

function flawsBetween(older: Copy, newer: Copy): readonly Finding[] {
  const flaws: Finding[] = [];
  if (newer.version !== older.version + 1n) {
    const what = `versions ${older.version} and ${newer.version} do not follow each other: one of the two is altered, or of another time`;
    flaws.push({ kind: "cannot-tell", file: newer.file, atByte: 8, what });
  }
  if (newer.term < older.term) {
    const what = `term ${newer.term} in version ${newer.version} is below term ${older.term} in version ${older.version}; terms never fall`;
    flaws.push({ kind: "damage", file: newer.file, atByte: TERM_AT_BYTE, what });
  }
  return flaws;
}
