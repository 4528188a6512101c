/**
 * Reads a member's in-memory database with `dump` (dqlite src/gateway.c). The read-back after the rolling restart
 * verifies the copy on disk.
 */
import { mkdir, mkdtemp, rm, writeFile } from "node:fs/promises";
import { join } from "node:path";
import { DatabaseSync } from "node:sqlite";
import type { Clock } from "../../core/index.ts";
import { MARKER_NOT_HELD, type HeldKey } from "../../ledger/index.ts";
import type { Attempt, HeldEnd, HeldOptions } from "../cluster.ts";
import { codeOf } from "../http-exchange.ts";
import { acknowledged, rowOfNoAnswer } from "../outcomes.ts";
import { hashValue } from "../value-hash.ts";
import { DATABASE } from "./layout.ts";
import { askDump, askNode, parseDump, type DumpedFile } from "./wire.ts";

export interface DumpTarget {
  readonly host: string;
  readonly port: number;
  /** For temporary files. */
  readonly folder: string;
}

type Dumped =
  | { readonly kind: "rows"; readonly rows: readonly Row[] }
  | { readonly kind: "none"; readonly why: string; readonly outcome: "refused" | "unknown" };

const PAGE_KEYS = 1000;
const POLL_INTERVAL_MS = 100;
/** A last attempt with less time could time out and hide the real reason. */
const MIN_ATTEMPT_MS = 1000;

/** Waits for the marker first, so that replication lag does not look like loss. */
export async function* readHeld(
  place: DumpTarget,
  { marker, prefix, timeoutMs }: HeldOptions,
  { clock, signal }: { readonly clock: Clock; readonly signal: AbortSignal },
): AsyncGenerator<readonly HeldKey[], HeldEnd> {
  const untilMs = clock.nowMs() + timeoutMs;
  for (;;) {
    const dumped = await dump(place, Math.max(1, untilMs - clock.nowMs()));
    const under = dumped.kind === "rows" ? dumped.rows.find(({ key }) => key === marker?.key) : undefined;
    const end = {
      markerValueHash: under === undefined ? null : hashValue(under.value),
      revision: null,
      stateHash: null,
    };
    if (dumped.kind === "rows" && (marker === null || under?.value === marker.value)) {
      const held = dumped.rows.filter(({ key }) => key.startsWith(prefix)).map(heldKey);
      for (let from = 0; from < held.length; from += PAGE_KEYS) yield held.slice(from, from + PAGE_KEYS);
      return { complete: true, reason: null, ...end };
    }
    if (clock.nowMs() + POLL_INTERVAL_MS + MIN_ATTEMPT_MS >= untilMs) {
      const reason = dumped.kind === "none" ? dumped.why : MARKER_NOT_HELD;
      return { complete: false, reason, ...end };
    }
    await clock.sleep(POLL_INTERVAL_MS, signal);
  }
}

export async function readLocal(place: DumpTarget, key: string, timeoutMs: number): Promise<Attempt> {
  const dumped = await dump(place, timeoutMs);
  if (dumped.kind === "rows") return acknowledged(null, dumped.rows.find((row) => row.key === key)?.value ?? null);
  return { outcome: dumped.outcome, revision: null, value: null, reason: dumped.why };
}

async function dump({ folder, ...address }: DumpTarget, timeoutMs: number): Promise<Dumped> {
  const reply = await askNode(address, [askDump(DATABASE)], timeoutMs);
  if (reply.kind === "unreadable") return { kind: "none", why: reply.said ?? "unreadable-answer", outcome: "unknown" };
  if (reply.kind !== "answers") {
    const { outcome, reason } = rowOfNoAnswer(reply);
    return { kind: "none", why: reason, outcome };
  }
  const files = reply.bodies[0] === undefined ? null : parseDump(reply.bodies[0]);
  const rows = files === null ? null : await rowsOf(files, folder);
  return rows === null
    ? { kind: "none", why: "what it handed out is no database", outcome: "unknown" }
    : { kind: "rows", rows };
}

function heldKey({ key, value }: Row): HeldKey {
  return { key, valueHash: hashValue(value), revision: null, version: null };
}

/** The `model` table of go-dqlite cmd/dqlite-demo. */
interface Row {
  readonly key: string;
  readonly value: string;
}

/** Returns null if the files are not a valid database. */
async function rowsOf(files: readonly DumpedFile[], folder: string): Promise<readonly Row[] | null> {
  await mkdir(folder, { recursive: true });
  const own = await mkdtemp(join(folder, "dump-"));
  try {
    // Never use file names from the member as paths.
    for (const name of [DATABASE, `${DATABASE}-wal`]) {
      const file = files.find((one) => one.name === name);
      if (file !== undefined) await writeFile(join(own, name), file.bytes);
    }
    return readRows(join(own, DATABASE));
  } finally {
    await rm(own, { recursive: true, force: true });
  }
}

function readRows(path: string): readonly Row[] | null {
  try {
    using database = new DatabaseSync(path);
    const rows = database.prepare("SELECT key, value FROM model").all();
    return rows.map(({ key, value }) => ({ key: String(key), value: String(value) }));
  } catch (error) {
    if (codeOf(error) === "ERR_SQLITE_ERROR") return null;
    throw error;
  }
}
