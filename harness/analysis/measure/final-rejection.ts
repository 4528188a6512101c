/** Decides whether watching an old member any longer could still show something. */
import type { MemberStatus } from "../../ledger/index.ts";

export interface RejectedMember {
  /** How many members the cluster had before the fault. */
  readonly oldMemberCount: number;
  /** The status of every other node whose member runs. */
  readonly otherStatuses: readonly MemberStatus[];
}

/**
 * Whether one rejection stands for all that an old member can try. It does if the member needs votes, and all that
 * could give one are in the cluster that has rejected it. A member that is silent, or in another cluster, might vote.
 */
export function isRejectionFinal({ oldMemberCount, otherStatuses }: RejectedMember): boolean {
  const clusterIds = new Set(otherStatuses.map(({ clusterId }) => clusterId));
  const haveAllListedMembers = otherStatuses.every(({ members }) => members !== null);

  return oldMemberCount > 1 && clusterIds.size === 1 && !clusterIds.has(null) && haveAllListedMembers;
}
