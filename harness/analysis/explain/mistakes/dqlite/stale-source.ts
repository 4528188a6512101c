import { stepsOf } from "../../../changes/index.ts";
import { entriesOf, hostName, listHosts } from "../../../../ledger/index.ts";
import { membersWithCopiedData } from "../../facts/members.ts";
import type { Mistake } from "../mistake.ts";
import { DQLITE } from "../sources.ts";
import { ownClusterTookWrites } from "./own-cluster-took-writes.ts";

export const staleSource: Mistake = {
  id: "stale-source",
  source: DQLITE,
  followsFrom: [ownClusterTookWrites],

  find(run) {
    // A stale log can only explain the loss of writes that were acknowledged before the copy.
    const runbookStartMs = run.timeline.runbookStartedAtMs ?? 0;
    if (run.program === "etcd" || !run.lostWrites.some(({ atMs }) => atMs < runbookStartMs)) return undefined;

    const statuses = entriesOf(run.ledger, "diagnosis").findLast(({ part }) => part === "recovery")?.statuses ?? [];
    const logs = statuses.flatMap(({ node, stored }) =>
      stored?.lastIndex ? [{ node, lastIndex: Number(stored.lastIndex) }] : [],
    );
    const newestIndex = Math.max(...logs.map(({ lastIndex }) => lastIndex));
    const newest = logs.filter(({ lastIndex }) => lastIndex === newestIndex);

    const overwritten = membersWithCopiedData(run).filter(({ node }) => newest.some((log) => log.node === node));
    const [longest] = newest;
    if (longest === undefined || newest.length === logs.length) return undefined;

    // A node that has kept the longest log may have been the source of the copy.
    if (overwritten.length < newest.length) return undefined;

    return {
      summary: `${run.program} was recovered from a stale Raft log.`,
      steps: stepsOf(overwritten.map(({ dataWrite }) => dataWrite)),
      action: `replaced the log of ${listHosts(run.ledger, overwritten)}, which was the longest.`,
      fix: `copy from the node with the longest log. Here that is ${hostName(run.ledger, longest.node)}.`,
    };
  },
};
