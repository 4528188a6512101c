/** Compares a backup with the checksum files beside it, as `sha256sum -c` in a runbook would. */
import { createHash } from "node:crypto";
import { createReadStream } from "node:fs";
import { basename, dirname, join } from "node:path";
import { pipeline } from "node:stream/promises";
import { readTextFile, tryOr } from "../../../core/index.ts";
import type { FolderEntry } from "./list-folder.ts";

/** A file that may list checksums. This also fits other files, such as summary.txt. */
const POSSIBLE_NAME = /md5|sha\d|sum/i;
/** A name or an extension that only a checksum file has. */
const CERTAIN_NAME = /^(?:(?:md5|sha\d+)(?:sums?)?|(?:b2|check)?sums?)(?:\.txt)?$/i;
const MAX_FILE_BYTES = 10e6;

const LINE_FORMATS = [
  // coreutils, or a digest alone.
  /^(?<digest>[\da-f]{32,})(?:\s+\*?(?<path>.+))?$/i,
  // BSD, `sha256sum --tag` and OpenSSL.
  /^[\w-]+ ?\((?<path>.+)\) ?= ?(?<digest>[\da-f]{32,})$/i,
];
const ALGORITHMS_BY_DIGITS: Readonly<Record<number, readonly string[]>> = {
  32: ["md5"],
  40: ["sha1"],
  56: ["sha224"],
  64: ["sha256"],
  96: ["sha384"],
  128: ["sha512", "blake2b512"],
};

export interface ChecksumProblem {
  /** The checksum file's path below the folder. */
  readonly name: string;
  readonly kind: "mismatch" | "unreadable";
}

interface Checksum {
  readonly digest: string;
  readonly path: string;
}

/** Returns the checksum files that list another digest for `backup`, or that should list one and cannot be read. */
export async function findChecksumProblems(
  folder: string,
  backup: FolderEntry,
  entries: readonly FolderEntry[],
): Promise<readonly ChecksumProblem[]> {
  if (backup.type !== "file") return [];

  const siblings = entries.filter(({ name, type }) => type === "file" && dirname(name) === dirname(backup.name));
  const checksumFiles = siblings.filter(
    ({ name, sizeBytes }) => POSSIBLE_NAME.test(basename(name)) && sizeBytes <= MAX_FILE_BYTES,
  );

  const problems: ChecksumProblem[] = [];
  for (const { name } of checksumFiles) {
    const kind = await compare(join(folder, backup.name), join(folder, name));
    if (kind !== undefined) problems.push({ name, kind });
  }
  return problems;
}

async function compare(backup: string, checksumFile: string): Promise<ChecksumProblem["kind"] | undefined> {
  const checksums = parseChecksums(tryOr(() => readTextFile(checksumFile), ""));
  const isOwnFile = checksumFile.startsWith(`${backup}.`) && CERTAIN_NAME.test(checksumFile.slice(backup.length + 1));

  // A job may append a line for each run. sha256sum calls its standard input "-".
  const checksum = checksums.findLast(({ path }) => basename(path) === basename(backup) || (isOwnFile && path === "-"));
  if (checksum === undefined) {
    // The backup may have been renamed after its checksum was taken.
    if (isOwnFile) return (await matches(backup, checksums.at(-1))) === true ? undefined : "unreadable";
    return checksums.length === 0 && CERTAIN_NAME.test(basename(checksumFile)) ? "unreadable" : undefined;
  }

  const isMatch = await matches(backup, checksum);
  if (isMatch === undefined) return "unreadable";
  return isMatch ? undefined : "mismatch";
}

function parseChecksums(text: string): readonly Checksum[] {
  return text.split("\n").flatMap((line) =>
    LINE_FORMATS.flatMap((format) => {
      const { digest, path = "-" } = format.exec(line.trim())?.groups ?? {};
      return digest === undefined ? [] : { digest: digest.toLowerCase(), path };
    }),
  );
}

/** Returns undefined without a digest of a known length. */
async function matches(path: string, checksum: Checksum | undefined): Promise<boolean | undefined> {
  const algorithms = ALGORITHMS_BY_DIGITS[checksum?.digest.length ?? 0];
  if (algorithms === undefined) return undefined;

  for (const algorithm of algorithms) {
    if ((await digestOf(path, algorithm)) === checksum?.digest) return true;
  }
  return false;
}

async function digestOf(path: string, algorithm: string): Promise<string> {
  const hash = createHash(algorithm);
  await pipeline(createReadStream(path), hash);
  return hash.digest("hex");
}
