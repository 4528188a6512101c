/**
 * The writes of the workload, key by key, and the rules of the workload that make an exact account possible: one writer
 * a key, one write after the other, no further write after one whose outcome is unknown (law 6), and one answer for all
 * parts of a transaction.
 */
import type { HeldKey, LedgerEntry, OperationEntry, WorkloadStoppedEntry } from "../ledger/index.ts";

/** A put or a delete. */
export type WriteEntry = OperationEntry & { readonly op: "put" | "delete" };

/** All writes of one key, in the order of sending. */
export interface KeyHistory {
  readonly key: string;
  readonly writes: readonly WriteEntry[];
}

/** What was written, and what breaks the rules. */
export interface Histories {
  readonly byKey: ReadonlyMap<string, KeyHistory>;
  readonly writes: readonly WriteEntry[];
  /** The writes of each transaction, by its id. */
  readonly transactions: ReadonlyMap<number, readonly WriteEntry[]>;
  /** Sentences that name the key and the operations. Any of them makes the account unsound. */
  readonly violations: readonly string[];
}

/** Collects the histories of all keys. */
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

/** A transaction is sent and answered at once: its parts can differ in their record only by a defect of the harness. */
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

/**
 * The workload's own count against the record. With an operation missing, a value that it wrote looks like one that nobody
 * wrote, and what it replaced looks lost: no account can be made.
 * @returns one sentence when the operations on record are not those that the workload says it sent; empty while it has not said it.
 */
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

/** Whether the ids are 0, 1, 2 and so on, in any order. */
function areConsecutive(operations: readonly OperationEntry[]): boolean {
  const seen = new Uint8Array(operations.length);
  for (const { id } of operations) {
    if (seen[id] !== 0) return false;
    seen[id] = 1;
  }
  return true;
}

/** A process of a node, from its start to its end; infinite where that is not on record. */
interface Life {
  readonly startMs: number;
  endMs: number;
}

/**
 * Those of unknown outcome that some process can have held back until the workload had stopped: it ran while the write was
 * under way, and it had not ended by then. Of a node without any process on record it is not known, so it counts as such.
 */
export function lateWrites(
  entries: readonly LedgerEntry[],
  nodes: readonly string[],
  writes: readonly WriteEntry[],
): ReadonlySet<WriteEntry> {
  const silentFromMs = entries.find((one) => one.kind === "workload-stopped" || one.kind === "marker")?.atMs;
  const unknown = writes.filter((one) => one.outcome === "unknown");
  if (silentFromMs === undefined) return new Set(unknown);
  const lives = livesOf(entries, nodes).filter((one) => one.endMs >= silentFromMs);
  const earliestStartMs = lives.reduce((earliest, one) => Math.min(earliest, one.startMs), Infinity);
  return new Set(unknown.filter((one) => one.atMs >= earliestStartMs));
}

function livesOf(entries: readonly LedgerEntry[], nodes: readonly string[]): readonly Life[] {
  const all: Life[] = [];
  const running = new Map<string, Life>();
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

// Which of a key's writes explains what a member holds of it. The heart of the account; pure, one key at a time.

/** What a member's state of one key says about the key's writes. */
export interface KeyVerdict {
  /** The write that explains the state, by its place in the history; -1 is the time before the first one. */
  readonly index: number;
  /** Acknowledged writes whose effect is gone: they are later than the write that explains the state. */
  readonly lost: readonly WriteEntry[];
  /** The member holds a value that a later acknowledged write had replaced or deleted. */
  readonly resurrected: boolean;
  /** The member holds a value that nobody ever wrote to this key. */
  readonly phantom: boolean;
  /** A refused write that is visible: it was certainly not applied, so the table of outcomes is wrong. */
  readonly visibleRefusal: WriteEntry | null;
  /**
   * The acknowledged put whose value this is, when the member holds it at another revision than the one that was
   * acknowledged: it was written again by somebody else (a log entry applied twice, a runbook that dumps and puts). Null
   * also when the write's outcome is unknown: then nobody was told a revision.
   */
  readonly rewritten: WriteEntry | null;
  /** The trailing write of unknown outcome, and whether its effect is there; null when there is none. */
  readonly unknown: { readonly write: WriteEntry; readonly applied: boolean } | null;
}

const NONE: ReadonlySet<WriteEntry> = new Set();

/**
 * Explains the state of one key on one member that was read completely (`held` null: absent).
 *
 * The state is that after the write with index f, the highest one that is consistent with it: a put of this very value,
 * or for an absent key a delete, or -1, the time before the first write. Refused writes explain nothing, unless their
 * very value is there. Taking the highest index means that whatever can be explained without an accusation is.
 * @param disproved deletes that are certainly not in this state, and so are not why a key is absent.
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

/** Whether nothing follows from a verdict but that the acknowledged writes of the key are kept. */
export function isPlain({ lost, resurrected, phantom, visibleRefusal, rewritten, unknown }: KeyVerdict): boolean {
  return (
    lost.length === 0 && !resurrected && !phantom && visibleRefusal === null && rewritten === null && unknown === null
  );
}
