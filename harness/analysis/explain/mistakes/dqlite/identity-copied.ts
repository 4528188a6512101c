import { historyOf, isWrite, stepsOf } from "../../../changes/index.ts";
import { hostName, listHosts } from "../../../../ledger/index.ts";
import { membersOf, startedMembers } from "../../facts/members.ts";
import type { Mistake } from "../mistake.ts";
import { DQLITE } from "../sources.ts";

export const identityCopied: Mistake = {
  id: "identity-copied",
  source: DQLITE,

  find(run) {
    const copies = startedMembers(run).flatMap(({ node, start: { data, startedAtMs } }) => {
      const owner = membersOf(run).find(({ before }) => data?.memberId && before?.data?.memberId === data.memberId);
      const write = historyOf(run, { node, path: `${data?.path}/info.yaml`, atMs: startedAtMs }).findLast(isWrite);
      if (write === undefined || owner === undefined || owner.node === node) return [];

      // The id alone shows no copy: the first node of every cluster gets the same one (go-dqlite, BootstrapID).
      const isCopy = write.sameAs?.some((source) => source.node === owner.node);
      return isCopy ? [{ ...write, owner: owner.node }] : [];
    });
    if (copies[0] === undefined) return undefined;

    const ownerHost = hostName(run.ledger, copies[0].owner);
    return {
      summary: `${run.program} on ${listHosts(run.ledger, copies)} has the node ID of ${ownerHost}.`,
      steps: stepsOf(copies),
      action: `copied the info.yaml of ${ownerHost}.`,
      fix: "leave info.yaml out of the copy, so that each node keeps its own.",
    };
  },
};
