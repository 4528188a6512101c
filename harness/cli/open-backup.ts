/** Opens a backup file: unpacks it if it is an archive, and reads it. */
import { closeSync, createReadStream, createWriteStream, openSync, readSync, statSync } from "node:fs";
import { join } from "node:path";
import { Readable } from "node:stream";
import { pipeline } from "node:stream/promises";
import { crc32, createGunzip } from "node:zlib";
import { badInput, codeOf, DrillError, messageOf, tryOr } from "../core/index.ts";
import { privateFolder } from "../machine/index.ts";
import { readBackup, type BackupContents } from "../inspect/index.ts";

/** A backup that was read. Disposing it removes the unpacked copy. */
export interface Backup extends Disposable {
  /** The snapshot: the file itself, or its unpacked copy. */
  readonly path: string;
  readonly sizeBytes: number;
  /** Null if the file holds no database. */
  readonly contents: BackupContents | null;
  /** Why it cannot be restored, one sentence each. */
  readonly damage: readonly string[];
  readonly takenAt: Date;
  /** Negative if `takenAt` lies in the future. */
  readonly ageMs: number;
  /** Where `takenAt` comes from. */
  readonly timeSource: "the newest timestamp inside" | "its time in the archive" | "the file's modification time";
}

const HEAD_BYTES = 512;
/** Enough for a compressed snapshot in a compressed tar file. */
const MAX_LAYERS = 3;

/** Formats that may hold a sound backup, but that Drillbook does not open; each with its first bytes. */
const OTHER_FORMATS = {
  xz: "\xfd7zXZ\0",
  zstd: "\x28\xb5\x2f\xfd",
  bzip2: "BZh",
  lz4: "\x04\x22\x4d\x18",
  age: "age-encryption.org/",
  openssl: "Salted__",
};

function refuseOtherFormat(heads: readonly Buffer[], label: string): void {
  for (const [program, magic] of Object.entries(OTHER_FORMATS))
    if (heads.some((head) => head.toString("latin1").startsWith(magic)))
      throw badInput(`${label} is packed with ${program}, which Drillbook does not open. Unpack it first.`);
}

function formatOf(head: Buffer): "bbolt" | "gzip" | "zip" | "tar" | null {
  const hasAt = (offset: number, magic: string): boolean => head.toString("latin1", offset).startsWith(magic);
  if (hasAt(16, "\xed\xda\x0c\xed")) return "bbolt";
  if (hasAt(257, "ustar")) return "tar";
  return hasAt(0, "\x1f\x8b") ? "gzip" : hasAt(0, "PK") ? "zip" : null;
}

/**
 * Reads the backup at `file`. Messages use `label`, the path as the user typed it.
 * @throws DrillError `usage` if it is missing, is in another format or holds several databases; `environment` if it cannot
 * be read or unpacked.
 */
export async function openBackup(file: string, label: string): Promise<Backup> {
  const stats = tryOr(() => statSync(file), null);
  if (stats?.isFile() !== true) throw badInput(`There is no backup file ${label}.`);
  using cleanup = new DisposableStack();
  try {
    const head = viewOf(file, cleanup).read("", 0, HEAD_BYTES);
    const format = formatOf(head);
    if (format === null) refuseOtherFormat([head], label);
    const isArchive = format !== null && format !== "bbolt";
    const path = isArchive ? join(cleanup.use(privateFolder()).path, "snapshot.db") : file;
    const { problem = null, modifiedAt = null } = isArchive ? await unpack(file, format === "zip", path, label) : {};
    const sizeBytes = problem === null ? statSync(path).size : stats.size;
    const contents = format && problem === null ? readBackup(viewOf(path, cleanup), { name: "", sizeBytes }) : null;
    const noSnapshot =
      sizeBytes === 0
        ? "it is empty"
        : "it does not begin like a snapshot of etcd, or like gzip, zip or tar. It may be an error page, or encrypted";
    const timestamp = contents?.kubernetes?.newestTimestamp;
    const [takenAt, timeSource]: [Date, Backup["timeSource"]] = timestamp
      ? [new Date(timestamp), "the newest timestamp inside"]
      : modifiedAt?.toJSON()
        ? [modifiedAt, "its time in the archive"]
        : [stats.mtime, "the file's modification time"];
    const [damage, resources] = [contents?.damage ?? [problem ?? noSnapshot], cleanup.move()];
    return {
      path,
      sizeBytes,
      contents,
      damage,
      takenAt,
      ageMs: Date.now() - takenAt.getTime(),
      timeSource,
      [Symbol.dispose]: () => resources.dispose(),
    };
  } catch (error) {
    if (!isSystemError(error)) throw error;
    const remedy = codeOf(error) === "ENOSPC" ? " Set TMPDIR to a folder with room for the unpacked backup." : "";
    throw new DrillError("environment", "backup", `${label} cannot be read: ${messageOf(error)}.${remedy}`);
  }
}

function isSystemError(error: unknown): boolean {
  return error instanceof Error && "syscall" in error;
}

function viewOf(path: string, cleanup: DisposableStack): Parameters<typeof readBackup>[0] {
  const [descriptor, { size }] = [cleanup.adopt(openSync(path, "r"), closeSync), statSync(path)];
  const read = (_name: string, fromByte: number, lengthBytes: number, spare?: Buffer): Buffer => {
    const length = Math.min(lengthBytes, Math.max(0, size - fromByte), 2 ** 31 - 1);
    const bytes = spare !== undefined && spare.length >= length ? spare : Buffer.allocUnsafe(length);
    return bytes.subarray(0, length === 0 ? 0 : readSync(descriptor, bytes, 0, length, fromByte));
  };
  return { path, files: [], read };
}

/** Copies the archive's only database to `target`. No name from the archive is used, so nothing is written elsewhere. */
async function unpack(
  file: string,
  isZip: boolean,
  target: string,
  label: string,
): Promise<{ readonly problem?: string; readonly modifiedAt?: Date | null }> {
  const [times, otherHeads]: [(Date | null)[], Buffer[]] = [[], []];
  const visit = async (source: AsyncIterable<Buffer>, modifiedAt: Date | null, layer: number): Promise<void> => {
    const [head, chunks] = await peek(source);
    const format = formatOf(head);
    if (format === "bbolt") {
      if (times.push(modifiedAt) > 1) throw badInput(`${label} holds several databases. Unpack it, and name one.`);
      await pipeline(chunks, createWriteStream(target, { mode: 0o600 }));
    } else if (format === "gzip" && layer < MAX_LAYERS) {
      const unzipped = createGunzip();
      // gzip keeps the time of the file that it packed, or 0 (RFC 1952, MTIME).
      const seconds = head.length < 8 ? 0 : head.readUInt32LE(4);
      const packedAt = seconds === 0 ? modifiedAt : new Date(seconds * 1000);
      await Promise.all([pipeline(chunks, unzipped), visit(unzipped, packedAt, layer + 1)]);
    } else if (format === "tar" && layer < MAX_LAYERS) {
      const entries = (await import("tar-stream")).extract();
      const visitEntries = async (): Promise<void> => {
        for await (const entry of entries) await visit(entry as AsyncIterable<Buffer>, entry.header.mtime, layer + 1);
      };
      await Promise.all([pipeline(chunks, entries as unknown as NodeJS.WritableStream), visitEntries()]);
    } else {
      otherHeads.push(Buffer.from(head.subarray(0, 32)));
      await chunks.forEach(() => {});
    }
  };
  try {
    if (isZip) for await (const [content, modifiedAt] of zipEntries(file)) await visit(content, modifiedAt, 1);
    else await visit(createReadStream(file), null, 0);
  } catch (error) {
    if (error instanceof DrillError || isSystemError(error)) throw error;
    return { problem: `the archive cannot be unpacked (${messageOf(error)})` };
  }
  if (times.length === 0) refuseOtherFormat(otherHeads, label);
  return times[0] === undefined ? { problem: "the archive holds no snapshot of etcd" } : { modifiedAt: times[0] };
}

/** Returns the first bytes, and all bytes. */
async function peek(source: AsyncIterable<Buffer>): Promise<[Buffer, Readable]> {
  const iterator = source[Symbol.asyncIterator]();
  let head = Buffer.of();
  for (let isDone = false; !isDone && head.length < HEAD_BYTES;) {
    const next = await iterator.next();
    if (next.done === true) isDone = true;
    else head = Buffer.concat([head, next.value]);
  }
  const all = async function* (): AsyncGenerator<Buffer> {
    yield head;
    yield* { [Symbol.asyncIterator]: () => iterator };
  };
  return [head.subarray(0, HEAD_BYTES), Readable.from(all())];
}

async function* zipEntries(file: string): AsyncGenerator<[AsyncIterable<Buffer>, Date]> {
  const zip = await (await import("yauzl")).default.openPromise(file, { decodeStrings: false });
  for await (const entry of zip.eachEntry()) {
    // yauzl does not compare the checksum, but unzip does.
    const content = async function* (): AsyncGenerator<Buffer> {
      let checksum = 0;
      for await (const chunk of (await zip.openReadStreamPromise(entry)) as AsyncIterable<Buffer>) {
        checksum = crc32(chunk, checksum);
        yield chunk;
      }
      if (checksum !== entry.crc32) throw new Error("checksum mismatch");
    };
    yield [content(), entry.getLastModDate()];
  }
}
