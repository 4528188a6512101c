/** Verifies a store's list of unsupported features. A feature that the ledger shows in use counts as supported. */
import { memoize } from "../../core/index.ts";
import { hostName, type Ledger, type LedgerEntry, type MemberStatus, type StoreFeature } from "../../ledger/index.ts";

/** With a node, `proof` says what that node did. */
type MarkUsed = (feature: StoreFeature, proof: string, node?: string) => void;

/** Returns the features that the store lacks, and a message for each one declared unsupported but seen in use. */
export const unsupportedFeaturesOf = memoize((ledger: Ledger) => {
  const unsupported = { ...ledger.header.spec.store.unsupported };
  const contradictions: string[] = [];
  const markUsed: MarkUsed = (feature, proof, node) => {
    if (!(feature in unsupported)) return;

    const clause = node === undefined ? proof : `${hostName(ledger, node)} ${proof}`;
    contradictions.push(`The store is declared to lack ${feature}, and ${clause}.`);
    delete unsupported[feature];
  };

  if (Object.keys(unsupported).length > 0) {
    for (const entry of ledger.entries) markFeaturesUsedBy(entry, markUsed);
  }
  return { unsupported, contradicted: contradictions };
});

export function hasRevisions(ledger: Ledger): boolean {
  return unsupportedFeaturesOf(ledger).unsupported.revisions === undefined;
}

function markFeaturesUsedBy(entry: LedgerEntry, markUsed: MarkUsed): void {
  if (entry.kind === "operation" && entry.outcome === "acknowledged") {
    if (entry.revision !== null) markUsed("revisions", `operation ${entry.id} returned one`);
    if (entry.op === "delete") markUsed("deletes", `operation ${entry.id} is one`);
    if (entry.transaction !== null) markUsed("transactions", `operation ${entry.id} is a part of one`);
  }

  if (entry.kind === "marker" && entry.revision !== null) markUsed("revisions", "a marker returned one");
  if (
    entry.kind === "read-back" &&
    entry.items.some(({ revision, version }) => revision !== null || version !== null)
  ) {
    markUsed("revisions", "holds keys with them", entry.node);
  }
  if (entry.kind === "read-back-end" && entry.stateHash !== null) markUsed("state-hash", "reported one", entry.node);
  if (entry.kind === "watch-open" && entry.opened) markUsed("watches", "one was opened");

  if ("statuses" in entry) markFeaturesReportedBy(entry.statuses, markUsed);
}

function markFeaturesReportedBy(statuses: readonly MemberStatus[], markUsed: MarkUsed): void {
  for (const status of statuses) {
    if (status.revision !== null) markUsed("revisions", "reported one", status.node);
    if (status.clusterId !== null) markUsed("cluster-id", "reported one", status.node);
    if (status.alarms !== null) markUsed("alarms", "reported them", status.node);
    if (status.quotaBytes !== null) markUsed("quota", "reported one", status.node);
    if (status.stateHash !== null) markUsed("state-hash", "reported one", status.node);
    if (status.members?.some(({ clientUrls, name }) => name !== "" || clientUrls.length > 0)) {
      markUsed("member-names", "reported some", status.node);
    }
  }
}
