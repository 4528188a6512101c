/** Deckhouse's table of fault tolerance: three masters survive the loss of one. No runbook is needed. */
import { deckhouse } from "../../harness/cluster/index.ts";
import { defineCases, type DrillDefinition } from "../../harness/drill/index.ts";
import { partition } from "../../harness/fault/partition.ts";
import { stopNodes } from "../../harness/fault/process-fault.ts";

/** The leader is away for longer than an election, but less than the 50 s after which its node counts as not ready. */
const LEADER_FOR_A_WHILE = { targets: "leader", temporary: { forMs: 15_000 } } as const;

const SHARED: Partial<DrillDefinition> = {
  proves: "that the master rejoins by itself, and that every API server serves every acknowledged write",
  cluster: deckhouse({ masters: 3 }),
  runbook: null,
  membership: { clusterId: "kept" },
  objectives: { rto: "3m", rpo: "0s" },
};

export default defineCases(SHARED, {
  killed: {
    title: "the master with etcd's leader is killed and boots again",
    fault: stopNodes({ ...LEADER_FOR_A_WHILE, state: "off" }),
  },
  paused: {
    title: "the master with etcd's leader freezes for a while",
    fault: stopNodes({ ...LEADER_FOR_A_WHILE, state: "paused" }),
  },
  "cut-off": {
    title: "the master with etcd's leader is cut off from the others for a while",
    fault: partition({ ...LEADER_FOR_A_WHILE, mode: "drop" }),
  },
});
