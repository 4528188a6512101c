import { listOf } from "../../../../core/index.ts";
import { listHosts } from "../../../../ledger/index.ts";
import { listedMembers, stepsThatAdded, stoppedAtOutage } from "../../facts/cluster.ts";
import { membersOf, startedMembers } from "../../facts/members.ts";
import { summaryOfState } from "../../failure-states/index.ts";
import type { Mistake } from "../mistake.ts";
import { idOf, nameOf } from "../pasteable.ts";
import { memberNotStarted } from "../services/member-not-started.ts";
import { MEMBERSHIP } from "../sources.ts";
import { wrongMemberRemoved } from "./wrong-member-removed.ts";

export const memberNotRemoved: Mistake = {
  id: "member-not-removed",
  source: MEMBERSHIP,
  followsFrom: [wrongMemberRemoved, memberNotStarted],

  find(run) {
    const successors = startedMembers(run).filter(({ before, isServing }) => before === undefined && isServing);
    const added = listedMembers(run).filter(({ memberId }) =>
      successors.some(({ status }) => status?.memberId === memberId),
    );
    const dead = membersOf(run).filter(({ before, isRunning, start }) => before && !isRunning && start === undefined);
    if (added.length === 0 || dead.length === 0 || run.program !== "etcd") return undefined;
    if (run.failedStep !== undefined && !stoppedAtOutage(run)) return undefined;

    const removals = dead.map((member) => `etcdctl member remove ${idOf(nameOf(member))}`);
    return {
      summary: summaryOfState(run, "member-down") ?? `etcd still lists the lost member ${listHosts(run.ledger, dead)}.`,
      steps: added.flatMap((member) => stepsThatAdded(run, member)),
      action: `added ${listHosts(run.ledger, successors)} without removing the lost member.`,
      fix: `before {line}, run ${removals.join("; ")}. Leave ${listOf(dead.map(nameOf))} out of the new member's initial-cluster.`,
    };
  },
};
