/**
 * Folders for copies of a real backup or of machines' disks, which must not outlast the process that made them. A second
 * process removes them if that one is killed. If both die, as in a power cut, a record in the state folder leads to them.
 */
// Not execa: the remover must outlive this process, and its pipe is handed on as a plain socket.
import { spawn } from "node:child_process";
import { randomUUID } from "node:crypto";
import { existsSync, mkdirSync, mkdtempSync, readdirSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import type { Socket } from "node:net";
import { tmpdir } from "node:os";
import { join, resolve } from "node:path";
import { fileURLToPath } from "node:url";
import { z } from "zod";
import { tryOr } from "../../../core/index.ts";
import { hostIdentity, identityOf, isAlive } from "./labelled-processes.ts";
import { removeTree, removeTreeSync, stateFolder } from "./paths.ts";

const REMOVER = fileURLToPath(new URL("remove-on-close.sh", import.meta.url));

const RECORD_SCHEMA = z.object({
  host: z.string(),
  pid: z.int().positive(),
  /** Absent where there is no /proc. */
  startTime: z.string().optional(),
  paths: z.array(z.string()),
});
type CopyRecord = z.infer<typeof RECORD_SCHEMA>;

/** A temporary folder that only its owner can read. It is removed on disposal, or when this process ends. */
export interface PrivateFolder extends Disposable {
  readonly path: string;
  /** See `removeOnClose`. */
  readonly pipe: Socket;
}

/** Creates a private folder below `parent`. */
export function privateFolder(parent: string = tmpdir()): PrivateFolder {
  const path = mkdtempSync(resolve(parent, "drillbook-private-"));
  const pipe = removeOnClose(path);

  return {
    path,
    pipe,
    [Symbol.dispose]: () => {
      // In this order, since rmSync stops silently at a file that the remover has taken first.
      removeTreeSync(path);
      pipe.destroy();
    },
  };
}

/**
 * Starts a process that removes the paths once the returned pipe is closed. The kernel closes it when this process
 * ends, also by SIGKILL. Pass it to a child process that writes there, and the removal waits for that child, too.
 */
export function removeOnClose(...paths: string[]): Socket {
  // `inspect` also has to work without a state folder, as on a read-only rescue system.
  const recordFile = tryOr(() => writeRecord(paths), "");

  const remover = spawn("/bin/sh", [REMOVER, recordFile, ...paths], {
    // In a session of its own, Ctrl-C does not reach it.
    detached: true,
    stdio: ["pipe", "ignore", "ignore"],
  });
  remover.unref();

  return (remover.stdin as Socket).unref();
}

/** The private folders whose process has died. */
export function abandonedCopies(): readonly string[] {
  return abandonedRecords().flatMap(({ paths }) => paths);
}

/**
 * Removes the private folders whose process has died, and returns their paths.
 * @throws the error of the file system. The next call tries again.
 */
export async function removeAbandonedCopies(): Promise<readonly string[]> {
  const records = abandonedRecords();

  for (const { file, paths } of records) {
    for (const path of paths) {
      await removeTree(path);
    }
    rmSync(file, { force: true });
  }

  return records.flatMap(({ paths }) => paths);
}

function recordsFolder(): string {
  return join(stateFolder(), "copies");
}

function writeRecord(paths: string[]): string {
  const { pid } = process;
  const record: CopyRecord = { host: hostIdentity(), pid, startTime: identityOf(pid)?.startTime, paths };
  const file = join(recordsFolder(), `${randomUUID()}.json`);

  mkdirSync(recordsFolder(), { recursive: true, mode: 0o700 });
  writeFileSync(file, JSON.stringify(record), { mode: 0o600, flush: true });
  return file;
}

function abandonedRecords(): readonly { readonly file: string; readonly paths: readonly string[] }[] {
  const names = existsSync(recordsFolder()) ? readdirSync(recordsFolder()) : [];

  return names.flatMap((name) => {
    const file = join(recordsFolder(), name);
    // A record is whole before any data is copied, so a torn one leads to nothing.
    const record = tryOr(() => RECORD_SCHEMA.parse(JSON.parse(readFileSync(file, "utf8"))), undefined);
    if (record === undefined || mayBeInUse(record)) {
      return [];
    }

    return { file, paths: record.paths.filter((path) => existsSync(path)) };
  });
}

function mayBeInUse({ host, pid, startTime }: CopyRecord): boolean {
  if (host !== hostIdentity()) {
    return true;
  }

  return startTime === undefined ? tryOr(() => process.kill(pid, 0), false) : isAlive({ pid, startTime });
}
