/**
 * Decodes a WAL file as etcd does, to predict what etcd does with damage (etcd server/storage/wal/decoder.go, repair.go,
 * walpb/record.proto). fixtures/inspect/wal-sweep checks this decoder against etcd's own, byte by byte.
 */
import { crc32c } from "../checksums.ts";
import { check, firstNonZero } from "../folder-view.ts";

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
}

/**
 * Reads the frame at `atByte`. Its header is a little-endian uint64 with the record's length in the lower 56 bits. The
 * top byte is 0, or 0x80 plus the count of padding bytes; etcd reads only its bits 7 and 0 to 2 (decodeFrameSize).
 * @param priorCrc the previous record's checksum, if known. Checksums are chained across records and files.
 */
export function readFrame(file: Buffer, atByte: number, priorCrc: number | null = null): WalRecord | InvalidFrame {
  const dataOffset = atByte + WORD_BYTES;
  const frameHeader = dataOffset > file.length ? 0n : file.readBigUInt64LE(atByte);
  const [length, topByte] = [BigInt.asUintN(56, frameHeader), Number(frameHeader >> 56n)];
  const dataEnd = length === 0n ? firstNonZero(file, atByte) : dataOffset + Number(length);
  const endByte = dataOffset + Number(length) + (topByte >= 0x80 ? topByte & 7 : 0);
  const expectedPadding = Number(-length & 7n);
  let anomaly = topByte === (expectedPadding && 0x80 + expectedPadding) ? null : "invalid length";
  const invalidFrame = (reason: string, atStart: StartupAction) => ({ reason: anomaly ?? reason, atStart, dataEnd });
  if (atByte < file.length && endByte > file.length) return invalidFrame("the file ends within it", "truncated");
  if (frameHeader === 0n) return invalidFrame("zeros instead of a record", "end");
  const decoded = decodeProtobuf(file.subarray(dataOffset, dataOffset + Number(length)), {
    type: "number",
    crc: "number",
    data: "bytes",
  });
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
  const [records, badFrame] = readRecordsUntilInvalid(file, 0, priorCrc);
  const atByte = records.at(-1)?.endByte ?? 0;
  if (badFrame.atStart === "end" && badFrame.dataEnd === file.length) return { records, damage: null };
  const isTorn = hasZeroSector(file, atByte + WORD_BYTES, Math.min(badFrame.dataEnd, file.length));
  return { records, damage: { ...badFrame, atByte, isTorn, later: validRecordsAfterDamage(file, atByte) } };
}

function readRecordsUntilInvalid(file: Buffer, fromByte: number, priorCrc: number | null): [WalRecord[], InvalidFrame] {
  const records: WalRecord[] = [];
  let frame = readFrame(file, fromByte, priorCrc);
  for (; "type" in frame; frame = readFrame(file, frame.endByte, frame.checksum)) records.push(frame);
  return [records, frame];
}

/** Finds valid records after the damage. Requires two in a row, because verifying a checksum needs the previous one. */
function validRecordsAfterDamage(file: Buffer, damageOffset: number): readonly WalRecord[] {
  const alignDown = (byte: number): number => byte - (byte % WORD_BYTES);
  // Skips zeros in one step: there can be 64 MB of them.
  for (let pos = damageOffset; pos < file.length; pos = alignDown(firstNonZero(file, alignDown(pos) + WORD_BYTES))) {
    const [records] = readRecordsUntilInvalid(file, pos, null);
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

/** The fields of a protobuf message. The order of the keys gives the field numbers, starting at 1. */
type MessageShape = Readonly<Record<string, "number" | "bytes">>;
type Message<S extends MessageShape> = { [Field in keyof S]: S[Field] extends "number" ? bigint : Buffer };
type DecodeError = "unexpected-eof" | "refused";

/** Decodes a protobuf message. Throws with the text `damage` if the encoding is not one that etcd would write. */
export function readMessage<const S extends MessageShape>(bytes: Buffer, shape: S, damage: string): Message<S> {
  const decoded = decodeProtobuf(bytes, shape);
  check(typeof decoded !== "string" && decoded.isCanonical, damage);
  return decoded.message;
}

/** Protobuf wire types (https://protobuf.dev/programming-guides/encoding). */
const WIRE = { number: 0, fixed64: 1, bytes: 2, startGroup: 3, endGroup: 4, fixed32: 5 };
const FIELD_DEFAULTS = { number: 0n, bytes: Buffer.alloc(0) };

/** Decodes protobuf like etcd (walpb/record.pb.go). `isCanonical` is false if etcd would encode the message differently. */
function decodeProtobuf<const S extends MessageShape>(
  bytes: Buffer,
  shape: S,
): { message: Message<S>; isCanonical: boolean } | DecodeError {
  const fields = Object.entries(shape);
  const values = new Map<string, bigint | Buffer>();
  let pos = 0;
  let isCanonical = true;
  let error: DecodeError | undefined;
  const readVarint = (): bigint => {
    for (let shift = 0n, value = 0n; shift < 64n; shift += 7n) {
      if (pos >= bytes.length) error ??= "unexpected-eof";
      const byte = bytes[pos++] ?? 0;
      value |= BigInt(byte & 0x7f) << shift;
      if ((byte === 0 && shift > 0n) || value >> 64n > 0n) isCanonical = false;
      if (byte < 0x80) return BigInt.asUintN(64, value);
    }
    error ??= "refused";
    return 0n;
  };
  const readBytes = (length: number): Buffer => {
    if (length < 0 || pos + length > bytes.length) error ??= length < 0 ? "refused" : "unexpected-eof";
    pos += length;
    return bytes.subarray(pos - length, pos);
  };
  for (let groupDepth = 0; error === undefined && (pos < bytes.length || groupDepth > 0);) {
    const tag = readVarint();
    const [fieldNumber, wireType] = [Number(BigInt.asIntN(32, tag >> 3n)), Number(tag & 7n)];
    const [name = "", type] = (groupDepth === 0 && fields[fieldNumber - 1]) || [];
    if ((groupDepth === 0 && fieldNumber <= 0) || (type !== undefined && wireType !== WIRE[type])) error ??= "refused";
    if (type === undefined || values.has(name)) isCanonical = false;
    if (wireType === WIRE.number) values.set(name, readVarint());
    else if (wireType === WIRE.bytes) values.set(name, readBytes(Number(BigInt.asIntN(64, readVarint()))));
    else if (wireType === WIRE.fixed64 || wireType === WIRE.fixed32) readBytes(wireType === WIRE.fixed64 ? 8 : 4);
    else if (wireType === WIRE.startGroup) groupDepth++;
    else if (wireType === WIRE.endGroup && groupDepth > 0) groupDepth--;
    else error ??= "refused";
  }
  const message = Object.fromEntries(fields.map(([name, type]) => [name, values.get(name) ?? FIELD_DEFAULTS[type]]));
  return error ?? { message: message as Message<S>, isCanonical };
}
