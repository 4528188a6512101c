/**
 * The files of an etcd member, below its data folder: the write-ahead log's segments and the database
 * (https://etcd.io/docs/v3.6/learning/persistent-storage-files/).
 */
import { open, readdir } from "node:fs/promises";
import { join } from "node:path";
import type { ClusterNode } from "../store/index.ts";

/** Absolute path of the member's database. */
export function databasePathOf({ dataDir, machine }: ClusterNode): string {
  return join(machine.disk, dataDir, "member", "snap", "db");
}

/** Absolute paths of the WAL segments, oldest first, without preallocated ones. */
export async function logSegmentsOf({ dataDir, machine }: ClusterNode): Promise<readonly string[]> {
  const folder = join(machine.disk, dataDir, "member", "wal");
  const names = (await readdir(folder)).filter((name) => name.endsWith(".wal"));
  return names.toSorted().map((name) => join(folder, name));
}

/** The position and length of a record within its WAL segment file. */
export interface WalRecord {
  readonly offset: number;
  readonly bytes: number;
}

const FRAME_HEADER_BYTES = 8;
const FRAME_LENGTH_BITS = 56n;

/**
 * Parses the complete records of a WAL segment. Each record starts with 8 little-endian bytes: the low 56 bits are its
 * length and, if the top bit is set, the next 3 bits are its padding (server/storage/wal/decoder.go, decodeFrameSize).
 * Zeros follow the last record.
 */
export function walRecordsOf(segment: Buffer): readonly WalRecord[] {
  const records: WalRecord[] = [];
  let offset = 0;
  while (offset + FRAME_HEADER_BYTES <= segment.length) {
    const frameHeader = segment.readBigUInt64LE(offset);
    const bytes = Number(BigInt.asUintN(Number(FRAME_LENGTH_BITS), frameHeader));
    const topByte = Number(frameHeader >> FRAME_LENGTH_BITS);
    const padding = topByte >= 0x80 ? topByte & 0x7 : 0;
    if (bytes === 0 || offset + FRAME_HEADER_BYTES + bytes + padding > segment.length) break;
    records.push({ offset: offset + FRAME_HEADER_BYTES, bytes });
    offset += FRAME_HEADER_BYTES + bytes + padding;
  }
  return records;
}

/** The length of a preallocated file without its trailing zeros. */
export function usedLength(content: Buffer): number {
  let end = content.length;
  while (end > 0 && content[end - 1] === 0) end--;
  return end;
}

/** Flips one bit of the byte at `offset`. */
export async function flipBitAt(path: string, offset: number): Promise<void> {
  await using handle = await open(path, "r+");
  const { buffer } = await handle.read(Buffer.alloc(1), 0, 1, offset);
  await handle.write(Buffer.of((buffer[0] ?? 0) ^ 0x20), 0, 1, offset);
  await handle.sync();
}
