import { historyOf, isWrite } from "../../../changes/index.ts";
import { hostName } from "../../../../ledger/index.ts";
import { hasServingMember, hasStartedEmpty, listedMembers } from "../../facts/cluster.ts";
import { membersOf } from "../../facts/members.ts";
import type { Mistake } from "../mistake.ts";
import { idOf, nameOf } from "../pasteable.ts";
import { MEMBERSHIP } from "../sources.ts";

/** `kubeadm join` writes this manifest before it contacts etcd (cmd/kubeadm/app/cmd/join.go). */
const API_SERVER_MANIFEST = "/etc/kubernetes/manifests/kube-apiserver.yaml";

export const oldMemberListed: Mistake = {
  id: "old-member-listed",
  source: `${MEMBERSHIP}#replace-a-failed-machine`,

  find(run) {
    if (!hasServingMember(run)) return undefined;

    for (const member of membersOf(run).filter(({ isServing }) => !isServing)) {
      const { before, node, start } = member;
      const isListed = listedMembers(run).some(({ memberId }) => memberId === before?.data?.memberId);
      const join = historyOf(run, { node, path: API_SERVER_MANIFEST }).findLast(isWrite);
      const hasData = start !== undefined && !hasStartedEmpty(member);
      if (!isListed || join?.change !== "created" || hasData) continue;

      // Unlike kubeadm join, a copy of an old manifest adds no member, so the removal would not be enough.
      if (join.sameAs !== undefined) continue;

      const host = hostName(run.ledger, node);
      return {
        summary: `etcd still lists the old member of ${host}.`,
        steps: join.steps,
        action: `set up a control plane on ${host}, and no step had removed its old member.`,
        fix: `before {line}, run etcdctl member remove ${idOf(nameOf(member))} on a healthy control plane.`,
      };
    }
    return undefined;
  },
};
