/** HTTP client for `dqlite-demo`. */
import { setTimeout } from "node:timers/promises";
import type { Attempt, ClientOptions, StoreClient } from "../store.ts";
import {
  acknowledged,
  classify,
  notAcknowledged,
  TRANSPORT_FAILURES,
  unknown,
  type Failure,
  type OutcomeRule,
} from "../outcomes.ts";
import { openHttp, type HttpExchange } from "./http.ts";
import type { WriteLock } from "./write-lock.ts";

export interface DqliteClientOptions extends ClientOptions {
  readonly clientUrl: string;
  /** Allows only one write at a time. The wait for it counts toward `timeoutMs`. */
  readonly lock: WriteLock;
  /** Reads a key from the member's own copy of the database, without asking the leader. */
  readonly readLocal: StoreClient["getLocal"];
}

const ERROR_STATUS = 500;

/** About the time of a healthy write. */
const RESEND_AFTER_MS = 30;

const isLocked = errorContains("database is locked");

/** The error for a missing key. The text comes from Go's database/sql. */
const isMissingKey = errorContains("sql: no rows in result set");

export function dqliteClient(options: DqliteClientOptions): StoreClient {
  const { clientUrl, lock, readLocal, resendsAfterCollision = false, timeoutMs } = options;
  const http = openHttp(clientUrl);
  /** Writes to an unresponsive member skip the cluster's write lock, so that they do not block other writes. */
  let isUnresponsive = false;

  const send = async (key: string, value: string, deadlineMs: number) => {
    using write = lock.beginWrite();
    const reply = await http.exchange(urlPathOf(key), Math.max(1, deadlineMs - performance.now()), value);
    isUnresponsive = reply.kind !== "whole";
    return { reply, hasCollided: isLocked(reply) && write.hasOverlapped() };
  };

  return {
    put: async (key, value) => {
      const deadlineMs = performance.now() + timeoutMs;
      using _turn = isUnresponsive ? null : await lock.acquire();

      for (;;) {
        const { hasCollided, reply } = await send(key, value, deadlineMs);
        const hasTime = deadlineMs - performance.now() > 2 * RESEND_AFTER_MS;
        if (!resendsAfterCollision || !hasCollided || !hasTime) return parseWrite(reply);

        await setTimeout(RESEND_AFTER_MS);
      }
    },
    get: async (key) => parseRead(await http.exchange(urlPathOf(key), timeoutMs)),
    getLocal: readLocal,
    delete: async () => throwUnsupported("deletes"),
    transact: async () => throwUnsupported("transactions"),
    [Symbol.asyncDispose]: async () => http[Symbol.dispose](),
  };
}

function urlPathOf(key: string): string {
  return `/${key.split("/").map(encodeURIComponent).join("/")}`;
}

export function parseWrite(reply: HttpExchange): Attempt {
  const isDone = reply.kind === "whole" && reply.status === 200 && reply.text === "done";
  return isDone ? acknowledged(null) : notAcknowledged(failureOf(reply));
}

export function parseRead(reply: HttpExchange): Attempt {
  if (reply.kind === "whole" && reply.status === 200) return acknowledged(null, reply.text);
  return isMissingKey(reply) ? acknowledged(null) : notAcknowledged(failureOf(reply));
}

function throwUnsupported(feature: string): never {
  throw new RangeError(`this store lacks ${feature}`);
}

function errorContains(text: string): (reply: HttpExchange) => boolean {
  return (reply) => reply.kind === "whole" && reply.status === ERROR_STATUS && reply.text.includes(text);
}

/**
 * After any server error, a write's outcome is unknown: database/sql retries after a lost leadership (go-dqlite
 * driver/driver.go, driverError), so an earlier attempt may have succeeded.
 */
export const OUTCOME_TABLE: readonly OutcomeRule<HttpExchange>[] = [
  ...TRANSPORT_FAILURES,
  unknown("locked", isLocked),
  unknown("no-leader", errorContains("no available dqlite leader")),
  // SQLite reports any replication failure as a disk I/O error.
  unknown("disk-error", errorContains("disk I/O error")),
  unknown("unreadable-answer", (reply) => reply.kind === "whole" && reply.status !== ERROR_STATUS),
];

export const failureOf = (reply: HttpExchange): Failure => classify(OUTCOME_TABLE, reply);
