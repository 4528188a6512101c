/**
 * Which of several stores is the freshest, and what choosing another one would lose. "Freshest" is raft's own order, by which voters let a member
 * become leader: the higher term of the last entry, and within a term the longer log. What was committed cannot be known from a folder; the
 * freshest of a majority has all of it. Pure.
 */
import { comparePositions, entryAt, isDamaged, type Position, type StoredLog, type StoreReport } from "./report.ts";

/** A store against the freshest. */
export interface Candidate {
  readonly folder: string;
  /** What choosing this one loses of the freshest; null when it cannot be told, and for the freshest itself. */
  readonly loss: Loss | null;
  /** What choosing the freshest loses of this one: entries that only it has. */
  readonly droppedByFreshest: Loss | null;
}

export interface Comparison {
  /** The freshest without damage; several that hold the same; none when it cannot be told. */
  readonly freshest: readonly string[];
  /** Those that show the furthest entry, damaged ones included, and what lies behind their damage. */
  readonly furthest: readonly string[];
  /** Why there is no freshest; or what is to be known though there is one. */
  readonly reasons: readonly string[];
  /** In the order that they were given. */
  readonly candidates: readonly Candidate[];
  readonly sameNames: readonly SameName[];
  /** Whether two stores hold what cannot be in one cluster. */
  readonly contradicts: boolean;
}

/** Compares what was read. One store alone is the freshest of itself when it is whole. */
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

/** The last entry that a store shows, be it behind a damage. */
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

/** Files that have the same name in two stores and other content. */
interface SameName {
  readonly file: string;
  readonly folders: readonly [string, string];
  /** Whether the entries differ, too. Two members write the same entries in other batches when all is well. Null: one of the two cannot be read as a whole, or holds no entries. */
  readonly entriesDiffer: boolean | null;
}

/** The files of two stores that have one name and other content. */
function sameNamesOf(a: StoreReport, b: StoreReport): readonly SameName[] {
  return [...a.digests].flatMap(([file, digest]): readonly SameName[] => {
    const other = b.digests.get(file);
    if (other === undefined || other === digest) return [];
    return [{ file, folders: [a.folder, b.folder], entriesDiffer: entriesDiffer(a, b, file) }];
  });
}

/** Of a closed segment, whose name says which entries are in it; null of other files. */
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

/** Why two stores cannot be of one cluster by what they hold; empty: nothing speaks against it. */
function contradictionOf(a: StoreReport, b: StoreReport): readonly string[] {
  if (a.store !== b.store || isForeign(a, b)) return [];
  const { contradiction } = agreementOf(a, b);
  if (contradiction === null) return [];
  return [
    `${a.folder} and ${b.folder}: ${contradiction.what}. They are of two clusters, or one was made a cluster of its own by hand, or is damaged where no checksum shows it, or lost a segment before an open one`,
  ];
}

/** What makes any order of these stores meaningless. */
function obstaclesOf(stores: readonly StoreReport[]): readonly string[] {
  const kinds = new Set(stores.map(({ store }) => store));
  if (kinds.size > 1) return [`stores of ${[...kinds].join(" and ")} cannot be compared`];
  const foreign = pairs(stores).filter(([a, b]) => isForeign(a, b));
  const strangers = pairs(stores).filter(([a, b]) => areStrangers(a, b));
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

/** dqlite has no id of the cluster; a common entry or a common member speaks for one cluster. */
function areStrangers(a: StoreReport, b: StoreReport): boolean {
  if (a.store !== "dqlite" || b.store !== "dqlite" || a.last === null || b.last === null) return false;
  const common = a.servers.some((one) => b.servers.some(({ id, address }) => id === one.id && address === one.address));
  return !common && agreementOf(a, b).upTo === null;
}

function hex(id: bigint | null): string {
  return id?.toString(16) ?? "unknown";
}

// How far two logs are one and the same. Raft's log matching property: logs that have an entry with the same index and term are equal up to
// there (section 5.3 of its paper). So the highest common place says it all, and whatever contradicts it is damage or another cluster.

/** Two entries that cannot both be there in one cluster. */
export interface Contradiction {
  readonly index: bigint;
  readonly what: string;
}

export interface Agreement {
  /** Up to this index the two are known to be the same; null: no place is in both. */
  readonly upTo: bigint | null;
  readonly contradiction: Contradiction | null;
}

/** Holds two stores of one kind against each other, entry by entry. */
function agreementOf(a: StoreReport, b: StoreReport): Agreement {
  const [inA, inB] = [placesOf(a), placesOf(b)];
  let upTo: bigint | null = null;
  for (const [index, term] of inA) if (inB.get(index) === term && (upTo === null || index > upTo)) upTo = index;
  return { upTo, contradiction: findContradiction(a, b, upTo, inA, inB) };
}

/** Index to term of all that is known of a log: its entries and its snapshots. */
function placesOf({ log, snapshots }: StoreReport): ReadonlyMap<bigint, bigint> {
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

// What is lost when one store is chosen and another is not: the entries that only the other has. Bounds, since what lies under a snapshot cannot be
// held against anything. The numbers count log entries: a write is one, and so is a change of members or a new leader's first entry.

/** The entries of one store that another does not have. */
export interface Loss {
  /** Entries from `fromIndex` to `toIndex` of the other store at most; 0: none. */
  readonly atMost: bigint;
  /** So many at least, since the chosen log ends before them. */
  readonly atLeast: bigint;
  /** Of those that are lost at least, so many are known to be committed: somebody may have been promised them. */
  readonly knownCommitted: bigint;
  /** Null when nothing is lost. */
  readonly fromIndex: bigint | null;
  readonly toIndex: bigint | null;
  readonly because: string;
}

/** What is lost of `other` when `chosen` is taken. `until`: how far the other goes, which may be behind a damage of it. */
function lossOf(chosen: StoreReport, other: StoreReport, until: Position): Loss {
  const end = chosen.last?.index ?? 0n;
  const same = sameUpTo(chosen, other);
  // What lies behind a damage of the chosen one is not of use there, though it can be read.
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

/**
 * Up to where both hold the same. What a store knows to be committed is also in every store that is fresher than it in raft's order: a leader of
 * a later term had it, and within one term logs differ in length only (raft's leader completeness, section 5.4.3 of its paper).
 */
function sameUpTo(chosen: StoreReport, other: StoreReport): { readonly upTo: bigint; readonly because: string } {
  const seen = agreementOf(chosen, other).upTo;
  const isBehind = chosen.last !== null && other.last !== null && comparePositions(chosen.last, other.last) <= 0;
  const behind = isBehind ? chosen : other;
  // Members given by hand make a cluster anew, without an election that would promise anything.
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

/** Every two of several, each pair once. */
function pairs<T>(all: readonly T[]): readonly (readonly [T, T])[] {
  return all.flatMap((a, at) => all.slice(at + 1).map((b) => [a, b] as const));
}
