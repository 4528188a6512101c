import { hostName } from "../../../../ledger/index.ts";
import type { FailedRun } from "../../diagnosis.ts";
import { hasStartedEmpty, listedMembers } from "../../facts/cluster.ts";
import { failingMembers, membersStillServing, stepsThatStarted, type StartedMember } from "../../facts/members.ts";
import type { Mistake } from "../mistake.ts";

/** A new machine joins at the address of a lost one, which dqlite has never removed. */
export const oldNodeListed: Mistake = {
  id: "old-node-listed",
  source: "https://microk8s.io/docs/clustering",

  find(run) {
    // The removal needs a quorum.
    if (run.program !== "dqlite" || membersStillServing(run).length === 0) return undefined;

    const member = failingMembers(run).find((candidate) => joinsAtListedAddress(run, candidate));
    if (member === undefined) return undefined;

    const host = hostName(run.ledger, member.node);
    return {
      summary: `dqlite still lists the old member at the address of ${host}.`,
      steps: stepsThatStarted(run, member.firstStart),
      action: `started a new member on ${host}, although the old one was never removed.`,
      fix:
        `before {line}, run microk8s remove-node ADDRESS --force on a healthy node, with the IP address of ${host}. ` +
        "If the Kubernetes Node is already deleted, the command removes the member but exits with 1, so add || true.",
    };
  },
};

function joinsAtListedAddress(run: FailedRun, member: StartedMember): boolean {
  const { before, peerUrl, start } = member;
  const oldId = before?.data?.memberId;
  const isOldListed = listedMembers(run).some(
    ({ memberId, peerUrls }) => memberId === oldId && peerUrls.includes(peerUrl),
  );

  // A new install that has not tried to join listens on a loopback address.
  const usesOldAddress = start.settings["db"] === before?.settings["db"];
  const isNewMember = hasStartedEmpty(member) && start.data?.memberId !== oldId;

  return isOldListed && usesOldAddress && isNewMember;
}
