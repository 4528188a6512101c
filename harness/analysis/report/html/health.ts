/** The members' health before and after a step. */
import type { Element } from "hast";
import { entriesOf, hostName, type EntryOf, type Ledger, type MemberStatus } from "../../../ledger/index.ts";
import type { DrillResult } from "../../judge/index.ts";
import { sinceFault } from "../format.ts";
import { table } from "./parts.ts";
import type { StartedStep } from "./step-links.ts";

type Poll = EntryOf<"cluster-probe">;

/** Uses no poll that overlaps the step. The columns give the polls' times, since other steps may lie in between. */
export function healthTable(ledger: Ledger, { timeline }: DrillResult, { endMs, startMs }: StartedStep): Element {
  const polls = entriesOf(ledger, "cluster-probe");
  const before = polls.findLast(({ atMs }) => atMs <= startMs);
  const after = polls.find(({ sentAtMs }) => sentAtMs >= (endMs ?? Infinity));

  const rows = entriesOf(ledger, "node").flatMap(({ initialRole, node }) => {
    const statuses = [before, after].map((poll) => poll?.statuses.find((status) => status.node === node));
    const isUnusedSpare = initialRole === "spare" && !statuses.some((status) => status?.answered);
    return isUnusedSpare ? [] : [[hostName(ledger, node), ...statuses.map(describeHealth)]];
  });

  const titleOf = (title: string, poll: Poll | undefined): string =>
    poll === undefined ? title : `${title} (${sinceFault(poll.sentAtMs, timeline)})`;
  return table(["Member", titleOf("Before", before), titleOf("After", after)], rows);
}

function describeHealth(status: MemberStatus | undefined): string {
  if (status === undefined) return "not polled";
  if (!status.answered) return "no answer";

  const { alarms, members, revision } = status;
  const parts = [describeRole(status)];
  if (members !== null) parts.push(`cluster of ${members.length}`);
  if (revision !== null) parts.push(`revision ${revision}`);
  return [...parts, ...(alarms ?? [])].join(", ");
}

function describeRole({ leaderId, memberId, members }: MemberStatus): string {
  if (leaderId === null) return "has no leader";
  if (leaderId === memberId) return "leader";

  const isLearner = members?.some((member) => member.memberId === memberId && member.isLearner);
  return isLearner ? "non-voter" : "follower";
}
