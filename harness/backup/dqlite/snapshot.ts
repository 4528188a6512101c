/** A dqlite snapshot is a data file and a `.meta` file with the membership (canonical/raft src/uv_snapshot.c). */
import { crc32HighestBitFirst, xxhash32 } from "../checksums.ts";
import { check, WHOLE_FILE_LIMIT_BYTES, type Inspector } from "../folder-view.ts";
import type { StoredServer, StoredSnapshot } from "../report.ts";

/** Matches a snapshot's file name: term, index and timestamp. dqlite sorts snapshots by these, in that order. */
export const SNAPSHOT_RE = /^snapshot-(\d{1,20})-(\d{1,20})-\d{1,20}(?=(\.meta)?$)/;

/** The snapshots that dqlite can load, oldest first. */
export function readSnapshots(folder: Inspector): readonly (StoredSnapshot & { servers: readonly StoredServer[] })[] {
  const names = [...new Set(folder.view.files.flatMap(({ name }) => SNAPSHOT_RE.exec(name)?.[0] ?? []))];
  names.sort((a, b) => a.localeCompare(b, "en", { numeric: true }));
  return names.flatMap((file) => {
    const [data, meta] = [folder.file(file), folder.file(`${file}.meta`)];
    if (data === undefined || meta === undefined || data.sizeBytes === 0) {
      const missingFile = meta === undefined ? `${file}.meta` : `${file} with its data`;
      folder.report("note", meta?.name ?? file, `lacks ${missingFile}, which a crash can cause; dqlite removes it`);
      return [];
    }
    const servers = folder.read(meta, readMetaFile);
    const hasChecksum = folder.read(data, (bytes) => checkSnapshotData(folder, file, bytes));
    if (hasChecksum === false) {
      folder.unchecked.push({ file, fromByte: 0, toByte: data.sizeBytes, what: "the databases have no checksum" });
    }
    if (servers === undefined || hasChecksum === undefined) return [];
    folder.unchecked.push({ file: meta.name, fromByte: 0, toByte: 0, what: "only the name has the term and index" });
    const [term = 0n, index = 0n] = file.split("-").slice(1).map(BigInt);
    return [{ file, position: { term, index }, servers }];
  });
}

/** Parses a `.meta` file: four little-endian uint64 (format 1, checksum, index, length), then the membership. */
function readMetaFile(bytes: Buffer): readonly StoredServer[] {
  check(bytes.length >= 32, `has ${bytes.length} bytes, less than its header`);
  const [format, checksum, length] = [0, 8, 24].map((offset) => Number(bytes.readBigUInt64LE(offset)));
  check(format === 1, `has the unknown format ${format}`);
  check(length === bytes.length - 32, `claims ${length} bytes of members and has ${bytes.length - 32}`);
  check(checksum === crc32HighestBitFirst(bytes.subarray(16)), "checksum mismatch");
  const servers = decodeMembership(bytes.subarray(32));
  check(servers !== undefined, "its membership cannot be decoded");
  return servers;
}

/** Validates a snapshot's data. Returns whether a checksum was verified; otherwise at most the sizes were checked. */
function checkSnapshotData(folder: Inspector, file: string, bytes: Buffer): boolean {
  const isCompressed = bytes.length >= 4 && bytes.readUInt32LE(0) === LZ4_MAGIC;
  const { content, hasChecksum } = isCompressed ? unpackLz4Frame(bytes) : { content: bytes, hasChecksum: false };
  if (content === null) {
    folder.report("cannot-tell", file, `not checked: it unpacks to more than ${WHOLE_FILE_LIMIT_BYTES} bytes`);
    return false;
  }
  check(content.length >= 16, `holds ${content.length} bytes, less than its header`);
  const [format, databaseCount] = [content.readBigUInt64LE(0), content.readBigUInt64LE(8)];
  check(format === 1n, `holds data of the unknown format ${format}`);
  let offset = 16;
  for (let databaseNumber = 1; databaseNumber <= databaseCount; databaseNumber++) {
    const truncationMessage = `ends within database ${databaseNumber} of ${databaseCount}`;
    const sizesOffset = Math.ceil((content.indexOf(0, offset) + 1) / 8) * 8;
    check(sizesOffset > 0 && sizesOffset + 16 <= content.length, truncationMessage);
    offset = sizesOffset + 16 + Number(content.readBigUInt64LE(sizesOffset) + content.readBigUInt64LE(sizesOffset + 8));
    check(offset <= content.length, truncationMessage);
  }
  check(offset === content.length, `holds ${content.length - offset} bytes more than its databases`);
  return hasChecksum;
}

/**
 * Decodes a membership (canonical/raft src/configuration.c): a format byte (1) and an 8-byte count, then per server an 8-byte
 * id, a zero-terminated address and a role byte (0 stand-by, 1 voter, 2 spare).
 */
export function decodeMembership(bytes: Buffer): readonly StoredServer[] | undefined {
  if (bytes.length < 9 || bytes[0] !== 1) return undefined;
  const servers: StoredServer[] = [];
  for (let offset = 9; servers.length < bytes.readBigUInt64LE(1);) {
    const addressEnd = bytes.indexOf(0, offset + 8);
    const role = bytes[addressEnd + 1];
    if (addressEnd === -1 || role === undefined || role > 2) return undefined;
    servers.push({ id: bytes.readBigUInt64LE(offset), address: bytes.toString("utf8", offset + 8, addressEnd) });
    offset = addressEnd + 2;
  }
  return servers;
}

const LZ4_MAGIC = 0x184d2204;
const UNCOMPRESSED_BLOCK_FLAG = 0x80000000;

function assertLz4(condition: boolean, reason: string): void {
  check(condition, `cannot be unpacked (LZ4): ${reason}`);
}

/**
 * Unpacks a frame as dqlite writes it (canonical/raft src/compress.c; lz4 doc/lz4_Frame_format.md). Little-endian:
 *
 *     header  4 bytes magic, 1 byte flags, 1 byte block size, 8 bytes content size, 1 byte checksum
 *     blocks  4 bytes length (highest bit: uncompressed), data, 4 bytes checksum (if flagged); length 0 ends them
 *     footer  4 bytes checksum of the content (if flagged)
 *
 * @returns the unpacked content (null if it is too large), and whether its checksum was verified.
 */
export function unpackLz4Frame(bytes: Buffer): { content: Buffer | null; hasChecksum: boolean } {
  let offset = 4;
  const takeBytes = (length: number): Buffer => {
    offset += length;
    assertLz4(offset <= bytes.length, "it is truncated");
    return bytes.subarray(offset - length, offset);
  };
  const header = takeBytes(10);
  const [flags, contentSize] = [header.readUInt8(0), header.readBigUInt64LE(2)];
  const [hasBlockChecksums, hasContentSize, hasChecksum] = [(flags & 0x10) !== 0, (flags & 8) !== 0, (flags & 4) !== 0];
  assertLz4(flags >> 6 === 1 && (flags & 3) === 0 && hasContentSize, `its flags are ${flags.toString(16)}`);
  assertLz4(takeBytes(1)[0] === ((xxhash32(header) >>> 8) & 0xff), "header checksum mismatch");
  if (contentSize > WHOLE_FILE_LIMIT_BYTES) return { content: null, hasChecksum: false };
  const content = Buffer.alloc(Number(contentSize));
  let filledBytes = 0;
  for (let length = takeBytes(4).readUInt32LE(); length !== 0; length = takeBytes(4).readUInt32LE()) {
    const block = takeBytes(length & ~UNCOMPRESSED_BLOCK_FLAG);
    filledBytes =
      length >= UNCOMPRESSED_BLOCK_FLAG
        ? filledBytes + block.copy(content, filledBytes)
        : unpackBlock(block, content, filledBytes);
    assertLz4(filledBytes !== -1, `invalid block before byte ${offset}`);
    if (hasBlockChecksums) assertLz4(takeBytes(4).readUInt32LE() === xxhash32(block), "block checksum mismatch");
  }
  assertLz4(filledBytes === content.length, `it holds ${filledBytes} bytes of ${content.length}`);
  if (hasChecksum) assertLz4(takeBytes(4).readUInt32LE() === xxhash32(content), "content checksum mismatch");
  assertLz4(offset === bytes.length, `${bytes.length - offset} bytes follow its end`);
  return { content, hasChecksum };
}

/** Unpacks a block into `content`. Returns the new filled length, or -1 if invalid (lz4 doc/lz4_Block_format.md). */
function unpackBlock(block: Buffer, content: Buffer, filledBytes: number): number {
  let [readPos, writePos] = [0, filledBytes];
  const readExtendedLength = (nibble: number): number => {
    let length = nibble;
    for (let byte = nibble === 15 ? 255 : 0; byte === 255; length += byte) byte = block[readPos++] ?? 0;
    return length;
  };
  while (readPos < block.length) {
    const token = block.readUInt8(readPos++);
    const literalLength = readExtendedLength(token >> 4);
    if (readPos + literalLength > block.length || writePos + literalLength > content.length) return -1;
    writePos += block.copy(content, writePos, readPos, readPos + literalLength);
    readPos += literalLength;
    // An LZ4 block ends with a sequence that has only literals, so its match length must be 0.
    if (readPos === block.length) return (token & 15) === 0 ? writePos : -1;
    if (readPos + 2 > block.length) return -1;
    const matchPos = writePos - block.readUInt16LE(readPos);
    readPos += 2;
    const length = readExtendedLength(token & 15) + 4;
    if (matchPos < 0 || matchPos >= writePos || writePos + length > content.length) return -1;
    // Copy byte by byte, because source and target can overlap.
    for (let offset = 0; offset < length; offset++) content[writePos + offset] = content[matchPos + offset] ?? 0;
    writePos += length;
  }
  return -1;
}
