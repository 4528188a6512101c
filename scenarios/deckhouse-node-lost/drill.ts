/** Tests Deckhouse's claim that a cluster with three masters survives the loss of one. No runbook is needed. */
import { deckhouse } from "../../harness/cluster/index.ts";
import { defineCases, type DrillDefinition } from "../../harness/drill/index.ts";
import { partition } from "../../harness/fault/partition.ts";
import { stopNodes } from "../../harness/fault/process-fault.ts";

/** The outage is longer than an election, but shorter than the 50 s after which Kubernetes marks a node NotReady. */
const TEMPORARY_LEADER_OUTAGE = { targets: "leader", temporary: { forMs: 15_000 } } as const;

const CASE_DEFAULTS: Partial<DrillDefinition> = {
  proves: "that the master rejoins by itself, and that every API server serves every acknowledged write",
  cluster: deckhouse({ masters: 3 }),
  runbook: null,
  membership: { clusterId: "kept" },
  objectives: { rto: "3m", rpo: "0s" },
};

export default defineCases(CASE_DEFAULTS, {
  killed: {
    title: "the master with etcd's leader is killed and boots again",
    fault: stopNodes({ ...TEMPORARY_LEADER_OUTAGE, state: "off" }),
  },
  paused: {
    title: "the master with etcd's leader freezes for a while",
    fault: stopNodes({ ...TEMPORARY_LEADER_OUTAGE, state: "paused" }),
  },
  "cut-off": {
    title: "the master with etcd's leader is cut off from the others for a while",
    fault: partition({ ...TEMPORARY_LEADER_OUTAGE, mode: "drop" }),
  },
});
