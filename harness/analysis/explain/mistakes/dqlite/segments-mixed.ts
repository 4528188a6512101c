import { stepsOf } from "../../../changes/index.ts";
import { entriesOf, listHosts } from "../../../../ledger/index.ts";
import type { FailedRun } from "../../diagnosis.ts";
import {
  membersOf,
  membersWithCopiedData,
  processEventsOf,
  type MemberFacts,
  type StartedMember,
} from "../../facts/members.ts";
import { loggedProblemsOf, wordsOf } from "../../facts/member-problems.ts";
import type { Mistake } from "../mistake.ts";
import { DQLITE } from "../sources.ts";
import { identityCopied } from "./identity-copied.ts";
import { staleSource } from "./stale-source.ts";

/** metadata1 and metadata2, which stay when the log is deleted. */
const METADATA_BYTES = 64;

export const segmentsMixed: Mistake = {
  id: "segments-mixed",
  source: DQLITE,
  followsFrom: [identityCopied, staleSource],

  find(run) {
    if (run.program === "etcd") return undefined;

    // A clean copy equals its source.
    const members = membersWithCopiedData(run).filter(
      ({ dataWrite }) => (dataWrite?.before?.sizeBytes ?? 0) > METADATA_BYTES && dataWrite?.sameAs === undefined,
    );
    const hasComplained = members.some((member) =>
      loggedProblemsOf(run, member).some((problem) => /segment|index/.test(wordsOf(problem))),
    );
    const isDataWrong = run.hasFailed(
      "acknowledged-writes-kept",
      "members-agree",
      "read-back-complete",
      "no-stale-values",
    );
    // If dqlite cannot take a snapshot of the mixed database, 1.18.1 leaves Raft without a word (src/raft/recv.c), and
    // 1.18.2 aborts (src/vfs.c).
    const hasHaltedOthers = isMajorityHalted(run) && members.some((member) => hasLed(run, member));
    if (members.length === 0 || !(hasComplained || isDataWrong || hasHaltedOthers)) return undefined;

    const folder = members[0]?.start.data?.path;
    const hosts = listHosts(run.ledger, members);
    return {
      summary: `${run.program}'s Raft log on ${hosts} mixes segments from two different logs.`,
      steps: stepsOf(members.map(({ dataWrite }) => dataWrite)),
      action: `wrote into ${folder}, without removing the node's own log segments.`,
      fix: `before {line}, delete 0000*, open-* and snapshot-* in ${folder}, only on ${hosts}.`,
    };
  },
};

function isMajorityHalted(run: FailedRun): boolean {
  const members = membersOf(run);
  const isLeaderless = ({ status }: MemberFacts): boolean => status?.answered === true && status.leaderId === null;
  const keepsAborting = ({ isServing, node }: MemberFacts): boolean =>
    !isServing && processEventsOf(run, node).filter(({ signal }) => signal === "SIGABRT").length > 1;

  const halted = members.filter((member) => isLeaderless(member) || keepsAborting(member));
  return halted.length > members.length / 2;
}

/** Whether the member has won an election with the data that it has now. */
function hasLed({ ledger }: FailedRun, member: StartedMember): boolean {
  return entriesOf(ledger, "cluster-probe")
    .filter(({ sentAtMs }) => sentAtMs >= member.firstStart.startedAtMs)
    .flatMap(({ statuses }) => statuses)
    .some(({ leaderId, memberId, node }) => node === member.node && leaderId !== null && leaderId === memberId);
}
