import { hostName } from "../../../../ledger/index.ts";
import { listedMembers, stepsThatAdded } from "../../facts/cluster.ts";
import { membersOf } from "../../facts/members.ts";
import { statesOf } from "../../failure-states/index.ts";
import type { Mistake } from "../mistake.ts";
import { idOf } from "../pasteable.ts";
import { MEMBERSHIP } from "../sources.ts";

export const learnerLeft: Mistake = {
  id: "learner-left",
  source: MEMBERSHIP,

  find(run) {
    const learner = listedMembers(run).find(({ isLearner, name }) => isLearner && name !== "");
    // A learner can stop the runbook: a health check fails on it, and etcd refuses to add a second learner.
    const stoppedAtLearner = /not supported for learner|too many learner/.test(run.failedStep?.outputTail ?? "");
    if (learner === undefined || run.program !== "etcd" || (run.failedStep && !stoppedAtLearner)) return undefined;

    const state = statesOf(run).find(
      ({ id, members }) => id === "no-writes" && members.every(({ status }) => status?.memberId === learner.memberId),
    );
    const member = membersOf(run).find(({ status }) => status?.memberId === learner.memberId);
    const host = member === undefined ? learner.name : hostName(run.ledger, member.node);

    return {
      summary: state?.summary ?? `etcd on ${host} is still a learner, and has no vote.`,
      steps: stepsThatAdded(run, learner),
      action: "added a learner, and no step promoted it.",
      fix: `once etcd runs on ${host}, go to a voting member and repeat etcdctl member promote ${idOf(learner.name)} until it succeeds.`,
    };
  },
};
