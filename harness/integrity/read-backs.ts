import {
  MARKER_NOT_HELD,
  type MarkerEntry,
  type HeldKey,
  type Ledger,
  type ReadBackEndEntry,
  type ReadBackPass,
  type StateHash,
} from "../ledger/index.ts";
import { reachedRevision, gapOfMember, gapOfRestart, stayedBehind, tookNoWrite, type Gap } from "./gaps.ts";
import { unsupportedOf } from "./unsupported-features.ts";

export const PASSES: readonly ReadBackPass[] = ["after-convergence", "after-restart"];

export interface MemberReadBack {
  readonly pass: ReadBackPass;
  readonly node: string;
  /** A missing key counts only if this is true. */
  readonly complete: boolean;
  /** Why it is incomplete. */
  readonly reason: string | null;
  readonly gap: Gap | null;
  /** An inconsistent ledger, which means a harness bug. */
  readonly contradiction: boolean;
  /** For duplicate keys, the newest row. */
  readonly held: ReadonlyMap<string, HeldKey>;
  /** Keys with several values; only in stores without revisions. */
  readonly heldTwice: readonly string[];
  readonly stateHash: StateHash | null;
  /** The marker's revision, as acknowledged and as stored on this member. */
  readonly marker: { readonly toldAt: string; readonly heldAt: string } | null;
  /** The member reached the marker's revision without the marker, so it lost an acknowledged write. */
  readonly lacksMarker: boolean;
}

/** Includes nodes that were never read. */
export function readBacks(ledger: Ledger, nodes: readonly string[]): readonly MemberReadBack[] {
  const hasRevisions = unsupportedOf(ledger).unsupported.revisions === undefined;
  const markers = new Map<ReadBackPass, MarkerEntry>();
  const read = new Map<string, Recorded>();
  const recorded = (pass: ReadBackPass, node: string): Recorded => {
    const known = read.get(`${pass} ${node}`);
    if (known !== undefined) return known;
    const none: Recorded = { pages: [], ends: [] };
    read.set(`${pass} ${node}`, none);
    return none;
  };
  for (const entry of ledger.entries) {
    if (entry.kind === "marker") markers.set(entry.pass, entry);
    else if (entry.kind === "read-back") recorded(entry.pass, entry.node).pages.push(entry.items);
    else if (entry.kind === "read-back-end") recorded(entry.pass, entry.node).ends.push(entry);
  }
  const heldIn = sharedKeyMaps();
  return PASSES.flatMap((pass) =>
    nodes.map((node) => {
      const { pages, ends } = recorded(pass, node);
      const marker = markers.get(pass);
      const one = { pass, node, ends, pages, ...heldIn(pages), marker, hasRevisions };
      return { ...memberReadBack(one, () => gapOf(ledger, nodes, one)), lacksMarker: lacksMarker(ledger, one) };
    }),
  );
}

type Page = readonly HeldKey[];

interface Recorded {
  readonly pages: Page[];
  readonly ends: ReadBackEndEntry[];
}

type Held = Pick<MemberReadBack, "held" | "heldTwice">;

/** Members with identical pages share one map to save memory. */
function sharedKeyMaps(): (pages: readonly Page[]) => Held {
  const known: { readonly pages: readonly Page[]; readonly held: Held }[] = [];
  return (pages) => {
    const same = known.find(
      (one) => one.pages.length === pages.length && one.pages.every((page, index) => page === pages[index]),
    );
    if (same !== undefined) return same.held;
    const held = new Map<string, HeldKey>();
    const twice = new Set<string>();
    for (const item of pages.flat()) {
      if (held.has(item.key)) twice.add(item.key);
      held.set(item.key, item);
    }
    const found = { held, heldTwice: [...twice] };
    known.push({ pages, held: found });
    return found;
  };
}

interface Judging extends Recorded, Held, Pick<MemberReadBack, "pass" | "node"> {
  readonly marker: MarkerEntry | undefined;
  readonly hasRevisions: boolean;
}

function memberReadBack(judging: Judging, gap: () => Gap): Omit<MemberReadBack, "lacksMarker"> {
  const { pass, node, ends, held, heldTwice } = judging;
  const [end] = ends;
  const contradiction = contradicts(judging);
  const reason = contradiction
    ? "its entries do not agree with their own count or with the marker write"
    : whyIncomplete(judging);
  return {
    pass,
    node,
    complete: reason === null,
    reason,
    gap: reason === null ? null : gap(),
    contradiction,
    held,
    heldTwice,
    stateHash: end?.stateHash ?? null,
    marker: numbersOf(judging),
  };
}

function numbersOf({ ends: [end], marker }: Judging): MemberReadBack["marker"] {
  const toldAt = marker?.revision ?? null;
  const heldAt = end?.revision ?? null;
  return toldAt === null || heldAt === null ? null : { toldAt, heldAt };
}

/** A store with revisions never returns a key twice or without a revision. A corrupt SQL table can return it twice. */
function contradicts({ ends, pages, heldTwice, marker, hasRevisions }: Judging): boolean {
  const items = pages.reduce((sum, page) => sum + page.length, 0);
  const [end] = ends;
  if (ends.length > 1) return true;
  if (end?.complete !== true) return false;
  const isNumbered = !hasRevisions || pages.every((page) => page.every((item) => item.revision !== null));
  const isTwice = hasRevisions && heldTwice.length > 0;
  // Check presence only: diverged members can store the marker at different revisions.
  const isReadAtNumber = (end.revision === null) === ((marker?.revision ?? null) === null);
  return end.keys !== items || isTwice || !isReadAtNumber || !isNumbered;
}

function whyIncomplete({ ends: [end], marker, hasRevisions }: Judging): string | null {
  if (end === undefined) return "it was not read back";
  if (!end.complete) return end.reason ?? "it was read in part only";
  if (marker?.acknowledged !== true || (hasRevisions && marker.revision === null))
    return "there was no marker write to read behind";
  // The revision alone is not enough: it can belong to another write on this member.
  return marker.valueHash !== null && end.markerValueHash === marker.valueHash
    ? null
    : "it does not hold the marker write, so it was read too early";
}

/** If a member served but was not read, the gap is unexplained: the harness may have missed it. */
function gapOf(ledger: Ledger, nodes: readonly string[], judging: Judging): Gap {
  const { pass, node, ends, marker } = judging;
  const [end] = ends;
  if (marker === undefined) return pass === "after-restart" ? gapOfRestart(ledger) : "unexplained";
  if (contradicts(judging)) return "unexplained";
  const span = { fromMs: marker.atMs, untilMs: end?.atMs ?? marker.atMs };
  const isUnwell = marker.acknowledged
    ? lacksMarker(ledger, judging) ||
      tookNoWrite(ledger, node, span) ||
      (marker.revision !== null && stayedBehind(ledger, node, marker.revision, span))
    : nodes.every((one) => tookNoWrite(ledger, one, span));
  return gapOfMember(ledger, pass, isUnwell);
}

function lacksMarker(ledger: Ledger, { ends: [end], marker, node }: Judging): boolean {
  if (end?.reason !== MARKER_NOT_HELD || marker?.acknowledged !== true || marker.revision === null) return false;
  return reachedRevision(ledger, node, marker.revision, { fromMs: marker.atMs, untilMs: end.atMs });
}
