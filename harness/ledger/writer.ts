/** Writes a ledger while a drill runs: append-only, one JSON document a line, in the order of recording. */
import { createHash } from "node:crypto";
import {
  appendFileSync,
  closeSync,
  fstatSync,
  ftruncateSync,
  openSync,
  readSync,
  writeFileSync,
  writeSync,
} from "node:fs";
import { DrillError, messageOf } from "../core/index.ts";
import { isOfSecondCluster, type LedgerEntry } from "./entries.ts";
import type { LedgerHeader } from "./plan.ts";

/** Takes entries while a drill runs. */
export interface Recorder {
  /**
   * Appends one entry; cheap, buffered.
   * @throws DrillError `environment` once the ledger cannot be written any more (e.g. the disk is full).
   */
  record(entry: LedgerEntry): void;
  /** Flushes synchronously, for entries that must be recorded before their action. */
  flush(): void;
}

/** Publishes entries as they are recorded, so that live waits and the judge see the same facts. */
export interface LedgerFeed {
  /** Calls `listener` for every entry recorded from now on, until disposed. */
  subscribe(listener: (entry: LedgerEntry) => void): Disposable;
}

/** An open ledger. */
export interface LedgerWriter extends Recorder, LedgerFeed, Disposable {
  /**
   * Writes out what is buffered and closes the file; later entries are refused. The second call does nothing.
   * @throws DrillError `environment` when not everything could be written, now or before.
   */
  close(): void;
  /** Hex SHA-256 of everything written so far, to detect tampering. */
  digest(): string;
}

/** How the bytes get into the file; tests pass one that fails. */
export type WriteBytes = (descriptor: number, bytes: Uint8Array, offset: number) => number;

export interface OpenLedgerOptions {
  /** Default: `fs.writeSync`. */
  readonly write?: WriteBytes;
}

/** A killed writer loses at most this much time of the record. Short, and still one write for many entries. */
const FLUSH_AFTER_MS = 20;
/** Limits buffering during a burst. */
const FLUSH_AT_CHARACTERS = 64 * 1024;

/**
 * Creates the ledger at `path` with its header as the first line, on disk before this returns. `flush` hands the entries
 * to the operating system: they survive the death of this process, not that of the machine.
 * @throws DrillError `environment` when the file exists already or cannot be written.
 */
export function openLedger(path: string, header: LedgerHeader, options: OpenLedgerOptions = {}): LedgerWriter {
  const write: WriteBytes = options.write ?? ((descriptor, bytes, offset) => writeSync(descriptor, bytes, offset));
  const descriptor = attempt(path, () => openSync(path, "ax"));
  const written = createHash("sha256");
  const listeners = new Set<(entry: LedgerEntry) => void>();
  let buffered: string[] = [`${JSON.stringify(header)}\n`];
  let bufferedCharacters = 0;
  let timer: NodeJS.Timeout | undefined;
  let failure: DrillError | undefined;
  let closed = false;

  const writeOut = (): void => {
    clearTimeout(timer);
    timer = undefined;
    if (failure !== undefined) throw failure;
    if (buffered.length === 0) return;
    const bytes = Buffer.from(buffered.join(""));
    buffered = [];
    bufferedCharacters = 0;
    try {
      for (let offset = 0; offset < bytes.length;) offset += write(descriptor, bytes, offset);
      written.update(bytes);
    } catch (error) {
      // Part of a line may be in the file now. Nothing is ever written after it, so it can only be a torn tail.
      failure = cannotWrite(path, error);
      throw failure;
    }
  };

  const writeOutLater = (): void => {
    try {
      writeOut();
    } catch {
      // Stored in `failure`; the next record(), flush() or close() throws it.
    }
  };

  const close = (): void => {
    if (closed) return;
    closed = true;
    listeners.clear();
    try {
      writeOut();
    } finally {
      closeSync(descriptor);
    }
  };

  try {
    writeOut();
  } catch (error) {
    closeSync(descriptor);
    throw error;
  }
  return {
    record: (entry) => {
      if (failure !== undefined) throw failure;
      if (closed)
        throw new DrillError("harness", "ledger", `an entry of kind "${entry.kind}" came after the ledger was closed`);
      const line = `${JSON.stringify(entry)}\n`;
      buffered.push(line);
      bufferedCharacters += line.length;
      if (bufferedCharacters >= FLUSH_AT_CHARACTERS) writeOut();
      else timer ??= setTimeout(writeOutLater, FLUSH_AFTER_MS);
      for (const listener of listeners) listener(entry);
    },
    flush: writeOut,
    subscribe: (listener) => {
      // A function of its own for each subscription, so that the same listener may be there twice.
      const own = (entry: LedgerEntry): void => listener(entry);
      listeners.add(own);
      return { [Symbol.dispose]: () => listeners.delete(own) };
    },
    close,
    digest: () => written.copy().digest("hex"),
    [Symbol.dispose]: close,
  };
}

function attempt<T>(path: string, act: () => T): T {
  try {
    return act();
  } catch (error) {
    throw cannotWrite(path, error);
  }
}

function cannotWrite(path: string, cause: unknown): DrillError {
  const message = `the ledger ${path} cannot be written: ${messageOf(cause)}. Without it nothing can be judged; make room or choose another folder with --out.`;
  return new DrillError("environment", "ledger", message, { cause });
}

const NEWLINE = 0x0a;
const CHUNK_BYTES = 64 * 1024;

/**
 * Adds an entry to a ledger whose writer is gone: the supervisor does so with the residue audit. If the writer died in the
 * middle of a line, that half line is first moved to `<path>.torn`, so that it neither spoils the new line nor vanishes. Must
 * not be called while a writer has the ledger open.
 * @throws DrillError `environment` when the ledger cannot be read or written.
 */
export function appendToLedger(path: string, entry: LedgerEntry): void {
  try {
    setTornTailAside(path);
    appendFileSync(path, `${JSON.stringify(entry)}\n`);
  } catch (error) {
    const message = `the entry "${entry.kind}" cannot be added to the ledger ${path}: ${messageOf(error)}`;
    throw new DrillError("environment", "ledger", message, { cause: error });
  }
}

function setTornTailAside(path: string): void {
  const descriptor = openSync(path, "r+");
  try {
    const { size } = fstatSync(descriptor);
    const wholeBytes = endOfLastLine(descriptor, size);
    if (wholeBytes === size) return;
    const torn = Buffer.alloc(size - wholeBytes);
    readSync(descriptor, torn, 0, torn.length, wholeBytes);
    writeFileSync(`${path}.torn`, torn);
    ftruncateSync(descriptor, wholeBytes);
  } finally {
    closeSync(descriptor);
  }
}

/** The offset after the last newline; 0 when there is none. */
function endOfLastLine(descriptor: number, size: number): number {
  const chunk = Buffer.alloc(CHUNK_BYTES);
  for (let end = size; end > 0; end -= CHUNK_BYTES) {
    const start = Math.max(0, end - CHUNK_BYTES);
    const length = readSync(descriptor, chunk, 0, end - start, start);
    const index = chunk.subarray(0, length).lastIndexOf(NEWLINE);
    if (index >= 0) return start + index + 1;
  }
  return 0;
}

/**
 * Wraps each entry with the second cluster's name, except `trouble`, which concerns the whole run.
 * @throws DrillError `harness` for an entry kind that second clusters do not have.
 */
export function recorderOfSecondCluster(recorder: Recorder, cluster: string): Recorder {
  return {
    record: (entry) => {
      if (isOfSecondCluster(entry)) recorder.record({ kind: "second-cluster", atMs: entry.atMs, cluster, entry });
      else if (entry.kind === "trouble") recorder.record(entry);
      else
        throw new DrillError(
          "harness",
          "second-cluster",
          `"${entry.kind}" is not recorded of the second cluster ${cluster}`,
        );
    },
    flush: () => recorder.flush(),
  };
}

/** The second cluster's entries, unwrapped. */
export function feedOfSecondCluster(feed: LedgerFeed, cluster: string): LedgerFeed {
  return {
    subscribe: (listener) =>
      feed.subscribe((one) => {
        if (one.kind === "second-cluster" && one.cluster === cluster) listener(one.entry);
      }),
  };
}
