/**
 * Predicts how etcd treats a damaged WAL record at startup (etcd server/storage/wal/decoder.go, decodeRecord;
 * repair.go; wal.go, ReadAll). fixtures/inspect/wal-sweep compares this with etcd's code byte by byte.
 */
import { crc32c } from "../checksums.ts";
import { firstNonZero } from "../folder-view.ts";
import { CHECKSUM, type WalRecord } from "./wal-frame.ts";

const LENGTH_BYTES = 8;
/** A write reaches the disk by whole sectors, so that a crash leaves whole ones unwritten (decoder.go, isTornEntry). */
const SECTOR_BYTES = 512;

/**
 * What etcd does with it.
 *
 * - `taken`: it reads a record there.
 * - `end`: it takes zeros for the end. In the last file it writes zeros over all that follows.
 * - `cut-off`: it takes it for an unfinished write, cuts the file off there, says "repaired WAL", and starts. Nothing looks whether records follow.
 * - `runs-out`: the same in 3.5 and 3.6, whose reader of protobuf calls a record that runs out of bytes an unexpected end; 3.7 refuses.
 * - `refused`: it does not start.
 */
export type AtStart =
  | { readonly kind: "taken"; readonly record: WalRecord }
  | { readonly kind: "end" | "cut-off" | "runs-out" | "refused" };

/** `before` is the previous checksum. etcd truncates only the last file; a short earlier file stops it. */
export function effectAtStart(file: Buffer, atByte: number, before: number, isLast: boolean): AtStart {
  const { kind, record } = decoded(file, atByte, before);
  if (kind === "taken") return { kind, record };
  return { kind: isLast ? kind : "refused" };
}

type Decoded =
  | { readonly kind: "taken"; readonly record: WalRecord }
  | { readonly kind: "end" | "cut-off" | "runs-out" | "refused"; readonly record: null };

function decoded(file: Buffer, atByte: number, before: number): Decoded {
  const not = (kind: "end" | "cut-off" | "runs-out" | "refused"): Decoded => ({ kind, record: null });
  if (atByte >= file.length) return not("end");
  const dataAt = atByte + LENGTH_BYTES;
  if (dataAt > file.length) return not("cut-off");
  const field = file.readBigUInt64LE(atByte);
  if (field === 0n) return not("end");
  // Of the highest byte only the sign and the three lowest bits count (decodeFrameSize).
  const mark = Number(field >> 56n);
  const padding = mark >= 0x80 ? mark & 0x07 : 0;
  const length = field & 0x00ffffffffffffffn;
  const end = BigInt(dataAt) + length + BigInt(padding);
  if (end > BigInt(file.length)) return not("cut-off");
  const [dataEnd, endByte] = [dataAt + Number(length), Number(end)];
  const message = readLoosely(file.subarray(dataAt, dataEnd));
  const isTorn = hasZeroSector(file, dataAt, endByte);
  if (typeof message === "string") return not(isTorn ? "cut-off" : message);
  const record: WalRecord = { ...message, atByte, endByte };
  // A decoder whose checksum is still 0 accepts any checksum record (ReadAll).
  if (record.type === CHECKSUM)
    return record.checksum === before || before === 0 ? { kind: "taken", record } : not("refused");
  if (crc32c(record.data, before) === record.checksum) return { kind: "taken", record };
  return not(isTorn ? "cut-off" : "refused");
}

/** A record's padding alone can fill its part of the last sector. */
export function hasZeroSector(file: Buffer, fromByte: number, untilByte: number): boolean {
  for (let at = fromByte; at < untilByte;) {
    const next = Math.min(at - (at % SECTOR_BYTES) + SECTOR_BYTES, untilByte);
    if (firstNonZero(file.subarray(at, next), 0) === next - at) return true;
    at = next;
  }
  return false;
}

export type NoRecord = "runs-out" | "refused";

/**
 * Parses like etcd (walpb/record.pb.go): skips unknown fields, lets the last duplicate win, and keeps 32 bits of the
 * checksum.
 */
function readLoosely(bytes: Buffer): Pick<WalRecord, "type" | "checksum" | "data"> | NoRecord {
  const record = { type: 0n, checksum: 0, data: Buffer.alloc(0) };
  const reader = new LooseReader(bytes);
  try {
    while (reader.at < bytes.length) {
      const tag = reader.varint();
      const [field, wireType] = [BigInt.asIntN(32, tag >> 3n), Number(tag & 7n)];
      if (wireType === 4 || field <= 0n) return "refused";
      if (field > 3n) reader.skip(wireType);
      else if (wireType !== (field === 3n ? 2 : 0)) return "refused";
      else if (field === 1n) record.type = BigInt.asIntN(64, reader.varint());
      else if (field === 2n) record.checksum = Number(BigInt.asUintN(32, reader.varint()));
      else record.data = Buffer.from(reader.bytes());
    }
    return record;
  } catch (error) {
    if (error instanceof Stop) return error.why;
    throw error;
  }
}

class Stop extends Error {
  readonly why: NoRecord;
  constructor(why: NoRecord) {
    super(why);
    this.why = why;
  }
}

class LooseReader {
  at = 0;
  readonly #bytes: Buffer;

  constructor(bytes: Buffer) {
    this.#bytes = bytes;
  }

  varint(): bigint {
    let value = 0n;
    for (let shift = 0n; shift < 64n; shift += 7n) {
      const byte = this.#bytes[this.at];
      if (byte === undefined) throw new Stop("runs-out");
      this.at++;
      value |= BigInt(byte & 0x7f) << shift;
      if (byte < 0x80) return BigInt.asUintN(64, value);
    }
    throw new Stop("refused");
  }

  bytes(): Buffer {
    const length = BigInt.asIntN(64, this.varint());
    if (length < 0n) throw new Stop("refused");
    if (length > BigInt(this.#bytes.length - this.at)) throw new Stop("runs-out");
    const from = this.at;
    this.at += Number(length);
    return this.#bytes.subarray(from, this.at);
  }

  skip(wireType: number): void {
    if (wireType === 0) this.varint();
    else if (wireType === 1) this.#pass(8);
    else if (wireType === 2) this.bytes();
    else if (wireType === 3) this.#group();
    else if (wireType === 5) this.#pass(4);
    else throw new Stop("refused");
  }

  #group(): void {
    for (;;) {
      const wireType = Number(this.varint() & 7n);
      if (wireType === 4) return;
      this.skip(wireType);
    }
  }

  #pass(count: number): void {
    if (count > this.#bytes.length - this.at) throw new Stop("runs-out");
    this.at += count;
  }
}
