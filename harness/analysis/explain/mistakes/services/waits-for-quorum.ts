import { changesOn, hasCompleteChangeLog } from "../../../changes/index.ts";
import { listHosts } from "../../../../ledger/index.ts";
import type { FailedRun } from "../../diagnosis.ts";
import {
  isFaultTarget,
  membersOf,
  startedMembers,
  stepsThatStarted,
  stepsThatStopped,
  type MemberFacts,
} from "../../facts/members.ts";
import { statesOf } from "../../failure-states/index.ts";
import type { Mistake } from "../mistake.ts";
import { SYSTEMCTL } from "../sources.ts";

const START_TOGETHER = "start the members at the same time, or with systemctl start --no-block";

export const waitsForQuorum: Mistake = {
  id: "waits-for-quorum",
  source: SYSTEMCTL,

  find(run) {
    const { failedStep } = run;
    const lacksQuorum = statesOf(run).some(({ id }) => id === "no-quorum");
    if (failedStep === undefined || !lacksQuorum || run.program !== "etcd") return undefined;

    const started = startedMembers(run);
    const [member] = started;
    if (member === undefined || started.some(({ isRunning, isServing }) => isServing || !isRunning)) return undefined;
    if (stepsThatStarted(run, member.start).every(({ line }) => line !== failedStep.line)) return undefined;

    const summary = `etcd on ${listHosts(run.ledger, started)} waits for a quorum, which blocks its start command.`;
    const blame = { summary, steps: [failedStep], action: "started one member while the others were down." };
    if (member.restore === undefined && !havePeersData(run, member)) return undefined;

    // Members without the restored data would form a cluster of their own if they were started.
    const unrestored = member.restore === undefined ? [] : membersOf(run).filter((other) => !hasGotData(run, other));
    if (unrestored.length === 0) return { ...blame, fix: `${START_TOGETHER}.` };
    if (!hasCompleteChangeLog(run.ledger)) return blame;

    // A restore would discard the newer data of a member that the fault has spared.
    const hosts = listHosts(run.ledger, unrestored);
    const areAllLost = unrestored.every((other) => isFaultTarget(run, other));
    return {
      ...blame,
      summary: `etcd on ${listHosts(run.ledger, started)} waits for a quorum, but nothing was restored on ${hosts}.`,
      fix: areAllLost ? `restore the same snapshot on ${hosts} too, and only then ${START_TOGETHER}.` : undefined,
    };
  },
};

function hasGotData(run: FailedRun, { node }: MemberFacts): boolean {
  return changesOn(run, node).some(
    ({ after, change }) => after?.type === "data" && change !== "moved" && change !== "access",
  );
}

/** Whether the runbook itself has stopped the others. Those that the fault destroyed need more than a start. */
function havePeersData(run: FailedRun, member: MemberFacts): boolean {
  return membersOf(run).every((other) => other === member || stepsThatStopped(run, other).length > 0);
}
