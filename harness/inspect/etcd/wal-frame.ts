/**
 * One record in a WAL file (etcd server/storage/wal/encoder.go and decoder.go, walpb/record.proto). 8 bytes little-endian: the length of
 * the record in the lower 56 bits; the highest byte is 0x80 plus the number of zeros behind it that fill it up to a multiple of 8,
 * or 0. Then the record: type, checksum, data. The checksum goes on from record to record and from file to file.
 */
import { crc32c } from "../checksums.ts";

const LENGTH_BYTES = 8;
const RECORD = { 1: "number", 2: "number", 3: "bytes" } as const;

/** The types of records (etcd server/storage/wal/wal.go). */
export const METADATA = 1n;
export const ENTRY = 2n;
export const STATE = 3n;
export const CHECKSUM = 4n;
export const SNAPSHOT = 5n;

/** Its checksum is not verified yet. */
export interface WalRecord {
  readonly type: bigint;
  readonly checksum: number;
  readonly data: Buffer;
  readonly atByte: number;
  readonly endByte: number;
}

export type ReadFrame = WalRecord | { readonly because: string } | "end";

export function readFrame(file: Buffer, atByte: number): ReadFrame {
  if (atByte === file.length) return "end";
  if (atByte + LENGTH_BYTES > file.length) return { because: "the file ends within its length" };
  const field = file.readBigUInt64LE(atByte);
  if (field === 0n) return "end";
  const [length, mark] = [field & 0x00ffffffffffffffn, Number(field >> 56n)];
  const padding = Number((8n - (length % 8n)) % 8n);
  if (mark !== (padding === 0 ? 0 : 0x80 + padding)) return { because: "its length is none" };
  const dataAt = atByte + LENGTH_BYTES;
  if (BigInt(dataAt) + length + BigInt(padding) > file.length)
    return { because: `the file ends within its ${length} bytes` };
  const end = dataAt + Number(length);
  const message = readMessage(file.subarray(dataAt, end), RECORD);
  if (message === undefined) return { because: "it is no record" };
  if (file.subarray(end, end + padding).some((byte) => byte !== 0))
    return { because: "the zeros that fill it up are none" };
  const checksum = message.number(2);
  if (checksum > 0xffffffffn) return { because: "its checksum is none" };
  const data = message.bytes(3) ?? Buffer.alloc(0);
  return { type: message.number(1), checksum: Number(checksum), data, atByte, endByte: end + padding };
}

/** Checks the checksum chain. Records of type 4 carry the previous checksum. */
export function continues({ type, checksum, data }: WalRecord, before: number): boolean {
  return (type === CHECKSUM ? before : crc32c(data, before)) === checksum;
}

// A strict protobuf reader (protobuf.dev/programming-guides/encoding): unknown fields, repeated fields and trailing
// bytes count as damage.

export type MessageShape = Readonly<Record<number, "number" | "bytes">>;

export interface Message {
  /** 0 if absent, as in protobuf. */
  number(field: number): bigint;
  bytes(field: number): Buffer | undefined;
}

export function readMessage(bytes: Buffer, shape: MessageShape): Message | undefined {
  const numbers = new Map<number, bigint>();
  const parts = new Map<number, Buffer>();
  let at = 0;
  while (at < bytes.length) {
    const tag = readVarint(bytes, at);
    if (tag === undefined || tag.value > 0xffffffffn) return undefined;
    const [field, wireType] = [Number(tag.value >> 3n), Number(tag.value & 7n)];
    if (numbers.has(field) || parts.has(field)) return undefined;
    if (shape[field] !== (wireType === 0 ? "number" : wireType === 2 ? "bytes" : "none")) return undefined;
    const value = readVarint(bytes, tag.endByte);
    if (value === undefined) return undefined;
    at = value.endByte;
    if (wireType === 0) numbers.set(field, value.value);
    else {
      if (value.value > BigInt(bytes.length - at)) return undefined;
      parts.set(field, bytes.subarray(at, at + Number(value.value)));
      at += Number(value.value);
    }
  }
  return { number: (field) => numbers.get(field) ?? 0n, bytes: (field) => parts.get(field) };
}

interface Varint {
  readonly value: bigint;
  readonly endByte: number;
}

/** 7 bits a byte, lowest first, at most 64 bits, and no longer than needed. */
function readVarint(bytes: Buffer, fromByte: number): Varint | undefined {
  let value = 0n;
  for (let at = fromByte, shift = 0n; at < bytes.length && shift < 70n; at++, shift += 7n) {
    const byte = bytes.readUInt8(at);
    value |= BigInt(byte & 0x7f) << shift;
    if (byte >= 0x80) continue;
    const isShortest = byte !== 0 || at === fromByte;
    return isShortest && value < 1n << 64n ? { value, endByte: at + 1 } : undefined;
  }
  return undefined;
}
