/**
 * Joins closed and open segments into one log. An open segment does not store its first index (canonical/raft#373), so
 * a missing last closed segment is undetectable.
 */
import { crc32HighestBitFirst } from "../checksums.ts";
import { firstNonZero, wholeFile, type FolderView } from "../folder-view.ts";
import {
  digestOf,
  joined,
  type Finding,
  type LogRun,
  type Position,
  type StoredEntry,
  type StoredLog,
} from "../report.ts";
import type { ClosedSegment, DqliteFiles, OpenSegment } from "./names.ts";

/** UV__MAX_SEGMENT_SIZE. One large entry can exceed it. */
const OPEN_SEGMENT_BYTES = 8 * 1024 * 1024;

export interface PlacedEntry extends BatchEntry {
  readonly index: bigint;
  readonly file: string;
}

export interface ReadSegments {
  readonly log: StoredLog;
  readonly entries: readonly PlacedEntry[];
  readonly findings: readonly Finding[];
}

/** Without closed segments, the open ones continue after `snapshot` (canonical/raft src/uv.c). */
export function readSegments(view: FolderView, files: DqliteFiles, snapshot: Position | null): ReadSegments {
  const findings: Finding[] = [];
  const entries: PlacedEntry[] = [];
  const place = (segment: ReadSegment, file: string, firstIndex: bigint): void => {
    for (const [offset, entry] of segment.entries.entries())
      entries.push({ ...entry, file, index: firstIndex + BigInt(offset) });
  };
  const read = (segment: ClosedSegment | OpenSegment): ReadSegment | undefined => {
    const whole = wholeFile(view, segment.file);
    if ("bytes" in whole) return readSegment(whole.bytes);
    findings.push(whole.finding);
    return undefined;
  };
  let before: ClosedSegment | undefined;
  for (const closed of files.closed) {
    findings.push(...flawsOfName(closed, before));
    const segment = read(closed);
    if (segment !== undefined) findings.push(...flawsOfClosed(closed, segment, closed === files.closed.at(-1)));
    if (segment !== undefined && (before === undefined || before.endIndex < closed.firstIndex))
      place(segment, closed.file.name, closed.firstIndex);
    before = closed;
  }
  let next: bigint | null = (before?.endIndex ?? snapshot?.index ?? 0n) + 1n;
  for (const open of files.open) {
    const segment = read(open);
    if (segment === undefined) next = null;
    else {
      findings.push(...flawsOfOpen(open, segment, next));
      if (next !== null) place(segment, open.file.name, next);
      if (segment.end.kind !== "clean") next = null;
      else if (next !== null) next += BigInt(segment.entries.length);
    }
  }
  return { log: joined(entries.map(asRun)), entries, findings };
}

function asRun({ index, term, digest }: PlacedEntry): LogRun {
  return { firstIndex: index, entries: [{ term, digest }] };
}

function flawsOfName(
  { file, firstIndex, endIndex }: ClosedSegment,
  before: ClosedSegment | undefined,
): readonly Finding[] {
  if (firstIndex > endIndex) return [finding("damage", file.name, null, "its name says that it ends before it begins")];
  if (before === undefined || firstIndex > before.endIndex) return [];
  return [
    finding(
      "damage",
      file.name,
      null,
      `overlaps ${before.file.name}: dqlite never leaves both; its entries are not counted`,
    ),
  ];
}

function flawsOfClosed(
  { file, firstIndex, endIndex }: ClosedSegment,
  segment: ReadSegment,
  isLast: boolean,
): readonly Finding[] {
  const { entries, end } = segment;
  const flaw = (what: string): readonly Finding[] => [
    finding("damage", file.name, placeOf(end), `${what}; ${consequence(isLast)}`),
  ];
  if (end.kind !== "clean") return flaw(describeEnd(end));
  if (end.isPadded) return flaw("ends with zeros, which a closed segment never does");
  const expected = endIndex - firstIndex + 1n;
  if (BigInt(entries.length) === expected) return [];
  return flaw(`holds ${entries.length} entries; its name says ${expected}`);
}

/** How dqlite reacts at startup (canonical/raft src/uv_segment.c, uvRecoverFromCorruptSegment). */
function consequence(isLast: boolean): string {
  if (!isLast) return "dqlite does not start";
  return "dqlite does not start, or (auto-recovery, its default) sets this and every open segment aside, and starts without what is in them";
}

function flawsOfOpen({ file }: OpenSegment, { entries, end }: ReadSegment, next: bigint | null): readonly Finding[] {
  const findings: Finding[] = [];
  if (entries.length > 0 && next === null) {
    const what = `${entries.length} entries follow an open segment that is broken: their indexes cannot be told, and dqlite would give them wrong ones`;
    findings.push(finding("damage", file.name, null, what));
  }
  if (file.sizeBytes < OPEN_SEGMENT_BYTES) {
    const what = `is ${file.sizeBytes} bytes long; dqlite allocates ${OPEN_SEGMENT_BYTES}: cut short, or a crash while it was made`;
    findings.push(finding("cannot-tell", file.name, file.sizeBytes, what));
  }
  if (end.kind === "clean" && end.hasFormat && entries.length === 0) {
    findings.push(finding("note", file.name, 0, "has a format and no entry; dqlite removes it"));
  }
  if (end.kind === "unknown-format")
    findings.push(finding("damage", file.name, 0, `${describeEnd(end)}; ${consequence(true)}`));
  if (end.kind === "broken" && end.entriesBehind.length > 0) {
    const what = `${describeEnd(end)}, and ${end.entriesBehind.length} whole entries follow: damage. dqlite may cut the log off here without a word, and lose them`;
    findings.push(finding("damage", file.name, end.atByte, what));
  } else if (end.kind === "broken") {
    const what = `${describeEnd(end)}: a write that a crash cut off (then nobody was promised it), or damage of the last batch. dqlite drops it without a word`;
    findings.push(finding("cannot-tell", file.name, end.atByte, what));
  }
  return findings;
}

function describeEnd(end: Exclude<SegmentEnd, { readonly kind: "clean" }>): string {
  if (end.kind === "broken") return `the batch that begins here is not whole (${end.because})`;
  return end.format === 2n
    ? "has format 2, of which there were two drafts that differ"
    : `has the unknown format ${end.format}`;
}

function placeOf(end: SegmentEnd): number | null {
  return end.kind === "broken" ? end.atByte : null;
}

function finding(kind: Finding["kind"], file: string, atByte: number | null, what: string): Finding {
  return { kind, file, atByte, what };
}

// A segment is an 8-byte format word, then batches. Open ones are zero-padded (canonical/raft src/uv_segment.c).

/** The only format that a release has written by default. */
const FORMAT = 1n;
const FORMAT_BYTES = 8;

const ALIGNMENT_BYTES = 8;

type SegmentEnd =
  | { readonly kind: "clean"; readonly isPadded: boolean; readonly hasFormat: boolean }
  | { readonly kind: "unknown-format"; readonly format: bigint }
  | {
      readonly kind: "broken";
      readonly atByte: number;
      readonly because: string;
      /** Valid entries after the broken batch. A torn write cannot leave any. */
      readonly entriesBehind: readonly BatchEntry[];
    };

interface ReadSegment {
  readonly entries: readonly BatchEntry[];
  readonly end: SegmentEnd;
}

function readSegment(segment: Buffer): ReadSegment {
  if (firstNonZero(segment, 0) === segment.length)
    return { entries: [], end: { kind: "clean", isPadded: true, hasFormat: false } };
  if (segment.length < FORMAT_BYTES) {
    return {
      entries: [],
      end: { kind: "broken", atByte: 0, because: "the file ends within its format", entriesBehind: [] },
    };
  }
  const format = segment.readBigUInt64LE(0);
  if (format !== FORMAT) return { entries: [], end: { kind: "unknown-format", format } };
  const entries: BatchEntry[] = [];
  let at = FORMAT_BYTES;
  while (at < segment.length) {
    const batch = readBatch(segment, at);
    if (batch.kind === "broken") return { entries, end: endAt(segment, at, batch.because) };
    for (const entry of batch.entries) entries.push(entry);
    at = batch.endByte;
  }
  return { entries, end: { kind: "clean", isPadded: false, hasFormat: true } };
}

function endAt(segment: Buffer, atByte: number, because: string): SegmentEnd {
  if (firstNonZero(segment, atByte) === segment.length) return { kind: "clean", isPadded: true, hasFormat: true };
  return { kind: "broken", atByte, because, entriesBehind: batchesBehind(segment, atByte) };
}

function batchesBehind(segment: Buffer, atByte: number): readonly BatchEntry[] {
  for (let at = atByte + ALIGNMENT_BYTES; at < segment.length; at += ALIGNMENT_BYTES) {
    const first = readBatch(segment, at);
    if (first.kind === "broken") continue;
    const entries = [...first.entries];
    for (let next = first.endByte; next < segment.length;) {
      const batch = readBatch(segment, next);
      if (batch.kind === "broken") break;
      for (const entry of batch.entries) entries.push(entry);
      next = batch.endByte;
    }
    return entries;
  }
  return [];
}

// One batch of entries in a dqlite segment, the unit that is written and checked (canonical/raft src/uv_encoding.c and
// uv_segment.c). All numbers are little-endian:
//
// 4 bytes  checksum of the header     4 bytes  checksum of the data
// 8 bytes  number of entries                                              \
// for each entry: 8 bytes term, 1 byte kind, 3 unused, 4 bytes length     /  header
// the data of all entries, each a multiple of 8 bytes long

/** The kinds of entries (canonical/raft include/raft.h: RAFT_COMMAND, RAFT_BARRIER, RAFT_CHANGE). */
export const CHANGE_OF_MEMBERS = 3;
const ENTRY_KINDS: ReadonlySet<number> = new Set([1, 2, CHANGE_OF_MEMBERS]);

const CHECKSUMS_BYTES = 8;
const COUNT_BYTES = 8;
const ENTRY_HEADER_BYTES = 16;

/** dqlite's own limit: four words per entry in a segment of 8 MiB (uv_segment.c). */
const MAX_ENTRIES = (8 * 1024 * 1024) / 32;

interface BatchEntry extends StoredEntry {
  readonly kind: number;
  readonly data: Buffer;
}

export type ReadBatch =
  | { readonly kind: "whole"; readonly entries: readonly BatchEntry[]; readonly endByte: number }
  | { readonly kind: "broken"; readonly because: string };

function readBatch(segment: Buffer, atByte: number): ReadBatch {
  const headerAt = atByte + CHECKSUMS_BYTES;
  if (headerAt + COUNT_BYTES > segment.length) return broken("the file ends within its checksums");
  const count = segment.readBigUInt64LE(headerAt);
  if (count === 0n) return broken("it has no entries");
  if (count > MAX_ENTRIES) return broken(`it claims ${count} entries, more than fit`);
  const dataAt = headerAt + COUNT_BYTES + Number(count) * ENTRY_HEADER_BYTES;
  if (dataAt > segment.length) return broken("the file ends within its header");
  if (crc32HighestBitFirst(segment.subarray(headerAt, dataAt)) !== segment.readUInt32LE(atByte)) {
    return broken("the checksum of its header does not fit");
  }
  const headers = Array.from({ length: Number(count) }, (_, index) =>
    entryHeader(segment, headerAt + COUNT_BYTES + index * ENTRY_HEADER_BYTES),
  );
  const endByte = headers.reduce((at, { lengthBytes }) => at + lengthBytes, dataAt);
  if (endByte > segment.length) return broken("the file ends within its data");
  if (crc32HighestBitFirst(segment.subarray(dataAt, endByte)) !== segment.readUInt32LE(atByte + 4)) {
    return broken("the checksum of its data does not fit");
  }
  const strange = headers.find(({ kind }) => !ENTRY_KINDS.has(kind));
  if (strange !== undefined) return broken(`it has an entry of the unknown kind ${strange.kind}`);
  let at = dataAt;
  const entries = headers.map(({ term, kind, lengthBytes }): BatchEntry => {
    const data = segment.subarray(at, at + lengthBytes);
    at += lengthBytes;
    return { term, kind, data, digest: digestOf(kind, data) };
  });
  return { kind: "whole", entries, endByte };
}

interface EntryHeader {
  readonly term: bigint;
  readonly kind: number;
  readonly lengthBytes: number;
}

function entryHeader(segment: Buffer, atByte: number): EntryHeader {
  return {
    term: segment.readBigUInt64LE(atByte),
    kind: segment.readUInt8(atByte + 8),
    lengthBytes: segment.readUInt32LE(atByte + 12),
  };
}

function broken(because: string): ReadBatch {
  return { kind: "broken", because };
}
