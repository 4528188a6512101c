/** Describes a file, folder or symlink for the change log, by its metadata and a digest. */
import { createHmac } from "node:crypto";
import { readSync } from "node:fs";
import { posix } from "node:path";
import { tryOr, unique } from "../../../core/index.ts";
import type { DataPart, FileState } from "../../../ledger/index.ts";
import type { Disk, FileStats } from "../../../sandbox/machine/index.ts";
import type { Store } from "../../../sandbox/store/index.ts";

/** A file, folder or link as it was last seen. */
export interface SeenFile {
  readonly state: FileState;
  readonly stats: FileStats;
  /** Changes with each write, and stays the same in a move. Empty for a plain folder. */
  readonly version: string;
  /** For `data`: what each of the store's files holds, by the file's identity. */
  readonly dataParts?: ReadonlyMap<string, DataPart>;
  /** For `data`: like `version`, for each part that the folder has. */
  readonly partVersions?: ReadonlyMap<DataPart | undefined, string>;
  readonly changedAtUnixMs: number;
  readonly seenAtUnixMs: number;
}

export interface StoreFile extends FileStats {
  readonly path: string;
}

/** At most this much of a file is hashed, so that reading a large snapshot does not delay the clients. */
const MAX_DIGEST_BYTES = 128 * 1024;
const LOG_START_BYTES = 4096;
const DIGEST_CHARACTERS = 16;

/** Identifies a file across renames. Includes the creation time, because inode numbers are soon reused. */
export function identityOf({ createdAtUnixNs, inode }: FileStats): string {
  return `${inode} ${createdAtUnixNs}`;
}

export function unixMsOf(unixNs: bigint): number {
  return Number(unixNs / 1000n) / 1000;
}

export class FileDescriber {
  readonly #disk: Disk;
  readonly #key: Uint8Array;
  readonly #dataPartOf: Store["dataPartOf"];
  readonly #accountNames = new Map<string, string>();

  constructor(disk: Disk, key: Uint8Array, dataPartOf: Store["dataPartOf"]) {
    this.#disk = disk;
    this.#key = key;
    this.#dataPartOf = dataPartOf;
  }

  /** Call this when the machine's users or groups may have changed. */
  forgetAccounts(): void {
    this.#accountNames.clear();
  }

  file(path: string, stats: FileStats): SeenFile {
    const access = this.#accessOf(stats);
    const state: FileState = stats.isLink
      ? { type: "link", ...access, target: this.#disk.readLink(path) }
      : { type: "file", ...access, sizeBytes: stats.sizeBytes, ...this.#digestOf(path, stats) };

    const version = `${stats.modifiedAtUnixNs} ${state.digest ?? state.sampleDigest ?? state.target}`;
    return seenNow({ state, stats, version }, []);
  }

  /** @param storeFiles the store's own files in the folder. */
  folder(stats: FileStats, storeFiles: readonly StoreFile[]): SeenFile {
    const access = this.#accessOf(stats);
    if (storeFiles.length === 0) return seenNow({ state: { type: "folder", ...access }, stats, version: "" }, []);

    const files = storeFiles.filter(({ isFile }) => isFile);
    const sizeBytes = files.reduce((sum, file) => sum + file.sizeBytes, 0);

    const owners = unique(storeFiles.map((file) => this.#accessOf(file).owner));
    const otherOwners = owners.filter((owner) => owner !== access.owner).toSorted();
    const sampleDigest = this.#digestOfData(files);
    const state: FileState = {
      type: "data",
      ...access,
      sizeBytes,
      sampleDigest,
      ...(otherOwners.length > 0 && { otherOwners }),
      ...(storeFiles.some(locksOwnerOut) && { hasLockedFiles: true }),
    };
    const seen = seenNow({ state, stats, version: versionOf(files) }, storeFiles);
    const filesByPart = Map.groupBy(files, ({ path }) => this.#dataPartOf(path));
    const partVersions = new Map([...filesByPart].map(([part, partFiles]) => [part, versionOf(partFiles)]));
    return { ...seen, dataParts: this.#partsOf(files), partVersions };
  }

  #partsOf(files: readonly StoreFile[]): ReadonlyMap<string, DataPart> {
    const parts = new Map<string, DataPart>();

    for (const file of files) {
      const part = this.#dataPartOf(file.path);
      if (part !== undefined) parts.set(identityOf(file), part);
    }
    return parts;
  }

  #accessOf({ gid, mode, uid }: FileStats): Pick<FileState, "group" | "mode" | "owner"> {
    return { owner: this.#nameOf("/etc/passwd", uid), group: this.#nameOf("/etc/group", gid), mode };
  }

  #nameOf(accountsFile: string, id: number): string {
    const known = this.#accountNames.get(`${accountsFile} ${id}`);
    if (known !== undefined) return known;

    const text = tryOr(() => this.#read(accountsFile, 0, MAX_DIGEST_BYTES).toString(), "");
    const accounts = text.split("\n").map((line) => line.split(":"));
    const name = accounts.find((fields) => fields[2] === String(id))?.[0] ?? String(id);

    this.#accountNames.set(`${accountsFile} ${id}`, name);
    return name;
  }

  #digestOf(path: string, { sizeBytes }: FileStats): Pick<FileState, "digest" | "sampleDigest"> {
    const hmac = createHmac("sha256", this.#key).update(`${sizeBytes} `);
    if (sizeBytes <= MAX_DIGEST_BYTES) {
      hmac.update(this.#read(path, 0, sizeBytes));
      return { digest: hmac.digest("hex").slice(0, DIGEST_CHARACTERS) };
    }

    const endBytes = MAX_DIGEST_BYTES / 2;
    hmac.update(this.#read(path, 0, endBytes));
    hmac.update(this.#read(path, sizeBytes - endBytes, endBytes));
    return { sampleDigest: hmac.digest("hex").slice(0, DIGEST_CHARACTERS) };
  }

  /**
   * Hashes the files' names and sizes, and the start of the log, which sorts first. These match even in a copy that was
   * taken from a running member.
   */
  #digestOfData(files: readonly StoreFile[]): string {
    const sorted = files
      .map((file) => ({ ...file, name: posix.basename(file.path) }))
      .filter(({ name }) => !name.endsWith(".tmp"))
      .toSorted((first, second) => (first.name < second.name ? -1 : 1));

    const hmac = createHmac("sha256", this.#key);
    for (const { name, sizeBytes } of sorted) hmac.update(`${name} ${sizeBytes} `);
    for (const { path } of sorted.slice(0, 1)) hmac.update(this.#read(path, 0, LOG_START_BYTES));
    return hmac.digest("hex").slice(0, DIGEST_CHARACTERS);
  }

  #read(path: string, position: number, length: number): Buffer {
    using file = this.#disk.open(path);
    const buffer = Buffer.allocUnsafe(length);
    return buffer.subarray(0, readSync(file.descriptor, buffer, { position }));
  }
}

function versionOf(files: readonly StoreFile[]): string {
  const versions = files.map((file) => `${file.modifiedAtUnixNs} ${file.sizeBytes}`);
  return versions.toSorted().join();
}

function locksOwnerOut({ isFolder, mode }: FileStats): boolean {
  const neededBits = isFolder ? 0o700 : 0o600;
  return (mode & neededBits) !== neededBits;
}

function seenNow(file: Pick<SeenFile, "state" | "stats" | "version">, parts: readonly FileStats[]): SeenFile {
  const times = [file.stats, ...parts].map(({ changedAtUnixNs }) => unixMsOf(changedAtUnixNs));
  return { ...file, changedAtUnixMs: Math.max(...times), seenAtUnixMs: Date.now() };
}
