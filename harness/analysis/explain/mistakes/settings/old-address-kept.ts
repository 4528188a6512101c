import { entriesOf, hostName } from "../../../../ledger/index.ts";
import { failingMembers } from "../../facts/members.ts";
import { blameSetting, fileOfSetting } from "../../facts/settings.ts";
import type { Mistake } from "../mistake.ts";
import { notReloaded } from "../services/not-reloaded.ts";
import { CONFIGURATION } from "../sources.ts";
import { settingIgnored } from "./setting-ignored.ts";

const SETTING = "listen-client-urls";

export const oldAddressKept: Mistake = {
  id: "old-address-kept",
  source: CONFIGURATION,
  followsFrom: [notReloaded, settingIgnored],

  find(run) {
    for (const member of failingMembers(run)) {
      const from = entriesOf(run.ledger, "node").find(({ node }) => node === member.node);
      const to = entriesOf(run.ledger, "node-moved").findLast(({ node }) => node === member.node);
      const urls = member.start.settings[SETTING] ?? "";
      if (!from || !to || !urls.includes(from.clientUrl) || urls.includes(to.clientUrl)) continue;

      return {
        summary: `${run.program} on ${hostName(run.ledger, member.node)} is still set to its old address ${from.address} instead of ${to.address}.`,
        ...blameSetting(run, member, SETTING),
        fix: `put the new address into ${fileOfSetting(member.start, SETTING)}.`,
      };
    }
    return undefined;
  },
};
