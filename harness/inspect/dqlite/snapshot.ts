/**
 * A dqlite snapshot: the data, and a `.meta` file with the members of that time. `.meta`, little-endian: 8 bytes each for the format (1),
 * the checksum, the index of the configuration, its length; then the configuration. The checksum is over all that follows it
 * (canonical/raft src/uv_snapshot.c). Term and index stand in the names alone.
 */
import { crc32HighestBitFirst } from "../checksums.ts";
import { WHOLE_FILE_LIMIT_BYTES, wholeFile, type FolderView, type ViewedFile } from "../folder-view.ts";
import type { Finding, StoredServer, Unchecked } from "../report.ts";
import type { SnapshotFiles } from "./names.ts";

const META_HEADER_BYTES = 32;
const CHECKED_FROM_BYTE = 16;

export interface ReadSnapshot {
  readonly files: SnapshotFiles;
  readonly isUsable: boolean;
  readonly servers: readonly StoredServer[];
  readonly findings: readonly Finding[];
  readonly unchecked: readonly Unchecked[];
}

/** dqlite ignores a snapshot if either of its files is missing or empty. */
export function readSnapshot(view: FolderView, files: SnapshotFiles): ReadSnapshot {
  const { data, meta } = files;
  const nothing = { files, isUsable: false, servers: [], unchecked: [] };
  if (data === null || meta === null || data.sizeBytes === 0) {
    const unsupported = meta === null ? `${files.name}.meta` : `${files.name} with its data`;
    const what = `lacks ${unsupported}: dqlite does not load it, and removes it. It writes .meta first and removes it first, so a crash may leave this`;
    return { ...nothing, findings: [{ kind: "note", file: (meta ?? data)?.name ?? files.name, atByte: null, what }] };
  }
  const [readMeta, readData] = [wholeFile(view, meta), wholeFile(view, data)];
  const findings = [readMeta, readData].flatMap((read) => ("finding" in read ? [read.finding] : []));
  if ("finding" in readMeta || "finding" in readData) return { ...nothing, findings };
  const servers = membersOf(readMeta.bytes);
  if (typeof servers === "string") findings.push(damage(meta, servers));
  const content = checkData(data, readData.bytes);
  return {
    files,
    isUsable: typeof servers !== "string" && content.finding?.kind !== "damage",
    servers: typeof servers === "string" ? [] : servers,
    findings: content.finding === null ? findings : [...findings, content.finding],
    unchecked: content.unchecked,
  };
}

function membersOf(bytes: Buffer): readonly StoredServer[] | string {
  if (bytes.length < META_HEADER_BYTES) return `has ${bytes.length} bytes, less than its header`;
  const [format, checksum, length] = [bytes.readBigUInt64LE(0), bytes.readBigUInt64LE(8), bytes.readBigUInt64LE(24)];
  if (format !== 1n) return `has the unknown format ${format}`;
  if (length !== BigInt(bytes.length - META_HEADER_BYTES))
    return `claims ${length} bytes of members and has ${bytes.length - META_HEADER_BYTES}`;
  if (BigInt(crc32HighestBitFirst(bytes.subarray(CHECKED_FROM_BYTE))) !== checksum) return "its checksum does not fit";
  return readMembers(bytes.subarray(META_HEADER_BYTES)) ?? "holds no members that can be read";
}

interface CheckedData {
  readonly finding: Finding | null;
  readonly unchecked: readonly Unchecked[];
}

function checkData(file: ViewedFile, bytes: Buffer): CheckedData {
  const bare = [
    {
      file: file.name,
      fromByte: 0,
      toByte: bytes.length,
      what: "the databases have no checksum; only their sizes are held against each other",
    },
  ];
  if (!isLz4Frame(bytes)) return { finding: flawed(file, flawOfDatabases(bytes)), unchecked: bare };
  const unpacked = unpackLz4Frame(bytes);
  switch (unpacked.kind) {
    case "broken":
      return { finding: damage(file, `cannot be unpacked (LZ4): ${unpacked.because}`), unchecked: [] };
    case "too-large": {
      const what = `claims ${unpacked.bytes} bytes unpacked, more than is looked into`;
      return { finding: { kind: "cannot-tell", file: file.name, atByte: null, what }, unchecked: bare };
    }
    case "content":
      return { finding: flawed(file, flawOfDatabases(unpacked.content)), unchecked: unpacked.isChecked ? [] : bare };
  }
}

function flawed(file: ViewedFile, flaw: string | undefined): Finding | null {
  return flaw === undefined ? null : damage(file, flaw);
}

function damage(file: ViewedFile, what: string): Finding {
  return { kind: "damage", file: file.name, atByte: null, what };
}

/** Checks only sizes, because the databases have no checksum. */
function flawOfDatabases(content: Buffer): string | undefined {
  if (content.length < 16) return `holds ${content.length} bytes, less than its header`;
  const [format, count] = [content.readBigUInt64LE(0), content.readBigUInt64LE(8)];
  if (format !== 1n) return `holds data of the unknown format ${format}`;
  let at = 16n;
  for (let left = count; left > 0n; left--) {
    const nameEnd = at < content.length ? content.indexOf(0, Number(at)) : -1;
    const sizesAt = nameEnd === -1 ? content.length : Math.ceil((nameEnd + 1) / 8) * 8;
    if (sizesAt + 16 > content.length) return `ends within database ${count - left + 1n} of ${count}`;
    at = BigInt(sizesAt) + 16n + content.readBigUInt64LE(sizesAt) + content.readBigUInt64LE(sizesAt + 8);
    if (at > content.length) return `ends within database ${count - left + 1n} of ${count}`;
  }
  return at === BigInt(content.length)
    ? undefined
    : `holds ${BigInt(content.length) - at} bytes more than its databases`;
}

// The members as dqlite writes them into a snapshot's `.meta` and into entries that change them (canonical/raft
// src/configuration.c): a format byte (1), the number of servers in 8 bytes, and for each its id in 8 bytes, its address with a
// zero behind it, and its role in one byte (0 stand-by, 1 voter, 2 spare). Zeros up to a multiple of 8.

const FORMAT = 1;
const HIGHEST_ROLE = 2;

export function readMembers(bytes: Buffer): readonly StoredServer[] | undefined {
  if (bytes.length < 9 || bytes.readUInt8(0) !== FORMAT) return undefined;
  const count = bytes.readBigUInt64LE(1);
  const servers: StoredServer[] = [];
  let at = 9;
  for (let left = count; left > 0n; left--) {
    const addressEnd = bytes.indexOf(0, at + 8);
    if (at + 8 > bytes.length || addressEnd === -1 || addressEnd + 1 >= bytes.length) return undefined;
    if (bytes.readUInt8(addressEnd + 1) > HIGHEST_ROLE) return undefined;
    servers.push({ id: bytes.readBigUInt64LE(at), address: bytes.toString("utf8", at + 8, addressEnd) });
    at = addressEnd + 2;
  }
  return servers;
}

// An LZ4 frame, as dqlite compresses its snapshots: with the content's size and a checksum over it (canonical/raft
// src/compress.c). The format: lz4 doc/lz4_Frame_format.md and doc/lz4_Block_format.md. Little-endian:
//
// 4 bytes magic, 1 byte flags, 1 byte block size, 8 bytes content size (if flagged), 1 byte checksum of these
// blocks: 4 bytes length (highest bit: stored as it is), the block, 4 bytes checksum (if flagged); length 0 ends them
// 4 bytes checksum of the content (if flagged)

const MAGIC = 0x184d2204;
const FLAGS_AT_BYTE = 4;
const STORED_AS_IT_IS = 0x80000000;

export type Unpacked =
  | { readonly kind: "content"; readonly content: Buffer; readonly isChecked: boolean }
  | { readonly kind: "broken"; readonly because: string }
  | { readonly kind: "too-large"; readonly bytes: bigint };

function isLz4Frame(bytes: Buffer): boolean {
  return bytes.length >= 4 && bytes.readUInt32LE(0) === MAGIC;
}

export function unpackLz4Frame(bytes: Buffer): Unpacked {
  try {
    return unpack(bytes);
  } catch (error) {
    // Reading past the end of a Buffer throws this.
    if (error instanceof RangeError) return { kind: "broken", because: "it ends before its end mark" };
    throw error;
  }
}

function unpack(bytes: Buffer): Unpacked {
  const flags = bytes.readUInt8(FLAGS_AT_BYTE);
  const [blocksChecked, contentSized, contentChecked] = [(flags & 0x10) !== 0, (flags & 8) !== 0, (flags & 4) !== 0];
  if (flags >> 6 !== 1 || (flags & 3) !== 0 || !contentSized) return broken(`its flags are ${flags.toString(16)}`);
  const checksumAt = FLAGS_AT_BYTE + 10;
  if (((xxhash32(bytes.subarray(FLAGS_AT_BYTE, checksumAt)) >>> 8) & 0xff) !== bytes.readUInt8(checksumAt)) {
    return broken("the checksum of its header does not fit");
  }
  const size = bytes.readBigUInt64LE(FLAGS_AT_BYTE + 2);
  if (size > WHOLE_FILE_LIMIT_BYTES) return { kind: "too-large", bytes: size };
  const content = Buffer.alloc(Number(size));
  let [at, filled] = [checksumAt + 1, 0];
  for (;;) {
    const length = bytes.readUInt32LE(at);
    at += 4;
    if (length === 0) break;
    const block = bytes.subarray(at, at + (length & ~STORED_AS_IT_IS));
    at += length & ~STORED_AS_IT_IS;
    if (at > bytes.length) return broken("it ends within a block");
    filled = length >= STORED_AS_IT_IS ? filled + block.copy(content, filled) : unpackBlock(block, content, filled);
    if (filled === -1) return broken(`the block that ends at byte ${at} is none`);
    if (blocksChecked && bytes.readUInt32LE(at) !== xxhash32(block))
      return broken(`the checksum of the block that ends at byte ${at} does not fit`);
    if (blocksChecked) at += 4;
  }
  if (filled !== content.length) return broken(`it holds ${filled} bytes of ${content.length}`);
  if (contentChecked && bytes.readUInt32LE(at) !== xxhash32(content))
    return broken("the checksum of its content does not fit");
  if (contentChecked) at += 4;
  if (at !== bytes.length) return broken(`${bytes.length - at} bytes follow its end`);
  return { kind: "content", content, isChecked: contentChecked };
}

/** Returns the new end of the content, or -1 for an invalid block. */
function unpackBlock(block: Buffer, content: Buffer, filled: number): number {
  let [at, to] = [0, filled];
  const longer = (short: number): number => {
    let length = short;
    for (let more = short === 15 ? 255 : 0; more === 255; length += more) more = block.readUInt8(at++);
    return length;
  };
  while (at < block.length) {
    const token = block.readUInt8(at++);
    const literals = longer(token >> 4);
    if (at + literals > block.length || to + literals > content.length) return -1;
    to += block.copy(content, to, at, at + literals);
    at += literals;
    // The last sequence has no match, and liblz4 writes no match length for it.
    if (at === block.length) return (token & 15) === 0 ? to : -1;
    const from = to - block.readUInt16LE(at);
    at += 2;
    const length = longer(token & 15) + 4;
    if (from < 0 || from >= to || to + length > content.length) return -1;
    // Byte by byte, because source and target can overlap.
    for (let offset = 0; offset < length; offset++) content[to + offset] = content[from + offset] ?? 0;
    to += length;
  }
  return -1;
}

function broken(because: string): Unpacked {
  return { kind: "broken", because };
}

// xxHash-32 with seed 0, the checksum of LZ4 frames (xxHash doc/xxhash_spec.md).

const PRIME_1 = 0x9e3779b1;
const PRIME_2 = 0x85ebca77;
const PRIME_3 = 0xc2b2ae3d;
const PRIME_4 = 0x27d4eb2f;
const PRIME_5 = 0x165667b1;

export function xxhash32(bytes: Buffer): number {
  let at = 0;
  let hash = PRIME_5;
  if (bytes.length >= 16) {
    let [a, b, c, d] = [(PRIME_1 + PRIME_2) | 0, PRIME_2 | 0, 0, -PRIME_1 | 0];
    for (; at + 16 <= bytes.length; at += 16) {
      a = round(a, bytes.readInt32LE(at));
      b = round(b, bytes.readInt32LE(at + 4));
      c = round(c, bytes.readInt32LE(at + 8));
      d = round(d, bytes.readInt32LE(at + 12));
    }
    hash = rotated(a, 1) + rotated(b, 7) + rotated(c, 12) + rotated(d, 18);
  }
  hash = (hash + bytes.length) | 0;
  for (; at + 4 <= bytes.length; at += 4) {
    hash = Math.imul(rotated(hash + Math.imul(bytes.readInt32LE(at), PRIME_3), 17), PRIME_4);
  }
  for (; at < bytes.length; at++) {
    hash = Math.imul(rotated(hash + Math.imul(bytes.readUInt8(at), PRIME_5), 11), PRIME_1);
  }
  hash = Math.imul(hash ^ (hash >>> 15), PRIME_2);
  hash = Math.imul(hash ^ (hash >>> 13), PRIME_3);
  return (hash ^ (hash >>> 16)) >>> 0;
}

function round(lane: number, word: number): number {
  return Math.imul(rotated(lane + Math.imul(word, PRIME_2), 13), PRIME_1);
}

function rotated(word: number, bits: number): number {
  return (word << bits) | (word >>> (32 - bits));
}
