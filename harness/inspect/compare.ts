/**
 * Finds the freshest store in raft's order: highest last term, then longest log. A folder does not show all that was
 * committed, but the freshest store of a majority contains it.
 */
import { comparePositions, entryAt, isDamaged, type Position, type StoredLog, type StoreReport } from "./report.ts";

export interface Candidate {
  readonly folder: string;
  /** Entries lost by choosing this store instead of the freshest. Null if unknown, and for the freshest itself. */
  readonly loss: Loss | null;
  /** Entries that only this store has. */
  readonly droppedByFreshest: Loss | null;
}

export interface Comparison {
  /** Undamaged stores only. Several on a tie; empty if undecidable. */
  readonly freshest: readonly string[];
  /** Also counts damaged stores, and entries after the damage. */
  readonly furthest: readonly string[];
  /** Why there is no freshest store, or warnings about it. */
  readonly reasons: readonly string[];
  readonly candidates: readonly Candidate[];
  readonly sameNames: readonly SameName[];
  /** Two stores cannot belong to the same cluster. */
  readonly contradicts: boolean;
}

export function compareStores(stores: readonly StoreReport[]): Comparison {
  const contradictions = pairs(stores).flatMap(([a, b]) => contradictionOf(a, b));
  const obstacles = [...contradictions, ...obstaclesOf(stores)];
  const whole = stores.filter((store) => !isDamaged(store) && store.last !== null);
  const best = obstacles.length > 0 ? undefined : whole.toSorted(fresherFirst)[0];
  const furthest = best === undefined && obstacles.length > 0 ? [] : furthestOf(stores);
  const none = best === undefined && obstacles.length === 0 ? [whyNone(stores)] : [];
  return {
    freshest:
      best === undefined ? [] : whole.filter((one) => fresherFirst(one, best) === 0).map(({ folder }) => folder),
    furthest: furthest.map(({ folder }) => folder),
    reasons: [...obstacles, ...none, ...(best === undefined ? [] : notesOf(stores, best))],
    candidates: stores.map((store) => candidate(store, best)),
    sameNames: pairs(stores).flatMap(([a, b]) => sameNamesOf(a, b)),
    contradicts: contradictions.length > 0,
  };
}

function candidate(store: StoreReport, best: StoreReport | undefined): Candidate {
  const { folder } = store;
  if (best === undefined || best === store) return { folder, loss: null, droppedByFreshest: null };
  const end = furthestIn(store);
  const loss = best.last === null ? null : lossOf(store, best, best.last);
  return { folder, loss, droppedByFreshest: end === null ? null : lossOf(best, store, end) };
}

function fresherFirst(a: StoreReport, b: StoreReport): number {
  return a.last === null || b.last === null ? 0 : comparePositions(b.last, a.last);
}

function furthestIn({ last, beyond }: StoreReport): Position | null {
  if (last === null || beyond === null) return last ?? beyond;
  return comparePositions(last, beyond) < 0 ? beyond : last;
}

function furthestOf(stores: readonly StoreReport[]): readonly StoreReport[] {
  const ends = stores.flatMap((store) => {
    const end = furthestIn(store);
    return end === null ? [] : [{ store, end }];
  });
  const highest = ends.toSorted((a, b) => comparePositions(b.end, a.end))[0]?.end;
  return highest === undefined
    ? []
    : ends.filter(({ end }) => comparePositions(end, highest) === 0).map(({ store }) => store);
}

function whyNone(stores: readonly StoreReport[]): string {
  return stores.every(isDamaged) ? "every store is damaged" : "no store without damage holds an entry";
}

function notesOf(stores: readonly StoreReport[], best: StoreReport): readonly string[] {
  const copies = pairs(stores).filter(
    ([a, b]) => a.identity.memberId !== null && a.identity.memberId === b.identity.memberId,
  );
  const further = stores.filter((store) => {
    const end = furthestIn(store);
    return isDamaged(store) && end !== null && best.last !== null && comparePositions(end, best.last) > 0;
  });
  const apart = stores.filter(
    (store) => store !== best && store.last !== null && agreementOf(store, best).upTo === null,
  );
  return [
    ...further.map(
      ({ folder }) => `${folder} is damaged, and shows entries that are later than the freshest without damage`,
    ),
    ...copies.map(([a, b]) => `${a.folder} and ${b.folder} are of the same member: one is a copy, or of another time`),
    ...apart.map(
      ({ folder }) => `${folder} has no entry in common with the freshest: how far they are the same cannot be told`,
    ),
  ];
}

/** Files with the same name but different content in two stores. */
interface SameName {
  readonly file: string;
  readonly folders: readonly [string, string];
  /** Healthy members can batch the same entries differently. Null if a file is unreadable or has no entries. */
  readonly entriesDiffer: boolean | null;
}

function sameNamesOf(a: StoreReport, b: StoreReport): readonly SameName[] {
  return [...a.digests].flatMap(([file, digest]): readonly SameName[] => {
    const other = b.digests.get(file);
    if (other === undefined || other === digest) return [];
    return [{ file, folders: [a.folder, b.folder], entriesDiffer: entriesDiffer(a, b, file) }];
  });
}

function entriesDiffer(a: StoreReport, b: StoreReport, file: string): boolean | null {
  const [, first = "", end = ""] = /^(\d{16,20})-(\d{16,20})$/.exec(file) ?? [];
  const isCorrupt = [a, b].some(({ findings }) =>
    findings.some((found) => found.file === file && found.kind === "damage"),
  );
  if (first === "" || isCorrupt) return null;
  const part = ({ log }: StoreReport): string =>
    log
      .flatMap((run) =>
        run.entries.map(({ term, digest }, at) => ({ index: run.firstIndex + BigInt(at), term, digest })),
      )
      .filter(({ index }) => index >= BigInt(first) && index <= BigInt(end))
      .map(({ index, term, digest }) => `${index} ${term} ${digest}`)
      .join("\n");
  return part(a) !== part(b);
}

function contradictionOf(a: StoreReport, b: StoreReport): readonly string[] {
  if (a.store !== b.store || isForeign(a, b)) return [];
  const { contradiction } = agreementOf(a, b);
  if (contradiction === null) return [];
  return [
    `${a.folder} and ${b.folder}: ${contradiction.what}. They are of two clusters, or one was made a cluster of its own by hand, or is damaged where no checksum shows it, or lost a segment before an open one`,
  ];
}

/** Reasons why these stores cannot be ranked. */
function obstaclesOf(stores: readonly StoreReport[]): readonly string[] {
  const kinds = new Set(stores.map(({ store }) => store));
  if (kinds.size > 1) return [`stores of ${[...kinds].join(" and ")} cannot be compared`];
  const foreign = pairs(stores).filter(([a, b]) => isForeign(a, b));
  const strangers = pairs(stores).filter(([a, b]) => areUnrelated(a, b));
  const made =
    stores.length < 2
      ? []
      : stores.filter(({ last, reconfiguredAt }) => last !== null && last.index === reconfiguredAt);
  return [
    ...foreign.map(
      ([a, b]) =>
        `${a.folder} and ${b.folder} are of two clusters (${hex(a.identity.clusterId)} and ${hex(b.identity.clusterId)}): their terms and indexes have nothing to do with each other`,
    ),
    ...strangers.map(
      ([a, b]) =>
        `${a.folder} and ${b.folder} have no entry in common and know no common member: they may be of two clusters`,
    ),
    ...made.map(
      ({ folder }) =>
        `${folder} ends with members that somebody gave it by hand: the term of that entry cannot be held against the others'`,
    ),
  ];
}

function isForeign(a: StoreReport, b: StoreReport): boolean {
  return (
    a.identity.clusterId !== null && b.identity.clusterId !== null && a.identity.clusterId !== b.identity.clusterId
  );
}

/** dqlite has no cluster id; a shared entry or member suggests one cluster. */
function areUnrelated(a: StoreReport, b: StoreReport): boolean {
  if (a.store !== "dqlite" || b.store !== "dqlite" || a.last === null || b.last === null) return false;
  const common = a.servers.some((one) => b.servers.some(({ id, address }) => id === one.id && address === one.address));
  return !common && agreementOf(a, b).upTo === null;
}

function hex(id: bigint | null): string {
  return id?.toString(16) ?? "unknown";
}

export interface Contradiction {
  readonly index: bigint;
  readonly what: string;
}

export interface Agreement {
  /** The logs match up to this index. Null if they share no position. */
  readonly upTo: bigint | null;
  readonly contradiction: Contradiction | null;
}

/** Logs that share an index and term are equal up to there (raft paper, section 5.3). */
function agreementOf(a: StoreReport, b: StoreReport): Agreement {
  const [inA, inB] = [termsByIndex(a), termsByIndex(b)];
  let upTo: bigint | null = null;
  for (const [index, term] of inA) if (inB.get(index) === term && (upTo === null || index > upTo)) upTo = index;
  return { upTo, contradiction: findContradiction(a, b, upTo, inA, inB) };
}

/** Maps index to term, for entries and snapshots. */
function termsByIndex({ log, snapshots }: StoreReport): ReadonlyMap<bigint, bigint> {
  const places = new Map(
    snapshots.map(({ position }: { readonly position: Position }) => [position.index, position.term]),
  );
  for (const [index, term] of entriesOf(log)) places.set(index, term);
  return places;
}

function* entriesOf(log: StoredLog): Generator<readonly [bigint, bigint]> {
  for (const run of log)
    for (const [offset, { term }] of run.entries.entries()) yield [run.firstIndex + BigInt(offset), term];
}

function findContradiction(
  a: StoreReport,
  b: StoreReport,
  upTo: bigint | null,
  inA: ReadonlyMap<bigint, bigint>,
  inB: ReadonlyMap<bigint, bigint>,
): Contradiction | null {
  for (const [index, term] of entriesOf(a.log)) {
    const [mine, other] = [entryAt(a.log, index), entryAt(b.log, index)];
    if (mine !== undefined && other?.term === term && mine.digest !== other.digest) {
      return { index, what: `entry ${index} of term ${term} differs in its content` };
    }
  }
  for (const [index, term] of inA) {
    const other = inB.get(index);
    if (other !== undefined && other !== term && upTo !== null && index < upTo) {
      return {
        index,
        what: `entry ${index} has term ${term} in one and ${other} in the other, though entry ${upTo} is the same in both`,
      };
    }
  }
  return null;
}

/** Counts raft entries, not only writes. These are bounds, because entries inside a snapshot cannot be compared. */
export interface Loss {
  readonly atMost: bigint;
  readonly atLeast: bigint;
  /** The part of `atLeast` that is known to be committed. */
  readonly knownCommitted: bigint;
  readonly fromIndex: bigint | null;
  readonly toIndex: bigint | null;
  readonly because: string;
}

/** `until` is the end of the other log, which may lie after damage. */
function lossOf(chosen: StoreReport, other: StoreReport, until: Position): Loss {
  const end = chosen.last?.index ?? 0n;
  const same = sameUpTo(chosen, other);
  // The chosen store cannot use entries after its damage.
  const { upTo, because } =
    same.upTo > end ? { upTo: end, because: `nothing behind entry ${end} is of use in the one` } : same;
  const atMost = until.index > upTo ? until.index - upTo : 0n;
  const missing = until.index > end ? until.index - end : 0n;
  const atLeast = missing > atMost ? atMost : missing;
  const committed = other.committedAtLeast ?? 0n;
  const committedEnd = committed < until.index ? committed : until.index;
  return {
    atMost,
    atLeast,
    knownCommitted: committedEnd > end && atLeast > 0n ? committedEnd - end : 0n,
    fromIndex: atMost === 0n ? null : upTo + 1n,
    toIndex: atMost === 0n ? null : until.index,
    because,
  };
}

/** Every fresher store also has this store's committed entries (raft paper, section 5.4.3). */
function sameUpTo(chosen: StoreReport, other: StoreReport): { readonly upTo: bigint; readonly because: string } {
  const seen = agreementOf(chosen, other).upTo;
  const isBehind = chosen.last !== null && other.last !== null && comparePositions(chosen.last, other.last) <= 0;
  const behind = isBehind ? chosen : other;
  // A manual reconfiguration bypasses the election, so the guarantee does not hold.
  const isElected = chosen.reconfiguredAt === null && other.reconfiguredAt === null;
  const proven = isElected ? smaller(behind.committedAtLeast ?? 0n, behind.last?.index ?? 0n) : 0n;
  if (seen !== null && seen >= proven) return { upTo: seen, because: `both logs hold the same entry ${seen}` };
  if (proven > 0n) {
    const what = `no later entry is in both logs; entry ${proven} was committed, so both have had it`;
    return { upTo: proven, because: what };
  }
  return { upTo: 0n, because: "no entry is in both logs, so that nothing can be said of where they part" };
}

function smaller(a: bigint, b: bigint): bigint {
  return a < b ? a : b;
}

function pairs<T>(all: readonly T[]): readonly (readonly [T, T])[] {
  return all.flatMap((a, at) => all.slice(at + 1).map((b) => [a, b] as const));
}
