import { isStartedBySystemd } from "../../facts/members.ts";
import { stepsOf } from "../../../changes/index.ts";
import { listHosts } from "../../../../ledger/index.ts";
import { failedJoiners } from "../../facts/cluster.ts";
import { blameSetting, fileOfSetting } from "../../facts/settings.ts";
import type { Mistake } from "../mistake.ts";
import { oneMemberRestored } from "../restore/one-member-restored.ts";
import { restoreNotUsed } from "../restore/restore-not-used.ts";
import { notReloaded } from "../services/not-reloaded.ts";
import { settingIgnored } from "../settings/setting-ignored.ts";
import { MEMBERSHIP } from "../sources.ts";

const SETTING = "initial-cluster-state";

export const joinsAsNew: Mistake = {
  id: "joins-as-new",
  source: MEMBERSHIP,
  followsFrom: [notReloaded, settingIgnored, restoreNotUsed, oneMemberRestored],

  find(run) {
    const members = failedJoiners(run).filter(
      ({ firstStart: { settings } }) => "name" in settings && settings[SETTING] !== "existing",
    );
    const [first] = members;
    if (first === undefined) return undefined;

    const { data, process } = first.firstStart;
    const setState = `set ${SETTING} to existing in ${fileOfSetting(first.start, SETTING)} before the member starts.`;
    // Each automatic restart may create a new member's data, which then keeps it from joining.
    const stopFirst = `at the beginning, run systemctl stop ${process} on each member that you replace, and empty ${data?.path ?? "its data directory"} there. Then`;

    return {
      summary: `etcd on ${listHosts(run.ledger, members)} is set up to start a new cluster, and not to join the existing one.`,
      steps: stepsOf(members.map((member) => blameSetting(run, member, SETTING))),
      action: blameSetting(run, first, SETTING).action,
      fix: isStartedBySystemd(run, first.firstStart) ? `${stopFirst} ${setState}` : setState,
    };
  },
};
