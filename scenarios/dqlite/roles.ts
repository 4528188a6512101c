/** Assigns runbook roles such as `good` and `behind` to dqlite nodes by their data, without knowing the fault. */
import type { MemberStatus, RoleBinder } from "drillbook";

/**
 * How an operator executing the runbook picks the node to copy from. `names`: by the highest number in a file name,
 * then by mtime. `log`: by the last Raft term and index among undamaged folders. `mistaken`: picks the shortest log.
 */
export type CopySourceStrategy = "names" | "log" | "mistaken";

interface RankedNode {
  readonly status: MemberStatus;
  readonly rank: readonly bigint[];
  readonly summary: string;
}

/** Names nodes for the runbook: `good` (to copy data from), `behind` (the most outdated), `other`. Ties go by name. */
export function goodAndBehindRoles(strategy: CopySourceStrategy): RoleBinder {
  return (statuses) => {
    const ranking = rankNodes(statuses, strategy);
    const nodesWithData = ranking.filter(({ status }) => status.stored !== null);
    const goodNode = strategy === "mistaken" ? nodesWithData.at(-1) : nodesWithData[0];
    // File names hide how far a killed node has got, so only the logs tell which of the others is behind.
    const otherNodes = rankNodes(statuses, "log").filter(({ status }) => status !== goodNode?.status);
    const nodeSummary = ranking.map(({ summary, status }) => `${status.node} ${summary}`).join(", ");
    const middleNodes = otherNodes.slice(0, -1);

    const bindings = [
      {
        role: "good",
        node: goodNode?.status.node ?? null,
        reason: goodNode ? REASON_BY_STRATEGY[strategy] : "no node has a store",
      },
      { role: "behind", node: otherNodes.at(-1)?.status.node ?? null, reason: "the shortest log among the others" },
      ...middleNodes.map(({ status }, index) => ({
        role: index === 0 ? "other" : `other-${index + 1}`,
        node: status.node,
        reason: "the remaining node",
      })),
    ];

    return bindings.map((binding) => ({ ...binding, reason: `${binding.reason}: ${nodeSummary}` }));
  };
}

const REASON_BY_STRATEGY: Readonly<Record<CopySourceStrategy, string>> = {
  names: "the highest number in a file's name",
  log: "the highest term and index among undamaged stores",
  mistaken: "chosen by mistake, with the shortest log",
};

/** The node with the newest data comes first. */
function rankNodes(statuses: readonly MemberStatus[], strategy: CopySourceStrategy): readonly RankedNode[] {
  return statuses
    .map((status): RankedNode => ({ status, ...rankOf(status, strategy) }))
    .toSorted((a, b) => compareRanks(b.rank, a.rank) || (a.status.node < b.status.node ? -1 : 1));
}

function rankOf({ stored }: MemberStatus, strategy: CopySourceStrategy): Omit<RankedNode, "status"> {
  if (stored === null) return { rank: [-1n], summary: "has no store" };

  const { flaws, lastIndex, lastTerm, fileNameIndex, writtenAtUnixMs } = stored;
  if (strategy === "names") {
    const writeTime = writtenAtUnixMs === null ? "never" : `at ${(writtenAtUnixMs / 1000).toFixed(6)} s (Unix time)`;

    return {
      // Compare in microseconds, because two members can stop within the same millisecond.
      rank: [BigInt(fileNameIndex ?? 0), BigInt(Math.round((writtenAtUnixMs ?? 0) * 1000))],
      summary: `has ${fileNameIndex ?? "no number"} in its names and was written ${writeTime}`,
    };
  }

  const logEndText = `ends at term ${lastTerm ?? "unknown"}, index ${lastIndex ?? "unknown"}`;
  const isIntact = flaws.length === 0 && lastTerm !== null && lastIndex !== null;

  return {
    rank: isIntact ? [1n, BigInt(lastTerm), BigInt(lastIndex)] : [0n],
    summary: flaws.length === 0 ? logEndText : `${logEndText}, and is damaged`,
  };
}

function compareRanks(a: readonly bigint[], b: readonly bigint[]): number {
  for (const [index, value] of a.entries()) {
    const otherValue = b[index] ?? -1n;
    if (value !== otherValue) return value > otherValue ? 1 : -1;
  }

  return a.length - b.length;
}

/** Assigns `good` to the only node that has dqlite data, and `new-1`, `new-2`, ... to the nodes without data. */
export const goodAndNewRoles: RoleBinder = (statuses) => {
  const sortedStatuses = statuses.toSorted((a, b) => (a.node < b.node ? -1 : 1));
  const nodesWithData = sortedStatuses.filter(({ stored }) => stored !== null).map(({ node }) => node);
  const goodNode = nodesWithData.length === 1 ? (nodesWithData[0] ?? null) : null;
  const nodeSummary = nodesWithData.length === 0 ? "no node has a store" : `with a store: ${nodesWithData.join(", ")}`;

  return [
    { role: "good", node: goodNode, reason: nodeSummary },
    ...sortedStatuses
      .filter(({ stored }) => stored === null)
      .map(({ node }, index) => ({ role: `new-${index + 1}`, node, reason: `${node} has no store; ${nodeSummary}` })),
  ];
};

const RUNBOOK_NAME_BY_ROLE: Readonly<Record<string, string>> = { behind: "failed", good: "healthy" };

/**
 * Assigns `failed` to the member with the shortest log and `healthy` to the one with the longest. Even healthy members'
 * logs differ slightly in length, so the runbook must confirm that the `failed` member has really failed.
 */
export const laggingAndHealthyRoles: RoleBinder = (statuses) =>
  goodAndBehindRoles("log")(statuses).flatMap(({ reason, node, role }) => {
    const newRole = RUNBOOK_NAME_BY_ROLE[role];
    return newRole === undefined ? [] : [{ role: newRole, node, reason }];
  });
