/**
 * Groups writes by key and verifies the workload's rules: one writer per key, no overlapping writes, no write after an
 * unanswered one (law 6), and one reply per transaction.
 */
import type { HeldKey, LedgerEntry, OperationEntry, WorkloadStoppedEntry } from "../ledger/index.ts";

export type WriteEntry = OperationEntry & { readonly op: "put" | "delete" };

/** In send order. */
export interface KeyHistory {
  readonly key: string;
  readonly writes: readonly WriteEntry[];
}

export interface Histories {
  readonly byKey: ReadonlyMap<string, KeyHistory>;
  readonly writes: readonly WriteEntry[];
  readonly transactions: ReadonlyMap<number, readonly WriteEntry[]>;
  /** Any violation invalidates the account. */
  readonly violations: readonly string[];
}

export function keyHistories(entries: readonly LedgerEntry[]): Histories {
  const writes = entries.filter(isWrite).sort((a, b) => a.id - b.id);
  const byKey = new Map<string, KeyHistory & { readonly writes: WriteEntry[] }>();
  for (const write of writes) {
    const history = byKey.get(write.key);
    if (history === undefined) byKey.set(write.key, { key: write.key, writes: [write] });
    else history.writes.push(write);
  }
  const violations: string[] = [];
  for (const history of byKey.values()) if (history.writes.length > 1) violations.push(...violationsOf(history));
  const transactions = new Map<number, WriteEntry[]>();
  for (const write of writes) {
    if (write.transaction === null) continue;
    const parts = transactions.get(write.transaction);
    if (parts === undefined) transactions.set(write.transaction, [write]);
    else parts.push(write);
  }
  for (const [id, parts] of transactions)
    if (!isOneAnswer(parts)) violations.push(`transaction ${id}: its parts do not have one answer`);
  return { byKey, writes, transactions, violations };
}

/** Only a harness bug can make the entries of one transaction differ. */
function isOneAnswer([first, ...others]: readonly WriteEntry[]): boolean {
  return others.every(
    (one) =>
      one.client === first?.client &&
      one.sentAtMs === first.sentAtMs &&
      one.atMs === first.atMs &&
      one.outcome === first.outcome &&
      one.revision === first.revision,
  );
}

function isWrite(entry: LedgerEntry): entry is WriteEntry {
  return entry.kind === "operation" && entry.op !== "get";
}

function violationsOf({ key, writes }: KeyHistory): readonly string[] {
  const violations: string[] = [];
  for (const [index, write] of writes.entries()) {
    const before = writes[index - 1];
    if (before === undefined) continue;
    const broken = (how: string): number => violations.push(`${key}: operations ${before.id} and ${write.id} ${how}`);
    if (before.client !== write.client) broken("come from two clients");
    if (before.atMs > write.sentAtMs) broken("overlap");
    if (before.outcome === "unknown") broken("use the key again after an unknown outcome");
  }
  return violations;
}

/** An operation that is missing from the ledger would look like a phantom value or a lost write. */
export function missingOperations(entries: readonly LedgerEntry[]): readonly string[] {
  const stops: WorkloadStoppedEntry[] = [];
  const operations: OperationEntry[] = [];
  for (const entry of entries) {
    if (entry.kind === "operation") operations.push(entry);
    else if (entry.kind === "workload-stopped") stops.push(entry);
  }
  const [stopped, ...others] = stops;
  if (stopped === undefined) return [];
  return others.length === 0 && operations.length === stopped.sent && areConsecutive(operations)
    ? []
    : [`The workload says that it sent ${stopped.sent} operations, and ${operations.length} are on record.`];
}

function areConsecutive(operations: readonly OperationEntry[]): boolean {
  const seen = new Uint8Array(operations.length);
  for (const { id } of operations) {
    if (seen[id] !== 0) return false;
    seen[id] = 1;
  }
  return true;
}

/** A process's lifetime; infinite where the ledger does not show it. */
interface Lifetime {
  readonly startMs: number;
  endMs: number;
}

/**
 * Unanswered writes that a running process could still apply after the workload stopped. A node without process entries
 * counts as running.
 */
export function lateWrites(
  entries: readonly LedgerEntry[],
  nodes: readonly string[],
  writes: readonly WriteEntry[],
): ReadonlySet<WriteEntry> {
  const silentFromMs = entries.find((one) => one.kind === "workload-stopped" || one.kind === "marker")?.atMs;
  const unknown = writes.filter((one) => one.outcome === "unknown");
  if (silentFromMs === undefined) return new Set(unknown);
  const lives = lifetimesOf(entries, nodes).filter((one) => one.endMs >= silentFromMs);
  const earliestStartMs = lives.reduce((earliest, one) => Math.min(earliest, one.startMs), Infinity);
  return new Set(unknown.filter((one) => one.atMs >= earliestStartMs));
}

function lifetimesOf(entries: readonly LedgerEntry[], nodes: readonly string[]): readonly Lifetime[] {
  const all: Lifetime[] = [];
  const running = new Map<string, Lifetime>();
  const known = new Set<string>();
  for (const entry of entries) {
    if (entry.kind !== "process" || entry.event === "signalled") continue;
    known.add(entry.node);
    const of = `${entry.node} ${entry.process} ${entry.pid}`;
    if (entry.event === "started") {
      const life = { startMs: entry.atMs, endMs: Infinity };
      running.set(of, life);
      all.push(life);
      continue;
    }
    const life = running.get(of);
    running.delete(of);
    if (life === undefined) all.push({ startMs: -Infinity, endMs: entry.atMs });
    else life.endMs = entry.atMs;
  }
  const unwatched = nodes.filter((node) => !known.has(node)).map(() => ({ startMs: -Infinity, endMs: Infinity }));
  return [...all, ...unwatched];
}

export interface KeyVerdict {
  /** Index of the write that explains the stored state; -1 means before the first write. */
  readonly index: number;
  /** Acknowledged writes after `index`. */
  readonly lost: readonly WriteEntry[];
  /** The member holds a value that a later acknowledged write had replaced or deleted. */
  readonly resurrected: boolean;
  /** No client wrote this value to this key. */
  readonly phantom: boolean;
  /** A refused write was applied, so the outcome table is wrong. */
  readonly visibleRefusal: WriteEntry | null;
  /** The acknowledged put, if its value is stored at another revision. */
  readonly rewritten: WriteEntry | null;
  /** The last write, if it is unanswered. */
  readonly unknown: { readonly write: WriteEntry; readonly applied: boolean } | null;
}

const NONE: ReadonlySet<WriteEntry> = new Set();

/**
 * Finds the latest write that is consistent with the stored value (`held` null: absent), so that the reported loss is
 * minimal. `disproved` lists deletes that cannot explain a missing key.
 */
export function explainKey(
  history: KeyHistory,
  held: Pick<HeldKey, "valueHash" | "revision"> | null,
  disproved: ReadonlySet<WriteEntry> = NONE,
): KeyVerdict {
  const { writes } = history;
  const applicable = (write: WriteEntry): boolean => write.outcome !== "refused";
  let index =
    held === null
      ? writes.findLastIndex((write) => write.op === "delete" && applicable(write) && !disproved.has(write))
      : writes.findLastIndex((write) => write.valueHash === held.valueHash && write.op === "put" && applicable(write));
  let visibleRefusal: WriteEntry | null = null;
  if (held !== null && index < 0) {
    index = writes.findLastIndex((write) => write.valueHash === held.valueHash && write.op === "put");
    visibleRefusal = writes[index] ?? null;
  }
  const phantom = held !== null && index < 0;
  const lost = writes.filter((write, at) => write.outcome === "acknowledged" && at > index);
  const last = writes.at(-1);
  const source = held === null ? undefined : writes[index];
  const elsewhere =
    source?.outcome === "acknowledged" && source.revision !== null && source.revision !== held?.revision;
  return {
    index,
    lost,
    resurrected: held !== null && !phantom && lost.length > 0,
    phantom,
    visibleRefusal,
    rewritten: elsewhere ? (source ?? null) : null,
    unknown: last?.outcome === "unknown" ? { write: last, applied: index === writes.length - 1 } : null,
  };
}

/** True if the verdict only says that all acknowledged writes are present. */
export function isPlain({ lost, resurrected, phantom, visibleRefusal, rewritten, unknown }: KeyVerdict): boolean {
  return (
    lost.length === 0 && !resurrected && !phantom && visibleRefusal === null && rewritten === null && unknown === null
  );
}
