/** HTTP client for `dqlite-demo`. It never retries (laws 5 and 6). */
import type { Attempt, StoreClient } from "../cluster.ts";
import { openHttp, type HttpExchange } from "../http-exchange.ts";
import {
  fitsNoAnswer,
  firstRow,
  NO_ANSWER_ROWS,
  acknowledged,
  notAcknowledged,
  unknown,
  type NoAnswerPattern,
  type OutcomeRow as Row,
} from "../outcomes.ts";

export interface DqliteClientOptions {
  readonly clientUrl: string;
  /** Includes the wait for the write lock. */
  readonly timeoutMs: number;
  readonly turns: WriteLock;
  /** Reads the member's local copy. */
  readonly local: (key: string, timeoutMs: number) => Promise<Attempt>;
}

const ERROR = "Error: ";

/** From Go's database/sql. */
const NO_SUCH_KEY = `${ERROR}sql: no rows in result set\n`;

export function dqliteClient({ clientUrl, local, timeoutMs, turns }: DqliteClientOptions): StoreClient {
  const http = openHttp(clientUrl, null);
  /** Writes to an unresponsive member skip the lock, so that they block no others. */
  let isSilent = false;
  return {
    put: async (key, value) => {
      using turn = isSilent ? null : await turns.take();
      const left = Math.max(1, timeoutMs - (turn?.waitedMs ?? 0));
      const came = await http.exchange({ method: "PUT", path: pathOf(key), body: value }, left);
      isSilent = came.kind !== "whole";
      return writeAttempt(came);
    },
    get: async (key) => readAttempt(await http.exchange({ method: "GET", path: pathOf(key), body: null }, timeoutMs)),
    getLocal: async (key) => local(key, timeoutMs),
    delete: async () => unsupportedCall("deletes"),
    transact: async () => unsupportedCall("transactions"),
    [Symbol.asyncDispose]: async () => http[Symbol.dispose](),
  };
}

function pathOf(key: string): string {
  return `/${key.split("/").map(encodeURIComponent).join("/")}`;
}

export function writeAttempt(came: HttpExchange): Attempt {
  return came.kind === "whole" && came.status === 200 && came.text === "done\n"
    ? acknowledged(null)
    : notAcknowledged(rowOf(came));
}

/** Safe, because no workload value starts like an error. */
export function readAttempt(came: HttpExchange): Attempt {
  if (came.kind !== "whole" || came.status !== 200 || !came.text.endsWith("\n")) return notAcknowledged(rowOf(came));
  if (came.text === NO_SUCH_KEY) return acknowledged(null);
  return came.text.startsWith(ERROR) ? notAcknowledged(rowOf(came)) : acknowledged(null, came.text.slice(0, -1));
}

function unsupportedCall(feature: string): never {
  throw new RangeError(`this store lacks ${feature}, and whoever asks must know`);
}

export type OutcomeRow = Row<AnswerPattern>;

export type AnswerPattern =
  | NoAnswerPattern
  | { readonly kind: "error"; readonly words: string }
  | { readonly kind: "anything" };

/**
 * No error proves that a write was not applied: database/sql retries after a lost leadership (go-dqlite
 * driver/driver.go, driverError), so an earlier attempt may have succeeded.
 */
export const OUTCOME_TABLE: readonly OutcomeRow[] = [
  ...NO_ANSWER_ROWS,
  unknown("locked", { kind: "error", words: "database is locked" }),
  unknown("no-leader", { kind: "error", words: "no available dqlite leader" }),
  // SQLite reports any replication failure this way.
  unknown("disk-error", { kind: "error", words: "disk I/O error" }),
  unknown("other-error", { kind: "error", words: "" }),
  unknown("unreadable-answer", { kind: "anything" }),
];

export function rowOf(came: HttpExchange): OutcomeRow {
  return firstRow(OUTCOME_TABLE, (pattern) => fits(pattern, came));
}

function fits(pattern: AnswerPattern, came: HttpExchange): boolean {
  switch (pattern.kind) {
    case "anything":
      return true;
    case "error":
      return came.kind === "whole" && came.text.startsWith(ERROR) && came.text.includes(pattern.words);
    case "deadline":
    case "closed":
    case "failure":
      return came.kind !== "whole" && fitsNoAnswer(pattern, came);
  }
}

// A write lock across threads. dqlite rejects concurrent writers (`database is locked`: two of three writes with six
// clients), and unlike MicroK8s, `dqlite-demo` does not retry. The lock expires, so that a hung member cannot block the
// others.

/** Above a healthy write on a busy host (p99: 35 ms), below the probe timeout. */
const LOCK_TIMEOUT_MS = 400;

const FREE = 0;
/** Each holder has a random token, so that it cannot release another's lock. */
const MAX_TOKEN = 2 ** 31 - 1;

interface WriteLock {
  readonly shared: SharedArrayBuffer;
  take(): Promise<LockHold>;
}

export interface LockHold extends Disposable {
  /** False if the wait timed out. */
  readonly isOurs: boolean;
  readonly waitedMs: number;
}

export function writeLock(shared: SharedArrayBuffer = new SharedArrayBuffer(Int32Array.BYTES_PER_ELEMENT)): WriteLock {
  const state = new Int32Array(shared);
  return {
    shared,
    take: async () => {
      const own = 1 + Math.floor(Math.random() * MAX_TOKEN);
      const fromMs = performance.now();
      for (;;) {
        const has = Atomics.compareExchange(state, 0, FREE, own);
        const waitedMs = performance.now() - fromMs;
        if (has === FREE) return holdLock(state, own, waitedMs);
        if (waitedMs >= LOCK_TIMEOUT_MS) return { isOurs: false, waitedMs, [Symbol.dispose]: () => undefined };
        await Atomics.waitAsync(state, 0, has, LOCK_TIMEOUT_MS - waitedMs).value;
      }
    },
  };
}

function holdLock(state: Int32Array, own: number, waitedMs: number): LockHold {
  const giveUp = (): void => {
    clearTimeout(over);
    if (Atomics.compareExchange(state, 0, own, FREE) === own) Atomics.notify(state, 0, 1);
  };
  const over = setTimeout(giveUp, LOCK_TIMEOUT_MS);
  return { isOurs: true, waitedMs, [Symbol.dispose]: giveUp };
}
