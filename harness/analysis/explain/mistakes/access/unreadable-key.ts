import { historyOf, stepsOf } from "../../../changes/index.ts";
import { unique } from "../../../../core/index.ts";
import { listHosts } from "../../../../ledger/index.ts";
import { failingMembers } from "../../facts/members.ts";
import type { Mistake } from "../mistake.ts";
import { SECURITY } from "../sources.ts";

export const unreadableKey: Mistake = {
  id: "unreadable-key",
  source: SECURITY,

  find(run) {
    const found = failingMembers(run).flatMap((member) => {
      const { node, startedAtMs: atMs, tlsFiles } = member.start;
      return tlsFiles.flatMap(({ denied }) => {
        if (denied === null) return [];

        const last = historyOf(run, { node, path: denied.path, atMs }).at(-1);
        return [{ ...denied, member, steps: stepsOf([last]) }];
      });
    });
    if (found[0] === undefined) return undefined;

    const { member, mode, owner, path } = found[0];
    const { user } = member.start;
    const members = unique(found.map((file) => file.member));
    const paths = unique(found.map((file) => file.path)).join(" ");
    const hosts = listHosts(run.ledger, members);

    return {
      summary: `${run.program} has no permission to read its TLS files on ${hosts}.`,
      steps: stepsOf(found),
      action: `left ${path} with the mode ${mode.toString(8)}, owned by ${owner}. ${run.program} runs as ${user}.`,
      fix: owner === user ? undefined : `after {line}, run chown ${user} ${paths} on ${hosts}.`,
    };
  },
};
