/** Read-only access to a folder, implemented in harness/system/open-store-folder.ts. */
import type { Finding } from "./report.ts";

export interface ViewedFile {
  /** Relative path. */
  readonly name: string;
  readonly sizeBytes: number;
}

export interface FolderView {
  readonly path: string;
  /** All regular files below it, in name order. */
  readonly files: readonly ViewedFile[];
  /** Returns fewer bytes at the end of the file. Throws system errors such as `EIO`. */
  read(name: string, fromByte: number, lengthBytes: number): Buffer;
}

/** The largest file that is read as a whole, and the largest snapshot that is decompressed. */
export const WHOLE_FILE_LIMIT_BYTES: number = 1024 ** 3;

export function wholeFile(
  view: FolderView,
  file: ViewedFile,
): { readonly bytes: Buffer } | { readonly finding: Finding } {
  if (file.sizeBytes > WHOLE_FILE_LIMIT_BYTES) {
    const what = `${file.sizeBytes} bytes are more than are read at once (${WHOLE_FILE_LIMIT_BYTES}): not looked into`;
    return { finding: { kind: "cannot-tell", file: file.name, atByte: null, what } };
  }
  try {
    return { bytes: view.read(file.name, 0, file.sizeBytes) };
  } catch (error) {
    return { finding: unreadable(error, file.name) };
  }
}

/** Turns a disk error into a finding and rethrows all others. */
export function unreadable(error: unknown, file: string): Finding {
  const code = error instanceof Error && "code" in error ? error.code : undefined;
  if (code !== "EIO") throw error;
  return { kind: "damage", file, atByte: null, what: "the disk does not give its bytes (EIO)" };
}

/** Returns the length if all remaining bytes are zero. */
export function firstNonZero(bytes: Buffer, fromByte: number): number {
  let at = fromByte;
  while (at < bytes.length && at % CHUNK.length !== 0) {
    if (bytes[at] !== 0) return at;
    at++;
  }
  while (at + CHUNK.length <= bytes.length && bytes.compare(CHUNK, 0, CHUNK.length, at, at + CHUNK.length) === 0) {
    at += CHUNK.length;
  }
  while (at < bytes.length && bytes[at] === 0) at++;
  return at;
}

const CHUNK: Buffer = Buffer.alloc(64 * 1024);
