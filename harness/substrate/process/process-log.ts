/** Reads what a process has written since somebody last looked. Not its business: what it means. */
import { createReadStream } from "node:fs";
import { open, readdir, rename, rm } from "node:fs/promises";
import { join } from "node:path";
import { DrillError, messageOf, secretStream, type SecretFinder } from "../../core/index.ts";

/** More than this is read in several turns, so that a process that writes wildly does not fill the harness's memory. */
const MOST_BYTES = 1024 * 1024;

/**
 * The bytes from an offset on, at most 1 MiB of them; none when nothing was written since, or when there is no such file yet.
 * @throws the file system's own error for anything else.
 */
export async function readLogFrom(file: string, fromByte: number): Promise<Uint8Array> {
  try {
    await using log = await open(file, "r");
    // No more than there is: six looks a second that take a mebibyte each make the whole heap be searched for garbage every other second.
    const { size } = await log.stat();
    const buffer = new Uint8Array(Math.min(MOST_BYTES, Math.max(0, size - fromByte)));
    const { bytesRead } = await log.read(buffer, 0, buffer.length, fromByte);
    return buffer.subarray(0, bytesRead);
  } catch (error) {
    if ((error as NodeJS.ErrnoException).code === "ENOENT") return new Uint8Array();
    throw error;
  }
}

// Takes secrets out of the logs that processes wrote by themselves: nobody stands between a process and its log while it
// runs, so it is done when the process has ended.

/**
 * Cleans every file below `dir`; files without a secret stay untouched, and so does a folder that is not there.
 * Links are not followed.
 * @throws DrillError `environment` when a log with a secret cannot be cleaned: it names the file, which then still holds it.
 */
export async function cleanLogs(dir: string, secrets: SecretFinder): Promise<void> {
  const entries = await readdir(dir, { withFileTypes: true, recursive: true }).catch((error: unknown) => {
    if ((error as NodeJS.ErrnoException).code === "ENOENT") return [];
    throw error;
  });
  for (const entry of entries) if (entry.isFile()) await cleanFile(join(entry.parentPath, entry.name), secrets);
}

async function cleanFile(file: string, secrets: SecretFinder): Promise<void> {
  // Looked through first: most logs hold no secret, and a full disk has no room for a second copy of them.
  let found = 0;
  await passThrough(file, secrets, async (_bytes, replaced) => void (found = replaced));
  if (found === 0) return;
  const part = `${file}.${process.pid}.part`;
  try {
    await using out = await open(part, "wx", 0o600);
    await passThrough(file, secrets, async (bytes) => void (await out.write(bytes)));
    await rename(part, file);
  } catch (error) {
    await rm(part, { force: true });
    const message = `the log ${file} holds what looks like a secret and cannot be cleaned: ${messageOf(error)}. Remove it by hand.`;
    throw new DrillError("environment", "clean logs", message, { cause: error });
  }
}

async function passThrough(
  file: string,
  secrets: SecretFinder,
  to: (bytes: Buffer, replaced: number) => Promise<void>,
): Promise<void> {
  const stream = secretStream(secrets);
  for await (const chunk of createReadStream(file)) await to(stream.write(chunk as Buffer), stream.replaced());
  await to(stream.end(), stream.replaced());
}
