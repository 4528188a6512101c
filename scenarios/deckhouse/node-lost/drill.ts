/** Tests Deckhouse's claim that a cluster with three masters survives the loss of one. No runbook is needed. */
import { defineCases, kill, partition, pause, type DrillDefinition } from "drillbook";
import { deckhouse } from "../platform.ts";

/** The outage is longer than an election, but shorter than the 50 s after which Kubernetes marks a node NotReady. */
const TEMPORARY_LEADER_OUTAGE = { targets: "leader", temporary: { forMs: 15_000 } } as const;

const CASE_DEFAULTS: Partial<DrillDefinition> = {
  proves: "that the master rejoins by itself, and that every API server serves every acknowledged write",
  cluster: deckhouse({ controlPlanes: 3 }),
  runbook: null,
  membership: { clusterId: "kept" },
  objectives: { rto: "3m", rpo: "0s" },
};

export default defineCases(CASE_DEFAULTS, {
  killed: {
    title: "the master with etcd's leader is killed and boots again",
    fault: kill({ ...TEMPORARY_LEADER_OUTAGE, machine: true }),
  },
  paused: {
    title: "the master with etcd's leader freezes for a while",
    fault: pause({ ...TEMPORARY_LEADER_OUTAGE, machine: true }),
  },
  "cut-off": {
    title: "the master with etcd's leader is cut off from the others for a while",
    fault: partition({ ...TEMPORARY_LEADER_OUTAGE, mode: "drop" }),
  },
});
