/** A feature counts as unsupported only if the ledger does not show it in use. */
import type { Ledger, LedgerEntry, MemberView, StoreFeature, UnsupportedFeatures } from "../ledger/index.ts";

export interface VerifiedFeatures {
  readonly unsupported: UnsupportedFeatures;
  readonly contradicted: readonly string[];
}

const known = new WeakMap<Ledger, VerifiedFeatures>();

export function unsupportedOf(ledger: Ledger): VerifiedFeatures {
  const before = known.get(ledger);
  if (before !== undefined) return before;
  const found = compare(ledger);
  known.set(ledger, found);
  return found;
}

function compare({ entries, header }: Ledger): VerifiedFeatures {
  const all = declared(header.plan.store.unsupported);
  if (all.length === 0) return { unsupported: {}, contradicted: [] };
  const shown = new Map<StoreFeature, string>();
  for (const entry of entries)
    for (const [feature, what] of shownBy(entry)) if (!shown.has(feature)) shown.set(feature, what);
  return {
    unsupported: Object.fromEntries(all.filter(([feature]) => !shown.has(feature))),
    contradicted: all.flatMap(([feature]) => {
      const what = shown.get(feature);
      return what === undefined ? [] : [`The store is declared to lack ${feature}, and ${what}.`];
    }),
  };
}

function declared(unsupported: UnsupportedFeatures): readonly (readonly [StoreFeature, string])[] {
  return Object.entries(unsupported) as [StoreFeature, string][];
}

type Shown = readonly [StoreFeature, string];

function shownBy(entry: LedgerEntry): readonly Shown[] {
  switch (entry.kind) {
    case "operation": {
      if (entry.outcome !== "acknowledged") return [];
      const { op, revision, transaction } = entry;
      return [
        ...(revision === null ? [] : [["revisions", `operation ${entry.id} was told one`] as const]),
        ...(op === "delete" ? [["deletes", `operation ${entry.id} is one`] as const] : []),
        ...(transaction === null ? [] : [["transactions", `operation ${entry.id} is a part of one`] as const]),
      ];
    }
    case "marker":
      return entry.revision === null ? [] : [["revisions", "a marker was told one"]];
    case "read-back":
      return entry.items.some(({ revision, version }) => revision !== null || version !== null)
        ? [["revisions", `${entry.node} holds keys with them`]]
        : [];
    case "read-back-end":
      return entry.stateHash === null ? [] : [["state-hash", `${entry.node} told one`]];
    case "watch-open":
      return entry.opened ? [["watches", "one was opened"]] : [];
    case "cluster-probe":
    case "diagnosis":
    case "old-data-look":
      return entry.views.flatMap(shownByView);
    default:
      return [];
  }
}

function shownByView(view: MemberView): readonly Shown[] {
  const said = `${view.node} told`;
  return [
    ...(view.revision === null ? [] : [["revisions", `${said} one`] as const]),
    ...(view.clusterId === null ? [] : [["cluster-id", `${said} one`] as const]),
    ...(view.alarms === null ? [] : [["alarms", `${said} of them`] as const]),
    ...(view.quotaBytes === null ? [] : [["quota", `${said} one`] as const]),
    ...(view.stateHash === null ? [] : [["state-hash", `${said} one`] as const]),
    ...(view.members?.some(({ clientUrls, name }) => name !== "" || clientUrls.length > 0) === true
      ? [["member-names", `${said} some`] as const]
      : []),
  ];
}
