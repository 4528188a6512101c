import { hostName } from "../../../../ledger/index.ts";
import { isStartedBySystemd } from "../../facts/members.ts";
import { failedJoiners, listedMembers, resolveUrl } from "../../facts/cluster.ts";
import { blameSetting } from "../../facts/settings.ts";
import type { Mistake } from "../mistake.ts";
import { nameOf, pasteableUrl } from "../pasteable.ts";
import { oneMemberRestored } from "../restore/one-member-restored.ts";
import { restoreNotUsed } from "../restore/restore-not-used.ts";
import { notReloaded } from "../services/not-reloaded.ts";
import { settingIgnored } from "../settings/setting-ignored.ts";
import { MEMBERSHIP } from "../sources.ts";
import { memberNotAdded } from "./member-not-added.ts";
import { wrongPeerUrl } from "./wrong-peer-url.ts";

const SETTING = "initial-cluster";

export const wrongInitialCluster: Mistake = {
  id: "wrong-initial-cluster",
  source: MEMBERSHIP,
  followsFrom: [notReloaded, settingIgnored, restoreNotUsed, oneMemberRestored, memberNotAdded, wrongPeerUrl],

  find(run) {
    const listed = listedMembers(run);
    const sorted = (urls: readonly string[]): string =>
      urls
        .map((url) => resolveUrl(run, url))
        .toSorted()
        .join();
    const listedUrls = sorted(listed.flatMap(({ peerUrls }) => peerUrls));

    const member = failedJoiners(run).find(({ firstStart }) => {
      // The runbook may not have reached the step that changes the setting.
      if (isStartedBySystemd(run, firstStart) && firstStart.settings["initial-cluster-state"] !== "existing") {
        return false;
      }

      const urls = firstStart.settings[SETTING]?.split(",").map((peer) => peer.replace(/^.*?=/, ""));
      return urls !== undefined && sorted(urls) !== listedUrls;
    });
    if (member === undefined || listed.filter(({ name }) => name === "").length !== 1) return undefined;

    const peers = listed.flatMap(({ name, peerUrls }) =>
      peerUrls.map((url) => `${name || nameOf(member)}=${pasteableUrl(run, url)}`),
    );
    const host = hostName(run.ledger, member.node);

    return {
      summary: `etcd's ${SETTING} on ${host} differs from the cluster's member list.`,
      ...blameSetting(run, member, SETTING),
      fix: `set ${SETTING} to the value that etcdctl member add prints. On ${host}: ${peers.join()}.`,
    };
  },
};
