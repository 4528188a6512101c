/** The client of one member's `dqlite-demo`: puts and reads of single keys over HTTP, each one attempt (laws 5 and 6). */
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
  /** Deadline of each attempt, from the call to the whole answer; the wait for its turn included. */
  readonly timeoutMs: number;
  readonly turns: Turns;
  /** What this member itself holds under a key, in words of an attempt. */
  readonly local: (key: string, timeoutMs: number) => Promise<Attempt>;
}

/** Begins every answer that tells an error. */
const ERROR = "Error: ";

/** How Go's database/sql says that there is no such key. */
const NO_SUCH_KEY = `${ERROR}sql: no rows in result set\n`;

/** A client on connections of its own; disposing closes them. */
export function dqliteClient({ clientUrl, local, timeoutMs, turns }: DqliteClientOptions): StoreClient {
  const http = openHttp(clientUrl, null);
  /** A member that left the last write without an answer takes nobody's turn. */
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
    delete: async () => lacking("deletes"),
    transact: async () => lacking("transactions"),
    [Symbol.asyncDispose]: async () => http[Symbol.dispose](),
  };
}

function pathOf(key: string): string {
  return `/${key.split("/").map(encodeURIComponent).join("/")}`;
}

/** Acknowledged only by the one word that the server has for it. */
export function writeAttempt(came: HttpExchange): Attempt {
  return came.kind === "whole" && came.status === 200 && came.text === "done\n"
    ? acknowledged(null)
    : notAcknowledged(rowOf(came));
}

/** A value, or that there is none. The workload writes no value that begins as an error does. */
export function readAttempt(came: HttpExchange): Attempt {
  if (came.kind !== "whole" || came.status !== 200 || !came.text.endsWith("\n")) return notAcknowledged(rowOf(came));
  if (came.text === NO_SUCH_KEY) return acknowledged(null);
  return came.text.startsWith(ERROR) ? notAcknowledged(rowOf(came)) : acknowledged(null, came.text.slice(0, -1));
}

function lacking(feature: string): never {
  throw new RangeError(`this store lacks ${feature}, and whoever asks must know`);
}

// Which answer of `dqlite-demo` means which outcome of a write (law 6): one table, first match wins.
//
// The server answers 200 whatever happened, and says `done`, a value, or `Error: ` and Go's words for it (go-dqlite
// cmd/dqlite-demo). None of its errors proves that a write was not applied: Go's database/sql tries a statement again when its
// connection turned out to be bad, and the driver calls a lost leadership that (driver/driver.go, driverError), so that the error
// told may be that of a second attempt behind a first one that was replicated after all.

/** A row of the table. */
export type OutcomeRow = Row<AnswerPattern>;

/** What a row applies to: no answer, an answer whose error has these words, or anything. */
export type AnswerPattern =
  | NoAnswerPattern
  | { readonly kind: "error"; readonly words: string }
  | { readonly kind: "anything" };

/** The table. */
export const OUTCOME_TABLE: readonly OutcomeRow[] = [
  ...NO_ANSWER_ROWS,
  // Another write was under way, which refuses this attempt; an earlier one of the same request may have been sent.
  unknown("locked", { kind: "error", words: "database is locked" }),
  // No leader was found for this attempt; an earlier one may have been sent to the last one.
  unknown("no-leader", { kind: "error", words: "no available dqlite leader" }),
  // SQLite's word for whatever replication failed with, after the entry was in the leader's log perhaps.
  unknown("disk-error", { kind: "error", words: "disk I/O error" }),
  unknown("other-error", { kind: "error", words: "" }),
  unknown("unreadable-answer", { kind: "anything" }),
];

/** The row that applies to what came back, when it is no acknowledgement. */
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

// Turns of all writers of a run, over all its threads. dqlite has one writer at a time, and refuses another one at once
// (`database is locked`: two of three writes of six busy clients, tried out). MicroK8s's own server tries such a write again, many
// times; `dqlite-demo` does not, and the harness's clients never do. So they take turns, as the requests of one such server do.
//
// A turn lasts at most `GIVE_WAY_MS`, and is waited for at most as long: through a member that hangs nobody else's writes are held
// up, and those that come then are sent beside it.

/** Above what a write of a healthy member takes on a busy machine (35 ms, 99 %), below the time-out of a probe. */
const GIVE_WAY_MS = 400;

const FREE = 0;
/** Whoever has the turn is told apart by a number of its own, so that nobody gives back another's. */
const LARGEST_NUMBER = 2 ** 31 - 1;

/** The writers of one run. */
interface Turns {
  /** What another thread needs to be among them. */
  readonly shared: SharedArrayBuffer;
  take(): Promise<Turn>;
}

/** Disposing it gives the turn to the next, if it still is one's own. */
export interface Turn extends Disposable {
  /** False of one who did not wait any longer. */
  readonly isOurs: boolean;
  /** How long it was waited for. */
  readonly waitedMs: number;
}

/** Turns of a new run, or of that whose threads share this. */
export function writersTurns(shared: SharedArrayBuffer = new SharedArrayBuffer(Int32Array.BYTES_PER_ELEMENT)): Turns {
  const state = new Int32Array(shared);
  return {
    shared,
    take: async () => {
      const own = 1 + Math.floor(Math.random() * LARGEST_NUMBER);
      const fromMs = performance.now();
      for (;;) {
        const has = Atomics.compareExchange(state, 0, FREE, own);
        const waitedMs = performance.now() - fromMs;
        if (has === FREE) return ownTurn(state, own, waitedMs);
        if (waitedMs >= GIVE_WAY_MS) return { isOurs: false, waitedMs, [Symbol.dispose]: () => undefined };
        await Atomics.waitAsync(state, 0, has, GIVE_WAY_MS - waitedMs).value;
      }
    },
  };
}

function ownTurn(state: Int32Array, own: number, waitedMs: number): Turn {
  const giveUp = (): void => {
    clearTimeout(over);
    if (Atomics.compareExchange(state, 0, own, FREE) === own) Atomics.notify(state, 0, 1);
  };
  const over = setTimeout(giveUp, GIVE_WAY_MS);
  return { isOurs: true, waitedMs, [Symbol.dispose]: giveUp };
}
