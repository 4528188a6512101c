/** Collects the keys that were read back from each member, and decides whether each list is complete. */
import { isDeepStrictEqual } from "node:util";
import {
  DATABASE_CORRUPT,
  entriesOf,
  MARKER_MISSING,
  type EntryOf,
  type StoredKey,
  type Ledger,
  type ReadBackPass,
  type StateHash,
} from "../ledger/index.ts";
import { statusOf, type Span } from "../measure/index.ts";
import { memberGapCause, readBackGap, allWritesFailed, writeResults, type Gap } from "./gaps.ts";
import { hasRevisions } from "./unsupported-features.ts";

export const READ_BACK_PASSES: readonly ReadBackPass[] = ["after-convergence", "after-restart"];

export interface MemberReadBack {
  readonly pass: ReadBackPass;
  readonly node: string;
  /** Whether all of the member's keys were read. Only then does a missing key count as lost. */
  readonly complete: boolean;
  /** Why the read-back is incomplete, or null. */
  readonly reason: string | null;
  readonly gap: Gap | null;
  /** Whether the ledger entries of this read-back contradict each other, which means a harness bug. */
  readonly isContradictory: boolean;
  /** The member's keys. If a key occurs several times, the map holds its newest row. */
  readonly stored: ReadonlyMap<string, StoredKey>;
  /** Keys that the member returned more than once. This can happen only in a store without revisions. */
  readonly duplicateKeys: readonly string[];
  readonly stateHash: StateHash | null;
  /** The harness's last write before the read-back: its acknowledged revision, and its revision on this member. */
  readonly marker: { readonly ackedRev: string; readonly storedRev: string } | null;
  /** True if the member reached the revision of the `marker` write but lacks the write itself. */
  readonly lacksMarker: boolean;
}

/** Returns each node's keys as read after the recovery and after the restart. A missing read counts as incomplete. */
export function readBacks(ledger: Ledger, nodes: readonly string[]): readonly MemberReadBack[] {
  const keyMapCache: (ReturnType<typeof keysIn> & { readonly pages: readonly Page[] })[] = [];
  return READ_BACK_PASSES.flatMap((pass) => nodes.map((node) => readBack(pass, node)));

  function readBack(pass: ReadBackPass, node: string): MemberReadBack {
    const isThisReadBack = (entry: Pick<MemberReadBack, "node" | "pass">): boolean =>
      entry.pass === pass && entry.node === node;
    const pages = entriesOf(ledger, "read-back").flatMap((entry) => (isThisReadBack(entry) ? [entry.items] : []));
    const [end, ...duplicateEnds] = entriesOf(ledger, "read-back-end").filter(isThisReadBack);
    const marker = entriesOf(ledger, "marker").findLast((entry) => entry.pass === pass);
    const [ackedRev, storedRev] = [marker?.revision ?? null, end?.revision ?? null];
    // Members with identical pages share one map to save memory.
    const keys = keyMapCache.find((cached) => isDeepStrictEqual(cached.pages, pages)) ?? { pages, ...keysIn(pages) };
    keyMapCache.push(keys);

    // A store with revisions never returns a key twice or without its revision, so such rows mean a faulty ledger.
    const hasImpossibleRows = hasRevisions(ledger) && (keys.duplicateKeys.length > 0 || keys.lacksRevision);
    // `storedRev` and `ackedRev` must both be set or both be null. They need not be equal, as members can diverge.
    const isInconsistent = hasImpossibleRows || end?.keys !== keys.rows || (storedRev === null) !== (ackedRev === null);
    const isContradictory = duplicateEnds.length > 0 || (end?.complete === true && isInconsistent);
    const reason = isContradictory
      ? "its entries do not agree with their own count or with the marker write"
      : whyIncomplete(ledger, end, marker);

    const span = { fromMs: marker?.atMs ?? 0, untilMs: (end ?? marker)?.atMs ?? 0 };
    const hasCaughtUp = ackedRev === null ? null : hasReachedRevision(ledger, node, ackedRev, span);
    const lacksMarker = end?.reason === MARKER_MISSING && marker?.acknowledged === true && hasCaughtUp === true;
    /** Explains an incomplete read-back. If the member was healthy, the harness may be at fault. */
    const explainGap = (): Gap => {
      if (marker === undefined) return readBackGap(ledger, pass);
      if (reason === DATABASE_CORRUPT) return "corrupt";
      // A locked dqlite still acknowledges some writes, so one failed probe per member confirms a refused marker.
      const isMemberUnhealthy = marker.acknowledged
        ? lacksMarker || hasCaughtUp === false || allWritesFailed(ledger, node, span)
        : nodes.every((name) => writeResults(ledger, name, span).includes(false));
      return isContradictory ? "unexplained" : memberGapCause(ledger, pass, isMemberUnhealthy);
    };
    return {
      pass,
      node,
      complete: reason === null,
      reason,
      gap: reason === null ? null : explainGap(),
      isContradictory,
      stored: keys.stored,
      duplicateKeys: keys.duplicateKeys,
      stateHash: end?.stateHash ?? null,
      marker: ackedRev === null || storedRev === null ? null : { ackedRev, storedRev },
      lacksMarker,
    };
  }
}

type Page = readonly StoredKey[];

function keysIn(pages: readonly Page[]) {
  const items = pages.flat();
  const itemsByKey = new Map<string, StoredKey>();
  const repeatedKeys = new Set<string>();
  for (const item of items) {
    if (itemsByKey.has(item.key)) repeatedKeys.add(item.key);
    itemsByKey.set(item.key, item);
  }
  return {
    stored: itemsByKey,
    duplicateKeys: [...repeatedKeys],
    rows: items.length,
    lacksRevision: items.some((item) => item.revision === null),
  };
}

function whyIncomplete(ledger: Ledger, end?: EntryOf<"read-back-end">, marker?: EntryOf<"marker">): string | null {
  if (end === undefined) return "it was not read back";
  if (!end.complete) return end.reason ?? "it was read in part only";
  if (marker?.acknowledged !== true || (hasRevisions(ledger) && marker.revision === null)) {
    return "there was no marker write before the read-back";
  }
  // Compare the value of the last write (`marker`) too: a diverged member can have another write at that revision.
  return marker.valueHash !== null && end.markerValueHash === marker.valueHash
    ? null
    : "it does not hold the marker write, so it was read too early";
}

/** Whether the member reached this revision in the given period. Null if it reported no revision then. */
function hasReachedRevision(ledger: Ledger, node: string, revision: string, { fromMs, untilMs }: Span): boolean | null {
  const revisions = entriesOf(ledger, "cluster-probe")
    .filter(({ atMs }) => atMs >= fromMs && atMs <= untilMs)
    .flatMap((probe) => statusOf(probe, node)?.revision ?? []);
  return revisions.length === 0 ? null : revisions.some((value) => BigInt(value) >= BigInt(revision));
}
