/** A snapshot restore resets etcd's Raft term. With the old cluster token, it also keeps the cluster ID. */
import { entriesOf, type EntryOf, type Ledger } from "../../ledger/index.ts";
import type { DrillResult } from "../judge/index.ts";

interface Leadership {
  readonly clusterId: string;
  readonly term: number;
}

/** Patroni takes every member for a stale one after such a restore (https://github.com/patroni/patroni/pull/3318). */
export function describeTermRollback(ledger: Ledger, { timeline }: DrillResult): readonly string[] {
  const { injectedAtMs, runbookEndedAtMs } = timeline;
  if (injectedAtMs === null || runbookEndedAtMs === null) return [];

  // Later elections, such as those of Drillbook's reboots, raise the term again.
  const probes = entriesOf(ledger, "cluster-probe");
  const before = probes
    .filter(({ atMs }) => atMs <= injectedAtMs)
    .flatMap(leadershipsIn)
    .at(-1);
  const after = probes
    .filter(({ sentAtMs }) => sentAtMs >= runbookEndedAtMs)
    .flatMap(leadershipsIn)
    .at(0);
  const hasGoneBack = before !== undefined && after?.clusterId === before.clusterId && after.term < before.term;
  if (!hasGoneBack) return [];

  return [
    `The cluster kept its ID, but its Raft term went back from ${before.term} to ${after.term}. ` +
      "Clients that remember the term, such as Patroni 4.0.6 and later, then reject every member as stale. " +
      "Unless your runbook restarts such clients, give the cluster a new `--initial-cluster-token`.",
  ];
}

function leadershipsIn({ statuses }: EntryOf<"cluster-probe">): readonly Leadership[] {
  return statuses.flatMap(({ clusterId, leaderId, memberId, term }) => {
    const isLeader = leaderId !== null && leaderId === memberId;
    return isLeader && clusterId !== null && term !== null ? { clusterId, term: Number(term) } : [];
  });
}
