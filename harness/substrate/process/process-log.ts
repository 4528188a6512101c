import { createReadStream } from "node:fs";
import { open, readdir, rename, rm } from "node:fs/promises";
import { join } from "node:path";
import { DrillError, messageOf, secretStream, type SecretFinder } from "../../core/index.ts";

/** Bounds memory use when a process floods its log. */
const MAX_BYTES = 1024 * 1024;

/** Returns at most 1 MiB, and nothing if the file does not exist yet. */
export async function readLogFrom(file: string, fromByte: number): Promise<Uint8Array> {
  try {
    await using log = await open(file, "r");
    // Allocating 1 MiB on every poll caused a full garbage collection every two seconds.
    const { size } = await log.stat();
    const buffer = new Uint8Array(Math.min(MAX_BYTES, Math.max(0, size - fromByte)));
    const { bytesRead } = await log.read(buffer, 0, buffer.length, fromByte);
    return buffer.subarray(0, bytesRead);
  } catch (error) {
    if ((error as NodeJS.ErrnoException).code === "ENOENT") return new Uint8Array();
    throw error;
  }
}

/** Processes write their logs directly, so secrets are redacted after they exit. Throws if a secret remains. */
export async function cleanLogs(dir: string, secrets: SecretFinder): Promise<void> {
  const entries = await readdir(dir, { withFileTypes: true, recursive: true }).catch((error: unknown) => {
    if ((error as NodeJS.ErrnoException).code === "ENOENT") return [];
    throw error;
  });
  for (const entry of entries) if (entry.isFile()) await cleanFile(join(entry.parentPath, entry.name), secrets);
}

async function cleanFile(file: string, secrets: SecretFinder): Promise<void> {
  // Scan first: most logs have no secret, and a full disk has no room for a copy.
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
