/** Maintenance: defragments etcd's databases one member at a time. */
import { defineCases, type DrillDefinition } from "../../harness/drill/index.ts";
import { fragment } from "../../harness/fault/fragment.ts";
import { etcd, leaderAndFollowers } from "../../harness/cluster/index.ts";

/** The free space to create in each database. It is enough for the probes to notice each defragmentation. */
const FREE_BYTES = 16 * 1024 * 1024;

const SHARED: Partial<DrillDefinition> = {
  fault: fragment({ freeBytes: FREE_BYTES }),
  roles: leaderAndFollowers,
  detection: { kind: "none", because: "it is maintenance: the operator begins when it suits" },
  // The RTO is ten times the duration measured on two cores.
  objectives: { rto: "30s", rpo: "0s" },
  controls: {
    selfHealing:
      "nothing is down: a fragmented database is served as ever, and only its file is larger than it need be",
    recoveryOnly: {
      kind: "not-applicable",
      because: "the runbook expects the file to shrink, and a new cluster has no free pages",
    },
  },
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
