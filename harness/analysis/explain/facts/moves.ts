/** The members whose machines have new addresses. */
import { stepsThatSet } from "../../changes/index.ts";
import { entriesOf, type EntryOf, type StepEntry } from "../../../ledger/index.ts";
import type { FailedRun } from "../diagnosis.ts";
import { startedMembers, type StartedMember } from "./members.ts";

const SETTING = "advertise-client-urls";

interface Move {
  readonly member: StartedMember;
  readonly from: EntryOf<"node">;
  readonly to: EntryOf<"node-moved">;
  /** The steps that put the new address into the member's settings. */
  readonly steps: readonly StepEntry[];
}

/** Lists only those that have started with the new address. */
export function movedMembers(run: FailedRun): readonly Move[] {
  return startedMembers(run).flatMap((member) => {
    const from = entriesOf(run.ledger, "node").find(({ node }) => node === member.node);
    const to = entriesOf(run.ledger, "node-moved").findLast(({ node }) => node === member.node);
    if (from === undefined || to === undefined || !member.start.settings[SETTING]?.includes(to.clientUrl)) return [];

    return { member, from, to, steps: stepsThatSet(run, member.start, SETTING) };
  });
}
