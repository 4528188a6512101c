/** A snapshot restore resets etcd's Raft term. With the old cluster token, it also keeps the cluster ID. */
import { entriesOf, type EntryOf, type Ledger } from "../../ledger/index.ts";
import type { DrillResult } from "../judge/index.ts";

interface Leadership {
  readonly clusterId: string;
  readonly term: number;
}

/** A restored cluster can reach this term by itself, if its members restart or a vote is split. */
const HIGHEST_TERM_OF_NEW_CLUSTER = 5;

/** Patroni does since https://github.com/patroni/patroni/pull/3318. */
const EFFECT = "Clients that remember the term, such as Patroni 4.0.6 and later, then reject every member as stale.";

interface OutageExplanation {
  readonly title: string;
  readonly explanation: readonly string[];
  readonly help: readonly string[];
}

/** A note for a run in which no application can have failed over the lower term. */
export function describeTermRollback(ledger: Ledger, result: DrillResult): readonly string[] {
  const rollback = findTermRollback(ledger, result);
  if (rollback === undefined || isOnlyApplicationDown(ledger, result)) return [];

  return [
    `${rollback} ${EFFECT} Unless your runbook restarts such clients, give the cluster a new \`--initial-cluster-token\`.`,
  ];
}

/** Offers the lower term as a possible reason for an application's outage. The ledger doesn't show that it is the cause. */
export function explainOutageByTerm(ledger: Ledger, result: DrillResult): OutageExplanation | undefined {
  const rollback = isOnlyApplicationDown(ledger, result) ? findTermRollback(ledger, result) : undefined;
  if (rollback === undefined) return undefined;

  const { application } = ledger.header.spec;
  return {
    title: rollback,
    explanation: [`${EFFECT} Drillbook can't tell whether this is why ${application} failed.`],
    help: [
      `If ${application} depends on such a client, restore with a new \`--initial-cluster-token\`, or restart that client after the restore.`,
    ],
  };
}

function isOnlyApplicationDown(ledger: Ledger, { findings }: DrillResult): boolean {
  const outcomes = new Map(findings.map(({ checkId, outcome }) => [checkId, outcome]));
  const isDown = outcomes.get("application-answers") === "failed";
  return isDown && outcomes.get("converged") === "passed" && hasApplicationOnMachines(ledger);
}

/** An application in pods is no client of the cluster's etcd. */
function hasApplicationOnMachines(ledger: Ledger): boolean {
  return ledger.header.spec.applicationHoldMs !== undefined && entriesOf(ledger, "application-pods").length === 0;
}

function findTermRollback(ledger: Ledger, { timeline }: DrillResult): string | undefined {
  const { injectedAtMs, runbookEndedAtMs } = timeline;
  if (injectedAtMs === null || runbookEndedAtMs === null) return undefined;

  // Later elections, such as those of Drillbook's reboots, raise the term again.
  const before = leadershipAt(ledger, injectedAtMs);
  const after = entriesOf(ledger, "cluster-probe")
    .filter(({ sentAtMs }) => sentAtMs >= runbookEndedAtMs)
    .flatMap(leadershipsIn)
    .at(0);
  const hasGoneBack = before !== undefined && after?.clusterId === before.clusterId && after.term < before.term;
  if (!hasGoneBack) return undefined;

  return `The cluster kept its ID, but its Raft term went back from ${before.term} to ${after.term}.`;
}

/** Drillbook raises the term by moving the leader, which a cluster of one member cannot do. */
export function describeLowTerm(ledger: Ledger, { timeline }: DrillResult): readonly string[] {
  const { application } = ledger.header.spec;
  if (!hasApplicationOnMachines(ledger) || timeline.injectedAtMs === null) return [];

  const before = leadershipAt(ledger, timeline.injectedAtMs);
  if (before === undefined || before.term > HIGHEST_TERM_OF_NEW_CLUSTER) return [];

  return [
    `etcd's Raft term was only ${before.term} before the fault, so this pass may not show how ${application} reacts if a restore sets it back. ` +
      "To raise the term, restart etcd ten times in your site's `setup`.",
  ];
}

function leadershipAt(ledger: Ledger, timeMs: number): Leadership | undefined {
  return entriesOf(ledger, "cluster-probe")
    .filter(({ atMs }) => atMs <= timeMs)
    .flatMap(leadershipsIn)
    .at(-1);
}

function leadershipsIn({ statuses }: EntryOf<"cluster-probe">): readonly Leadership[] {
  return statuses.flatMap(({ clusterId, leaderId, memberId, term }) => {
    const isLeader = leaderId !== null && leaderId === memberId;
    return isLeader && clusterId !== null && term !== null ? { clusterId, term: Number(term) } : [];
  });
}
