/** Opens a data directory read-only, without locks and, if permitted, without changing access times. */
import { closeSync, constants, fstatSync, openSync, readdirSync, readSync, statSync } from "node:fs";
import { join } from "node:path";
import { codeOf, DrillError, messageOf } from "../../core/index.ts";
import type { FolderView, ViewedFile } from "./folder-view.ts";

/** How many folder levels to list. This is deep enough to reach etcd's files in member/wal. */
const MAX_DEPTH = 3;

export interface OpenedFolder extends FolderView, Disposable {
  /** Returns the name of a file that changed since the folder was opened. A change means that the store is in use. */
  findChangedFile(): string | undefined;
}

/** Opens the data directory at `path`. Messages use `label`, the path as the user typed it. */
export function openStoreFolder(path: string, label: string): OpenedFolder {
  const filesAtOpen = listFiles(path, label);
  const descriptorByFileName = new Map<string, number>();
  return {
    path: label,
    files: filesAtOpen.map(({ name, sizeBytes }) => ({ name, sizeBytes })),
    read(name, fromByte, lengthBytes) {
      const file = descriptorByFileName.get(name) ?? openReadOnly(join(path, name), `${label}/${name}`);
      descriptorByFileName.set(name, file);
      return readRange(file, fromByte, lengthBytes);
    },
    findChangedFile: () => firstChangedFile(filesAtOpen, listFiles(path, label)),
    [Symbol.dispose]() {
      for (const file of descriptorByFileName.values()) closeSync(file);
      descriptorByFileName.clear();
    },
  };
}

/** Reads a range of an open file, or less if the file ends first. */
export function readRange(file: number, fromByte: number, lengthBytes: number): Buffer {
  const bytes = Buffer.alloc(Math.min(lengthBytes, Math.max(0, fstatSync(file).size - fromByte)));
  let filledBytes = 0;

  while (filledBytes < bytes.length) {
    const bytesRead = readSync(file, bytes, filledBytes, bytes.length - filledBytes, fromByte + filledBytes);
    if (bytesRead === 0) break;
    filledBytes += bytesRead;
  }

  return bytes.subarray(0, filledBytes);
}

interface ListedFile extends ViewedFile {
  readonly changedAtMs: number;
}

function listFiles(path: string, label: string): readonly ListedFile[] {
  const files: ListedFile[] = [];
  const walk = (parent: string, depth: number): void => {
    const entries = withReadableErrors(label, () => readdirSync(join(path, parent), { withFileTypes: true }));
    for (const { name } of entries) {
      const child = parent === "" ? name : `${parent}/${name}`;
      // Follow symlinks, since the WAL can be on another disk. Skip dangling ones.
      const stats = statSync(join(path, child), { throwIfNoEntry: false });
      if (stats?.isDirectory() === true && depth < MAX_DEPTH) walk(child, depth + 1);
      if (stats?.isFile() === true) files.push({ name: child, sizeBytes: stats.size, changedAtMs: stats.mtimeMs });
    }
  };

  walk("", 1);
  return files.sort((a, b) => (a.name < b.name ? -1 : 1));
}

function openReadOnly(path: string, label: string): number {
  return withReadableErrors(label, () => {
    try {
      return openSync(path, constants.O_RDONLY | (constants.O_NOATIME ?? 0));
    } catch (error) {
      // Retry without O_NOATIME, which only the file's owner may use.
      if (codeOf(error) !== "EPERM") throw error;
      return openSync(path, constants.O_RDONLY);
    }
  });
}

function withReadableErrors<T>(label: string, action: () => T): T {
  try {
    return action();
  } catch (cause) {
    const code = codeOf(cause);
    const hint = "Pass the member's data directory.";
    if (code === "ENOENT") throw new DrillError("usage", "inspect", `There is no file or folder ${label}.`);
    if (code === "ENOTDIR") throw new DrillError("usage", "inspect", `${label} is not a directory. ${hint}`);
    if (code === "EIO") throw cause;

    const problem = ["EACCES", "EPERM"].includes(code)
      ? "may not be read by this user. Run it as root, or as the store's own user."
      : `cannot be read: ${messageOf(cause)}`;
    throw new DrillError("environment", "inspect", `${label} ${problem}`, { cause });
  }
}

function firstChangedFile(filesAtOpen: readonly ListedFile[], filesNow: readonly ListedFile[]): string | undefined {
  const signatureOf = ({ name, sizeBytes, changedAtMs }: ListedFile): string => `${name} ${sizeBytes} ${changedAtMs}`;
  const oldSignatures = new Set(filesAtOpen.map(signatureOf));
  const newSignatures = new Set(filesNow.map(signatureOf));
  const changedFiles = [
    ...filesAtOpen.filter((file) => !newSignatures.has(signatureOf(file))),
    ...filesNow.filter((file) => !oldSignatures.has(signatureOf(file))),
  ];
  return changedFiles[0]?.name;
}
