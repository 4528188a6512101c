import { createHash } from "node:crypto";

export type StoreKind = "dqlite" | "etcd";

export interface Position {
  readonly term: bigint;
  readonly index: bigint;
}

/** `damage` is proven. `cannot-tell` can come from damage or from an ordinary crash. `note` is harmless. */
export type FindingKind = "damage" | "cannot-tell" | "note";

export interface Finding {
  readonly kind: FindingKind;
  /** Null if it concerns several files. */
  readonly file: string | null;
  /** Null if it concerns the whole file. */
  readonly atByte: number | null;
  readonly what: string;
}

/** Bytes that no checksum covers. */
export interface Unchecked {
  readonly file: string;
  readonly fromByte: number;
  /** Exclusive. */
  readonly toByte: number;
  readonly what: string;
}

export interface StoredSnapshot {
  readonly file: string;
  readonly position: Position;
}

export interface StoredServer {
  readonly id: bigint;
  readonly address: string;
}

/** Null where the format lacks the field; dqlite has no cluster id. */
export interface Identity {
  readonly clusterId: bigint | null;
  readonly memberId: bigint | null;
  readonly address: string | null;
}

export interface Backend {
  /** Last applied entry (`consistent_index` and `term` of bucket `meta`). Null: not there. */
  readonly appliedIndex: bigint | null;
  readonly appliedTerm: bigint | null;
  readonly revision: bigint | null;
  /** Written by etcd 3.6 and later. */
  readonly storageVersion: string | null;
}

export interface StoreReport {
  readonly folder: string;
  readonly store: StoreKind;
  readonly identity: Identity;
  /** The last readable membership; empty for etcd. */
  readonly servers: readonly StoredServer[];
  /** Can be higher than the term of the last entry. */
  readonly currentTerm: bigint | null;
  /** The last entry before any gap or damage. */
  readonly last: Position | null;
  readonly lastIn: string | null;
  /** The last readable entry after a gap or damage. */
  readonly beyond: Position | null;
  readonly committedAtLeast: bigint | null;
  /** Index of the last manual membership change, if detectable. */
  readonly reconfiguredAt: bigint | null;
  /** Oldest first. */
  readonly snapshots: readonly StoredSnapshot[];
  readonly log: StoredLog;
  /** etcd only. */
  readonly backend: Backend | null;
  readonly findings: readonly Finding[];
  readonly unchecked: readonly Unchecked[];
  /** SHA-256 by file name. Empty for etcd, where the files of healthy members differ. */
  readonly digests: ReadonlyMap<string, string>;
}

export function isDamaged({ findings }: StoreReport): boolean {
  return findings.some(({ kind }) => kind === "damage");
}

/** As raft orders logs (section 5.4.1 of its paper): by the term of the last entry, then by its index. Negative: `a` is behind. */
export function comparePositions(a: Position, b: Position): number {
  if (a.term !== b.term) return a.term < b.term ? -1 : 1;
  return a.index === b.index ? 0 : a.index < b.index ? -1 : 1;
}

export interface StoredEntry {
  readonly term: bigint;
  /** 64 bits of SHA-256. */
  readonly digest: string;
}

export interface LogRun {
  readonly firstIndex: bigint;
  /** At least one. */
  readonly entries: readonly StoredEntry[];
}

/** Sorted by index, with a gap between any two runs. */
export type StoredLog = readonly LogRun[];

export function digestOf(entryKind: number, data: Uint8Array): string {
  return createHash("sha256").update(Uint8Array.of(entryKind)).update(data).digest("hex").slice(0, 16);
}

export function endOf({ firstIndex, entries }: LogRun): bigint {
  return firstIndex + BigInt(entries.length) - 1n;
}

export function lastOf(run: LogRun): Position | null {
  const term = run.entries.at(-1)?.term;
  return term === undefined ? null : { term, index: endOf(run) };
}

export function entryAt(log: StoredLog, index: bigint): StoredEntry | undefined {
  const run = log.find((one) => one.firstIndex <= index && index <= endOf(one));
  return run?.entries[Number(index - run.firstIndex)];
}

/** Merges adjacent runs, which must be sorted. */
export function joined(runs: readonly LogRun[]): StoredLog {
  const log: { firstIndex: bigint; entries: StoredEntry[] }[] = [];
  for (const run of runs) {
    if (run.entries.length === 0) continue;
    const last = log.at(-1);
    if (last !== undefined && endOf(last) + 1n === run.firstIndex)
      for (const entry of run.entries) last.entries.push(entry);
    else log.push({ firstIndex: run.firstIndex, entries: [...run.entries] });
  }
  return log;
}

export interface Reach {
  readonly last: Position | null;
  readonly beyond: Position | null;
}

/** Follows the log to its first gap. `base` is its snapshot, index 0 without one, or null if the start is lost. */
export function reachOf(base: Position | null, log: StoredLog): Reach {
  let last = base;
  let beyond: Position | null = null;
  for (const run of log) {
    const end = lastOf(run);
    if (end === null || (last !== null && end.index <= last.index)) continue;
    if (last !== null && run.firstIndex <= last.index + 1n) last = end;
    else beyond = end;
  }
  return { last: last?.index === 0n ? null : last, beyond };
}
