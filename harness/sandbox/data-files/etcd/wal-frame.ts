/**
 * Decodes a WAL file as etcd does, to predict what etcd does with damage (etcd server/storage/wal/decoder.go, repair.go,
 * walpb/record.proto). fixtures/data/wal-sweep checks this decoder against etcd's own, byte by byte.
 */
import { crc32c } from "../checksums.ts";
import { firstNonZero } from "../folder-view.ts";
import { decodeProtobuf, type DecodeError } from "./protobuf.ts";

/** Record types (etcd server/storage/wal/wal.go). */
export const METADATA_RECORD = 1n;
export const ENTRY_RECORD = 2n;
export const HARD_STATE_RECORD = 3n;
export const CHECKSUM_RECORD = 4n;
export const SNAPSHOT_RECORD = 5n;

const WORD_BYTES = 8;
/** The disk sector size. A crash during a write leaves whole sectors unwritten (decoder.go, isTornEntry). */
const SECTOR_BYTES = 512;

/** A WAL record whose checksum has not been verified yet. */
export interface WalRecord {
  readonly type: bigint;
  readonly checksum: number;
  readonly data: Buffer;
  readonly atByte: number;
  readonly endByte: number;
  /** Describes damage in this record that etcd ignores. Null if there is none. */
  readonly anomaly: string | null;
}

/** What etcd does at startup when it meets an invalid WAL frame; see `EFFECT_TEXT` in wal.ts. */
type StartupAction = "end" | "truncated" | DecodeError;

interface InvalidFrame {
  readonly reason: string;
  readonly atStart: StartupAction;
  /** The offset at which the frame's data ends, according to its length field. */
  readonly dataEnd: number;
  /** The file ends within the frame. */
  readonly isCutOff: boolean;
}

const RECORD_SHAPE = { type: "number", crc: "number", data: "bytes" } as const;

/**
 * Reads a frame's header, a little-endian uint64 with the record's length in the lower 56 bits. The
 * top byte is 0, or 0x80 plus the count of padding bytes; etcd reads only its bits 7 and 0 to 2 (decodeFrameSize).
 */
function readFrameHeader(file: Buffer, atByte: number) {
  const header = atByte + WORD_BYTES > file.length ? 0n : file.readBigUInt64LE(atByte);
  const length = BigInt.asUintN(56, header);
  const topByte = Number(header >> 56n);

  const expectedPadding = Number(-length & 7n);
  const expectedTopByte = expectedPadding === 0 ? 0 : 0x80 + expectedPadding;

  return {
    length: Number(length),
    padding: topByte >= 0x80 ? topByte & 7 : 0,
    isZero: header === 0n,
    isValid: topByte === expectedTopByte,
  };
}

/**
 * Reads the frame at `atByte`.
 * @param priorCrc the previous record's checksum, if known. Checksums are chained across records and files.
 */
export function readFrame(file: Buffer, atByte: number, priorCrc: number | null = null): WalRecord | InvalidFrame {
  const header = readFrameHeader(file, atByte);
  const dataOffset = atByte + WORD_BYTES;
  const dataEnd = header.length === 0 ? firstNonZero(file, atByte) : dataOffset + header.length;
  const endByte = dataOffset + header.length + header.padding;

  let anomaly = header.isValid ? null : "invalid length";
  const invalidFrame = (reason: string, atStart: StartupAction): InvalidFrame => ({
    reason: anomaly ?? reason,
    atStart,
    dataEnd,
    isCutOff: false,
  });

  if (atByte < file.length && endByte > file.length) {
    return { ...invalidFrame("the file ends within it", "truncated"), isCutOff: header.isValid };
  }
  if (header.isZero) return invalidFrame("zeros instead of a record", "end");

  const decoded = decodeProtobuf(file.subarray(dataOffset, dataOffset + header.length), RECORD_SHAPE);
  const startupActionFor = (error: DecodeError) => (hasZeroSector(file, dataOffset, endByte) ? "truncated" : error);
  if (typeof decoded === "string") return invalidFrame("invalid protobuf", startupActionFor(decoded));

  const { type, crc, data } = decoded.message;
  const checksum = Number(BigInt.asUintN(32, crc));
  if (!decoded.isCanonical || crc > checksum) anomaly ??= "invalid protobuf";
  if (file.subarray(dataEnd, endByte).some((byte) => byte !== 0)) anomaly ??= "non-zero padding";

  if (priorCrc !== null && checksum !== (type === CHECKSUM_RECORD ? priorCrc : crc32c(data, priorCrc))) {
    anomaly ??= "checksum mismatch";
    if (type !== CHECKSUM_RECORD) return invalidFrame(anomaly, startupActionFor("refused"));
    // Like etcd, accept any checksum record while the running checksum is still 0 (wal.go, ReadAll).
    if (priorCrc !== 0) return invalidFrame(anomaly, "refused");
  }

  return { type, checksum, data, atByte, endByte, anomaly };
}

/** The first record that etcd cannot read. */
export interface WalDamage extends InvalidFrame {
  readonly atByte: number;
  /** The record has an all-zero sector, as after a torn write. */
  readonly isTorn: boolean;
  /** The valid records that follow the damaged record. */
  readonly later: readonly WalRecord[];
}

/** Reads a WAL file's records. `priorCrc` is the last checksum of the previous file, if known. */
export function readWalFile(file: Buffer, priorCrc: number | null): { records: WalRecord[]; damage: WalDamage | null } {
  const { records, badFrame } = readRecordsUntilInvalid(file, 0, priorCrc);
  const atByte = records.at(-1)?.endByte ?? 0;
  if (badFrame.atStart === "end" && badFrame.dataEnd === file.length) return { records, damage: null };

  const isTorn = hasZeroSector(file, atByte + WORD_BYTES, Math.min(badFrame.dataEnd, file.length));
  return { records, damage: { ...badFrame, atByte, isTorn, later: validRecordsAfterDamage(file, atByte) } };
}

function readRecordsUntilInvalid(
  file: Buffer,
  fromByte: number,
  priorCrc: number | null,
): { records: WalRecord[]; badFrame: InvalidFrame } {
  const records: WalRecord[] = [];
  let frame = readFrame(file, fromByte, priorCrc);
  while ("type" in frame) {
    records.push(frame);
    frame = readFrame(file, frame.endByte, frame.checksum);
  }
  return { records, badFrame: frame };
}

/** Finds valid records after the damage. Requires two in a row, because verifying a checksum needs the previous one. */
function validRecordsAfterDamage(file: Buffer, damageOffset: number): readonly WalRecord[] {
  const alignDown = (byte: number): number => byte - (byte % WORD_BYTES);
  // Skips zeros in one step: there can be 64 MB of them.
  for (let pos = damageOffset; pos < file.length; pos = alignDown(firstNonZero(file, alignDown(pos) + WORD_BYTES))) {
    const { records } = readRecordsUntilInvalid(file, pos, null);
    if (records.length > 1) return records.filter(({ atByte }) => atByte > damageOffset);
  }
  return [];
}

/** Whether the range is all zeros within at least one disk sector. etcd treats that as a torn write. */
function hasZeroSector(file: Buffer, fromByte: number, untilByte: number): boolean {
  for (let pos = fromByte; pos < untilByte;) {
    const sectorEnd = Math.min(pos - (pos % SECTOR_BYTES) + SECTOR_BYTES, untilByte);
    if (file.subarray(pos, sectorEnd).every((byte) => byte === 0)) return true;
    pos = sectorEnd;
  }
  return false;
}
