/** Maintenance: defragments etcd's databases one member at a time. */
import { defineCases, type DrillDefinition } from "../../harness/drill/index.ts";
import { fragment } from "../../harness/fault/fragment.ts";
import { etcd, leaderAndFollowers } from "../../harness/cluster/index.ts";
import { FRAGMENTED_CONTROLS } from "../shared.ts";

/** Large enough that defragmentation outlasts a probe period. Takes about 2 s to write. */
const FREE_BYTES = 16 * 1024 * 1024;

const SHARED: Partial<DrillDefinition> = {
  fault: fragment({ freeBytes: FREE_BYTES }),
  roles: leaderAndFollowers,
  detection: { kind: "none", because: "it is maintenance: the operator begins when it suits" },
  // Ten times the time measured on two processors.
  objectives: { rto: "30s", rpo: "0s" },
  controls: FRAGMENTED_CONTROLS,
};

export default defineCases(SHARED, {
  "one-member": {
    title: "the only etcd member is defragmented",
    proves:
      "that a cluster of one member is back after its defragmentation with every acknowledged write, and how long it was away",
    cluster: etcd({ members: 1 }),
    runbook: "one-member.md",
    membership: { voters: 1, clusterId: "kept", revisionMayGoBack: false },
  },
  "three-members": {
    title: "three etcd members are defragmented one after another, the leader last",
    proves:
      "that the runbook shrinks every member's file without losing an acknowledged write, and what clients see meanwhile",
    cluster: etcd({ members: 3 }),
    runbook: "several-members.md",
    membership: { voters: 3, clusterId: "kept", revisionMayGoBack: false },
  },
});
