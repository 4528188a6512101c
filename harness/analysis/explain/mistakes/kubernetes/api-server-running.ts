import { recoveryEndMs, stepsOf } from "../../../changes/index.ts";
import { entriesOf } from "../../../../ledger/index.ts";
import type { FailedRun } from "../../diagnosis.ts";
import { startedMembers, type MemberFacts } from "../../facts/members.ts";
import { nodesOf } from "../../facts/member-problems.ts";
import { restoresKubernetes } from "../commands.ts";
import type { Mistake } from "../mistake.ts";
import { noRevisionBump } from "../restore/no-revision-bump.ts";
import { KUBERNETES } from "../sources.ts";

export const apiServerRunning: Mistake = {
  id: "api-server-running",
  source: KUBERNETES,
  followsFrom: [noRevisionBump],

  note(command) {
    if (!restoresKubernetes(command) || command.drill?.deletesAll === "machines") return undefined;

    const untilStart = command.before + command.after.split(/\bstart /)[0];
    const movesAllManifests = /manifests\/\*|\b(?:mv|cd) \S*manifests\/?(?![\w/.-])/.test(untilStart);
    if (movesAllManifests || untilStart.includes("kube-apiserver")) return undefined;

    return {
      severity: "note",
      message: "No command stops the API servers, so they keep caches of the old data.",
      fix: "Stop them all first, and start them afterwards.",
    };
  },

  find(run) {
    const members = startedMembers(run).filter((member) => hasApiServerFromBeforeRestore(run, member));
    if (!run.hasFailed("api-caches-current") || members.length === 0) return undefined;

    return {
      summary: `The API server on ${nodesOf(members)} serves old data from its cache.`,
      steps: stepsOf(members.map(({ restore }) => restore)),
      action: "restored etcd while the API server was still running.",
      fix: "before {line}, move kube-apiserver.yaml out of /etc/kubernetes/manifests. Move it back once etcd runs.",
    };
  },
};

function hasApiServerFromBeforeRestore(run: FailedRun, { node, restore }: MemberFacts): boolean {
  const last = entriesOf(run.ledger, "unit-change")
    .filter((change) => change.node === node && change.unit === "kube-apiserver")
    .findLast(({ changedAtMs }) => changedAtMs <= recoveryEndMs(run));

  return restore !== undefined && last?.event === "started" && last.changedAtMs < restore.atMs;
}
