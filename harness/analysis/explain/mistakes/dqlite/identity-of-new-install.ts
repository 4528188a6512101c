import { isLoopbackUrl } from "../../../../core/index.ts";
import { stepsOf } from "../../../changes/index.ts";
import { listHosts } from "../../../../ledger/index.ts";
import { membersOf, membersWithCopiedData, type MemberFacts } from "../../facts/members.ts";
import type { Mistake } from "../mistake.ts";
import { DQLITE } from "../sources.ts";

export const identityOfNewInstall: Mistake = {
  id: "identity-of-new-install",
  source: DQLITE,

  find(run) {
    if (run.program !== "dqlite" || !run.hasFailed("converged") || membersOf(run).every(isOnLoopback)) return undefined;

    const copies = membersWithCopiedData(run).flatMap((member) =>
      isOnLoopback(member) ? (member.dataWrite ?? []) : [],
    );
    if (copies.length === 0) return undefined;

    return {
      summary: `dqlite on ${listHosts(run.ledger, membersOf(run).filter(isOnLoopback))} listens on a loopback address instead of joining the cluster.`,
      steps: stepsOf(copies),
      action: "copied the cluster's data into a new install, which kept its own id and address.",
      fix: "back up each node's own files, and restore them too: info.yaml, cluster.yaml, metadata1 and metadata2.",
    };
  },
};

function isOnLoopback({ start }: MemberFacts): boolean {
  return isLoopbackUrl(`https://${start?.settings["db"] ?? ""}`);
}
