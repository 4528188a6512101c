import { isEmptiedAtBoot, stepsThatSet, type MemberState } from "../../../changes/index.ts";
import { listHosts } from "../../../../ledger/index.ts";
import { hasRunItsCourse } from "../../facts/cluster.ts";
import { startedMembers } from "../../facts/members.ts";
import type { Mistake } from "../mistake.ts";

export const dataInTmp: Mistake = {
  id: "data-in-tmp",
  source: "https://systemd.io/TEMPORARY_DIRECTORIES/",

  find(run) {
    // After any other failure, a later step might have moved the data.
    if (!hasRunItsCourse(run)) return undefined;

    const members = startedMembers(run).filter(({ before, start }) => isInTmp(start) && !isInTmp(before));
    const [first] = members;
    if (first === undefined) return undefined;

    return {
      summary: `${run.program}'s data on ${listHosts(run.ledger, members)} does not survive a reboot.`,
      steps: members.flatMap((member) => member.dataWrite?.steps ?? stepsThatSet(run, member.start, "data-dir")),
      action: `put the data in ${first.start.data?.path}, which a reboot empties.`,
      sideEffects: run.sideEffects.filter(({ name }) => name === "data-dir"),
      fix: `keep the data in ${first.before?.data?.path ?? "a directory under /var/lib"}.`,
    };
  },
};

function isInTmp(state: MemberState | undefined): boolean {
  return isEmptiedAtBoot(`${state?.data?.path}/`);
}
