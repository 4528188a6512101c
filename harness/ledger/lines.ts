/** Streams a ledger in chunks. Given `path`, these functions read `<path>.gz` if only that file exists. */
import { createHash } from "node:crypto";
import { createReadStream, createWriteStream, existsSync, renameSync, rmSync } from "node:fs";
import { pipeline as pipe, type Readable } from "node:stream";
import { pipeline } from "node:stream/promises";
import { createGunzip, createGzip } from "node:zlib";

const NEWLINE = 0x0a;
/** How much to read at a time. A line may be longer than this. */
const CHUNK_BYTES = 256 * 1024;

/** The longest accepted line. The limit keeps a file without newlines from exhausting memory. */
export const MAX_LINE_BYTES: number = 64 * 1024 * 1024;

/** Thrown if a line exceeds `MAX_LINE_BYTES`. */
export class LineTooLong extends Error {}

/** Resolves to the plain or compressed ledger file. Returns `path` if neither exists. */
export function resolveLedgerFile(path: string): string {
  return !existsSync(path) && existsSync(`${path}.gz`) ? `${path}.gz` : path;
}

/** Streams the ledger's uncompressed bytes. */
function openLedgerStream(path: string): Readable {
  const file = resolveLedgerFile(path);
  const source = createReadStream(file, { highWaterMark: CHUNK_BYTES });
  // The callback can ignore errors, because the returned stream emits them too.
  return file.endsWith(".gz") ? pipe(source, createGunzip({ chunkSize: CHUNK_BYTES }), () => undefined) : source;
}

/**
 * Hex SHA-256 of the uncompressed ledger, as from `zcat ledger.ndjson.gz | sha256sum`.
 * @throws file system errors.
 */
export async function ledgerDigest(path: string): Promise<string> {
  const hash = createHash("sha256");
  await pipeline(openLedgerStream(path), hash);
  return hash.digest("hex");
}

/** Compresses a finished ledger. On failure, e.g. a full disk, the plain file stays. */
export async function compressLedger(path: string): Promise<void> {
  const partialPath = `${path}.gz.part`;
  try {
    // Flush the compressed file to disk before deleting the original.
    await pipeline(createReadStream(path), createGzip(), createWriteStream(partialPath, { flush: true }));
    renameSync(partialPath, `${path}.gz`);
    rmSync(path);
  } catch {
    rmSync(partialPath, { force: true });
  }
}

/**
 * Passes each line to `onLine`, without its newline. The buffer is only valid during the call.
 * Drops a last line that has no newline.
 * @throws file system errors, `LineTooLong` and errors from `onLine`.
 */
export async function readLines(path: string, onLine: (line: Buffer) => void): Promise<void> {
  let bytes = Buffer.allocUnsafe(2 * CHUNK_BYTES);
  /** The length of the incomplete line that is left at the start of the buffer. */
  let pendingBytes = 0;

  for await (const chunk of openLedgerStream(path) as AsyncIterable<Buffer>) {
    if (pendingBytes + chunk.length > bytes.length) bytes = Buffer.concat([bytes], bytes.length * 2);
    chunk.copy(bytes, pendingBytes);

    const filledPart = bytes.subarray(0, pendingBytes + chunk.length);
    let start = 0;
    for (let end = filledPart.indexOf(NEWLINE, pendingBytes); end >= 0; end = filledPart.indexOf(NEWLINE, start)) {
      onLine(bytes.subarray(start, end));
      start = end + 1;
    }

    pendingBytes = filledPart.length - start;
    if (pendingBytes > MAX_LINE_BYTES) throw new LineTooLong(`it is longer than ${MAX_LINE_BYTES / 1024 / 1024} MiB`);
    bytes.copyWithin(0, start, filledPart.length);
  }
}
