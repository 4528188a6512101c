import { stepsOf, stepsThatSet } from "../../../changes/index.ts";
import { unique } from "../../../../core/index.ts";
import { listHosts } from "../../../../ledger/index.ts";
import { membersOf, startedMembers } from "../../facts/members.ts";
import { isOn } from "../../facts/settings.ts";
import { startedEmpty } from "../data/started-empty.ts";
import type { Mistake } from "../mistake.ts";
import { RECOVERY } from "../sources.ts";

const SETTING = "force-new-cluster";

/** It has no fix, because the right member, and whether any needs the flag, depends on what the others still have. */
export const forcedWrongMember: Mistake = {
  id: "forced-wrong-member",
  source: RECOVERY,
  followsFrom: [startedEmpty],

  find(run) {
    const forced = startedMembers(run).flatMap((member) => {
      const start = member.starts.find((state) => isOn(state, SETTING));
      return start === undefined ? [] : [{ ...member, start, steps: stepsThatSet(run, start, SETTING) }];
    });
    const blame = { steps: stepsOf(forced), action: `set ${SETTING} on ${listHosts(run.ledger, forced)}.` };

    // --force-new-cluster has no effect on a member without data.
    const founders = forced.filter(({ start }) => start.data?.found === "data");

    // Several forced members may still end up with only one leader, because each exits when another tells it that it
    // was removed.
    const rivals = founders.filter(({ firstStart, start }) => firstStart.startedAtMs <= start.startedAtMs);
    if (rivals.length > 1 && run.hasFailed("converged")) {
      return {
        summary: `etcd was started as a separate single-member cluster on each of ${listHosts(run.ledger, rivals)}.`,
        ...blame,
      };
    }

    const leaders = unique(membersOf(run).flatMap(({ status }) => status?.leaderId ?? []));
    if (founders.length > 0 && leaders.length > 1) {
      return { summary: `etcd has split into ${leaders.length} clusters.`, ...blame };
    }

    const [founder] = founders;
    const revision = founder?.restore === undefined ? founder?.start.data?.revision : undefined;
    const isBehind =
      revision &&
      run.lostWrites.length > 0 &&
      run.lostWrites.every((write) => Number(write.revision) > Number(revision));
    return isBehind
      ? { summary: `etcd was rebuilt from ${listHosts(run.ledger, founders)}, whose data was behind.`, ...blame }
      : undefined;
  },
};
