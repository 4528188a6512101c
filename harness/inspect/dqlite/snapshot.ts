/**
 * A dqlite snapshot: the data, and a `.meta` file with the members of that time. `.meta`, little-endian: 8 bytes each for the format (1),
 * the checksum, the index of the configuration, its length; then the configuration. The checksum is over all that follows it
 * (canonical/raft src/uv_snapshot.c). Term and index stand in the names alone.
 */
import { crc32HighestBitFirst } from "../checksums.ts";
import { wholeFile, type FolderView, type ViewedFile } from "../folder-view.ts";
import type { Finding, StoredServer, Unchecked } from "../report.ts";
import { isLz4Frame, unpackLz4Frame } from "./lz4-frame.ts";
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
