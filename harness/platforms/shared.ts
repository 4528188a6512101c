/** What several built-in platforms share. */
import { generateKeyPairSync } from "node:crypto";
import { existsSync } from "node:fs";
import { dirname, resolve } from "node:path";
import { fileURLToPath } from "node:url";
import { getCallSites } from "node:util";
import { z } from "zod";
import type { Machine, SiteHost } from "../platform-api.ts";

export const MEMBER_COUNT_SCHEMA = z.int().min(1).max(9);
export const SPARE_COUNT_SCHEMA = z.int().min(0).max(9).optional();
export const DISK_BYTES_SCHEMA = z
  .int()
  .min(2 ** 20)
  .max(2 ** 30)
  .optional();
export const WORKLOAD_KIND_SCHEMA = z.enum(["keys", "objects"]).optional();

/** Options for platforms that run Kubernetes API servers on top of etcd or dqlite. */
export interface PlatformWorkloadOptions {
  /** Whether the drill's clients write `keys` to the store, or `objects` through the API servers. Default: `objects`. */
  readonly workloadKind?: "keys" | "objects";
}

/** The folder of the file that has called the platform's function. Call it right there. */
export function folderOfCaller(): string {
  // While `compare` loads a drill, a function of record-calls.ts is in between.
  const callers = getCallSites(4).slice(2);
  const file = callers.find(({ functionName }) => functionName !== "callAndRecord")?.scriptName ?? "";
  return dirname(file.startsWith("file:") ? fileURLToPath(file) : file);
}

/** The schema of a path that is relative to a folder. @param remedy a sentence for a file that is missing. */
export function fileIn(folder: string, remedy = ""): z.ZodType<string> {
  return z
    .string()
    .min(1)
    .transform((path) => resolve(folder, path))
    .refine(existsSync, { error: ({ input }) => `there is no such file: ${String(input)}. ${remedy}`.trim() });
}

export function numberedNames(prefix: string, count: number, first = 1): string[] {
  return Array.from({ length: count }, (_, index) => `${prefix}${first + index}`);
}

/** A key that signs the tokens of service accounts. The API server derives the public key only from SEC1 or PKCS #1. */
export function serviceAccountKey(): string {
  return generateKeyPairSync("ec", { namedCurve: "P-256" })
    .privateKey.export({ type: "sec1", format: "pem" })
    .toString();
}

/** Quotes each word for a shell. */
export function commandLineOf(words: readonly string[]): string {
  return words.map((word) => `'${word.replaceAll("'", String.raw`'\''`)}'`).join(" ");
}

/** A command that waits until a TCP port accepts connections. */
export function awaitPortCommand(host: string, port: number): string {
  return `until (: </dev/tcp/${host}/${port}) 2>/dev/null; do sleep 0.02; done`;
}

/** Gives a machine the files of its host. Each replaces a symlink at its path, as /etc/os-release is one into /usr. */
export async function writeSiteFiles(machine: Machine, files: SiteHost["files"]): Promise<void> {
  const paths = Object.keys(files);
  if (paths.length === 0) return;

  await machine.run(`for path in ${commandLineOf(paths)}; do [ ! -L "$path" ] || rm -- "$path"; done`);
  for (const [path, { content, mode }] of Object.entries(files)) await machine.write(path, content, mode);
}
